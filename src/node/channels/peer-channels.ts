// Lets a library see which channels the peers have open. The node hides their groups from programs.

import { channelOfGroup } from '../../../protocol/channels/channels.ts'
import { internalsOf } from '../../base/internals.ts'

/** The names of the channels that some peer has open. */
export function peerChannelsOf(node: object): string[] {
  const groups = internalsOf(node)?.harmony.peerGroups() ?? []
  return groups.flatMap((group) => channelOfGroup(group) ?? [])
}
