/** A keeper carries an acknowledgement only to the peers that its reader does not reach. */

import t from 'tap'
import { Announcer } from '../../../protocol/feeds/announcer.ts'
import { decodeFeedMessage, encodeFeedMessage } from '../../../protocol/feeds/feeds.ts'

const [reader, keeper, writer] = ['a', 'b', 'c'].map((digit) => digit.repeat(32))
const newAck = () => ({ reader: 'r', name: 'r', origin: '9'.repeat(16), branchPositions: [] })

function createNode(peers, isReader) {
  const node = { ack: newAck() }
  const sent = []
  const announcer = new Announcer({
    logs: () => [],
    own: () => (isReader ? [node.ack] : []),
    relayed: () => (isReader ? [] : [node.ack]),
    roleOf: () => 'holder',
    isFree: () => true,
    send: (peer, { audience }) => sent.push([peer, audience]),
  })
  for (const peer of peers) announcer.handleHello(peer, peer !== writer)
  const tell = () => {
    announcer.sendAcks()
    while (announcer.pollTimeout() < Infinity) announcer.handleTimeout(announcer.pollTimeout())
    return sent.splice(0)
  }
  const hear = (audience, isRelayed = false) => {
    node.ack = newAck()
    announcer.handleDone(reader, { type: 'done', isRelayed, ack: node.ack, audience })
    return tell().map(([peer]) => peer)
  }
  return Object.assign(node, { announcer, tell, hear })
}

t.test('DONE ends with the audience, if it has one', async (t) => {
  const done = { type: 'done', isRelayed: false, ack: newAck() }
  const bytes = Buffer.from(`050001720172${'99'.repeat(8)}000001${writer}`, 'hex')
  t.same(Buffer.from(encodeFeedMessage({ ...done, audience: [writer] })), bytes)
  t.same(decodeFeedMessage(bytes), { ...done, audience: [writer] })
  t.same(decodeFeedMessage(bytes.subarray(0, -17)), done)
})

t.test('a reader names its audience once, and at once if it shrinks (feeds.md 6.3)', async (t) => {
  const node = createNode([keeper, writer], true)
  t.same(node.tell(), [
    [keeper, [keeper, writer]],
    [writer, undefined],
  ])
  node.ack = newAck()
  t.same(node.tell()[0], [keeper, undefined])
  node.announcer.handleExit(writer)
  t.same(node.tell(), [[keeper, [keeper]]])
  node.announcer.handleHello(writer, false)
  t.same(node.tell(), [[writer, undefined]])
})

t.test('a keeper carries receipts only beyond the audience (feeds.md 6.3)', async (t) => {
  const { hear } = createNode([reader, writer], false)
  t.same(hear(undefined), [writer], 'an earlier Lyre names none')
  t.same(hear([keeper, writer]), [])
  t.same(hear(undefined), [])
  t.same(hear(undefined, true), [writer], 'the audience is not that of a carried receipt')
  t.same(hear([keeper]), [writer])
})

t.test('a keeper carries the receipts of a reader that has ended (feeds.md 6.3)', async (t) => {
  for (const end of [(it) => it.handleExit(reader), (it) => it.handleHello(reader, false)]) {
    const { announcer, hear, tell } = createNode([reader, writer], false)
    hear([keeper, writer])
    end(announcer)
    t.same(tell(), [[writer, undefined]])
  }
})
