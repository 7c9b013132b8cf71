/**
 * Logs over a contact: from the records of a run, through batches, to the events of a collector.
 */

import t from 'tap'
import { WireError } from '../../../protocol/base/errors.ts'
import { encodeLog, LOG_EVENTS } from '../../../protocol/log/log.ts'
import { LogBatchSender } from '../../../protocol/log/log-batch-sender.ts'
import { decodeLogMessage, encodeLogMessage } from '../../../protocol/log/log-batches.ts'
import { endsEarly, OwnRun } from '../../../protocol/log/log-buffers.ts'
import { LogCollector } from '../../../protocol/log/log-collector.ts'
import { restoreRuns, saveRuns } from '../../../protocol/log/saved-log-format.ts'
import { wholeList } from '../../support/list-patterns.ts'

const [NODE, FORMER, DESK, ID] = ['1', '2', '3', '4'].map((digit) => digit.repeat(32))
const TODAY = Date.UTC(2026, 0)
const HOUR_MS = 3_600_000
const ERROR = 1
const WARNING = 2
const INFO = 3
const DEBUG = 4
const SUBSCRIPTION = {
  type: 'subscription',
  reader: 7,
  level: INFO,
  keeps: true,
  bytesMax: 1e6,
  confirmed: 0,
  kept: 0,
}

function runOf(node = NODE, recordsMax = 100) {
  const options = { node, name: 'pi', epoch: 5, beganAt: 0, recordsMax, bytesMax: 1e6 }
  return new OwnRun(options, () => {})
}

/**
 * A node whose clock is in 1970, and a collector whose clock is right. Both count their uptime
 * from 0.
 */
function create(recordsMax = 100) {
  const run = runOf(NODE, recordsMax)
  const courier = new LogBatchSender(run)
  const collector = new LogCollector({ level: 'info', holdMs: 0, heldMax: 1e4, nodesMax: 10 })

  const world = {
    ...{ run, courier, collector, now: 0, todayMs: TODAY },
    peer: { uuid: NODE, address: '10.0.0.1', stableId: ID, contact: 1 },
    instant: () => ({ now: world.now, at: world.now, timeMs: world.now }),
    log(level, text, to = run) {
      to.add({ level, event: LOG_EVENTS.text, text }, world.now, world.now)
    },
    subscription(more = {}) {
      const timeMs = world.todayMs + world.now
      courier.handleSubscription(DESK, { ...SUBSCRIPTION, timeMs, ...more }, world.instant())
    },
    poll: () => courier.poll(world.instant()).map(({ message }) => decodeLogMessage(message)),
    take(batch) {
      const { now, todayMs, peer } = world
      collector.handleBatch(peer, batch, { now, timeMs: todayMs + now })
    },
    events() {
      const events = []
      for (let next = collector.pollEvent(Infinity); next; next = collector.pollEvent(Infinity))
        events.push(next)
      return events
    },
    /** Passes and confirms batches until there are none. */
    deliver(more = {}) {
      world.subscription(more)
      while (!courier.isDone) {
        world.now = Math.max(world.now, courier.pollTimeout() % Infinity || 0)
        for (const batch of world.poll()) {
          world.take(batch)
          if (batch.number > 0)
            world.subscription({ kept: batch.number, ...more, confirmed: batch.number })
        }
      }
      return world.events()
    },
  }
  return world
}

const wordsOf = (events) =>
  events.map(({ type, record, level, sequence, count }) =>
    type === 'gap' ? `${count} of level ${level} from ${sequence}` : (record?.text ?? type),
  )

/** Saves runs, and reads them as a later start does. */
function carry(runs, { bootId = 'same', dates = { endedAt: 0, timeMs: undefined } } = {}) {
  const dated = runs.map((run) => ({
    ...run,
    levelBuffers: run.levelBuffers,
    bootId: 'same',
    dates,
  }))
  return restoreRuns(JSON.parse(JSON.stringify(saveRuns(dated))), bootId)
}

t.test('messages are read as they were written, and damage is refused (log.md 7.1)', async (t) => {
  const entries = [
    { type: 'record', ageMs: 9, octets: Uint8Array.of(1, 2) },
    { type: 'gap', ageMs: 8, level: 1, sequence: 2, count: 3 },
  ]
  const head = { reader: 1, number: 2, sentAt: 3, timeMs: 4, node: NODE, epoch: 5, ageMs: 6 }
  const batch = { type: 'batch', ...head, name: 'pi', entries }
  for (const message of [batch, { ...SUBSCRIPTION, timeMs: TODAY }, { type: 'offer' }])
    t.same(decodeLogMessage(encodeLogMessage(message)), message)
  t.equal(decodeLogMessage(Uint8Array.of(200)), undefined)
  const bytes = encodeLogMessage(batch)
  for (const damaged of [
    bytes.subarray(0, -1),
    bytes.with(-1, 0),
    bytes.with(-26, 9),
    bytes.with(11, 255),
  ])
    t.throws(() => decodeLogMessage(damaged), WireError)
})

t.test('a collector gets the levels that it wants, in their order (log.md 7.2)', async (t) => {
  const world = create()
  for (const level of [INFO, DEBUG, ERROR, INFO]) world.log(level, `level ${level}`)
  t.same(world.poll(), [])
  t.same(wordsOf(world.deliver()), ['level 3', 'level 1', 'level 3'])
  t.same(wordsOf(world.deliver({ level: DEBUG })), ['level 4'])
  t.same(world.courier.diagnostics(), [{ uuid: DESK, sent: 4, dropped: 0 }])
  world.subscription({ level: 0 })
  t.equal(world.courier.readerCount, 0)
  for (let reader = 0; reader < 20; reader++) world.subscription({ reader })
  t.equal(world.courier.readerCount, 8)
})

t.test('a collector that does not read has two small batches waiting (log.md 7.3)', async (t) => {
  const world = create()
  for (let count = 0; count < 100; count++) world.log(INFO, 'x'.repeat(1_000))
  world.subscription()
  t.same(
    world.poll().map(({ entries }) => entries.length),
    [7, 7],
  )
  world.now = 1e9
  t.same([world.poll(), world.courier.pollTimeout()], [[], Infinity])
})

/**
 * Sends a backlog for 20 rounds.
 * @returns the unconfirmed KiB after each round.
 * @param pass confirms some batches, and takes them.
 */
function flyingOf(pass) {
  const world = create(1e4)
  const flying = []
  world.subscription()
  return Array.from({ length: 20 }, () => {
    for (let count = 0; count < 400; count++) world.log(INFO, 'x'.repeat(1_000))
    for (const { number } of pass(world, flying)) {
      world.subscription({ confirmed: number })
      flying.push(...world.poll())
    }
    flying.push(...world.poll())
    return 8 * flying.length
  })
}

t.test('the window grows if confirmations are late but come together (log.md 7.3)', async (t) => {
  for (const sleepMs of [1, 205, 2_000]) {
    const sizes = flyingOf((world, flying) => {
      world.now += sleepMs
      return flying.splice(0)
    })
    t.ok(sizes[5] >= 256 && Math.max(...sizes) < 290, `${sizes}`)
  }
})

t.test('the window stays small on a slow link (log.md 7.3)', async (t) => {
  const sizes = flyingOf((world, flying) => {
    world.now += 150
    return flying.splice(0, 1)
  })
  t.equal(Math.max(...sizes), 16)
})

t.test(
  'few batches of a trickle ask for a confirmation, and one covers all (log.md 7.9)',
  async (t) => {
    const world = create()
    world.deliver()
    const numbersAt = (now, level) => {
      world.now = now
      if (level !== undefined) world.log(level, 'x')
      return world.poll().map(({ number }) => number)
    }
    t.same(
      [200, 400, 600, 800].flatMap((now) => numbersAt(now, INFO)),
      [0, 0, 2, 0],
    )
    t.same([numbersAt(900, WARNING), numbersAt(1_000, INFO)], [[3], [0]])
    world.subscription({ confirmed: 3 })
    t.same([numbersAt(1_100), world.courier.isSent, world.courier.isDone], [[], true, false])
    t.same(numbersAt(world.courier.pollTimeout()), [4])
    world.subscription({ confirmed: 4 })
    t.same([world.now, numbersAt(2_000), world.courier.isDone], [1_650, [], true])
  },
)

t.test('records wait a moment for others, and errors do not (log.md 7.3)', async (t) => {
  const world = create()
  world.subscription()
  world.subscription({ confirmed: world.poll()[0].number })
  world.log(INFO, 'soon')
  t.same([world.poll(), world.courier.pollTimeout()], [[], 50])
  const rush = (text) => {
    world.log(ERROR, text)
    const parcels = world.courier.rush(world.instant())
    for (const { message } of parcels) world.take(decodeLogMessage(message))
    return wordsOf(world.events())
  }
  t.same(rush('first'), ['soon', 'first'])
  for (let count = 0; count < 100; count++) world.log(INFO, 'x'.repeat(1_000))
  const texts = Array.from({ length: 200 }, (_, index) => `${index}`.padEnd(1_000))
  const rushed = texts.flatMap(rush)
  t.same(rushed.slice(0, 64), texts.slice(0, 64), 'ahead of chatter')
  t.ok(rushed.length < 132, 'but not without end')
})

t.test(
  'chatter pushes out no error, and each lost record is counted (log.md 5.3, 7.4)',
  async (t) => {
    const world = create(2)
    world.log(ERROR, 'the pump has stalled')
    for (let count = 1; count <= 1_000; count++) world.log(INFO, `${count}`)
    t.same(wordsOf(world.deliver()), [
      '998 of level 3 from 1',
      'the pump has stalled',
      '999',
      '1000',
    ])
    world.log(WARNING, 'x'.repeat(2_000))
    t.same(wordsOf(world.deliver({ bytesMax: 1_000 })), ['1 of level 2 from 1'], 'too large for it')
  },
)

t.test(
  'what a collector has kept is no loss for the next, and looking keeps nothing (log.md 7.5)',
  async (t) => {
    for (const [subscription, lost] of [
      [{}, []],
      [{ kept: 0 }, ['1 of level 3 from 1']],
      [{ keeps: false }, ['1 of level 3 from 1']],
    ]) {
      const world = create(1)
      world.log(INFO, 'first')
      world.deliver(subscription)
      world.log(INFO, 'second')
      world.subscription({ level: 0 })
      world.subscription({ reader: 8 })
      const next = create()
      next.take(world.poll()[0])
      t.same(wordsOf(next.events()), [...lost, 'second'])
    }
  },
)

t.test(
  'a collector that comes back goes on behind what it has confirmed (log.md 7.4)',
  async (t) => {
    const world = create()
    world.log(INFO, 'confirmed')
    world.deliver()
    world.log(INFO, 'lost on the way')
    t.equal(world.courier.flush(world.instant()).length, 1)
    world.courier.handleExit(NODE)
    world.courier.handleExit(DESK)
    t.same(wordsOf(world.deliver()), ['lost on the way'])
    t.equal(world.collector.diagnostics(0).refused.duplicate, 0)
  },
)

t.test(
  'last records count as received by a collector that has been reading (log.md 8)',
  async (t) => {
    for (const [isReading, given] of [
      [true, 1],
      [false, 0],
    ]) {
      const world = create()
      world.deliver()
      world.log(ERROR, 'the pump has stalled')
      world.courier.rush(world.instant())
      world.now += isReading ? 10 : 1_000
      world.courier.flush(world.instant())
      t.same(
        [world.run.levelBuffers.get(ERROR).given, world.courier.hasUnseen(world.now)],
        [given, !isReading],
      )
    }
  },
)

t.test(
  'at the end, a node sends its latest records, and counts the others (log.md 7.8)',
  async (t) => {
    const world = create(1_000)
    world.subscription()
    world.poll()
    for (let count = 0; count < 1_000; count++) world.log(INFO, 'x'.repeat(1_000))
    world.log(ERROR, 'the last words')
    const batches = world.courier
      .flush(world.instant())
      .map(({ message }) => decodeLogMessage(message))
    t.has(batches[0], {
      number: 0,
      entries: [{ type: 'gap', level: INFO, sequence: 1, count: 939 }],
    })
    world.take(batches[0])
    t.ok(wordsOf(world.events()).includes('the last words'))
    for (const batch of batches.slice(1)) world.take(batch)
    t.has(world.collector.diagnostics(0).nodes, wholeList([{ records: 62, lost: 939 }]))
  },
)

t.test('a record has its true time, whichever clock is set (log.md 6.11, 7.6)', async (t) => {
  const world = create()
  world.now = 1_000
  world.log(ERROR, 'at the boot')
  world.now = HOUR_MS
  t.has(world.deliver(), wholeList([{ timeMs: TODAY + 1_000, offsetMs: TODAY }]))
  t.has(world.collector.diagnostics(0).nodes, wholeList([{ offsetMs: TODAY, stableId: ID }]))
  world.todayMs -= 24 * HOUR_MS
  for (const _ of [1, 2]) {
    world.now += 1_000
    const timeMs = world.todayMs + world.now
    world.log(ERROR, 'later')
    t.has(world.deliver(), wholeList([{ timeMs }]))
  }
})

t.test('records that wait while the clock is set keep their order (log.md 6.11)', async (t) => {
  const world = create()
  world.subscription()
  for (const todayMs of [0, TODAY]) {
    world.now += 1_000
    world.todayMs = todayMs
    world.log(ERROR, `at ${todayMs}`)
    world.take({ ...world.poll()[0], timeMs: TODAY + world.now })
  }
  t.has(world.events(), wholeList([{ record: { sequence: 1 } }, { record: { sequence: 2 } }]))
})

t.test('a collector whose clock was never set takes that of the node (log.md 7.6)', async (t) => {
  const world = create()
  world.log(ERROR, 'now')
  world.subscription()
  world.todayMs = 0
  world.take({ ...world.poll()[0], timeMs: TODAY })
  t.has(world.events(), wholeList([{ timeMs: TODAY }]))
})

t.test(
  'errors are safe once they are saved, and can be asked for again (log.md 7.5)',
  async (t) => {
    const world = create()
    const { courier, collector } = world
    for (let count = 0; count < 100; count++) {
      world.log(ERROR, 'x')
      world.deliver({ kept: 0 })
    }
    t.same([courier.isSaving, courier.keptLevel, courier.bootMs], [true, INFO, TODAY])
    world.subscription({ kept: 100 })
    t.notOk(courier.isSaving)
    world.subscription({ level: 0 })
    collector.forgetRecords()
    courier.setStopping(true)
    t.equal(world.deliver().length, 100)
  },
)

t.test('the last words of a run come before the restart (log.md 6.6, 7.7, 8.1)', async (t) => {
  const endedAt = 10 * HOUR_MS
  for (const [what, boot, diedMs] of [
    ['in this boot', {}, TODAY + endedAt],
    [
      'by a clock',
      { bootId: 'next', dates: { endedAt, timeMs: TODAY - 15 * HOUR_MS } },
      TODAY - 5 * HOUR_MS,
    ],
    ['without a clock', { bootId: 'next', dates: { endedAt } }, TODAY],
    ['by a clock that was ahead', { bootId: 'next', dates: { endedAt, timeMs: TODAY } }, TODAY],
  ]) {
    const world = create()
    const former = runOf(FORMER)
    world.now = endedAt
    world.log(ERROR, 'out of memory', former)
    world.now += HOUR_MS
    world.courier.setEarlierRuns(carry([former], boot))

    const events = world.deliver()
    t.has(
      events.find(({ record }) => record),
      { timeMs: diedMs, node: { uuid: FORMER } },
      what,
    )
    t.has(
      events.find(({ record }) => !record),
      { type: 'restart', node: { uuid: NODE, stableId: ID } },
    )
  }
})

t.test('the visitor of a crashed run is no restart (log.md 6.6)', async (t) => {
  const world = create()
  world.subscription()
  const [batch] = world.poll()
  for (const [uuid, name] of [
    [FORMER, 'valve'],
    [DESK, 'valve/last-run'],
    [NODE, 'valve'],
  ]) {
    world.peer = { ...world.peer, uuid }
    world.take({ ...batch, node: uuid, name })
  }
  t.has(world.events(), wholeList([{ type: 'restart', node: { uuid: NODE } }]))
})

t.test('a peer cannot send the records of another node (log.md 6.3)', async (t) => {
  const world = create()
  world.log(INFO, 'its own')
  world.subscription()
  const [batch] = world.poll()
  world.take(batch)
  const v1 = encodeLog({ version: 1, level: 1, event: 1, node: 1, peer: 0, time: 1, text: '' })
  const entries = [v1, Uint8Array.of(1)].map((octets) => ({ type: 'record', ageMs: 0, octets }))
  world.take({ ...batch, entries })
  world.take({ ...batch, epoch: 6 })
  for (const stableId of [undefined, FORMER]) {
    world.peer = { ...world.peer, uuid: DESK, stableId }
    world.take(batch)
  }
  t.has(world.collector.diagnostics(0).refused, { foreign: 3, malformed: 2 })
})

t.test('a stop awaits a collector that wants the last texts (harmony.md 6.14)', async (t) => {
  const world = create()
  world.deliver()
  world.log(DEBUG, 'unwanted')
  t.strictSame(world.courier.watchTexts()(), [])

  world.log(INFO, 'wanted')
  const awaited = world.courier.watchTexts()
  t.strictSame(awaited(), [DESK])
  world.deliver()
  t.strictSame(awaited(), [])
})

t.test('a viewer neither delays a stop nor ends its wait (harmony.md 6.14)', async (t) => {
  const world = create(1e4)
  const { courier } = world
  world.deliver({ keeps: false })
  for (let index = 0; index < 5_000; index++) world.log(INFO, 'wanted')
  t.strictSame([courier.watchTexts()(), courier.watchBacklogs()()], [[], []])

  world.deliver({ keeps: false })
  courier.handleSubscription(FORMER, { ...SUBSCRIPTION, timeMs: TODAY }, world.instant())
  t.strictSame([courier.watchTexts()(), courier.watchBacklogs()()], [[FORMER], [FORMER]])
})

t.test('only a short run with an unsaved error delays the next start (log.md 8.5)', async (t) => {
  const world = create()
  world.log(INFO, 'chatter')
  t.notOk(endsEarly(world.run, 100))
  world.log(ERROR, 'no port')
  t.same(
    [100, 60_000].map((at) => endsEarly(world.run, at)),
    [true, false],
  )
  world.deliver()
  t.notOk(endsEarly(world.run, 100))
})

t.test('the saved file has the errors of each run before any chatter (log.md 8.1)', async (t) => {
  const world = create()
  const runs = Array.from({ length: 40 }, (_, index) => {
    const run = runOf(index.toString(16).padStart(32, 'a'))
    world.log(ERROR, `crash ${index}`, run)
    for (let count = 0; count < 50; count++) world.log(INFO, 'chatter', run)
    return run
  })
  world.courier.setEarlierRuns(carry([...carry(runs.slice(0, 36)), ...runs.slice(36)]))
  const events = world.deliver()
  const crashes = wordsOf(events).filter((text) => text.startsWith('crash'))
  t.same([crashes.length, crashes[7], crashes[8]], [32, 'crash 7', 'crash 16'])
  const counts = events.map(({ type, count = 1 }) => (type === 'restart' ? 0 : count))
  t.equal(
    counts.reduce((sum, count) => sum + count, 0),
    40 * 51,
  )
})

t.test('healthy runs push no crash out, and old ones are only counted (log.md 8.1)', async (t) => {
  const world = create()
  let runs = []
  for (let index = 0; index < 60; index++) {
    const run = runOf(index.toString(16).padStart(32, 'a'))
    world.log(index === 10 ? ERROR : INFO, `run ${index}`, run)
    runs = carry([...runs, run])
  }
  world.courier.setEarlierRuns(runs)
  const events = world.deliver()
  const told = wordsOf(events).filter((text) => text.startsWith('run'))
  t.same([told.length, told[0], told[1]], [9, 'run 10', 'run 52'])
  t.has(
    events.filter(({ type }) => type === 'gap'),
    wholeList([{ count: 51 }]),
  )
})

t.test(
  'runs that find no room are no loss if a collector has received them (log.md 8.1)',
  async (t) => {
    const world = create()
    const runs = Array.from({ length: 40 }, (_, index) => {
      const run = runOf(index.toString(16).padStart(32, 'a'))
      world.log(ERROR, `crash ${index}`.padEnd(3_000), run)
      run.levelBuffers.get(ERROR).given = 1
      return run
    })
    world.courier.setEarlierRuns(carry([...carry(runs.slice(0, 20)), ...runs.slice(20)]))
    t.notOk(world.deliver().some(({ type }) => type === 'gap'))
  },
)

t.test(
  'the first crash of a loop stays, however large the later ones are (log.md 8.1)',
  async (t) => {
    const world = create()
    const runs = Array.from({ length: 20 }, (_, index) => {
      const run = runOf(index.toString(16).padStart(32, 'a'))
      const entry = { level: ERROR, event: LOG_EVENTS.text, text: `crash ${index}` }
      run.add({ ...entry, fields: { stack: 'x'.repeat(12_000) } }, 0, 0)
      return run
    })
    world.courier.setEarlierRuns(carry(runs))
    t.ok(wordsOf(world.deliver()).includes('crash 0'))
  },
)

t.test(
  'records are stranded until a collector that keeps them has them (log.md 8.3)',
  async (t) => {
    const world = create()
    const { courier, run } = world
    const state = () => [courier.hasSavingCollector(world.now), courier.hasUndelivered]
    const logOwn = () => run.add({ level: INFO, event: LOG_EVENTS.stop }, 0, 0)
    logOwn()
    world.deliver({ keeps: false })
    courier.flush(world.instant())
    t.same(state(), [false, true])
    world.log(DEBUG, 'not wanted')
    world.deliver()
    courier.flush(world.instant())
    logOwn()
    t.same(state(), [true, false], 'its own records after the goodbye do not count')
    world.log(INFO, 'too late')
    t.same(state(), [true, true])
  },
)

t.test('a viewer gets a saved run again only if it has errors (log.md 8.4)', async (t) => {
  for (const [level, keeps, count] of [
    [INFO, false, 0],
    [INFO, true, 40],
    [ERROR, false, 40],
  ]) {
    const world = create()
    const runs = Array.from({ length: 40 }, (_, index) => {
      const run = runOf(index.toString(16).padStart(32, 'a'))
      world.log(level, 'x', run)
      run.levelBuffers.get(level).seen = 1
      return run
    })
    world.courier.setEarlierRuns(carry(runs))
    const counts = world.deliver({ keeps }).map((one) => one.count ?? Number('record' in one))
    t.equal(
      counts.reduce((sum, count) => sum + count, 0),
      count,
    )
  }
})

t.test('a damaged file of runs is refused (log.md 8.2)', async (t) => {
  const run = runOf()
  create().log(ERROR, 'text', run)
  const dated = { ...run, levelBuffers: run.levelBuffers, bootId: 'a', dates: { endedAt: 1 } }
  const text = JSON.stringify(saveRuns([dated]))
  for (const [from, to] of [
    [NODE, 'nobody'],
    ['"level":1', '"level":0'],
    ['"at":0', '"at":"0"'],
    ['"event":16', '"event":0'],
  ])
    t.throws(() => restoreRuns(JSON.parse(text.replace(from, to)), 'a'), undefined, to)
})

t.test('the exit of another peer does not disturb a collector', async (t) => {
  const world = create()
  world.deliver()
  world.courier.handleExit(FORMER)
  t.ok(world.courier.hasSavingCollector(world.now))
})

t.test('without any collector, a record of the level info counts as unseen', async (t) => {
  const world = create()
  world.log(DEBUG, 'a detail')
  t.notOk(world.courier.hasUnseen(undefined))
  world.log(INFO, 'the job is done')
  t.ok(world.courier.hasUnseen(undefined))
})

t.test('runs with errors share the saved records equally (log.md 8.1)', async (t) => {
  const world = create()
  const runs = [runOf(FORMER, 400), runOf(ID, 400)]
  for (const run of runs) {
    for (let count = 0; count < 400; count++) world.log(ERROR, run.node, run)
  }
  world.courier.setEarlierRuns(carry(runs))
  const words = wordsOf(world.deliver())
  t.same(
    [FORMER, ID].map((node) => words.filter((word) => word === node).length),
    [256, 256],
  )
})

t.test('a viewer gets the unseen rest of a saved run once (log.md 8.4)', async (t) => {
  const world = create()
  const run = runOf(FORMER)
  for (const text of ['seen', 'unseen']) world.log(INFO, text, run)
  run.levelBuffers.get(INFO).seen = 1
  world.courier.setEarlierRuns(carry([run]))
  const texts = world.deliver({ keeps: false }).flatMap(({ record }) => record?.text ?? [])
  t.same(texts, ['unseen'])
  t.equal(world.collector.diagnostics(0).refused.duplicate, 0)
})

t.test('a run holds 32 MiB for a collector, until it leaves (log.md 7.10, 7.11)', async (t) => {
  const limits = { recordsMax: 10, bytesMax: 1e6, awaited: { recordsMax: 1e9, bytesMax: 1e9 } }
  const run = new OwnRun({ node: NODE, name: 'pi', epoch: 5, beganAt: 0, ...limits }, () => {})
  const courier = new LogBatchSender(run)
  const log = (count) => {
    for (let index = 0; index < count; index++)
      run.add({ level: INFO, event: LOG_EVENTS.text, text: 'x'.repeat(16_000) }, 0, 0)
    return run.levelBuffers.get(INFO)
  }
  courier.expect(DESK)
  t.equal(log(20).size, 20, 'its subscription is on its way')
  const behind = courier.watchBacklogs()
  courier.handleSubscription(DESK, { ...SUBSCRIPTION, timeMs: 0 }, { now: 0, at: 0, timeMs: 0 })
  t.equal(Math.ceil(log(2_200).bytes / 2 ** 20), 32)
  t.strictSame(behind(), [DESK])
  courier.handleExit(DESK)
  t.strictSame([log(0).size, behind()], [10, []])
})

t.test('only a run that goes on is saved as open (log.md 8.6)', async (t) => {
  const dated = (node, isOpen) => {
    const { name, epoch, beganAt, levelBuffers } = runOf(node)
    const dates = { endedAt: 0, timeMs: TODAY }
    return { node, name, epoch, beganAt, levelBuffers, bootId: 'boot', dates, isOpen }
  }
  const saved = JSON.stringify(saveRuns([dated(FORMER, false), dated(NODE, true)]))
  t.strictSame(
    restoreRuns(JSON.parse(saved), 'next boot').map(({ isOpen }) => isOpen),
    [undefined, true],
  )
})
