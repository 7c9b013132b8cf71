// The picture that a program draws from listeners which it adds long after its start.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Lyre } from '../../../src/node/lyre.ts'

/**
 * Adds the program's first listeners of `enter`, `join` and `value`.
 * @param report is called if their events do not add up to the state of the node.
 */
export function followState(lyre: Lyre, report: (seen: string) => void): void {
  const groupsByPeer = new Map<Uuid, Set<string>>()
  const values = new Map<string, unknown>()
  const unseen = new Set([
    ...lyre.peers().map(({ uuid }) => uuid),
    ...lyre.values().map(({ peer, key }) => peer.uuid + key),
  ])

  lyre.on('enter', ({ peer: { uuid } }) => {
    if (groupsByPeer.has(uuid)) report('an enter twice')
    groupsByPeer.set(uuid, new Set())
    unseen.delete(uuid)
  })
  lyre.on('join', ({ peer, group }) => {
    const groups = groupsByPeer.get(peer.uuid)
    if (groups === undefined || groups.has(group)) report('a join twice, or before its enter')
    groups?.add(group)
  })
  // No obvious program leaves a group.
  lyre.on('leave', () => report('a leave'))
  lyre.on('exit', ({ peer }) => {
    const groups = groupsByPeer.get(peer.uuid)
    if (groups?.size !== peer.groups.length) report('an exit without its enter or its groups')
    groupsByPeer.delete(peer.uuid)
  })
  lyre.on('value', ({ peer, key, value, previous }) => {
    if (values.get(peer.uuid + key) !== previous) report('a value twice, or a change without it')
    values.set(peer.uuid + key, value)
    unseen.delete(peer.uuid + key)
  })

  // A node forgets all values at its stop, but its program gets no `value` after the event `stop`.
  lyre.on('start', () => values.clear())
  lyre.once('stop', () => {
    if (unseen.size > 0) report('no event for a peer or a value that was there')
  })
}
