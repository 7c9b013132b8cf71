/** How many messages may wait, and which peer exits if there are too many. */

import t from 'tap'
import { MailboxLimiter, sizeOf } from '../../../../protocol/peers/delivery/mailbox-limiter.ts'
import type { QueuedMessage } from '../../../../protocol/peers/peer/queued-message.ts'
import { peerOf } from '../../../support/peers.ts'

const LIMITS = { queueBytesMax: 100, queueMessagesMax: 10, queueTotalBytesMax: 150 }

function shout(group: string, bytes: number): QueuedMessage {
  return { type: 'shout', group, content: [new Uint8Array(bytes)], bytes, referenceCount: 0 }
}

/** Two peers with these numbers of waiting bytes. */
function crew(mailboxLimiter: MailboxLimiter, ...bytes: readonly number[]) {
  const peers = bytes.map((bytes, index) => {
    const peer = peerOf(index + 1, mailboxLimiter.create())
    for (const each of [bytes / 2, bytes / 2]) peer.mailbox.push(shout('A', each))
    return peer
  })
  return new Map(peers.map((peer) => [peer.uuid, peer]))
}

t.test('the peer with a full queue has to go, else the fullest one', async (t) => {
  const mailboxLimiter = new MailboxLimiter(LIMITS, new Map())
  const peers = crew(mailboxLimiter, 90, 50)
  const [ada, bob] = [...peers.values()]
  if (ada === undefined || bob === undefined) throw new Error('there are two')
  t.equal(mailboxLimiter.slowest(bob, shout('A', 10), peers), undefined)
  t.equal(mailboxLimiter.slowest(bob, shout('A', 11), peers), ada)
  t.equal(
    mailboxLimiter.slowest(bob, { ...shout('A', 11), referenceCount: 1 }, peers),
    undefined,
    'it waits already',
  )
  for (const bytes of [60, 60]) ada.mailbox.push(shout('A', bytes))
  t.equal(mailboxLimiter.slowest(ada, shout('A', 0), peers), ada)
})

t.test('a group with a policy uses half of the queue', async (t) => {
  for (const [policy, outcome] of [
    ['drop-newest', 'refused'],
    ['drop-oldest', 'dropped'],
  ] as const) {
    const mailboxLimiter = new MailboxLimiter(LIMITS, new Map([['A', policy]]))
    const [ada] = crew(mailboxLimiter, 40).values()
    if (ada === undefined) throw new Error('there is one')
    t.equal(mailboxLimiter.relieve(ada.mailbox, 'A'), 'room')
    for (const bytes of [20, 20]) ada.mailbox.push(shout('A', bytes))
    t.equal(mailboxLimiter.relieve(ada.mailbox, 'A'), outcome)
  }
})

t.test('a frame costs memory besides its bytes, except the first', async (t) => {
  t.equal(sizeOf([]), 0)
  t.equal(sizeOf([new Uint8Array(10)]), 10)
  t.equal(sizeOf([new Uint8Array(10), new Uint8Array(0)]), 266)
})
