// Private groups of two nodes. The name contains both uuids, so the members need not join, and no
// third node can. Spec: values.md.

import type { Uuid } from '../base/bytes.ts'
import type { Peer } from '../peers/peer/peer-record.ts'

const PRIVATE = /^~lyre\/lyre\/private\/([0-9a-f]{32})\/([0-9a-f]{32})\/\d+$/

/** The members of a private group. */
export interface Pair {
  readonly from: Uuid
  readonly to: Uuid
}

/** @param number tells the groups of one pair apart. */
export function privateGroup({ from, to }: Pair, number: number): string {
  return `~lyre/lyre/private/${from}/${to}/${number}`
}

/** @returns undefined if the group is not private. */
export function pairOf(group: string): Pair | undefined {
  const [, from, to] = PRIVATE.exec(group) ?? []
  return from === undefined || to === undefined ? undefined : { from, to }
}

/** Whether a peer may get what is meant for a group (values.md 2.3). */
export function isMember(peer: Pick<Peer, 'uuid' | 'groups'> | undefined, group: string): boolean {
  if (peer === undefined) return false
  const pair = pairOf(group)
  if (pair === undefined) return peer.groups.includes(group)
  return peer.uuid === pair.from || peer.uuid === pair.to
}
