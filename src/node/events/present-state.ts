// Tells the peers, groups and values of a node as events, for a reader that has missed them.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { PeerValue } from '../../../protocol/values/peer-values.ts'
import type { LyreEvent, ValueEvent } from './events.ts'
import type { ProgramEvent } from './held-events.ts'

/**
 * @param waiting the events that the reader is going to get next. The node knows of their changes
 *   already, so they are undone here.
 */
export function describeState(
  peers: readonly Peer[],
  values: readonly PeerValue[],
  waiting: readonly ProgramEvent[],
): LyreEvent[] {
  const entryOf = (peer: Peer): { peer: Peer; groups: Set<string> } => ({
    peer,
    groups: new Set(peer.groups),
  })
  const keyOf = ({ peer, key }: Pick<PeerValue, 'peer' | 'key'>): string => peer.uuid + key
  const entries = new Map(peers.map((peer) => [peer.uuid, entryOf(peer)]))
  const valueEvents = new Map<string, ValueEvent>()
  for (const { isOld: _, ...known } of values)
    valueEvents.set(keyOf(known), { type: 'value', ...known, previous: undefined })

  for (const event of waiting.toReversed()) {
    if (event.type === 'enter') entries.delete(event.peer.uuid)
    else if (event.type === 'exit') entries.set(event.peer.uuid, entryOf(event.peer))
    else if (event.type === 'join') entries.get(event.peer.uuid)?.groups.delete(event.group)
    else if (event.type === 'leave') entries.get(event.peer.uuid)?.groups.add(event.group)
    else if (event.type === 'value')
      valueEvents.set(keyOf(event), { ...event, value: event.previous, previous: undefined })
  }

  const ofPeers = [...entries.values()].flatMap(({ peer, groups }): LyreEvent[] => [
    { type: 'enter', peer },
    ...[...groups].map((group) => ({ type: 'join' as const, peer, group })),
  ])
  return [...ofPeers, ...[...valueEvents.values()].filter(({ value }) => value !== undefined)]
}
