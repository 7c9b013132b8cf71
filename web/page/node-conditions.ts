// Whether the page can trust what it knows of a node.

import type { ViewNode } from '../shared/view-model.ts'

/** Whether a node has not been heard for some seconds, but has not been given up yet. */
export function isQuiet({ condition }: Pick<ViewNode, 'condition'>): boolean {
  return condition === 'evasive' || condition === 'silent'
}
