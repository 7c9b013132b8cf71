// The parts that a node has because its machine has a device key.

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import { NodeRegistry } from '../../base/node-registry.ts'
import type { NodePart } from '../node-part.ts'
import type { PublicNode } from '../public-node.ts'
import type { DeviceContext } from './context.ts'
import type { DeviceGate } from './device-gate.ts'
import { DeviceProblems } from './device-problems.ts'
import { ListEditor } from './list-editor.ts'
import { ListSaver } from './list-saver.ts'
import { ListSpreader } from './list-spreader.ts'
import { Rights } from './rights.ts'

/** What a node has for its device key. `lyre/devices` uses it too. */
export interface DeviceNode {
  readonly parts: readonly NodePart[]
  readonly gate: DeviceGate
  readonly harmony: Harmony
  readonly saver: ListSaver
  readonly spreader: ListSpreader
  readonly problems: DeviceProblems
  notify(): void
}

export const DEVICE_NODES = new NodeRegistry<DeviceNode | undefined>()

/** Undefined unless this is a node with a device key. */
export function deviceNodeOf(lyre: PublicNode): DeviceNode | undefined {
  return DEVICE_NODES.get(lyre)
}

export function createDeviceNode(lyre: PublicNode, context: DeviceContext): DeviceNode {
  const { gate, harmony, notify } = context
  const saver = new ListSaver(lyre, context, () => spreader.handleSaved())
  const spreader: ListSpreader = new ListSpreader(lyre, context, saver)
  const problems = new DeviceProblems(lyre, context)
  const editor = new ListEditor(gate.device)

  const merge = (): void => void (gate.via === undefined && editor.merge())
  const handleChange = (): void => {
    merge()
    context.reconsider()
    Rights.of(lyre).reconsider()
    saver.handleChange()
    spreader.handleChange()
    problems.handleChange()
    notify()
  }

  let unwatch = (): void => {}
  const follower: NodePart = {
    prepare() {
      unwatch = gate.watch(handleChange)
    },
    start: merge,
    leave: () => unwatch(),
  }

  const parts = [follower, saver, spreader, problems]
  return { parts, gate, harmony, saver, spreader, problems, notify }
}
