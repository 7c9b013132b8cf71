/** A pass names the work that loops do only after more rounds than a run has. */

import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { hasSearchedLateWork, isSeedOfLateWork } from '../../../sim/scenarios/jobs/late-seeds.ts'
import { findLateWork, planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { unreachedLines } from '../../../sim/sweeps/unreached-timers.ts'

// Only the count of rounds ends a search here, so the speed of the machine does not matter.
t.intercept(process, 'threadCpuUsage', { value: () => ({ user: 0, system: 0 }) })

function scenarioOf(main) {
  return scenario(({ program, always }) => {
    program('ada', (context) => void main(context))
    always('true', () => true)
  })
}

/** Returns a round that prints, and does `work` each `count`th time. */
function counting(count, work) {
  let rounds = 0
  return () => {
    console.log('round')
    return ++rounds % count === 0 && work()
  }
}

function bug() {
  throw new Error('late')
}

const LOOPS = {
  'an interval that throws': () => setInterval(counting(10, bug), 60_000),
  'an interval of each second': () => setInterval(counting(600, bug), 1_000),
  'an interval that waits first': () => {
    const round = counting(10, () => console.log('late'))
    setInterval(() => void sleep(100).then(round), 60_000)
  },
  'every(), which catches the error': ({ lyre }) => lyre.every(60_000, counting(11, bug)),
  'a loop that sleeps and shouts': async ({ lyre }) => {
    const round = counting(20, () => lyre.shout('all', 'late'))
    for (;;) await sleep(30_000).then(round)
  },
  'an interval that sets a value': ({ lyre }) =>
    setInterval(
      counting(10, () => lyre.set('mean', 1)),
      60_000,
    ),
}

for (const [name, main] of Object.entries(LOOPS)) {
  t.test(`work behind a counter is named in ${name}`, async (t) => {
    const lines = unreachedLines(await findLateWork(scenarioOf(main), { seed: 50 }))
    t.match(lines[0], /^may not have run: work that ada does after about 10.* at \S+test.ts:\d+/)
    t.same(lines.slice(1), ['  Run with --minutes 11 --faults none'])
  })
}

t.test('a run with the advised flags reaches the work, and does not name it', async (t) => {
  const played = scenarioOf(LOOPS['an interval that throws'])
  const options = { seed: 50, stormMs: 11 * 60_000, faults: 'none' }
  t.equal((await runScenario(played, planScenario(played, options))).verdict, 'failed')
  t.same(await findLateWork(scenarioOf(LOOPS['an interval that waits first']), options), [])
})

t.test('work is not named if a run reaches it, or a clock or another timer does', async (t) => {
  const played = scenarioOf(() => {
    setInterval(
      counting(30, () => console.log('early')),
      1_000,
    )
    setInterval(async () => new Date().getMinutes() === 15 && console.log('by the clock'), 5_000)
    setTimeout(() => console.log('by a timeout'), 200_000)
  })
  t.same(await findLateWork(played, { seed: 50 }), [])
})

t.test('all loops together get the steps of about three runs', async (t) => {
  let roundCount = 0
  const played = scenarioOf(({ lyre }) => {
    const round = async () => {
      roundCount++
      for (let count = 0; count < 20; count++) await sleep(1)
    }
    lyre.every(1_000, round)
    lyre.every(1_000, round)
  })
  await runScenario(played, planScenario(played, { seed: 50, faults: 'none' }))
  const ofRun = roundCount
  await findLateWork(played, { seed: 50 })
  t.equal(Math.round((roundCount - ofRun) / ofRun), 3)
})

t.test('a sweep searches only after its first such seed', async (t) => {
  const seeds = Array.from({ length: 400 }, (_, index) => 51 + index)
  t.same(
    seeds.filter((seed) => isSeedOfLateWork(seed) && !hasSearchedLateWork(seed, 51)),
    [150],
  )
})
