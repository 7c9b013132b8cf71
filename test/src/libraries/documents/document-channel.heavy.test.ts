/** Messages of any size between two nodes of a simulated network. */

import t from 'tap'
import type { Lyre } from '../../../../sim/index.ts'
import { Simulation } from '../../../../sim/index.ts'
import { DocumentChannel } from '../../../../src/libraries/documents/document-channel.ts'
import { wholeList } from '../../../support/list-patterns.ts'

/** Two nodes in a channel, and the messages that the second one got: their heads and sizes. */
async function connect(t: { teardown(act: () => void): void }) {
  const simulation = new Simulation({ seed: 1, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  const [ada, bob] = ['ada', 'bob'].map((name) => simulation.createLyre({ name })) as [Lyre, Lyre]
  const heard: [head: string, bytes: number][] = []
  const ignore = () => {}
  const handlers = { enter: ignore, exit: ignore, message: ignore }
  const channel: DocumentChannel = new DocumentChannel(ada, 'a', handlers)
  const open = () =>
    new DocumentChannel(bob, 'a', {
      ...handlers,
      message: (_, head, body) => heard.push([new TextDecoder().decode(head), body.length]),
    })
  const theirs = open()
  await Promise.all([ada.start(), bob.start()])
  await simulation.run(2_000)
  return { simulation, ada, bob, channel, theirs, open, heard }
}

t.test('a message arrives as it was sent, whatever its size', async (t) => {
  const { simulation, bob, channel, heard } = await connect(t)
  t.same(channel.peers(), [bob.uuid])
  const sizes = [0, 1, 16_383, 16_384, 16_385, 32_768, 5_000_000]
  for (const size of sizes) channel.send(bob.uuid, `${size}`, new Uint8Array(size))
  await simulation.run(5_000)
  t.same(
    heard,
    sizes.map((size) => [`${size}`, size]),
  )
})

t.test('a message of more than 256 MiB is ignored, and the next one is not', async (t) => {
  const { simulation, ada, bob, heard } = await connect(t)
  const raw = ada.channel('a')
  const part = new Uint8Array(2 ** 22)
  for (let count = 0; count < 65; count++) {
    raw.send(bob.uuid, part)
    await simulation.run(100)
  }
  raw.send(bob.uuid, ['too large', ''])
  raw.send(bob.uuid, ['small', 'x'])
  await simulation.run(5_000)
  t.same(heard, [['small', 1]])
})

t.test('small parts are ignored, because they take more memory than their bytes', async (t) => {
  const { simulation, ada, bob, heard } = await connect(t)
  const raw = ada.channel('a')
  for (const content of ['', ['in parts', ''], ['whole', 'x']]) raw.send(bob.uuid, content)
  await simulation.run(100)
  t.same(heard, [['whole', 1]])
})

t.test('nothing of a message reaches a channel that was opened again meanwhile', async (t) => {
  const { simulation, bob, channel, theirs, open, heard } = await connect(t)
  for (const size of [5_000_000, 100_000]) channel.send(bob.uuid, 'old', new Uint8Array(size))
  await simulation.run(10)
  theirs.close()
  open()
  await simulation.run(5_000)
  channel.send(bob.uuid, 'new', new Uint8Array(1))
  await simulation.run(100)
  t.same(heard, [['new', 1]])
})

t.test('a peer for which more than 256 MiB wait is given up, with a warning', async (t) => {
  const { simulation, ada, bob, channel } = await connect(t)
  const warnings = []
  ada.on('warning', ({ text }) => warnings.push(text))
  const body = new Uint8Array(2 ** 24)
  for (let count = 0; count < 16; count++) channel.send(bob.uuid, 'head', body)
  await simulation.run(0)
  t.same(warnings, [])
  for (let count = 0; count < 16; count++) channel.send(bob.uuid, 'head', body)
  await simulation.run(0)
  t.match(warnings, wholeList([/reads too slowly/]))
})
