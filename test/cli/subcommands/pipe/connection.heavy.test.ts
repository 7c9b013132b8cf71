/** `lyre pipe` with a program that does not read, and with slow peers, in virtual time. */

import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { PassThrough } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { PipeConnection } from '../../../../cli/subcommands/pipe/connection.ts'
import { openForwardedStream } from '../../../../src/node/node-internals.ts'
import { startNodes } from '../../../support/simulation.ts'

async function start(t: Test, options = {}) {
  const { simulation, nodes } = await startNodes(t, { name: 'pipe' }, { name: 'ada' })
  const [lyre, ada] = nodes
  lyre.on('warning', () => {})
  await simulation.run(2_000)
  const output = new PassThrough()
  const errors = new PassThrough()
  const { signal } = new AbortController()
  const connection = new PipeConnection(lyre, lyre.events(), { output, errors, signal, ...options })
  const send = (command: object, count = 1) => {
    async function* lines() {
      yield Array(count).fill(Buffer.from(JSON.stringify(command)))
    }
    return simulation.runUntil(connection.execute(lines()))
  }
  const close = () => simulation.runUntil(connection.close())
  return { simulation, ada, output, errors, send, close }
}

t.test('commands go on if no reply is read, and an overrun counts the dropped ones', async (t) => {
  let stallCount = 0
  const { output, send } = await start(t, { onStall: () => stallCount++ })
  await send({ shout: 'EMPTY', content: 'x' }, 10_000)

  let replyCount = 0
  for await (const line of createInterface(output)) {
    const { event, reply, count } = JSON.parse(line)
    if (reply !== undefined) replyCount++
    if (event !== 'overrun') continue
    t.equal(replyCount + count, 10_000)
    break
  }
  t.equal(stallCount, 1)
})

t.test('a program that never reads holds no sender up, even after a burst', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  const [ada] = nodes
  const pipe = simulation.createLyre()
  pipe.join('X')
  const events = openForwardedStream(pipe)
  await simulation.runUntil(pipe.start())
  await simulation.runUntil(ada.waitForPeers(1, { group: 'X' }))
  const burst = () => {
    for (let sent = 0; sent < 8_000; sent++) ada.shout('X', 'x')
    return simulation.run(1_000)
  }

  await burst()
  // A socket of the operating system takes this much without a reader.
  const output = new PassThrough({ readableHighWaterMark: 200_000 })
  const io = { output, errors: new PassThrough() }
  new PipeConnection(pipe, events, { ...io, signal: new AbortController().signal })
  await once(output, 'readable')
  await nextTurn()
  await burst()
  await t.resolves(simulation.runUntil(ada.drained(), { timeoutMs: 1_000 }))
})

t.test('the last message gets the time that a slow link needs', async (t) => {
  const { simulation, ada, send, close } = await start(t)
  const sizes: number[] = []
  ada.on('shout', ({ content }) => sizes.push(content[0].length))
  ada.join('X')
  await simulation.run(100)
  simulation.setLinks({ bandwidthBytes: 25_000 })
  await send({ shout: 'X', content: 'x'.repeat(800_000) })
  t.same([await close(), sizes], [true, [800_000]])
})

t.test('a last message that is not confirmed is reported', async (t) => {
  const { simulation, ada, errors, send, close } = await start(t)
  simulation.unplug(ada)
  await send({ whisper: 'ada', content: 'x' })
  t.equal(await close(), false)
  t.match(String(errors.read()), 'may not have arrived')
})

t.test(
  "the commands of a short script count as a program's, so a stop delivers them",
  async (t) => {
    const { simulation, nodes } = await startNodes(t, { name: 'display', group: 'NEWS' })
    const values = []
    const codes = []
    nodes[0].on('value', ({ value }) => values.push(value))
    nodes[0].on('shout', ({ group }) => values.push(group))
    await simulation.run(3_000)

    const pipe = simulation
      .createLyre({ searchMs: 2_000 })
      .on('warning', ({ code }) => codes.push(code))
    const io = { output: new PassThrough(), errors: new PassThrough() }
    const events = pipe.events()
    await simulation.runUntil(pipe.start())
    const connection = new PipeConnection(pipe, events, {
      ...io,
      signal: new AbortController().signal,
    })
    async function* lines() {
      const commands = [
        { set: 'celsius', value: 21, keepMs: 60_000 },
        { shout: 'NEWS', content: 'x' },
      ]
      yield commands.map((command) => Buffer.from(JSON.stringify(command)))
    }
    await simulation.runUntil(connection.execute(lines()))
    await simulation.runUntil(connection.close())
    t.strictSame([values.toSorted(), codes], [[21, 'NEWS'], []])
  },
)
