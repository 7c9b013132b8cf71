/** Which peer gives way to a new one when too many are known. */

import t from 'tap'
import { EvictionCandidates } from '../../../../protocol/peers/dialling/eviction-candidates.ts'
import { peerOf } from '../../../support/peers.ts'

const NEWCOMER = { source: 'hello', reporter: '10.0.0.9', isUnreliable: false } as const

/** A book of peers that were only reported, each by its own address. */
function strangers(count: number) {
  const book = new EvictionCandidates()
  const peers = Array.from({ length: count }, (_, index) => peerOf(index + 1))
  for (const peer of peers) {
    book.handleDiscovered(peer)
  }
  return { book, peers }
}

t.test('an unreachable peer is replaced first, unless the user asked for it', async (t) => {
  const { book, peers } = strangers(2)
  const [, bob] = peers
  const wanted = peerOf(3, undefined, 'manual')
  for (const peer of [wanted, bob]) if (peer !== undefined) book.handleUnreachable(peer)
  t.equal(book.chooseEviction(NEWCOMER), bob)
})

t.test('a peer that connects replaces the oldest reported one', async (t) => {
  const { book, peers } = strangers(2)
  const [ada, bob] = peers
  t.equal(book.chooseEviction(NEWCOMER), ada)
  if (ada !== undefined) book.handleHello(ada)
  t.equal(book.chooseEviction(NEWCOMER), bob)
})

t.test('a reported peer replaces another only if most reports were wrong', async (t) => {
  const { book, peers } = strangers(1)
  const hearsay = { ...NEWCOMER, source: 'beacon' } as const
  t.equal(book.chooseEviction(hearsay), undefined)
  t.equal(book.chooseEviction({ ...hearsay, isUnreliable: true }), peers[0])
  t.equal(book.chooseEviction({ ...hearsay, source: 'gossip', isUnreliable: true }), undefined)
})
