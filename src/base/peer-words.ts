// The words by which a user can name a peer.

import type { Peer } from '../../protocol/peers/peer-record.ts'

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

/** The stable id in the headers of a peer, if it has one. */
export function stableIdOf(headers: Peer['headers']): string | undefined {
  const id = headers['X-LYRE-ID']
  return id !== undefined && STABLE_ID.test(id) ? id : undefined
}
