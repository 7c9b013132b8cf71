/** `lyre.synced()` and the complete lists, among simulated nodes. */

import t from 'tap'
import { TimeoutError, UsageError } from '../../../../src/index.ts'
import {
  all,
  defineService,
  serve,
  servers,
  use,
  watchServers,
} from '../../../../src/libraries/services/index.ts'
import { DOOR, equip, QUESTIONS, startDoors } from '../../../support/fleet.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const namesOf = (peers) => peers.map(({ name }) => name).sort()

async function synced(lyre, options) {
  const { isComplete, missing } = await lyre.synced(options)
  return { isComplete, missing: namesOf(missing), count: lyre.peers().length }
}

async function startLaptop(simulation, options) {
  const lyre = simulation.createLyre({ name: 'laptop', ...options })
  const warnings = []
  lyre.on('warning', ({ code, text }) => code === 'list-incomplete' && warnings.push(text))
  await simulation.runUntil(lyre.start())
  return { lyre, warnings }
}

async function repliesOf(lyre, options) {
  const replies = []
  for await (const { peer, value, error } of all(lyre, DOOR, options).lock()) {
    replies.push(`${peer.name} ${value ?? error.code}`)
  }
  return replies.sort()
}

t.test('each question of a new node gets the whole answer, without a fixed wait', async (t) => {
  const { simulation, doors, ask } = await startDoors(t, 3)
  await equip(simulation, doors)
  for (const [name, question] of Object.entries(QUESTIONS)) {
    const { tookMs, ...answer } = await ask(question)
    t.strictSame(answer, { count: 3, isComplete: true }, name)
    t.ok(tookMs < 200, `${name} took ${tookMs} ms`)
  }
})

t.test('each question of an established node gets the whole answer', async (t) => {
  const { simulation, doors } = await startDoors(t, 3, { links: { latencyMs: 50 } })
  await equip(simulation, doors)
  for (const [name, question] of Object.entries(QUESTIONS)) {
    const { lyre } = await startLaptop(simulation)
    await simulation.run(5_000)
    t.strictSame(await simulation.runUntil(question(lyre)), { count: 3, isComplete: true }, name)
    await simulation.runUntil(lyre.stop())
  }
})

t.test('a lone node listens, and then says that no node is there', async (t) => {
  const { ask } = await startDoors(t, 0)
  const answer = await ask(synced)
  t.has(answer, { isComplete: true, count: 0 })
  t.ok(answer.tookMs >= 2_000 && answer.tookMs < 2_200)
})

t.test('the wait goes on over a link that needs longer than its patience', async (t) => {
  const { simulation, ask } = await startDoors(t, 3)
  simulation.setLinks({ latencyMs: 900 })
  const answer = await ask(QUESTIONS.values)
  t.has(answer, { isComplete: true, count: 3 })
  t.ok(answer.tookMs > 10_000, `it took ${answer.tookMs} ms`)
})

t.test('a node that only the asker cannot reach is named', async (t) => {
  const { simulation, doors } = await startDoors(t, 3)
  const lyre = simulation.createLyre({ name: 'laptop' })
  simulation.partition([[lyre], [doors[0]]])
  await simulation.runUntil(lyre.start())
  t.strictSame(await simulation.runUntil(repliesOf(lyre)), [
    'door-1 unreachable',
    'door-2 locked',
    'door-3 locked',
  ])
  const begunAt = simulation.now
  t.has(await simulation.runUntil(synced(lyre)), {
    isComplete: false,
    missing: wholeList(['door-1']),
  })
  t.ok(simulation.now - begunAt < 2_200, 'the next question does not wait for it again')
  t.has(await simulation.runUntil(synced(lyre, { group: 'LAMPS' })), { isComplete: true })
})

t.test('a node without power is named until it expires, and a killed one is not', async (t) => {
  const { simulation, doors, ask } = await startDoors(t, 4)
  simulation.crash(doors[0], { by: 'kill' })
  t.has(await ask(synced), { isComplete: true, count: 3 })
  simulation.crash(doors[1], { by: 'power' })
  t.has(await ask(synced), { isComplete: false, missing: wholeList(['door-2']) })
  await simulation.run(40_000)
  t.has(await ask(synced), { isComplete: true, count: 2 })
})

t.test('after a partition, nodes that miss a machine do not cut the search short', async (t) => {
  const { simulation, doors, ask } = await startDoors(t, 4)
  const near = doors.slice(0, 2)
  const far = doors.slice(2)
  const { lyre: old } = await startLaptop(simulation)
  await simulation.run(3_000)
  for (const outageMs of [10_000, 600_000]) {
    simulation.partition([far])
    await simulation.run(outageMs)
    const lyre = simulation.createLyre({ name: 'new' })
    for (const door of far) {
      for (const other of [lyre, old, ...near]) simulation.setLink(door, other, { latencyMs: 150 })
    }
    simulation.heal()
    await simulation.runUntil(lyre.start())
    for (const answer of await simulation.runUntil(
      Promise.all([lyre, old].map(QUESTIONS.values)),
    )) {
      t.ok(answer.count === 4 || !answer.isComplete, `${answer.count} after ${outageMs} ms`)
    }
    await simulation.runUntil(lyre.stop())
    await simulation.run(30_000)
  }
  t.ok((await ask(synced)).tookMs < 2_000, 'they vouch again when all are back')
})

t.test('a node that hears no broadcasts meets the nodes on the list of its seed', async (t) => {
  const { simulation, doors, ask } = await startDoors(t, 3)
  simulation.setLinks({ broadcast: false })
  t.has(await ask(synced, { seeds: [doors[0].endpoint] }), { isComplete: true, count: 3 })
})

t.test('a node of another network is not dialled because a peer has it as a seed', async (t) => {
  const { simulation, ask } = await startDoors(t, 0)
  const other = simulation.createLyre({ name: 'other', beaconPort: 5_671 })
  await simulation.runUntil(other.start())
  await startLaptop(simulation, { name: 'bridge', seeds: [other.endpoint] })
  await simulation.run(5_000)
  t.has(await ask(synced), { isComplete: true, count: 1 })
})

t.test('with gossip, the search begins when a hub answers, and fails without one', async (t) => {
  const { simulation, ask } = await startDoors(t, 0, { links: { latencyMs: 400 } })
  const { lyre: hub } = await startLaptop(simulation, { beacon: false, gossipBind: 'tcp://*:5670' })
  const options = { beacon: false, gossipConnect: [hub.endpoint.replace(/\d+$/, '5670')] }
  for (const name of ['ada', 'bob']) await startLaptop(simulation, { name, ...options })
  await simulation.run(20_000)
  t.has(await ask(synced, options), { isComplete: true, count: 3 })
  await simulation.runUntil(hub.stop())
  t.has(await ask(synced, options), { isComplete: false, missing: { length: 0 } })
})

t.test('a node whose only seed is down does not call its empty answer complete', async (t) => {
  const { simulation, doors, ask } = await startDoors(t, 1)
  const seeds = [doors[0].endpoint]
  simulation.crash(doors[0], { by: 'power' })
  t.has(await ask(synced, { seeds }), { isComplete: false, count: 0 })
})

t.test('a process that stands still during the wait listens again afterwards', async (t) => {
  const { simulation } = await startDoors(t, 3, { links: { latencyMs: 50 } })
  const { lyre } = await startLaptop(simulation)
  const waiting = synced(lyre)
  simulation.pause(lyre)
  await simulation.run(15_000)
  simulation.resume(lyre)
  t.has(await simulation.runUntil(waiting), { isComplete: true, count: 3 })
})

t.test('a timeout is no error, but a stop, a signal and a wrong option are', async (t) => {
  const { simulation } = await startDoors(t, 1, { links: { latencyMs: 100 } })
  const { lyre } = await startLaptop(simulation)
  t.has(await simulation.runUntil(synced(lyre, { timeoutMs: 10 })), { isComplete: false })
  await t.rejects(lyre.synced({ timeoutMs: -1 }), UsageError)
  await t.rejects(lyre.synced({ group: '' }), UsageError)
  await t.rejects(lyre.findValues('door', { signal: AbortSignal.abort(new Error('no')) }), /no/)
  const stopped = t.rejects(lyre.synced(), TimeoutError)
  await simulation.runUntil(Promise.all([lyre.stop(), stopped]))
  await t.rejects(simulation.runUntil(lyre.synced()), /call start\(\) first/)
})

t.test('questions about members are no messages of the program', async (t) => {
  const { simulation, doors } = await startDoors(t, 2)
  const { lyre } = await startLaptop(simulation)
  await simulation.run(3_000)
  const counts = () => [lyre, ...doors].map((node) => node.diagnostics().messages.sent)
  const before = counts()
  await simulation.runUntil(lyre.synced())
  t.strictSame(counts(), before)
})

t.test('all() warns if its time ends before the search', async (t) => {
  const { simulation, doors } = await startDoors(t, 2)
  simulation.crash(doors[0], { by: 'power' })
  await simulation.run(40_000)
  const { lyre, warnings } = await startLaptop(simulation)
  t.strictSame(await simulation.runUntil(repliesOf(lyre, { timeoutMs: 500 })), ['door-2 locked'])
  t.match(warnings, wholeList([/^all\(\) may have missed servers of door/]))
  await simulation.runUntil(repliesOf(lyre))
  await simulation.run(10_000)
  const begunAt = simulation.now
  await simulation.runUntil(repliesOf(lyre))
  t.ok(simulation.now - begunAt < 200, 'a node that has listened once does not listen again')
})

t.test('only the first short all() waits and warns after a machine has vanished', async (t) => {
  const { simulation, doors } = await startDoors(t, 2)
  simulation.crash(doors[0], { by: 'power' })
  await simulation.run(40_000)
  for (const pauseMs of [0, 5_000]) {
    const { lyre, warnings } = await startLaptop(simulation)
    const ask = () => simulation.runUntil(repliesOf(lyre, { timeoutMs: 500 }))
    await ask()
    await simulation.run(pauseMs)
    const begunAt = simulation.now
    t.strictSame(await ask(), ['door-2 locked'])
    t.ok(simulation.now - begunAt < 200)
    t.equal(warnings.length, 1)

    await simulation.runUntil(lyre.stop())
    await simulation.runUntil(lyre.start())
    await ask()
    t.equal(warnings.length, 2, 'a new search warns again')
    await simulation.runUntil(lyre.stop())
  }
})

t.test('programs on the machine of the asker do not hide a node', async (t) => {
  const { simulation, doors } = await startDoors(t, 3, { links: { latencyMs: 10 } })
  const [ada, bob, lyre] = ['ada', 'bob', 'laptop'].map((name) =>
    simulation.createLyre({ name }, { machine: 'laptop' }),
  )
  simulation.partition([[lyre], [doors[0]]])
  await simulation.runUntil(Promise.all([ada.start(), bob.start()]))
  await simulation.run(10_000)
  await simulation.runUntil(lyre.start())
  t.has(await simulation.runUntil(synced(lyre, { group: 'DOORS' })), {
    missing: wholeList(['door-1']),
  })
})

t.test('all() does not miss a node that only calls, until that serves', async (t) => {
  const { simulation } = await startDoors(t, 1)
  const { lyre: colleague } = await startLaptop(simulation, { name: 'colleague' })
  const repliesWhileAsleep = async () => {
    await simulation.run(3_000)
    simulation.pause(colleague)
    const replies = await simulation.runUntil(repliesOf((await startLaptop(simulation)).lyre))
    simulation.resume(colleague)
    return replies
  }
  await simulation.runUntil(repliesOf(colleague))
  t.strictSame(await repliesWhileAsleep(), ['door-1 locked'])
  serve(colleague, DOOR, { lock: () => 'locked' })
  t.strictSame(await repliesWhileAsleep(), ['colleague unreachable', 'door-1 locked'])
})

t.test('all() waits for a slow first server, and names one that it cannot reach', async (t) => {
  const { simulation, doors, ask } = await startDoors(t, 2)
  simulation.setLinks({ latencyMs: 750 })
  t.has(await ask(async (lyre) => ({ replies: await repliesOf(lyre) })), {
    replies: wholeList(['door-1 locked', 'door-2 locked']),
  })
  simulation.setLinks({})
  await simulation.runUntil(doors[1].stop())
  await startLaptop(simulation, { name: 'witness' })
  await simulation.run(10_000)
  const lyre = simulation.createLyre()
  simulation.partition([[lyre], [doors[0]]])
  await simulation.runUntil(lyre.start())
  const replies = all(lyre, DOOR).lock()[Symbol.asyncIterator]()
  t.has((await simulation.runUntil(replies.next())).value, { peer: { name: 'door-1' } })
  await t.rejects(simulation.runUntil(replies.next()), { code: 'unserved' })
})

t.test('the first burst of calls is spread over all servers', async (t) => {
  const { simulation, doors } = await startDoors(t, 4, { links: { latencyMs: 5, jitterMs: 5 } })
  const countsOf = () =>
    doors.map((door) =>
      door.metrics().lyre_calls_total.samples.reduce((sum, { value }) => sum + value, 0),
    )
  for (const ageMs of [0, 10_000]) {
    const { lyre } = await startLaptop(simulation)
    await simulation.run(ageMs)
    const before = countsOf()
    const remote = use(lyre, DOOR)
    await simulation.runUntil(Promise.all(Array.from({ length: 100 }, () => remote.lock())))
    const counts = countsOf().map((count, index) => count - before[index])
    t.ok(Math.min(...counts) >= 15, `after ${ageMs} ms: ${counts}`)
    await simulation.runUntil(lyre.stop())
  }
})

t.test(
  'a snapshot that was too short is reported, unless the program will see the rest',
  async (t) => {
    const { simulation } = await startDoors(t, 2)
    const warningsOf = async (program, { ageMs = 3_000, thenMs = 6_000 } = {}) => {
      const { lyre, warnings } = await startLaptop(simulation)
      await simulation.run(ageMs)
      await simulation.runUntil(program(lyre))
      await simulation.run(thenMs)
      await simulation.runUntil(lyre.stop())
      return warnings
    }

    const once = async (lyre) => servers(lyre)
    const warning = /^servers\(\) returned 0 items .* await findServers\(\)/
    t.match(await warningsOf(once), wholeList([warning]), 'after a few seconds')
    t.match(await warningsOf(once, { thenMs: 0 }), wholeList([warning]), 'at the stop')
    t.match(
      await warningsOf(async (lyre) => lyre.values('door'), { ageMs: 0, thenMs: 0 }),
      wholeList([/^values\(\) returned 0 items .* await findValues\(\)/]),
      'right after the start',
    )
    t.match(
      await warningsOf(async (lyre) => [servers(lyre), servers(lyre)]),
      wholeList([/^servers/]),
      'twice',
    )

    const silent = {
      polls: async (lyre) => void lyre.every(1_000, () => lyre.values('door')),
      listens: async (lyre) => lyre.on('value', () => {}).values('door'),
      watches: async (lyre) => [watchServers(lyre, () => {}), servers(lyre)],
      finds: async (lyre) => [await lyre.findValues('door'), lyre.values('door')],
      'misses nothing': async (lyre) => lyre.values('window'),
    }
    for (const [name, program] of Object.entries(silent))
      t.strictSame(await warningsOf(program), [], name)
  },
)

t.test('a later all() ignores a server of another service, but names a new door', async (t) => {
  const { simulation } = await startDoors(t, 1)
  const { lyre: worker } = await startLaptop(simulation, { name: 'worker' })
  serve(worker, defineService('thumbnails'), { make: () => true })
  const { lyre } = await startLaptop(simulation)
  await simulation.runUntil(repliesOf(lyre))

  simulation.partition([[lyre], [worker]])
  for (const silentMs of [2_100, 60_000]) {
    await simulation.run(silentMs)
    const begunAt = simulation.now
    t.strictSame(await simulation.runUntil(repliesOf(lyre)), ['door-1 locked'])
    t.ok(simulation.now - begunAt < 10, `after ${silentMs} ms of silence`)
  }

  const door = simulation.createLyre({ name: 'door-2' })
  serve(door, DOOR, { lock: () => 'locked' })
  simulation.partition([[lyre], [door]])
  await simulation.runUntil(door.start())
  await simulation.run(5_000)
  t.strictSame(await simulation.runUntil(repliesOf(lyre)), ['door-1 locked', 'door-2 unreachable'])
})

t.test('two nodes that no peer can dial name each other without a long wait', async (t) => {
  const { simulation, doors, ask } = await startDoors(t, 1)
  const behindNat = (host) => ({
    beacon: false,
    seeds: [doors[0].endpoint],
    advertise: `tcp://10.0.250.${host}:50000`,
  })
  const { lyre: other } = await startLaptop(simulation, { name: 'other', ...behindNat(1) })
  await simulation.run(10_000)
  const answer = await ask((lyre) => {
    lyre.requirePeer({ uuid: other.uuid, endpoint: other.endpoint })
    return synced(lyre)
  }, behindNat(2))
  t.has(answer, { isComplete: false, missing: wholeList(['other']) })
  t.ok(answer.tookMs < 3_000, `it took ${answer.tookMs} ms`)
})
