/** Chosen faults in a scenario, and long outages among the random ones. */

import t from 'tap'
import { planScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { defineService, serve, use } from '../../../src/libraries/services/index.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { fault, play } from '../../support/scenarios.ts'

const pump = defineService('pump')

function playScript(steps, schedule = []) {
  return play(({ program, script, allow }) => {
    allow('pump', 'serve', 'pump')
    const { copies } = program(
      'ada',
      ({ lyre, restarts }) => serve(lyre, pump, { restarts: () => restarts }),
      { roles: ['pump'] },
    )
    script((tools) => steps(tools, copies[0]))
  }, schedule)
}

t.test('a machine stays off beside a random crash, and the run waits for the script', async (t) => {
  const seen = []
  const steps = async ({ off, on, sleep, runUntil, lyre }, ada) => {
    await sleep(2_000)
    off('ada')
    await sleep(300_000)
    seen.push(ada.status)
    on('ada')
    await runUntil(() => lyre.peers().length === 1)
    seen.push(await use(lyre, pump).restarts())
  }
  const schedule = [fault('kill', 1_000, 5_000)]
  const verdict = await playScript(steps, schedule)
  t.same([seen, verdict.verdict, verdict.virtualSeconds > 312], [['down', 1], 'passed', true])
  t.equal((await playScript(steps, schedule)).digest, verdict.digest)
})

t.test('a condition that stays false fails with its line and the steps before it', async (t) => {
  const { failure } = await playScript(async ({ unplug, runUntil, lyre }) => {
    await runUntil(() => lyre.peers().length === 1)
    unplug('ada')
    await runUntil(() => lyre.peers().length === 2, { timeoutMs: 5_000 })
  })
  t.match(failure, {
    text: /still false after 5000 ms/,
    stack: /script.heavy.test.ts/,
    actions: wholeList([{ text: /unplug\(.ada.\)/ }]),
  })
})

t.test('a wrong name, a forgotten await and an endless wait are reported', async (t) => {
  await t.rejects(
    playScript(({ off }) => off('bob')),
    /no machine or program bob; the run has ada/,
  )
  await t.rejects(
    playScript(({ runUntil }) => void runUntil(() => false)),
    /await it/,
  )
  t.match((await playScript(() => new Promise(() => {}))).failure.text, /30 virtual minutes/)
})

t.test(
  'one seed in five has an outage as long as a boot, and longer runs longer ones',
  async (t) => {
    const played = scenario(
      ({ program, always }) => {
        program('pi', () => {}, { count: 3 })
        always('nothing', () => true)
      },
      { time: 'random' },
    )
    for (const [stormMs, longMs] of [
      [60_000, 30_000],
      [600_000, 90_000],
    ]) {
      const isLong = ({ by, at, ms }) => by === 'power' && ms > longMs && at + ms <= stormMs
      const plans = Array.from({ length: 100 }, (_, index) =>
        planScenario(played, { seed: index + 1, stormMs }),
      )
      t.ok(plans.filter(({ schedule }) => schedule.some(isLong)).length >= 20)
    }
  },
)
