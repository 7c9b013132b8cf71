// The entry through which Lyre's own commands, tabs, bridges and workloads use a node. Their
// messages delay no stop, and they get no advice that is meant for a program (sender.ts).

import { internalsOf } from '../base/internals.ts'
import type { Lyre } from './lyre.ts'
import type { NodeAssembly } from './node-assembly.ts'

/** The methods of a node that tell the program from Lyre. */
export type NodeSender = Pick<Lyre, 'join' | 'whisper' | 'shout' | 'set' | 'events'>

const senders = new WeakMap<NodeAssembly, NodeSender>()

/** A node of another copy of Lyre has only its public methods. */
export function ownSenderOf(lyre: NodeSender): NodeSender {
  const node = internalsOf<NodeAssembly>(lyre)
  if (node === undefined) return lyre

  if (!senders.has(node)) senders.set(node, createOwnSender(node))
  return senders.get(node) as NodeSender
}

function createOwnSender({ sender, events }: NodeAssembly): NodeSender {
  return {
    join: (group) => sender.join(group, undefined),
    whisper: (peer, content) => sender.whisper(peer, content, undefined),
    shout: (group, content) => sender.shout(group, content, undefined),
    set: (key, value, options = {}) => sender.set(key, value, options, undefined),
    events: (options) => events.openStream(options?.signal, undefined),
  }
}
