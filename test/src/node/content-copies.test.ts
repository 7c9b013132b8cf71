/** A message has the bytes that it had at the call. */

import t from 'tap'
import { all, defineService, serve, use } from '../../../src/libraries/services/index.ts'
import { startNodes } from '../../support/simulation.ts'

const store = defineService('store')
const SENDERS = {
  whisper: (lyre, bytes) => lyre.whisper('bob', bytes),
  shout: (lyre, bytes) => lyre.shout('DOOR', bytes),
  'message of a channel': (lyre, bytes) => lyre.channel('acme').shout(bytes),
  call: (lyre, bytes) => use(lyre, store).put(bytes),
  'call to all': (lyre, bytes) => all(lyre, store).put(bytes)[Symbol.asyncIterator]().next(),
}

/** Lets ada send one buffer again and again, and returns the last byte of each message of bob. */
async function lastBytesOf(t, send, { size, ...options }) {
  const { simulation, nodes } = await startNodes(t, options, { name: 'bob', group: 'DOOR' })
  const [ada, bob] = nodes
  const received = []
  const put = (bytes) => void received.push(bytes.at(-1))
  for (const type of ['whisper', 'shout']) bob.on(type, ({ content }) => put(content[0]))
  bob.channel('acme').on('message', ({ content }) => put(content[0]))
  ada.channel('acme')
  serve(bob, store, { put })
  use(ada, store)
  await simulation.run(3_000)

  const block = Buffer.alloc(size)
  for (const round of [0, 3]) {
    for (const number of [1, 2, 3]) send(ada, block.fill(round + number))
    await simulation.run(1_000)
  }
  return received
}

for (const [name, send] of Object.entries(SENDERS)) {
  t.test(`the buffer of a ${name} may change right after the call`, async (t) => {
    for (const size of [10, 5_000, 300_000])
      t.strictSame(await lastBytesOf(t, send, { size }), [1, 2, 3, 4, 5, 6], `${size} bytes`)
  })
}

t.test('with zeroCopy, a large message is read from the buffer of the program', async (t) => {
  const received = await lastBytesOf(t, SENDERS.whisper, { size: 300_000, zeroCopy: true })
  t.strictSame(received, [3, 3, 3, 6, 6, 6])
})

t.test('a server that all() finds later gets the bytes of the call', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, { name: 'bob' })
  const received = []
  const block = Buffer.alloc(5_000, 1)
  void all(nodes[0], store).put(block)[Symbol.asyncIterator]().next()
  block.fill(2)
  serve(nodes[1], store, { put: (bytes) => void received.push(bytes[0]) })
  await simulation.run(5_000)
  t.strictSame(received, [1])
})
