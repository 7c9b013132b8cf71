// The words by which a user can name a peer.

import type { Peer } from '../../protocol/peers/peer/peer-record.ts'

/** The first digits of a uuid, alone or as chat and watch show them: `bob#4f1c2a`. */
export const SHORT_UUID = /^(?:(.*)#)?([0-9a-f]{6,32})$/s
const STABLE_ID = /^[0-9a-f]{32}$/

/** What is known of a peer. Saved logs may lack its uuid. */
export type KnownPeer = Pick<Peer, 'name'> & {
  readonly uuid?: string | undefined
  readonly headers?: Peer['headers']
}

/**
 * Whether `word` is the peer's name, its stable id, its uuid, or a prefix of the uuid with at least
 * six digits.
 */
export function matchesPeer({ name, uuid = '', headers = {} }: KnownPeer, word: string): boolean {
  if (word === name || word === stableIdOf(headers)) return true
  const [, before = name, digits] = SHORT_UUID.exec(word) ?? []
  return digits !== undefined && before === name && uuid.startsWith(digits)
}

/** Like matchesPeer(), for a filter of what is shown, where a machine includes its programs. */
export function isShownAs(peer: KnownPeer, word: string): boolean {
  return matchesPeer(peer, word) || isProgramOf(peer, word)
}

/** Whether the peer has a name such as `pi-3/player`, and `machine` is `pi-3`. */
export function isProgramOf({ name }: KnownPeer, machine: string): boolean {
  return name.startsWith(`${machine}/`)
}

/**
 * Whether a word of --expect means this peer.
 * @param isEnforced whether a list of devices vouches for names. A stable id or a bare prefix then
 *   counts for nothing, because any device can claim the one, and generate uuids for the other.
 */
export function isExpectedAs(peer: KnownPeer, word: string, isEnforced = false): boolean {
  const { name, uuid } = peer
  // `lyre install` takes pi-1.local for the machine that is called pi-1.
  if ([name, `${name}.local`, uuid].includes(word)) return true
  return (!isEnforced || word.startsWith(`${name}#`)) && matchesPeer(peer, word)
}

/** The stable id in the headers of a peer, if it has one. */
export function stableIdOf(headers: Peer['headers']): string | undefined {
  const id = headers['X-LYRE-ID']
  return id !== undefined && STABLE_ID.test(id) ? id : undefined
}
