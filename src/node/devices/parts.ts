// The parts that a node has because its machine has a device key.

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { NodePart } from '../lifecycle/part.ts'
import type { PublicNode } from '../public-node.ts'
import type { DeviceContext } from './context.ts'
import type { Gate } from './device-gate.ts'
import { DeviceProblems } from './device-problems.ts'
import { ListEditor } from './list-editor.ts'
import { ListSaver } from './list-saver.ts'
import { ListSpreader } from './list-spreader.ts'
import { Rights } from './rights.ts'

/** What `lyre/devices` uses of a node. */
export interface DeviceNode {
  readonly gate: Gate
  readonly harmony: Harmony
  readonly saver: ListSaver
  readonly spreader: ListSpreader
  readonly problems: DeviceProblems
  woke(): void
}

/** By the clock of each node, which a wrapper or a proxy of the node passes on. */
const nodes = new WeakMap<object, DeviceNode>()

/** Undefined unless this is a node with a device key. */
export function deviceNodeOf(lyre: PublicNode): DeviceNode | undefined {
  return nodes.get(lyre?.clock)
}

export function createDeviceParts(lyre: PublicNode, context: DeviceContext): readonly NodePart[] {
  const { gate, harmony, woke } = context
  const saver = new ListSaver(lyre, gate, () => spreader.handleSaved())
  const spreader: ListSpreader = new ListSpreader(lyre, context, saver)
  const problems = new DeviceProblems(lyre, context)
  nodes.set(lyre.clock, { gate, harmony, saver, spreader, problems, woke })
  const editor = new ListEditor(gate.device)
  const merge = (): void => void (gate.via === undefined && editor.merge())
  const handleChange = (): void => {
    merge()
    context.reconsider()
    Rights.of(lyre).reconsider()
    saver.handleChange()
    spreader.handleChange()
    problems.handleChange()
    woke()
  }
  let unwatch = (): void => {}
  const follower: NodePart = {
    prepare() {
      unwatch = gate.watch(handleChange)
    },
    start: merge,
    leave: () => unwatch(),
  }
  return [follower, saver, spreader, problems]
}
