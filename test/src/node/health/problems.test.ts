/** The problems of a node itself, and how peers learn of them. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { Problems } from '../../../../src/node/warnings/problems.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { FIDELITIES, startNodes } from '../../../support/simulation.ts'

const codesOf = (lyre) => lyre.problems().map(({ code, subject }) => `${code} ${subject}`.trim())

async function pair(t, options = {}) {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob', ...options })
  await simulation.run(2_000)
  return { simulation, ada: nodes[0], bob: nodes[1] }
}

t.test('a program reports a problem, which handlers and metrics show', async (t) => {
  const { simulation, ada } = await pair(t)
  const events = []
  ada.on('problem', ({ problem, isOver }) => events.push([problem.code, isOver]))
  const end = ada.report('probe-unplugged', 'check the cable', { subject: 'i2c', afterMs: 5_000 })
  await simulation.run(6_000)
  const labels = { code: 'probe-unplugged', subject: 'i2c', severity: 'problem' }
  t.strictSame(ada.metrics().lyre_problems.samples, [{ labels, value: 1 }])
  end()
  await simulation.run(1)
  t.strictSame(events, [
    ['probe-unplugged', false],
    ['probe-unplugged', true],
  ])
  for (const args of [
    ['Probe', 'x'],
    ['a'],
    ['a', 'x', { severity: 'bad' }],
    ['a', 'x', { subjekt: 'b' }],
  ]) {
    t.throws(() => ada.report(...args), { name: 'UsageError' })
  }
})

t.test('a peer tells its status and each change, but only while it is asked', async (t) => {
  const { simulation, ada, bob } = await pair(t)
  const whispers = () => bob.diagnostics().messages.sent
  const seen = []
  ada.on('whisper', () => seen.push('whisper')).on('value', () => seen.push('value'))

  await simulation.run(1_000)
  const atStart = whispers()
  bob.report('first', 'one')
  await simulation.run(5_000)
  t.equal(whispers(), atStart)

  const watch = ada.watchStatus()
  t.has(watch.list(), wholeList([{ peer: { name: 'bob' }, state: 'pending' }]))
  await simulation.run(1_000)
  t.has(
    watch.list(),
    wholeList([{ state: 'known', version: null, problems: wholeList([{ code: 'first' }]) }]),
  )
  t.ok(watch.list()[0].problems[0].ageMs >= 5_990, 'ages go on')

  const before = whispers()
  for (let index = 0; index < 100; index++) {
    bob.report('second', `${index}`)
    await simulation.run(20)
  }
  await simulation.run(60_000)
  t.strictSame([watch.list()[0].problems[1].text, whispers() - before], ['99', 3])

  watch.close()
  await simulation.run(1_000)
  bob.report('third', 'unasked')
  await simulation.run(5_000)
  t.strictSame([whispers() - before, seen, watch.list()], [3, [], []])
})

t.test('two nodes can ask each other, and end that apart', async (t) => {
  const { simulation, ada, bob } = await pair(t)
  const watch = ada.watchStatus()
  const second = ada.watchStatus()
  const back = bob.watchStatus()
  await simulation.run(1_000)
  for (const one of [second, back]) one.close()
  bob.report('late', 'still told')
  await simulation.run(2_000)
  t.has(watch.list(), wholeList([{ problems: wholeList([{ code: 'late' }]) }]))
})

t.test('a node that has started on a full disk saves its state when there is room', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  simulation.createLyre({}, { machine: 'pi' })
  simulation.disk('pi').isFull = true
  const ada = simulation.createLyre({ state: 'state', lonelyAfterMs: 600_000 }, { machine: 'pi' })
  await ada.start()
  await simulation.run(40_000)
  t.match(ada.problems(), wholeList([{ code: 'state-unwritten' }]))
  simulation.disk('pi').isFull = false
  await simulation.run(30_000)
  t.strictSame(ada.problems(), [])
  await simulation.runUntil(ada.stop())
  const next = simulation.createLyre({ state: 'state' }, { machine: 'pi' })
  t.match(next.diagnostics().identity, { id: ada.stableId, incarnation: 1 })
})

t.test('a round that runs until its signal is aborted is neither stuck nor failed', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const ada = simulation.createLyre({ lonelyAfterMs: 600_000 }).on('warning', () => {})
  await ada.start()
  void ada.every(1_000, ({ signal }) => {
    if (simulation.now < 10_000) throw new Error('the disk is full')
    return new Promise((resolve) => signal.addEventListener('abort', resolve))
  })
  await simulation.run(60_000)
  t.strictSame(ada.problems(), [])
})

t.test(
  'a link that breaks at once, each time at the same message, is dialled less and less',
  async (t) => {
    await using simulation = new Simulation({ seed: 1, links: { connectionBytesMax: 4_096 } })
    const [ada, bob] = ['ada', 'bob'].map((name) => simulation.createLyre({ name }))
    for (const lyre of [ada, bob]) await lyre.start()
    await simulation.run(2_000)
    ada.whisper(bob.uuid, new Uint8Array(5_000))
    await simulation.run(30_000)
    t.ok(ada.diagnostics().counters.continued < 45, `${ada.diagnostics().counters.continued} dials`)
  },
)

for (const fidelity of FIDELITIES) {
  for (const [links, cause] of [
    [{ packetBytesMax: 1_400 }, /large packets probably vanish/],
    [
      { connectionBytesMax: 30_000, bandwidthBytes: 10_000, chunkBytes: 1_000 },
      /breaks before the message ends/,
    ],
  ]) {
    t.test(`both ends of a contact that does not move say ${cause} (${fidelity})`, async (t) => {
      await using simulation = new Simulation({ seed: 1, fidelity, links })
      const [ada, bob] = ['ada', 'bob'].map((name) => simulation.createLyre({ name }))
      const told = []
      for (const lyre of [ada, bob]) await lyre.on('warning', ({ code }) => told.push(code)).start()
      bob.on('whisper', () => told.push('whisper'))
      await simulation.run(2_000)
      ada.whisper(bob.uuid, new Uint8Array(35_000))
      await simulation.run(30_000)
      t.match(ada.problems(), wholeList([{ code: 'contact-stuck', subject: 'bob', text: cause }]))
      t.match(bob.problems(), wholeList([{ code: 'contact-stuck', subject: 'ada', text: cause }]))
      simulation.setLinks({ packetBytesMax: Infinity, connectionBytesMax: Infinity })
      await simulation.run(40_000)
      t.strictSame(
        [ada.problems(), bob.problems(), told],
        [[], [], ['contact-stuck', 'contact-stuck', 'whisper']],
      )
    })
  }
}

t.test('a slow link that makes progress is left alone', async (t) => {
  const { simulation, ada, bob } = await pair(t)
  const codes = []
  for (const lyre of [ada, bob]) lyre.on('problem', ({ problem }) => codes.push(problem.code))
  simulation.setLinks({ bandwidthBytes: 2_000, chunkBytes: 1_000 })
  ada.whisper(bob.uuid, new Uint8Array(300_000))
  await simulation.runUntil(new Promise((done) => bob.once('whisper', done)), {
    timeoutMs: 200_000,
  })
  t.strictSame(codes, [])
})

t.test('a peer that is dropped for reading too slowly is a loss', async (t) => {
  const { simulation, nodes } = await startNodes(
    t,
    { limits: { queueMessagesMax: 20 } },
    { name: 'bob' },
  )
  const warnings = []
  nodes[0].on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  await simulation.run(2_000)
  simulation.pause(nodes[1])
  while (nodes[0].whisper(nodes[1].uuid, new Uint8Array(10_000)) > 0) await simulation.run(100)
  simulation.resume(nodes[1])
  await simulation.run(60_000)
  t.match(
    nodes[0].problems(),
    wholeList([{ code: 'peer-too-slow', subject: 'bob', count: Number }]),
  )
  t.match(warnings, wholeList([/^work-unsent: messages to bob were dropped.*drained\(\)/]))
})

t.test('a finding of the doctor is a problem once it has lasted', async (t) => {
  const { simulation } = await pair(t)
  const hub = simulation.createLyre({ gossipBind: 'tcp://*:5671' })
  const client = simulation.createLyre({ gossipConnect: 'tcp://10.0.0.3:5671' })
  await client.start()
  await simulation.run(20_000)
  t.strictSame(codesOf(client), [])
  await simulation.run(10_000)
  t.match(
    client.problems(),
    wholeList([{ code: 'hub-unreachable', text: /check that the hub runs/ }]),
  )
  await hub.start()
  await simulation.run(20_000)
  t.strictSame(codesOf(client), [])
})

t.test('a loss outlasts a power cut, and no clock ends it early', async (t) => {
  const { simulation, bob } = await pair(t, { state: '/state' })
  Problems.of(bob).lose('feed-gap', 147, (sum) => `${sum} entries`, { subject: 'readings' })
  await simulation.run(1_000)
  simulation.crash(bob)
  const again = simulation.restart(bob)
  simulation.setWallClock(again, Date.UTC(2040, 0))
  await again.start()
  t.has(
    again.problems(),
    wholeList([{ code: 'feed-gap', subject: 'readings', text: '147 entries', count: 147 }]),
  )
  await simulation.runUntil(again.stop())
  await simulation.run(86_400_000)
  const last = simulation.restart(again)
  await last.start()
  t.strictSame(codesOf(last), [])
})

t.test('a state folder that cannot be written is a problem', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre({ state: '/state' })
  simulation.disk(lyre).isReadOnly = true
  await lyre.start()
  await simulation.run(1_000)
  t.strictSame(codesOf(lyre), ['state-unwritten'])
})

t.test('a round that hangs or keeps failing is a problem, and a slow one is none', async (t) => {
  const { simulation, ada } = await pair(t)
  const ending = new AbortController()
  let round = () => simulation.sleep(25_000)
  const codesAfter = (ms) => simulation.run(ms).then(() => codesOf(ada))
  void ada.every(100, () => round(), { signal: ending.signal })
  t.strictSame(await codesAfter(100_000), [])
  round = () => Promise.reject(new Error('no sensor'))
  t.strictSame(await codesAfter(35_000), ['round-failed every(100)'])
  round = () => {}
  t.strictSame(await codesAfter(200), [])
  round = () => new Promise(() => {})
  t.strictSame(await codesAfter(70_000), [])
  t.strictSame(await codesAfter(10_000), ['round-stuck every(100)'])
  ending.abort()
  t.strictSame(codesOf(ada), [])
})
