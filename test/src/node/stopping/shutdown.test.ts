/** Libraries send what they have queued before a node says goodbye. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { Scope } from '../../../../src/libraries/scope.ts'
import { text } from '../../../../src/node/events/events.ts'
import { SIGNAL_STEPS } from '../../../../src/node/node-internals.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

async function meet(t) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const [ada, bob] = ['ada', 'bob'].map((name) => simulation.createLyre({ name }))
  const heard = []
  const warnings = []
  bob.on('whisper', ({ content }) => heard.push(text(content[0])))
  bob.on('exit', ({ cause }) => heard.push(cause))
  ada.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  const start = async () => {
    await Promise.all([ada.start(), bob.start()])
    await simulation.run(2_000)
  }
  /** @returns how long it took. */
  const stop = async (options) => {
    const beganAt = ada.clock.now()
    const stopping = ada.stop(options).then(() => ada.clock.now() - beganAt)
    await simulation.run(10_000)
    return stopping
  }
  await start()
  return { simulation, ada, bob, heard, warnings, start, stop }
}

const forever = () => new Promise(() => {})

t.test('each stop() waits for a hook before the goodbye, until the hook is removed', async (t) => {
  const { ada, bob, heard, warnings, start, stop } = await meet(t)
  const remove = ada.beforeStop(async () => {
    await new Promise((resolve) => ada.clock.schedule(300, resolve))
    ada.whisper(bob.uuid, 'last words')
  })
  t.ok((await stop()) < 400)
  await stop()
  await start()
  await stop()
  remove()
  await start()
  await stop()
  t.strictSame(heard, ['last words', 'goodbye', 'last words', 'goodbye', 'goodbye'])
  t.strictSame(warnings, [])
})

t.test('hooks that throw or hang cause warnings, and hold up no other hook', async (t) => {
  const { ada, bob, heard, warnings, stop } = await meet(t)
  ada.beforeStop(() => {
    throw new Error('at once')
  })
  ada.beforeStop(() => Promise.reject(new Error('later')))
  ada.beforeStop(forever)
  ada.beforeStop(() => ada.stop())
  ada.beforeStop(() => ada.whisper(bob.uuid, 'last words'))
  t.ok((await stop({ lingerMs: 500 })) <= 500)
  t.strictSame(heard, ['last words', 'goodbye'])
  t.match(
    warnings,
    wholeList([
      /^stop-hook-failed: .*at once$/,
      /later$/,
      /before a hook of beforeStop\(\) has ended.*longer lingerMs.*your own handler$/,
    ]),
  )
})

t.test('the signal of stop() ends the wait, and hooks learn that', async (t) => {
  const { ada, heard, warnings, stop } = await meet(t)
  const patience = new AbortController()
  let waiting: unknown
  ada.beforeStop(({ signal }) => {
    waiting = ada.waitForPeers(2, { signal })
    return waiting
  })
  ada.clock.schedule(100, () => patience.abort(new Error('no more time')))
  t.ok((await stop({ lingerMs: 5_000, signal: patience.signal })) < 200)
  await t.rejects(waiting, /no more time/)
  t.equal(heard.length, 1, 'the peer sees the exit')
  t.strictSame(warnings, [])
})

t.test('a stop with an endless lingerMs waits as long as a hook needs', async (t) => {
  const { ada, bob, heard, warnings, stop } = await meet(t)
  ada.beforeStop(async () => {
    await new Promise((resolve) => ada.clock.schedule(5_000, resolve))
    ada.whisper(bob.uuid, 'last words')
  })
  await stop({ lingerMs: Number.POSITIVE_INFINITY })
  t.strictSame(heard, ['last words', 'goodbye'])
  t.strictSame(warnings, [])
})

for (const [hookMs, expected] of [
  [400, ['hook begins 0', 'hook ends 400', 'stop 400', 'library closes 3000']],
  [2_000, ['hook begins 0', 'stop 1000', 'hook ends 2000', 'library closes 3000']],
]) {
  t.test(`a handler of the signal delays libraries, but no hook of ${hookMs} ms`, async (t) => {
    const { simulation, ada, warnings } = await meet(t)
    const beganAt = simulation.now
    const seen = []
    const note = (what) => seen.push(`${what} ${Math.round(simulation.now - beganAt)}`)
    new Scope(ada).own(() => note('library closes'))
    ada.on('stop', () => note('stop'))
    ada.beforeStop(async () => {
      note('hook begins')
      await simulation.sleep(hookMs)
      note('hook ends')
    })

    await simulation.runUntil(SIGNAL_STEPS.stopAfterSignal(ada, simulation.sleep(3_000)))
    t.strictSame([seen, warnings], [expected, []])
  })
}

t.test('a hook has to be a function', async (t) => {
  const { ada } = await meet(t)
  t.throws(() => ada.beforeStop('flush'), { name: 'UsageError', message: /takes a function/ })
})

t.test('harmony.md 6.7: a slow link can use lingerMs, which later messages do not', async (t) => {
  const { simulation, ada, bob, heard, stop } = await meet(t)
  simulation.setLinks({ bandwidthBytes: 25_000 })
  ada.whisper(bob.uuid, ['picture', new Uint8Array(200_000)])
  bob.on('whisper', () => ada.whisper(bob.uuid, 'more'))
  t.ok((await stop({ lingerMs: 60_000 })) < 9_000)
  t.strictSame([heard[0], heard.at(-1)], ['picture', 'goodbye'])
})

/** Ada stops while bob is unreachable, so her stop goes on after its event. Eve is still here. */
async function stopWithoutRecipient(t) {
  const { simulation, ada, bob } = await meet(t)
  const eve = simulation.createLyre({ name: 'eve' })
  const seen = []
  for (const type of ['shout', 'whisper', 'value', 'stop']) ada.on(type, () => seen.push(type))
  ada.join('HEAT')
  await eve.start()
  await simulation.run(2_000)

  simulation.crash(bob)
  ada.whisper(bob.uuid, 'last words')
  const stopping = ada.stop()
  await simulation.run(990)
  return { simulation, ada, eve, seen, stopping }
}

t.test('no message or value follows the event stop', async (t) => {
  const { simulation, ada, eve, seen, stopping } = await stopWithoutRecipient(t)
  simulation.setLinks({ latencyMs: 100 })
  eve.shout('HEAT', 'on')
  eve.whisper(ada.uuid, 'on')
  eve.set('temperature', 5)
  await simulation.runUntil(stopping, { timeoutMs: 40_000 })
  t.strictSame(seen, ['stop'])
})

t.test('a node is no recipient from its event stop to its next start', async (t) => {
  const { simulation, ada, eve, seen, stopping } = await stopWithoutRecipient(t)
  const send = () => [eve.shout('HEAT', 'on'), eve.whisper(ada.uuid, 'on')]
  await simulation.run(500)
  t.equal(ada.state, 'stopping')
  t.strictSame(send(), [0, 0])

  await simulation.runUntil(stopping, { timeoutMs: 40_000 })
  await ada.start()
  await simulation.run(3_000)
  t.strictSame(send(), [1, 1])
  await simulation.run(100)
  t.strictSame(seen, ['stop', 'shout', 'whisper'])
})

t.test('a long stop does not log that the program leaves its groups', async (t) => {
  const { simulation, ada, bob } = await meet(t)
  const events = []
  const collector = simulation.createCollector({ level: 'info' })
  collector.on('record', ({ record }) => events.push(record.event))
  await collector.start()
  ada.logLevel = 'info'
  ada.join('HEAT')
  await simulation.run(2_000)

  simulation.crash(bob)
  ada.whisper(bob.uuid, 'last words')
  await simulation.runUntil(ada.stop())
  await simulation.run(5_000)
  const ofGroups = events.filter((event) => event === 'join' || event === 'leave')
  t.strictSame(ofGroups, ['join'])
})

t.test('with a lingerMs, the program gets messages until the stop has ended', async (t) => {
  const { simulation, ada, bob, stop } = await meet(t)
  const seen = []
  for (const type of ['whisper', 'exit', 'stop']) ada.on(type, () => seen.push(type))
  simulation.setLinks({ bandwidthBytes: 25_000 })
  bob.on('whisper', () => bob.whisper(ada.uuid, 'thanks'))
  ada.whisper(bob.uuid, new Uint8Array(50_000))
  ada.whisper(bob.uuid, new Uint8Array(50_000))
  await stop({ lingerMs: 60_000 })
  t.strictSame([seen[0], ...seen.slice(-2)], ['whisper', 'exit', 'stop'])
})

t.test('harmony.md 6.8: a stop gives up on a message that never gets through', async (t) => {
  const { simulation, ada, bob, warnings } = await meet(t)
  simulation.setLinks({ packetBytesMax: 1_400 })
  ada.whisper(bob.uuid, new Uint8Array(35_000))
  await simulation.runUntil(ada.stop(), { timeoutMs: 360_000 })
  t.match(warnings, wholeList([/^contact-stuck/, /^work-unsent: .* 1 message to bob/]))
})

t.test('a message is not lost if its receiver stops as soon as it has it', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes
  await simulation.run(2_000)
  const exited = new Promise((resolve) => ada.once('exit', resolve))
  bob.on('whisper', ({ content }) => text(content) === 'last' && void bob.stop())

  // After a recent confirmation, the next PING does not leave together with its message.
  ada.whisper(bob.uuid, 'first')
  await simulation.run(20)
  ada.whisper(bob.uuid, 'last')
  t.has(await simulation.runUntil(exited), { cause: 'goodbye', lost: 0 })
})
