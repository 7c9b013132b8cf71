// Whether the page can trust what it knows of a node, and on which machine that runs.

import type { ViewDevice, ViewNode } from '../shared/view-model.ts'

/** Whether a node has not been heard for some seconds, but has not been given up yet. */
export function isQuiet({ condition }: Pick<ViewNode, 'condition'>): boolean {
  return condition === 'evasive' || condition === 'silent'
}

/** Tabs and the proxies of a bridge have the key of a machine, but are not its programs. */
export function machineOf({ device }: ViewNode): ViewDevice | undefined {
  return device?.via === undefined ? device : undefined
}

/** The name on the card of a node. */
export function machineNameOf(node: ViewNode): string {
  return machineOf(node)?.name ?? node.name
}
