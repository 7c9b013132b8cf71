/** The log of a node over real sockets, to a collector that stalls, continues or dies. */

import type { Socket } from 'node:net'
import t, { type Test } from 'tap'
import { decodeLog, topicOf } from '../../protocol/log/log.ts'
import { systemHost } from '../../src/host/system/index.ts'
import { LogReceiver } from '../../src/node/log/log-receiver.ts'
import { PubSocketSender } from '../../src/node/log/pub-socket-sender.ts'
import { eventually, Heard } from '../support/heard.ts'
import { Link } from '../support/link.ts'
import { entryOf, NODE, plain, RING } from '../support/log.ts'
import { OPEN } from '../support/open.ts'
import { serve } from '../support/stranger.ts'

const ADDRESSES = ['127.0.0.1']
const { clock } = systemHost

function senderOf(t: Test, endpoint: string): PubSocketSender {
  const timer = clock.timer(() => sender.handleTimeout(clock.now()))
  const sender: PubSocketSender = new PubSocketSender(
    systemHost,
    { uuid: NODE, name: 'kitchen', level: 'info', ...RING },
    { rearmTimer: () => timer.set(sender.pollTimeout()) },
  )
  t.teardown(() => timer.set(Number.POSITIVE_INFINITY))
  t.teardown(() => sender.stop())
  sender.start('tcp://127.0.0.1:1')
  t.ok(sender.announce('1'.repeat(32), endpoint, ADDRESSES))
  return sender
}

/** Logs this number of records over several turns. */
async function burst(sender: PubSocketSender, count: number): Promise<void> {
  const text = 'x'.repeat(500)
  for (let index = 0; index < count; index++) {
    sender.log(entryOf(text))
    if (index % 200 === 0) await new Promise((resolve) => setImmediate(resolve))
  }
}

/** The sequences that a collector received, in order. */
class Collector {
  readonly sequences: number[] = []
  readonly link: Link
  readonly socket: Socket

  constructor(socket: Socket) {
    this.socket = socket
    this.link = new Link(socket, 'SUB')
    const { heard } = this.link
    heard.add = (event) => {
      if (event.type === 'ready') {
        this.link.zmtp.subscribe(topicOf(2, 3))
      } else if (event.type === 'message') {
        const record = decodeLog(event.frames)
        if (record?.version === 2) this.sequences.push(record.sequence)
      }
    }
  }
}

async function collectorsOf(t: Test) {
  const heard = new Heard<Collector>()
  const port = await serve(t, (socket) => heard.add(new Collector(socket)))
  return { heard, endpoint: `tcp://127.0.0.1:${port}` }
}

t.test('all records that a stalled collector misses are counted', async (t) => {
  const { heard, endpoint } = await collectorsOf(t)
  const sender = senderOf(t, endpoint)
  const { sequences, socket } = await heard.next<Collector>('a connection')
  await burst(sender, 100)
  await eventually('all is there', () => sequences.length === 100)
  socket.pause()
  await burst(sender, 60_000)
  const { kept, keptBytes, collectors } = sender.diagnostics()
  const { sent = 0, dropped = 0 } = collectors[0] ?? {}
  t.ok(dropped > 20_000, `${dropped} were dropped`)
  t.ok(keptBytes <= 1_048_576)
  t.equal(sent + dropped + kept, 60_100)
  socket.resume()
  await eventually('it has the last', () => sequences.at(-1) === 60_100)
  t.equal(sequences.length, 60_100 - dropped)
  t.ok(sequences.every((sequence, index) => sequence > (sequences[index - 1] ?? 0)))
})

t.test('a dead collector is dialled until it returns, and sees its gap', async (t) => {
  const { heard, endpoint } = await collectorsOf(t)
  const sender = senderOf(t, endpoint)
  const first = await heard.next<Collector>('a connection')
  await burst(sender, 100)
  await eventually('all is there', () => first.sequences.length === 100)
  first.socket.resetAndDestroy()
  await burst(sender, 5_000)
  const second = await heard.next<Collector>('another connection')
  await eventually('it has the last', () => second.sequences.at(-1) === 5_100)
  // Earlier records may have come before the rest was sent.
  const [oldest = 0] = second.sequences
  t.ok(second.sequences.length >= sender.diagnostics().kept, 'what there still was')
  t.equal(second.sequences.length, 5_100 - oldest + 1, 'without a gap')
})

t.test('a collector gets the records of other nodes', async (t) => {
  const events = new Heard<string>()
  const timer = clock.timer(() => receiver.handleTimeout(clock.now()))
  const receiver: LogReceiver = new LogReceiver(
    systemHost,
    { level: 'info', holdMs: 10, connectionsMax: 10, ...OPEN },
    {
      event: (event) => events.add(plain(event)),
      rearmTimer: () => timer.set(receiver.pollTimeout()),
    },
  )
  t.teardown(() => receiver.stop())
  const sender = senderOf(t, await receiver.listen({ address: '127.0.0.1', port: 0 }))
  sender.log(entryOf('one'))
  t.equal(await events.next('a record'), 'one')
  sender.log(entryOf('last words'))
  await sender.stop(5_000)
  t.equal(await events.next('a record'), 'last words')
  const [node] = receiver.diagnostics().nodes
  t.ok(node && node.offsetMs >= 0, 'nothing arrives before it was sent')
})
