/** Logs between Lyre nodes: over their contact, and through the state folder. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { watchLogs } from '../../../../src/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const LOGGING = { name: 'pi', log: { level: 'info' }, lonelyAfterMs: 86_400_000 }
const FILE = 'state/lyre-log.json'

function create(t, world = {}) {
  const simulation = new Simulation({ seed: 1, ...world })
  t.teardown(() => simulation.stop())
  const lines = []
  const warnings = []

  return {
    ...{ simulation, lines, warnings },
    texts: () =>
      lines.flatMap(({ event, record }) =>
        event === 'record' ? (record.event === 'text' ? record.text : []) : event,
      ),
    async collect(options = {}) {
      const collector = simulation.createCollector({ keeps: true, ...options })
      for (const type of ['record', 'gap', 'restart'])
        collector.on(type, (line) => lines.push(line))
      await collector.start()
      await simulation.run(3_000)
      return collector
    },
    async start(options = {}) {
      const lyre = simulation.createLyre({ ...LOGGING, ...options }, { machine: 'pi' })
      await lyre.on('warning', ({ code }) => warnings.push(code)).start()
      return lyre
    },
    isSaved() {
      try {
        return simulation.disk('pi').readFile(FILE).length > 0
      } catch {
        return false
      }
    },
  }
}

t.test('logs follow a collector that gets a new address (log.md 7.2)', async (t) => {
  const { simulation, collect, start, texts } = create(t)
  const pi = await start()
  const collector = await collect()
  simulation.moveTo(collector.lyre, '10.0.0.99')
  pi.log('info', 'after the move')
  await simulation.run(8_000)
  t.strictSame(texts(), ['after the move'])
  t.match(
    pi.diagnostics().log.collectors,
    wholeList([{ endpoint: '10.0.0.99', state: 'connected' }]),
  )
})

t.test('any number of collectors get the log, also of a node that begins later', async (t) => {
  const { simulation, collect, start, texts } = create(t)
  const pi = await start({ log: {} })
  watchLogs(pi)
  for (let count = 0; count < 6; count++) await collect()
  pi.logLevel = 'info'
  pi.log('info', 'x')
  await simulation.run(1_000)
  t.equal(texts().length, 6)
})

t.test(
  'a node that saves power delivers each record once, over a reconnect (log.md 7.3)',
  async (t) => {
    const { simulation, collect, start, texts } = create(t, { fidelity: 'message', wifi: 'n' })
    const pi = await start()
    simulation.setMachine(pi, { powerSaveMs: 205 })
    const collector = await collect()
    const logged = []
    for (let step = 0; step < 200; step++) {
      while (logged.length < 10 * step)
        pi.log('info', logged[logged.push(`${logged.length}`.padEnd(2_000)) - 1])
      if (step === 20) simulation.moveTo(collector.lyre, '10.0.0.99')
      await simulation.run(100)
    }
    await simulation.run(5_000)
    t.strictSame(texts().map(Number), logged.map(Number))
  },
)

t.test('a job that stops at once delivers its records (log.md 7.8)', async (t) => {
  const { simulation, collect, start, texts, warnings, isSaved } = create(t)
  const { lyre } = await collect()
  const job = await start({ state: 'state' })
  job.log('error', 'the backup has failed')
  await simulation.runUntil(job.stop())
  await simulation.run(1_000)
  t.strictSame([texts(), warnings, isSaved()], [['the backup has failed'], [], false])
  t.strictSame(
    [lyre, job].map((node) => node.diagnostics().messages.lost),
    [0, 0],
  )
})

t.test('a job whose records reach nobody is warned, unless they are for debugging', async (t) => {
  const { simulation, start, warnings } = create(t)
  for (const [level, expected] of [
    ['debug', []],
    ['info', ['log-unsent']],
    ['error', ['log-unsent', 'log-unsent']],
  ]) {
    const job = await start({ log: { level: 'debug' } })
    job.log(level, 'x')
    await simulation.runUntil(job.stop())
    t.strictSame(warnings, expected)
  }
})

t.test('a job is warned whose warnings the only collector does not want', async (t) => {
  const { simulation, collect, start, warnings } = create(t)
  await collect({ level: 'error' })
  const job = await start()
  job.log('warning', 'x')
  await simulation.runUntil(job.stop())
  t.strictSame(warnings, ['log-unsent'])
})

t.test('two boots with one uuid and the same clock are two runs (log.md 4.2)', async (t) => {
  const { simulation, collect, start, texts } = create(t)
  await collect()
  let pi = await start({ state: 'state', log: {} })
  for (const text of ['first', 'second']) {
    await simulation.runUntil(pi.stop())
    simulation.setWallClock('pi', 21_000 - pi.clock.wall())
    pi = await start({ state: 'state', keepUuid: true })
    pi.log('error', text)
    await simulation.run(3_000)
  }
  t.strictSame(texts(), ['first', 'restart', 'second'])
})

for (const [how, end] of [
  ['stop()', (simulation, pi) => simulation.runUntil(pi.stop())],
  ['a power cut', (simulation, pi) => simulation.run(3_000).then(() => simulation.crash(pi))],
]) {
  t.test(
    `with a state folder, an error outlasts ${how}, and has its time (log.md 8)`,
    async (t) => {
      const { simulation, collect, start, texts, lines, warnings } = create(t)
      const pi = await start({ state: 'state' })
      const time = pi.clock.wall()
      pi.log('error', 'the pump has stalled')
      await end(simulation, pi)
      await simulation.run(3_600_000)
      const again = await start({ state: 'state' })
      simulation.setWallClock(again, -86_400_000)
      await collect()
      t.strictSame([texts(), warnings], [['the pump has stalled', 'restart'], []])
      const line = lines.find(({ record }) => record?.level === 'error')
      t.ok(Math.abs(line.time - time) < 100, `${line.time - time} ms off`)
    },
  )
}

/** Runs jobs that log 20 readings each, as cron does. */
async function runJobs({ simulation, start }, count, options = {}) {
  for (let run = 0; run < count; run++) {
    const job = await start({ state: 'state', ...options })
    for (let reading = 0; reading < 20; reading++) job.log('info', 'reading')
    await simulation.runUntil(job.stop())
    await simulation.run(5_000)
  }
}

t.test(
  'each record of jobs without a collector arrives once, or is counted (log.md 8.3)',
  async (t) => {
    for (const keepUuid of [false, true]) {
      const world = create(t)
      await runJobs(world, 40, { keepUuid })
      await world.collect()
      await runJobs(world, 3, { keepUuid })
      const ofJobs = world.lines.filter(({ node }) => node.name === 'pi')
      const lost = ofJobs.reduce((sum, { count = 0 }) => sum + count, 0)
      const own = ['text', 'start', 'stop']
      const arrived = ofJobs.filter(({ record }) => own.includes(record?.event)).length
      t.equal(arrived + lost, 43 * 22)
      t.strictSame(JSON.parse(world.simulation.disk('pi').readFile(FILE, 'utf8')).runs, [])
    }
  },
)

t.test(
  'a run without a collector and without records of the program arrives too (log.md 8.3)',
  async (t) => {
    const { simulation, collect, start, lines } = create(t)
    await simulation.runUntil((await start({ state: 'state' })).stop())
    await start({ state: 'state' })
    await collect()
    t.ok(lines.some(({ record }) => record?.event === 'stop'))
  },
)

t.test(
  'a viewer sees each job once, and leaves it for a collector that keeps (log.md 8.4)',
  async (t) => {
    const world = create(t)
    await world.collect({ keeps: false })
    await runJobs(world, 40, { keepUuid: true })
    const told = () => world.texts().filter((text) => text !== 'restart')
    t.strictSame(told(), Array(800).fill('reading'))
    await world.collect()
    await runJobs(world, 1, { keepUuid: true })
    t.strictSame(told(), Array(2 * 41 * 20).fill('reading'), 'the keeper gets all jobs')
  },
)

t.test('jobs whose collector is there write no logs (log.md 8.3)', async (t) => {
  const world = create(t)
  await world.collect({ level: 'debug' })
  await runJobs(world, 3, { log: { level: 'debug' } })
  t.notOk(world.isSaved())
})

for (const by of ['power', 'kill']) {
  t.test(`records that no collector has got outlast an end by ${by} (log.md 8.3)`, async (t) => {
    const { simulation, collect, start, texts } = create(t)
    const pi = await start({ state: 'state' })
    pi.log('info', 'reading')
    await simulation.run(3_000)
    simulation.crash(pi, { by })
    await start({ state: 'state' })
    await collect()
    t.strictSame(texts(), ['reading', 'restart'])
  })
}

for (const end of ['stop', 'kill']) {
  t.test(`what peers did after the last write outlasts a ${end} (log.md 8.3)`, async (t) => {
    const { simulation, collect, start, lines } = create(t)
    const pi = await start({ state: 'state' })
    pi.log('warning', 'low battery')
    await simulation.run(5_000)
    const visitor = simulation.createLyre()
    await visitor.start()
    await simulation.run(1_000)
    await simulation.runUntil(visitor.stop())
    await simulation.run(20_000)
    if (end === 'stop') await simulation.runUntil(pi.stop())
    else simulation.crash(pi, { by: 'kill' })
    await start({ state: 'state' })
    await collect()
    const events = lines.map(({ record }) => record?.event)
    t.strictSame([events.includes('exit'), events.includes('stop')], [true, end === 'stop'])
  })
}

t.test(
  'chatter without a collector is rarely written, and delays no error (log.md 8.3)',
  async (t) => {
    const { simulation, start } = create(t)
    const pi = await start({ state: 'state' })
    void pi.every(1_000, () => pi.log('info', 'reading'))
    const read = () => simulation.disk('pi').readFile(FILE, 'utf8')
    const texts = new Set()
    for (let second = 0; second < 3_600; second += 10) {
      await simulation.run(10_000)
      texts.add(read())
    }
    t.ok(texts.size > 5 && texts.size < 15, `${texts.size} writes in an hour`)
    pi.log('error', 'the pump has stalled')
    await simulation.run(2_100)
    t.match(read(), 'the pump has stalled')
  },
)

t.test('an hour of warnings delays no error (log.md 8)', async (t) => {
  const { simulation, start } = create(t)
  const pi = await start({ state: 'state' })
  void pi.every(60_000, () => pi.log('warning', 'the probe is slow'))
  await simulation.run(3_700_000)
  pi.log('error', 'the pump has stalled')
  await simulation.run(2_100)
  t.match(simulation.disk('pi').readFile(FILE, 'utf8'), 'the pump has stalled')
})

async function stopAfter({ simulation, start }, count, text) {
  const pi = await start({ state: 'state' })
  for (let index = 0; index < count; index++) pi.log('info', text)
  await simulation.runUntil(pi.stop())
}

const backlogOf = ({ simulation }) =>
  simulation
    .disk('pi')
    .paths()
    .filter((path) => /lyre-log-\d+\.json$/.test(path))
    .map((path) => simulation.disk('pi').readFile(path, 'utf8'))

t.test('later saves neither cut nor rewrite what a stop has saved (log.md 8.7)', async (t) => {
  const world = create(t)
  await stopAfter(world, 2_000, 'first')
  const written = backlogOf(world)
  await stopAfter(world, 400, 'second')
  const pi = await world.start({ state: 'state' })
  for (let index = 0; index < 500; index++) pi.log('warning', 'third')
  await world.simulation.run(5_000)
  world.simulation.crash(pi)
  t.strictSame(backlogOf(world).slice(0, written.length), written)

  await world.collect()
  await stopAfter(world, 1, 'fourth')
  const countOf = (text) => world.texts().filter((one) => one === text).length
  t.strictSame(['first', 'second', 'third'].map(countOf), [2_000, 400, 500])
})

t.test(
  'beyond 1 MiB, the oldest records become gaps, and the files end empty (log.md 8.8)',
  async (t) => {
    const world = create(t)
    for (const letter of 'abc') await stopAfter(world, 600, letter.repeat(1_000))
    await world.collect()
    const pi = await world.start({ state: 'state' })
    await world.simulation.run(20_000)
    await world.simulation.runUntil(pi.stop())

    const countOf = (letter) => world.texts().filter((text) => text === letter.repeat(1_000)).length
    const lostCount = world.lines.reduce((sum, { count = 0 }) => sum + count, 0)
    t.ok(countOf('c') === 600 && countOf('b') > 200, `${countOf('b')} of the second run are left`)
    t.ok(countOf('a') + countOf('b') + lostCount >= 1_200, 'the others are counted')
    t.ok(backlogOf(world).every((text) => JSON.parse(text).runs.length === 0))
  },
)

t.test('a damaged file of the backlog costs only records up to its own (log.md 8.2)', async (t) => {
  const world = create(t)
  await stopAfter(world, 3_000, 'first')
  world.simulation.disk('pi').writeFile('state/lyre-log-1.json', '{')
  await world.collect()
  const pi = await world.start({ state: 'state' })
  await world.simulation.run(5_000)
  t.match(pi.diagnostics().identity.problems, [/lyre-log-1.json is damaged/])
  t.ok(world.texts().includes('gap') && world.texts().length > 1_000)
})

t.test('last words stay until a collector keeps them (log.md 7.5)', async (t) => {
  const { simulation, collect, start, texts } = create(t)
  let pi = await start({ state: 'state' })
  pi.log('error', 'once')
  for (const keeps of [false, true, true]) {
    await simulation.runUntil(pi.stop())
    pi = await start({ state: 'state' })
    await simulation.runUntil((await collect({ keeps })).stop())
  }
  // The second and the third run have ended without a collector that keeps, so they come later too.
  t.strictSame(texts(), ['once', 'restart', 'once', 'restart', 'restart', 'restart'])
})

t.test(
  'a collector that cannot save, or wants less, erases no last words (log.md 7.5)',
  async (t) => {
    const { simulation, collect, start, texts } = create(t)
    const restart = async (pi) => {
      await simulation.runUntil(pi.stop())
      return start({ state: 'state' })
    }
    let pi = await start({ state: 'state' })
    pi.log('warning', 'the battery is low')
    pi = await restart(pi)
    const picky = await collect({ level: 'error' })
    const full = simulation.createCollector().on('keep', () => {
      full.keeps = false
    })
    await full.start()
    await simulation.run(60_000)
    await simulation.runUntil(Promise.all([picky.stop(), full.stop()]))
    await restart(pi)
    const collector = await collect({ keeps: false })
    collector.keeps = true
    await simulation.run(1_000)
    t.equal(texts().filter((text) => text === 'the battery is low').length, 2, 'and again to save')
  },
)

t.test('last words that a full card has refused are saved later (log.md 8)', async (t) => {
  const { simulation, start, isSaved } = create(t)
  const pi = await start({ state: 'state' })
  simulation.disk('pi').isFull = true
  pi.log('error', 'the pump has stalled')
  await simulation.run(3_000)
  simulation.disk('pi').isFull = false
  await simulation.runUntil(pi.stop())
  t.ok(isSaved())
})

t.test('a collector whose handler throws erases no last words (log.md 7.5)', async (t) => {
  const { simulation, start } = create(t)
  const collector = simulation.createCollector().once('record', () => {
    throw new Error('the disk is full')
  })
  await collector.start()
  await start()
  await t.rejects(simulation.run(3_000), /the disk is full/)
  t.equal(collector.keeps, false)
})

t.test('an error is saved also while the node is not started (log.md 8)', async (t) => {
  const { simulation, isSaved } = create(t)
  simulation.createLyre({ ...LOGGING, state: 'state' }, { machine: 'pi' }).log('error', 'no sensor')
  await simulation.run(3_000)
  t.ok(isSaved())
})

t.test('a collector of errors leaves the records around them for another (log.md 8)', async (t) => {
  const { simulation, collect, start, texts } = create(t)
  let pi = await start({ state: 'state' })
  pi.log('info', 'the valve opens')
  pi.log('error', 'the pump has stalled')
  for (const level of ['error', 'info']) {
    await simulation.runUntil(pi.stop())
    pi = await start({ state: 'state' })
    await simulation.runUntil((await collect({ level })).stop())
  }
  t.strictSame(texts(), ['the pump has stalled', 'restart', 'the valve opens', 'restart'])
})

t.test('an error leaves before the program blocks (log.md 7.3)', async (t) => {
  const { simulation, collect, start, texts } = create(t)
  const pi = await start()
  await collect()
  for (const text of ['one', 'two']) pi.log('error', text)
  simulation.pause(pi)
  await simulation.run(1_000)
  t.strictSame(texts(), ['one', 'two'])
  simulation.resume(pi)
})

t.test('a clock that is set forward is no sleep', async (t) => {
  const { simulation, collect, start, lines } = create(t)
  const pi = await start()
  await collect()
  simulation.setWallClock(pi, 86_400_000)
  await simulation.run(5_000)
  t.notOk(lines.some(({ record }) => record?.event === 'late'))
})

t.test('a healthy node writes no logs, and one without a collector few (log.md 8)', async (t) => {
  const { simulation, collect, start, isSaved } = create(t)
  const collector = await collect()
  const pi = await start({ state: 'state' })
  void pi.every(1_000, () => pi.log('error', 'again'))
  await simulation.run(60_000)
  t.notOk(isSaved())
  await simulation.runUntil(collector.stop())
  const texts = new Set()
  for (let second = 0; second < 3_600; second += 10) {
    await simulation.run(10_000)
    texts.add(simulation.disk('pi').readFile(FILE, 'utf8'))
  }
  t.ok(texts.size > 5 && texts.size < 15, `${texts.size} writes in an hour`)
})

t.test('a collector has a problem for a day after records were lost', async (t) => {
  const { collect, start } = create(t)
  const pi = await start({ limits: { logRecordsMax: 1 } })
  for (let count = 0; count < 31; count++) pi.log('error', 'x')
  const { lyre } = await collect()
  t.has(lyre.problems()[0], { code: 'log-gap', subject: 'pi', severity: 'problem', count: 30 })
})

t.test(
  'a foreign collector that cannot be reached is a problem, and is followed (log.md 5.7)',
  async (t) => {
    const { simulation, start } = create(t)
    const pi = await start()
    const foreign = simulation.createLyre({ headers: { 'X-ZRELOG': 'tcp://*:5680' } })
    await foreign.start()
    await simulation.run(3_000)
    simulation.moveTo(foreign, '10.0.0.99')
    await simulation.run(30_000)
    t.match(
      pi.problems(),
      wholeList([{ code: 'log-unsent', subject: 'tcp://10.0.0.99:5680', text: /firewall/ }]),
    )
  },
)

t.test('a watch gets the logs of its own node and of peers, until it is closed', async (t) => {
  const { simulation, start } = create(t)
  const pi = await start()
  const own = await start({ name: 'own' })
  await simulation.run(3_000)
  for (const lyre of [pi, own]) lyre.log('warning', lyre.name)
  const texts = []
  const watch = watchLogs(own, { level: 'warning' })
  watch.on('line', ({ record }) => texts.push(record.text))
  await simulation.run(1_000)
  t.strictSame([texts.sort(), watch.nodeCount], [['own', 'pi'], 2])
  watch.close()
  await simulation.run(1_000)
  t.strictSame(pi.diagnostics().log.collectors, [])
  t.throws(() => watchLogs({}), /takes a node/)
  t.throws(() => watchLogs(own, { level: 'all' }), /level has to be/)
})

t.test('only a collector that handles keep lets a node delete its error', async (t) => {
  const { simulation, start } = create(t)
  const isSaved = () => Buffer.from(simulation.disk('pi').readFile(FILE)).includes('is stuck')
  const collector = simulation.createCollector()
  await collector.start()
  const pi = await start({ state: 'state' })
  pi.log('error', 'the door is stuck')
  await simulation.run(60_000)
  t.strictSame([collector.keeps, isSaved()], [false, true])

  await simulation.runUntil(collector.stop())
  await collector.start()
  collector.on('keep', () => {})
  await simulation.run(120_000)
  t.strictSame([collector.keeps, isSaved()], [true, false])
})

for (const state of [undefined, 'state']) {
  t.test(`a burst between start and stop arrives whole, with the state ${state}`, async (t) => {
    const { simulation, collect, texts, warnings } = create(t)
    await collect()
    const job = simulation.createLyre({ ...LOGGING, state, searchMs: 2_000 })
    await simulation.runUntil(job.on('warning', ({ code }) => warnings.push(code)).start())
    simulation.setLinks({ bandwidthBytes: 250_000 })
    for (let row = 0; row < 12_000; row++) job.log('info', `${row}`)
    await simulation.runUntil(job.stop())
    await simulation.run(1_000)
    t.strictSame([texts().length, texts().includes('gap'), warnings], [12_000, false, []])
  })
}

t.test('a node holds more only for a collector, and within set limits (log.md 7.10)', async (t) => {
  const { simulation, collect, start } = create(t)
  const keptAfterBurst = (lyre, level = 'info') => {
    for (let row = 0; row < 5_000; row++) lyre.log(level, 'x')
    return lyre.diagnostics().log.kept
  }
  const log = { level: 'debug' }
  t.equal(keptAfterBurst(await start({ log })), 4_096, 'no collector runs')

  await collect()
  const nodes = [
    await start({ log }),
    await start({ log }),
    await start({ limits: { logRecordsMax: 4_096 } }),
  ]
  await simulation.run(1_000)
  const kept = [
    keptAfterBurst(nodes[0]),
    keptAfterBurst(nodes[1], 'debug'),
    keptAfterBurst(nodes[2]),
  ]
  t.strictSame(
    kept.map((count) => count >= 5_000),
    [true, false, false],
  )
  await simulation.run(5_000)
  t.ok(nodes[0].diagnostics().log.kept < 4_200, 'it frees what is confirmed')
})

/** Starts the node again, and gives the levels of the records that tell of a cut run. */
async function cutsAfterRestart({ simulation, start, collect, lines }, options = {}) {
  await start({ state: 'state', ...options })
  await collect()
  await simulation.run(10_000)
  return lines.flatMap(({ record }) => (record?.fields?.cutRun ? record.level : []))
}

for (const [level, expected] of [
  ['info', 'warning'],
  ['error', 'error'],
]) {
  t.test(
    `a node of the level ${level} logs once that its last run was cut (log.md 8.6)`,
    async (t) => {
      const world = create(t)
      const { simulation, start } = world
      const options = { state: 'state', log: { level } }
      const pi = await start(options)
      pi.log('error', 'the pump has stalled')
      await simulation.run(3_000)
      simulation.crash(pi)
      await simulation.runUntil((await start(options)).stop())
      t.strictSame(await cutsAfterRestart(world, options), [expected])
    },
  )
}

t.test('a power cut early in an outage is logged, however long the pause has become', async (t) => {
  const world = create(t)
  const { simulation, start, collect } = world
  const pi = await start({ state: 'state' })
  void pi.every(1_000, () => pi.log('info', 'reading'))
  await simulation.run(1_800_000)
  const collector = await collect()
  while (String(simulation.disk('pi').readFile(FILE, 'utf8')).includes('reading'))
    await simulation.run(10_000)
  await simulation.runUntil(collector.stop())
  await simulation.run(5_000)
  simulation.crash(pi)
  t.strictSame(await cutsAfterRestart(world), ['warning'])
})

for (const level of ['info', 'off']) {
  t.test(`a run that stops at the level ${level} does not count as cut (log.md 8.6)`, async (t) => {
    const world = create(t)
    const pi = await world.start({ state: 'state' })
    pi.log('info', 'reading')
    await world.simulation.run(3_000)
    pi.logLevel = level
    await world.simulation.runUntil(pi.stop())
    pi.log('info', 'after the stop')
    await world.simulation.run(60_000)
    t.strictSame(await cutsAfterRestart(world), [])
  })
}
