// Lets a library see which channels the peers have open. The node hides their groups from programs.

import { channelOfGroup } from '../../../protocol/channels/channels.ts'

interface Node {
  readonly clock: object
}

/** By the clock of each node, which a wrapper or a proxy of the node passes on. */
const groupsOf = new WeakMap<object, () => Iterable<string>>()

/** A node calls this once. */
export function offerPeerGroups(node: Node, groups: () => Iterable<string>): void {
  groupsOf.set(node.clock, groups)
}

/** The names of the channels that some peer has open. */
export function peerChannelsOf(node: Node): string[] {
  return [...(groupsOf.get(node.clock)?.() ?? [])].flatMap((group) => channelOfGroup(group) ?? [])
}
