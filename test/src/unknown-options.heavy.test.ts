/**
 * Each function that takes options gets a misspelt one. The functions of a tab are in
 * test/web/unknown-options.test.ts.
 */

import { Registry } from 'prom-client'
import t from 'tap'
import { check, Simulation, scenario } from '../../sim/index.ts'
import { planRun, run } from '../../sim/runs/run.ts'
import { planScenario } from '../../sim/scenarios/run.ts'
import {
  createCollector,
  createLyre,
  logStream,
  openPairing,
  pairWith,
  registerMetrics,
  replaceNetworkKey,
  startLyre,
} from '../../src/index.ts'
import { exportFeed, openFeed, saveFeed } from '../../src/libraries/feeds/index.ts'
import { fence, vote, whileLeader } from '../../src/libraries/leaders/index.ts'
import { serveRun, serveWeb } from '../../web/server/index.ts'

const LOOPBACK = { interface: '127.0.0.1' }
const PLAN = planRun({ seed: 1, nodes: 2, ms: 1_000, calmMs: 0, faults: 'none' })

function idle() {}

/** Two simulated nodes that know each other, with what the calls below need. */
async function createStage() {
  const simulation = new Simulation({ seed: 1, wifi: 'n' })
  const [ada, bob] = ['ada', 'bob'].map((name) => simulation.createLyre({ name, state: '/state' }))
  ada.on('warning', idle)
  const prepare = async () => {
    await Promise.all([ada.start(), bob.start()])
    await ada.waitForPeers(1)
    await ada.disk.mkdir('/empty')
    await ada.disk.writeFile('/file', 'text')
    await ada.disk.symlink('/file', '/link')
    return { file: await ada.disk.open('/file', 'r+'), feed: await openFeed(ada, 'orders') }
  }
  return {
    simulation,
    ada,
    bob,
    disk: ada.disk,
    ...(await simulation.runUntil(prepare())),
  }
}

/** What a call throws within a virtual second. */
async function errorOf(call, options) {
  const stage = await createStage()
  const errors = []
  const ended = (async () => await call(stage, options))().catch((error) => errors.push(error))
  if (OUTSIDE.has(call)) await ended
  else await stage.simulation.run(1_000)
  await stage.simulation.stop()
  return errors[0]
}

const OUTSIDE = new Set()
/** Marks a call that ends without the time of the stage, or lets that time pass itself. */
function outside(call) {
  OUTSIDE.add(call)
  return call
}

const CALLS = {
  'createLyre()': (_, typo) => createLyre({ ...LOOPBACK, ...typo }),
  'the option log': (_, log) => createLyre({ ...LOOPBACK, log }),
  'the option limits': (_, limits) => createLyre({ ...LOOPBACK, limits }),
  'startLyre()': (_, typo) => startLyre({ ...LOOPBACK, ...typo }),
  'createSibling()': ({ ada }, typo) => ada.createSibling(typo),
  'createCollector()': (_, typo) => createCollector({ node: LOOPBACK, ...typo }),
  'the node of a collector': (_, typo) => createCollector({ node: { ...LOOPBACK, ...typo } }),
  'openPairing()': (_, typo) => openPairing({ ...LOOPBACK, ...typo }),
  'pairWith()': (_, typo) => pairWith('123456', { ...LOOPBACK, ...typo }),
  'openFeed()': ({ ada }, typo) => openFeed(ada, 'other', typo),
  'append()': ({ feed }, typo) => feed.append(1, typo),
  'saveFeed()': ({ ada, feed }, typo) => saveFeed(ada, feed, { to: '/saved', ...typo }),
  'exportFeed()': ({ ada }, typo) => exportFeed(ada, { feed: 'farm', ...typo }),
  'new Simulation()': (_, typo) => new Simulation({ seed: 1, ...typo }),
  'the option links': (_, links) => new Simulation({ seed: 1, links }),
  'the option wifi': (_, wifi) => new Simulation({ seed: 1, wifi }),
  'simulation.createLyre()': ({ simulation }, typo) => simulation.createLyre(typo),
  'the place of a node': ({ simulation }, typo) => simulation.createLyre({}, typo),
  'the place of a collector': ({ simulation }, typo) => simulation.createCollector({}, typo),
  'createHost()': ({ simulation }, typo) => simulation.createHost(typo),
  'airtime()': ({ simulation }, typo) => simulation.airtime(typo),
  'restart()': ({ simulation, bob }, typo) => simulation.restart(bob, typo),
  'createSubnet()': ({ simulation }, typo) => simulation.createSubnet('attic', typo),
  'setMachine()': ({ simulation, bob }, typo) => simulation.setMachine(bob, typo),
  'setLinks()': ({ simulation }, typo) => simulation.setLinks(typo),
  'the settings of setLink()': ({ simulation, ada, bob }, typo) =>
    simulation.setLink(ada, bob, typo),
  'planRun()': (_, typo) => planRun({ seed: 1, ...typo }),
  'scenario()': (_, typo) => scenario(idle, typo),
  'program()': (_, typo) =>
    planScenario(
      scenario(({ program }) => program('ada', idle, typo)),
      { seed: 1 },
    ),
  'check()': outside((_, typo) => check('shop.mjs', typo)),
  'serveWeb()': ({ ada }, typo) => serveWeb(ada, { port: 0, ...typo }),
  'serveRun()': (_, typo) => serveRun('run', { port: 0, ...typo }),
  'start()': ({ ada }, typo) => ada.start(typo),
  'stop()': ({ ada }, typo) => ada.stop(typo),
  'every()': ({ ada }, typo) => ada.every(100, idle, typo),
  'set()': ({ ada }, typo) => ada.set('key', 1, typo),
  'waitForPeers()': ({ ada }, typo) => ada.waitForPeers(1, typo),
  'congested()': ({ ada }, typo) => ada.congested(typo),
  'drained()': ({ ada }, typo) => ada.drained(typo),
  'events()': ({ ada }, typo) => ada.events(typo),
  'logStream()': ({ ada }, typo) => logStream(ada, typo),
  'registerMetrics()': ({ ada }, typo) => registerMetrics(ada, new Registry(), typo),
  'whileLeader()': ({ ada }, typo) => whileLeader(ada, 'pump', idle, { voters: 'none', ...typo }),
  'vote()': ({ ada }, typo) => vote(ada, 'pump', { voters: ['ada', 'bob', 'eve'], ...typo }),
  'fence()': ({ ada }, typo) => fence(ada, 'pump', 1, typo),
  'feed.read()': ({ feed }, typo) => feed.read(idle, typo),
  'feed.delivered()': async ({ feed }, typo) => feed.delivered(await feed.append(1), typo),
  'feed.fetched()': ({ feed }, typo) => feed.fetched(typo),
  'channel.send()': ({ ada, bob }, typo) => ada.channel('acme').send(bob.uuid, 'hi', typo),
  'the option mailboxPort': ({ simulation }, typo) =>
    simulation.createLyre({ mailboxPort: { from: 50_000, to: 50_001, ...typo } }),
  'collector.start()': ({ simulation }, typo) => simulation.createCollector().start(typo),
  'replaceNetworkKey()': outside(async ({ simulation }, typo) =>
    replaceNetworkKey(await simulation.createNetworkKey(), typo),
  ),
  'logStream() without a node': (_, typo) => logStream({ log: idle }, typo),
  'disk.readFile()': ({ disk }, typo) => disk.readFile('/file', typo),
  'disk.writeFile()': ({ disk }, typo) => disk.writeFile('/file', '', typo),
  'disk.appendFile()': ({ disk }, typo) => disk.appendFile('/file', '', typo),
  'disk.open()': ({ disk }, typo) => disk.open('/file', 'r', typo),
  'disk.stat()': ({ disk }, typo) => disk.stat('/file', typo),
  'disk.lstat()': ({ disk }, typo) => disk.lstat('/file', typo),
  'disk.readlink()': ({ disk }, typo) => disk.readlink('/link', typo),
  'disk.realpath()': ({ disk }, typo) => disk.realpath('/link', typo),
  'disk.mkdir()': ({ disk }, typo) => disk.mkdir('/new', typo),
  'disk.rm()': ({ disk }, typo) => disk.rm('/file', typo),
  'disk.rmdir()': ({ disk }, typo) => disk.rmdir('/empty', typo),
  'file.readFile()': ({ file }, typo) => file.readFile(typo),
  'file.writeFile()': ({ file }, typo) => file.writeFile('', typo),
  'file.appendFile()': ({ file }, typo) => file.appendFile('', typo),
  'file.stat()': ({ file }, typo) => file.stat(typo),
  'write() of the storage of a host': ({ ada }, typo) =>
    ada.host.storage.folder('/empty').write('name', '', typo),
  'readFile() of simulation.disk()': ({ simulation, ada }, typo) =>
    simulation.disk(ada).readFile('/file', typo),
  'observe()': ({ simulation }, typo) => simulation.observe(typo),
  'crash()': ({ simulation, bob }, typo) => simulation.crash(bob, typo),
  'pause()': ({ simulation, bob }, typo) => simulation.pause(bob, typo),
  'moveTo()': ({ simulation, bob }, typo) => simulation.moveTo(bob, undefined, typo),
  'partition()': ({ simulation, bob }, typo) => simulation.partition([[bob]], typo),
  'setLink()': ({ simulation, ada, bob }, typo) => simulation.setLink(ada, bob, {}, typo),
  'stall()': ({ simulation, ada, bob }, typo) => simulation.stall(ada, bob, { ms: 1, ...typo }),
  'reset()': ({ simulation, ada, bob }, typo) => simulation.reset(ada, bob, typo),
  'runUntil()': outside(({ simulation }, typo) => simulation.runUntil(() => true, typo)),
  'the plan of run()': outside((_, typo) => run({ ...PLAN, ...typo })),
  'the faults of a plan': outside((_, typo) =>
    run({ ...PLAN, faults: { ...PLAN.faults, ...typo } }),
  ),
  'the callbacks of run()': outside((_, typo) => run(PLAN, typo)),
  'run()': outside((_, typo) => run(PLAN, {}, typo)),
}

for (const [name, call] of Object.entries(CALLS)) {
  t.test(`${name} refuses a misspelt option`, async (t) => {
    const error = await errorOf(call, { typo: idle })
    t.match(error, { name: 'UsageError', message: /there is no (option |setting \w+\.)typo\b/ })
  })
}

t.test('stop() stops the node before it refuses a misspelt option', async (t) => {
  const { simulation, ada } = await createStage()
  await t.rejects(simulation.runUntil(ada.stop({ linger: 5 })), /did you mean lingerMs/)
  t.equal(ada.state, 'stopped')
  await simulation.stop()
})

t.test('the disk refuses an option of node:fs that it does not obey', async (t) => {
  for (const [call, message] of [
    [
      ({ disk }) => disk.readFile('/file', { flag: 'a+' }),
      'flag of readFile(); did you mean flag: r?',
    ],
    [({ disk }) => disk.stat('/file', { bigint: true }), 'bigint of stat(); the only option is'],
    [({ disk }) => disk.readdir('/', 'buffer'), 'encoding of readdir();'],
    [({ disk }) => disk.rmdir('/empty', { recursive: true }), 'recursive of rmdir();'],
  ])
    t.match(await errorOf(call), { message })
})

t.test('an option of node:fs that changes nothing is accepted', async (t) => {
  const error = await errorOf(async ({ disk }) => {
    await disk.writeFile('/file', '', { signal: undefined })
    await disk.open('/file', 'r+', { flag: 'r+' })
    await disk.lstat('/file', { bigint: false })
    await disk.readlink('/link', 'utf-8')
    await disk.realpath('/link', { encoding: null })
    await disk.rmdir('/empty', { maxRetries: 0 })
    await Promise.all(['/file'].map(disk.stat))
  })
  t.equal(error, undefined)
})

t.test('an observer may keep its own state', async (t) => {
  const error = await errorOf(({ simulation }) => {
    simulation.observe({ seen: [], event: idle })
    simulation.observe(
      new (class {
        report = idle
      })(),
    )
  })
  t.equal(error, undefined)
})

t.test('check() refuses a misspelt key in a range of seeds', async (t) => {
  const seeds = { first: 1, last: 2, step: 2 }
  await t.rejects(check('missing.mjs', { seeds }), /there is no option step of seeds/)
})

t.test('serveRun() refuses an option that needs a node', async (t) => {
  const options = { host: '127.0.0.1', port: 0, room: 'CHAT' }
  await t.rejects(serveRun('run', options), /there is no option room of serveRun/)
})
