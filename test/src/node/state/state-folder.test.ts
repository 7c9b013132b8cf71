import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { UsageError } from '../../../../src/errors.ts'
import { LOCK } from '../../../../src/host/disk/folder-lock.ts'
import type { Observation } from '../../../../src/node/log/recorder.ts'
import type { Lyre } from '../../../../src/node/lyre.ts'
import type { LyreOptions } from '../../../../src/node/options/options.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { World } from '../../../support/world.ts'

const PATH = '/var/lib/robot'

function node(world: World, options: LyreOptions = {}): Lyre {
  return instantNode({ name: 'robot', state: PATH, ...options }, world.host())
}

function locksOf(world: World): string[] {
  return world.disk.paths().filter((path) => path.includes(LOCK))
}

async function stopped(world: World, ...nodes: readonly Lyre[]): Promise<void> {
  await Promise.all([...nodes.map((lyre) => lyre.stop()), world.advance(10)])
}

t.test('a restarted node keeps its id, and counts its starts (harmony.md 9.1)', async (t) => {
  const world = new World()
  const first = node(world)
  t.match(first.stableId, /^[0-9a-f]{32}$/)
  t.equal(first.headers['X-LYRE-INCARNATION'], '0')
  await first.start()
  t.strictSame(first.headers, { 'X-LYRE-ID': first.stableId, 'X-LYRE-INCARNATION': '1' })

  await stopped(world, first)
  await first.start()
  t.equal(first.headers['X-LYRE-INCARNATION'], '2', 'each start of the same object, too')
  await stopped(world, first)

  const second = node(world, { headers: { KIND: 'arm' } })
  t.equal(second.stableId, first.stableId)
  t.not(second.uuid, first.uuid)
  await second.start()
  t.strictSame(second.headers, {
    KIND: 'arm',
    'X-LYRE-ID': first.stableId,
    'X-LYRE-INCARNATION': '3',
  })
  t.match(second.diagnostics().identity, {
    folder: PATH,
    id: first.stableId,
    incarnation: 3,
    remembered: null,
    problems: { length: 0 },
  })

  const other = instantNode({ state: '/else' }, world.host())
  t.not(other.stableId, first.stableId)
  const none = instantNode({}, world.host())
  t.strictSame([none.stableId, none.headers, none.diagnostics().identity], [undefined, {}, null])
})

t.test('keepUuid keeps the uuid, too', async (t) => {
  const world = new World()
  const first = node(world, { keepUuid: true })
  const second = node(world, { keepUuid: true })
  t.equal(second.uuid, first.uuid)
  t.not(node(world).uuid, first.uuid)
})

t.test('a state folder belongs to one node from start to stop', async (t) => {
  const world = new World()
  const first = node(world)
  const second = node(world)
  await first.start()
  t.equal(locksOf(world).length, 1)
  await t.rejects(second.start(), { name: 'UsageError', message: /in use/ })
  await stopped(world, first)
  await second.start()
  t.equal(second.headers['X-LYRE-INCARNATION'], '2')
  await t.rejects(first.start())
  await stopped(world, second)
  t.strictSame(locksOf(world), [])
})

t.test('the start event has the stable id', async (t) => {
  const world = new World()
  const said: Observation[] = []
  world.channels.set('lyre:start', said)
  const first = node(world)
  const none = instantNode({}, world.host())
  for (const lyre of [first, none]) {
    await lyre.start()
    await stopped(world, lyre)
  }
  t.match(said[0]?.fields, { stableId: first.stableId })
  t.notOk('stableId' in (said[1]?.fields ?? {}))
})

t.test('a failed start releases the folder', async (t) => {
  const world = new World()
  const alice = node(world)
  world.storageError = new UsageError('not a directory', { cause: { code: 'ENOTDIR' } })
  t.throws(() => node(world, { state: '/new' }), /not a directory/)
  t.strictSame(locksOf(world), [])
  world.storageError = undefined
  await world.take(4_000)
  const bob = node(world, { mailboxPort: 4_000 })
  await t.rejects(bob.start(), /cannot listen/)
  t.strictSame(locksOf(world), [])
  await alice.start()
})

t.test('a node whose folder cannot be written keeps its identity, and warns once', async (t) => {
  const world = new World()
  const first = node(world)
  await first.start()
  await stopped(world, first)

  const host = world.host()
  const refuse = () => {
    throw new UsageError('cannot write: EROFS', { cause: new Error('EROFS') })
  }
  const folder = (path) => ({ ...host.storage.folder(path), claim: refuse, write: refuse })
  const lyre = instantNode({ state: PATH }, { ...host, storage: { ...host.storage, folder } })
  const warnings = []
  lyre.on('warning', (warning) => warnings.push(warning))

  for (const count of [1, 2]) {
    await lyre.start()
    await world.advance(2_000)
    t.strictSame(lyre.headers, { 'X-LYRE-ID': first.stableId, 'X-LYRE-INCARNATION': '2' })
    t.equal(warnings.length, count)
    await stopped(world, lyre)
  }
  t.match(warnings[0], {
    code: 'state-unwritten',
    text: /EROFS/,
    causes: wholeList([{ remedy: /read-only/ }]),
  })
})

t.test('a node on a full disk starts even without an identity, and says so', async (t) => {
  const world = new World()
  world.storageError = new UsageError('no space left', { cause: { code: 'ENOSPC' } })
  const lyre = node(world)
  const warnings = []
  lyre.on('warning', ({ text }) => warnings.push(text))
  await lyre.start()
  await world.advance(1_000)
  t.strictSame(warnings, ['no space left; the node continues with an identity that is not saved'])
})

t.test('a damaged file is reported and replaced', async (t) => {
  for (const broken of [
    '',
    '{',
    'null',
    '[]',
    '{"lyre":"other"}',
    '{"lyre":"identity","id":"x"}',
    '7',
  ]) {
    const world = new World()
    for (const name of ['identity', 'starts', 'peers']) {
      world.disk.writeFile(`${PATH}/lyre-${name}.json`, broken)
    }

    const lyre = node(world, { remember: true })
    await lyre.start()
    t.match(lyre.diagnostics().identity, { incarnation: 1, remembered: { length: 0 } })
    const problems = lyre.diagnostics().identity?.problems ?? []
    t.match(
      problems.join(),
      /lyre-identity.json is damaged.*lyre-starts.json is.*lyre-peers.json is/,
      broken,
    )

    await stopped(world, lyre)
    const again = node(world)
    t.equal(again.stableId, lyre.stableId)
    t.strictSame(again.diagnostics().identity?.problems, [])
  }

  const peers = [
    { endpoint: 'tcp://a:1', name: 'a', id: '', seenAt: 'today' },
    { endpoint: 'a', name: 'a', id: '', seenAt: 1 },
    7,
  ]
  for (const peer of peers) {
    const world = new World()
    world.disk.writeFile(
      `${PATH}/lyre-peers.json`,
      JSON.stringify({ lyre: 'peers', peers: [peer] }),
    )
    t.strictSame(node(world, { remember: true }).diagnostics().identity?.remembered, [])
  }
})

t.test('known peers are dialled at the next start, and then seldom (harmony.md 8.7)', async (t) => {
  const world = new World()
  const options = { beacon: false, remember: true }
  const bob = instantNode({ name: 'bob', beacon: false, mailboxPort: 4_000 }, world.host())
  await bob.start()
  const alice = node(world, { ...options, seeds: 'tcp://127.0.0.1:4000' })
  await alice.start()
  await world.advance(1_000)
  t.equal(world.disk.paths().includes(`${PATH}/lyre-peers.json`), false, 'peers come in crowds')
  await world.advance(5_000)
  t.equal(world.disk.paths().includes(`${PATH}/lyre-peers.json`), true)
  t.match(
    alice.diagnostics().identity?.remembered,
    wholeList([{ endpoint: 'tcp://127.0.0.1:4000', name: 'bob', id: '', seenAt: Number }]),
  )
  t.equal(alice.diagnostics().seeds.length, 1)
  await stopped(world, alice)

  const again = node(world, options)
  await again.start()
  await world.advance(1_000)
  t.match(again.diagnostics().seeds, wholeList([{ remembered: true, state: 'entered' }]))
  await stopped(world, again, bob)

  const last = node(world, options)
  await last.start()
  await world.advance(60_000)
  t.match(last.diagnostics().seeds, wholeList([{ state: 'given-up', nextInMs: Number }]))
  await stopped(world, last)
  t.equal(node(world, { seeds: [] }).diagnostics().identity?.remembered, null)
})

t.test('a peer with an id is remembered once, at its last endpoint', async (t) => {
  const world = new World()
  const alice = node(world, { remember: true })
  await alice.start()
  for (const port of [4_000, 4_001]) {
    const bob = instantNode({ name: 'bob', state: '/bob', mailboxPort: port }, world.host())
    await bob.start()
    await world.advance(2_000)
    t.match(alice.peerByStableId(bob.stableId ?? ''), { uuid: bob.uuid })
    await stopped(world, bob)
    const endpoint = `tcp://127.0.0.1:${port}`
    t.match(alice.diagnostics().identity?.remembered, wholeList([{ endpoint, id: bob.stableId }]))
    t.equal(alice.diagnostics().identity?.remembered?.length, 1)
  }
})

t.test('the 64 peers seen last are remembered', async (t) => {
  const world = new World()
  const peers = Array.from({ length: 64 }, (_, index) => {
    return { endpoint: `tcp://10.0.0.1:${index + 1}`, name: `p${index}`, id: '', seenAt: index }
  })
  world.disk.writeFile(`${PATH}/lyre-peers.json`, JSON.stringify({ lyre: 'peers', peers }))
  const alice = node(world, { remember: true })
  const bob = instantNode({ name: 'bob' }, world.host())
  await Promise.all([alice.start(), bob.start()])
  await world.advance(2_000)
  const names = alice.diagnostics().identity?.remembered?.map(({ name }) => name)
  t.strictSame([names?.length, names?.[0], names?.at(-1)], [64, 'bob', 'p1'])
})

t.test('a full disk is reported, and the node continues', async (t) => {
  const world = new World()
  const alice = node(world, { remember: true })
  const bob = instantNode({ name: 'bob' }, world.host())
  await Promise.all([alice.start(), bob.start()])
  world.storageError = new Error('no space left')
  await world.advance(10_000)
  t.strictSame(alice.diagnostics().identity?.problems, ['no space left'])
  await stopped(world, alice, bob)
})

t.test('peers are found by their headers', async (t) => {
  const world = new World()
  const alice = instantNode({ headers: { KIND: 'arm' } }, world.host())
  const bob = node(world, { headers: { KIND: 'leg', LEFT: '' } })
  await Promise.all([alice.start(), bob.start()])
  await world.advance(2_000)
  t.strictSame(alice.peersByHeader('KIND').length, 1)
  t.strictSame(alice.peersByHeader('KIND', 'leg').length, 1)
  t.strictSame(alice.peersByHeader('KIND', 'arm'), [])
  t.strictSame(alice.peersByHeader('LEFT', '').length, 1)
  t.strictSame(alice.peersByHeader('toString'), [])
  t.strictSame(alice.peerByStableId('x'), undefined)
})

t.test('the latest start is found if two peers have the same id', async (t) => {
  const world = new World()
  const alice = instantNode({}, world.host())
  const one = node(world)
  await Promise.all([alice.start(), one.start()])
  await world.advance(2_000)
  // As if the disk had been copied.
  for (const name of ['identity', 'starts']) {
    const text = world.disk.readFile(`${PATH}/lyre-${name}.json`, 'utf8') ?? ''
    world.disk.writeFile(`/copy/lyre-${name}.json`, text)
  }
  const copy = node(world, { state: '/copy' })
  await copy.start()
  await world.advance(4_000)
  t.equal(alice.peersByHeader('X-LYRE-ID', one.stableId).length, 2, 'both answer, so both stay')
  t.equal(alice.peerByStableId(one.stableId ?? '')?.uuid, copy.uuid)
})

function machine(t) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const create = () =>
    simulation.createLyre({ state: '/state', lonelyAfterMs: 86_400_000 }, { machine: 'pi' })
  return { simulation, create }
}

t.test(
  'a folder that is moved away while its node runs is a problem until it is back',
  async (t) => {
    const { simulation, create } = machine(t)
    const lyre = create()
    await lyre.start()
    await simulation.runUntil(lyre.disk.rename('/state', '/old'))
    await simulation.run(35_000)
    t.match(lyre.problems(), wholeList([{ code: 'state-unwritten', text: /moved or emptied/ }]))
    await simulation.runUntil(lyre.disk.rename('/old', '/state'))
    await simulation.run(35_000)
    t.strictSame(lyre.problems(), [])
  },
)

t.test('a node that could not lock its folder leaves it to the one that has', async (t) => {
  const { simulation, create } = machine(t)
  const first = create()
  const second = create()
  simulation.disk('pi').isReadOnly = true
  await first.start()
  simulation.disk('pi').isReadOnly = false
  await second.start()
  await t.rejects(first.stateFolder('mine'), /in use by process/)
  await simulation.run(35_000)
  t.match(
    first.problems(),
    wholeList([{ code: 'state-unwritten', text: /in use by process/ }, { code: 'state-copied' }]),
  )
})

t.test('a running node does not stand still while it saves its peers', async (t) => {
  const world = new World()
  const host = world.host()
  const blocking = []
  const folder = (path) => {
    const real = host.storage.folder(path)
    return { ...real, write: (name, text) => blocking.push(name) && real.write(name, text) }
  }
  const lyre = instantNode(
    { state: PATH, remember: true },
    { ...host, storage: { ...host.storage, folder } },
  )
  const other = node(world, { state: '/else' })
  await Promise.all([lyre.start(), other.start()])
  blocking.length = 0
  await world.advance(20_000)
  t.strictSame(blocking, [])
  t.ok(world.disk.paths().includes(`${PATH}/lyre-expected.json`))
  await stopped(world, lyre, other)
})

t.test('a running node renews its lock, and reports a doubt about it', async (t) => {
  const world = new World()
  const host = world.host()
  let doubt: string | undefined = 'the lock is weak'
  const folder = (path: string) => ({ ...host.storage.folder(path), renew: () => doubt })
  const lyre = instantNode({ state: PATH }, { ...host, storage: { ...host.storage, folder } })
  const texts = () => lyre.problems().map(({ text }) => text)
  const warnings: string[] = []
  lyre.on('warning', ({ code, text }) => code === 'state-unwritten' && warnings.push(text))
  await lyre.start()
  await world.advance(35_000)
  t.ok(texts().includes('the lock is weak'))
  t.strictSame(warnings, ['the lock is weak'])
  doubt = undefined
  await world.advance(35_000)
  t.notOk(texts().includes('the lock is weak'))
  await stopped(world, lyre)
})
