/** Runs reach the scheduled work of programs, and a pass names what they have not reached. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { runInThisContext } from 'node:vm'
import t from 'tap'
import { planScenario, probeScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { checkLines } from '../../../sim/sweeps/result-formatting.ts'
import { Totals } from '../../../sim/sweeps/totals.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

/** A scenario that fails as soon as its program calls `work`. */
function scenarioOf(main, options = {}) {
  const define = ({ program, always }) => {
    let hasWorked = false
    const work = () => {
      hasWorked = true
    }
    program('ada', (context) => void main(work, context))
    always('no work', () => !hasWorked)
  }
  return scenario(define, { time: { zone: 'Europe/Berlin' }, calmMs: 5_000, ...options })
}

async function play(played, seed) {
  const probed = await probeScenario(played, { seed })
  return runScenario(played, planScenario(played, { seed }, probed), {}, { probed })
}

async function totalsOf(played, first, last = first) {
  const totals = new Totals({ first, last })
  for (let seed = first; seed <= last; seed++) {
    totals.add(seed, { type: 'ended', verdict: await play(played, seed) })
  }
  return totals
}

function nextAt(hour, minute, isDay = (_date) => true) {
  const next = new Date()
  next.setHours(hour, minute, 0, 0)
  while (+next <= Date.now() || !isDay(next)) next.setDate(next.getDate() + 1)
  return +next
}

function daily(hour, minute, work) {
  setTimeout(() => {
    work()
    daily(hour, minute, work)
  }, nextAt(hour, minute) - Date.now())
}

function capped(at, capMs, work) {
  if (Date.now() >= at) work()
  else setTimeout(() => capped(at, capMs, work), Math.min(capMs, at - Date.now()))
}

function isNow(day, hour, minute) {
  const now = new Date()
  return now.getDay() === day && now.getHours() === hour && now.getMinutes() === minute
}

/** A scheduler in a package, which calls `work` at each multiple of `ms`. */
const repeat = runInThisContext(
  `(function repeat(ms, work) {
    setTimeout(() => { repeat(ms, work); work() }, ms - (Date.now() % ms))
  })`,
  { filename: '/app/node_modules/repeat/index.js' },
)

/** A package that serves a job of each minute and one at `at` with a single timer. */
const share = runInThisContext(
  `(function share(at, work) {
    const wait = (ms) => setTimeout(() => { share(at, work); console.log(isDue() && work()) }, ms)
    const isDue = () => Math.abs(Date.now() - at) < 1_000
    clearTimeout(wait(Math.abs(at - Date.now())))
    wait(60_000 - (Date.now() % 60_000))
  })`,
  { filename: '/app/node_modules/share/index.js' },
)

/** Waits in steps of at most `capMs`, and returns a function that stops this. */
function stoppable(at: number, capMs: number, work: () => void): () => void {
  let timer: NodeJS.Timeout
  const step = (): void => {
    if (Date.now() >= at) work()
    else timer = setTimeout(step, Math.min(capMs, at - Date.now()))
  }
  step()
  return () => clearTimeout(timer)
}

const JOBS = {
  'whose round runs when the probe begins': (work, { lyre }) =>
    lyre.every(10_000, () => sleep(150).then(() => isNow(1, 5, 40) && work())),
  'that waits before it looks at the clock': (work) =>
    setInterval(() => void sleep(100).then(() => isNow(1, 5, 40) && work()), 20_000),
  'in a loop that waits twice': async (work) => {
    for (;;) {
      await sleep(25_000)
      await sleep(750)
      if (isNow(1, 5, 40)) work()
    }
  },
  'that is stopped and scheduled again': (work) => {
    const at = nextAt(4, 41, (date) => date.getDay() === 4)
    const stop = stoppable(at, DAY_MS, work)
    setTimeout(() => {
      stop()
      stoppable(at, DAY_MS, work)
    }, 1_000)
  },
  'beside one that is stopped': (work) => {
    stoppable(nextAt(4, 41), 30_000, work)
    setTimeout(
      stoppable(nextAt(5, 0), 30_000, () => {}),
      1_000,
    )
  },
  'that is weekly, and shares its timer with a job of each minute': (work) =>
    share(
      nextAt(4, 41, (date) => date.getDay() === 5),
      work,
    ),
  'at 03:17': (work) => daily(3, 17, work),
  'that is daily, and fails only on Fridays': (work) =>
    daily(3, 17, () => new Date().getDay() === 5 && work()),
  'on the 15th, with delays capped at a day': (work) =>
    capped(
      nextAt(4, 41, (date) => date.getDate() === 15),
      DAY_MS,
      work,
    ),
  'with delays capped at 30 s': (work) => capped(nextAt(4, 41), 30_000, work),
  'that is planned 40 s after the start': (work) => setTimeout(() => daily(3, 17, work), 40_000),
  'that is planned late, with capped delays': (work) =>
    setTimeout(() => capped(nextAt(4, 41), 30_000, work), 40_000),
  'that polls each second': (work) => setInterval(() => isNow(1, 5, 40) && work(), 1_000),
  'that polls each minute with every()': (work, { lyre }) =>
    lyre.every(60_000, () => isNow(4, 22, 53) && work()),
  'on the clock of the node': (work, { lyre }) =>
    lyre.clock.schedule(nextAt(3, 17) - Date.now(), work),
  'that is daily, and fails only on 25 March': (work) =>
    daily(3, 17, () => new Date().toISOString().includes('-03-25') && work()),
  'that polls for the 25th': (work) =>
    setInterval(() => new Date().getDate() === 25 && isNow(4, 6, 20) && work(), 60_000),
  'beside a poll that reads the clock very often': (work) => {
    setInterval(() => Array.from({ length: 300 }, Date.now), 60_000)
    daily(3, 17, () => new Date().getDate() === 25 && work())
  },
  'that shares its timer with a frequent job': (work) =>
    repeat(300_000, () => console.log(isNow(4, 5, 40) && work())),
  'that a package calls each minute to look at the clock': (work) =>
    repeat(60_000, () => console.log(isNow(1, 6, 31) && work())),
}

for (const [name, main] of Object.entries(JOBS)) {
  t.test(`a seed reaches a job ${name}, and its plan repeats the run`, async (t) => {
    const played = scenarioOf(main)
    let verdict = await play(played, 33)
    for (let seed = 34; seed < 45 && !verdict.failure; seed++) verdict = await play(played, seed)
    t.equal(verdict.failure?.check, 'no work')
    const again = await runScenario(played, JSON.parse(JSON.stringify(verdict.plan)))
    t.same([again.digest, again.failure?.at], [verdict.digest, verdict.failure?.at])
  })
}

t.test('a seed has the same plan alone as after other seeds', async (t) => {
  const swept = scenarioOf(JOBS['at 03:17'])
  await totalsOf(swept, 32, 34)
  t.same((await play(swept, 35)).plan, (await play(scenarioOf(JOBS['at 03:17']), 35)).plan)
})

t.test('the first 32 seeds need no probe', async (t) => {
  t.same(await probeScenario(scenarioOf(JOBS['at 03:17']), { seed: 32 }), [])
})

t.test('a pass names each caller of a helper until a run has reached its job', async (t) => {
  const played = scenarioOf(() => {
    daily(3, 17, () => {})
    daily(4, 18, () => {})
  })
  t.equal((await totalsOf(played, 1)).unreached.length, 2)
  const lines = checkLines(await totalsOf(played, 33)).join('\n')
  t.match(lines, /never ran: a timer of .* that ada sets at .*jobs.slow.test.ts:\d+:\d+, from /)
  t.same((await totalsOf(played, 33, 34)).unreached, [])
})

t.test('a poll whose time is unknown is named, and gets half and quarter hours', async (t) => {
  const played = scenarioOf(() => setInterval(() => new Date().getMinutes(), 1_000))
  t.match((await totalsOf(played, 33)).unreached, wholeList([{ kind: 'polling', delayMs: 1_000 }]))
  const probed = await probeScenario(played, { seed: 33 })
  const minuteOf = (seed) => planScenario(played, { seed }, probed).time.start.slice(14, 16)
  t.same([33, 56, 57, 81].map(minuteOf), ['29', '29', '14', '44'])
})

t.test('a poll that counts hours since its start is named', async (t) => {
  const played = scenarioOf((work) => {
    const dueAt = Date.now() + 6 * HOUR_MS
    setInterval(() => Date.now() >= dueAt && work(), 1_000)
  })
  t.match((await totalsOf(played, 33)).unreached, wholeList([{ kind: 'polling' }]))
})

t.test('a package that waits in capped steps is named by the line of the user', async (t) => {
  const source = `(function wait(date, work) {
    const ms = date.getTime() - Date.now()
    if (ms <= 0) return void Promise.resolve().then(work)
    setTimeout(() => wait(date, work), Math.min(ms, 30_000), new Date().getMinutes())
  })`
  const wait = runInThisContext(source, { filename: '/app/node_modules/scheduler/index.js' })
  // A long outage would leave the first step no time.
  const played = scenarioOf(
    (work) => wait(new Date(nextAt(4, 41, (date) => date.getDate() === 20)), work),
    { faults: 'none' },
  )
  // The call of the package, and its caller.
  const sites = wholeList([/jobs.slow.test.ts/, /jobs.slow.test.ts/])
  t.match((await totalsOf(played, 1)).unreached, wholeList([{ kind: 'polling', sites }]))
  t.equal((await play(played, 33)).verdict, 'failed')
})

t.test(
  'a long interval never fires early, and is named with the flags that reach it',
  async (t) => {
    const interval = (work) => setInterval(work, 420_000)
    const loop = async (work) => {
      for (;;) work(await sleep(420_000))
    }
    for (const main of [interval, loop]) {
      const { unreached } = await totalsOf(scenarioOf(main), 32, 33)
      t.match(
        unreached,
        wholeList([{ kind: 'waiting', advice: /^Run with --minutes 8 --faults none$/ }]),
      )
      const longer = scenarioOf(main, { stormMs: 480_000, faults: 'none' })
      t.equal((await play(longer, 1)).verdict, 'failed')
    }
  },
)

t.test('a daily job runs on varied days of the week, the month and the year', async (t) => {
  const isDue = () => new Date().getHours() === 12 && new Date().getMinutes() === 17
  for (const main of [
    () => daily(12, 17, () => {}),
    () => setTimeout(() => {}, nextAt(12, 17) - Date.now()),
    () => setInterval(() => isDue() && console.log('due'), 60_000),
  ]) {
    const played = scenarioOf(main)
    const probed = await probeScenario(played, { seed: 33 })
    const startOf = (_, index) => planScenario(played, { seed: 33 + index }, probed).time.start
    const starts = Array.from({ length: 68 }, startOf)
    const valuesOf = (fields) => {
      const { format } = new Intl.DateTimeFormat('de', { ...fields, timeZone: 'Europe/Berlin' })
      return [...new Set(starts.map((start) => format(new Date(start))))]
    }
    t.same(valuesOf({ timeStyle: 'short' }), ['12:16'])
    t.equal(valuesOf({ weekday: 'long' }).length, 7)
    t.equal(valuesOf({ month: 'long' }).length, 12)
    t.equal(valuesOf({ day: 'numeric' }).length, 31)
  }
})

t.test('a nightly exit hides no job, on the same timer or on another', async (t) => {
  const file = join(newFolder(t), 'main.mjs')
  const source = `const is = (text) => new Date().toUTCString().match(text)
    setInterval(() => is(/ 03:00/) ? process.exit(0) : is(/Wed.* 05:41/) && console.log(), 60_000)
    setInterval(() => is(/Thu.* 06:42/) && console.log(), 60_000)`
  writeFileSync(file, source)
  const define = ({ program, always }) => {
    program('ada', pathToFileURL(file), { node: false })
    always('true', () => true)
  }
  const probed = await probeScenario(scenario(define, { time: 'random' }), { seed: 33 })
  const firsts = probed.flatMap(({ tasks }) => tasks.map(({ moments }) => new Date(moments[0])))
  t.match(firsts.map((date) => date.toUTCString()).join(), /Wed[^,]*,[^,]* 05:41.*Thu.* 06:42/)
})

t.test('the probe limits the rounds of a poll, shows progress, and names the poll', async (t) => {
  let count = 0
  const poll = () => {
    count++
    return [new Date().getMonth(), new Date().getMinutes()]
  }
  const played = scenarioOf(() => setInterval(poll, 60_000), { faults: 'none' })
  const shown = new Set()
  await probeScenario(played, { seed: 33 }, ({ isProbing }) => shown.add(isProbing))
  t.ok(count <= 24_001)
  t.same([...shown], [true])
  t.match(
    (await totalsOf(played, 32, 33)).unreached,
    wholeList([{ delayMs: 60_000, advice: /time.start/ }]),
  )
})

t.test('a job that has run is not named because another caller schedules it again', async (t) => {
  const played = scenarioOf(() => {
    let timer: NodeJS.Timeout | undefined
    const apply = (): void => {
      clearTimeout(timer)
      timer = setTimeout(() => {}, nextAt(4, 41) - Date.now())
    }
    apply()
    daily(3, 17, apply)
  })
  t.same((await totalsOf(played, 33, 36)).unreached, [])
})

t.test('loops that print timestamps are not named', async (t) => {
  const stamp = (now = new Date()) => [now.getHours(), now.getMinutes(), now.getSeconds()]
  const played = scenarioOf(
    () => {
      setInterval(() => console.log(new Date().toLocaleTimeString()), 10_000)
      setInterval(() => console.log(stamp().join(':')), 10_000)
      repeat(60_000, () => console.log(new Date().toISOString()))
    },
    { faults: 'none' },
  )
  for (const seed of [1, 33]) t.same((await totalsOf(played, seed)).unreached, [])
})

t.test('a single long timeout is named and does not fire early', async (t) => {
  const totals = await totalsOf(
    scenarioOf((work) => setTimeout(work, HOUR_MS)),
    33,
  )
  t.match(totals.unreached, wholeList([{ program: 'ada', kind: 'waiting', delayMs: HOUR_MS }]))
})

t.test('cancelled timeouts, watchdogs and time limits are neither fired nor named', async (t) => {
  const played = scenarioOf((work) => {
    clearTimeout(setTimeout(work, DAY_MS))
    AbortSignal.timeout(HOUR_MS)
    const refreshed = setTimeout(() => work(), HOUR_MS)
    let replaced: NodeJS.Timeout | undefined
    setInterval(() => {
      refreshed.refresh()
      clearTimeout(replaced)
      replaced = setTimeout(work, HOUR_MS)
    }, 1_000)
  })
  const totals = await totalsOf(played, 33, 35)
  t.same([totals.ending, totals.unreached], ['passed', []])
})

t.test('a long timeout that a job has set is named, even if a crash has ended it', async (t) => {
  const played = scenarioOf(
    (work) => setTimeout(() => setTimeout(work, HOUR_MS), nextAt(6, 28) - Date.now()),
    { faults: 'none' },
  )
  const probed = await probeScenario(played, { seed: 33 })
  const plan = planScenario(played, { seed: 33 }, probed)
  const crash = { kind: 'crash', by: 'kill', at: plan.stormMs - 1_000, ms: 500, machines: ['ada'] }
  const { timers } = await runScenario(played, { ...plan, schedule: [crash] }, {}, { probed })
  t.match(
    timers.filter(({ hasRun }) => !hasRun),
    wholeList([{ kind: 'waiting', delayMs: HOUR_MS }]),
  )
})

t.test('with a fixed start, faults spare the next full minute in odd seeds', async (t) => {
  const played = scenarioOf(JOBS['at 03:17'], {
    time: { start: '2027-01-05T03:16:30' },
    faults: 'crash,pause,clock,sleep',
  })
  for (const seed of [1, 3, 5, 7])
    t.equal(Math.round((await play(played, seed)).failure?.at / 1_000), 30)
})
