/** Crashes that wait for disk calls. */

import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { describeFault } from '../../../sim/runs/faults/schedule.ts'
import { planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { fault, playProgram } from '../../support/scenarios.ts'

/** Appends to a log each second, and writes its state in place each fifth. */
async function keep({ disk }) {
  JSON.parse(await disk.readFile('state', 'utf8').catch(() => '0'))
  for (let count = 1; ; count++) {
    await sleep(1_000)
    await disk.appendFile('log', 'line')
    if (count % 5 === 0) await disk.writeFile('state', String(count))
  }
}

const LATE = fault('clock', 20_000, 1, { byMs: 1 })

t.test('a crash waits for a rare call, and the story names it', async (t) => {
  const ambush = fault('kill', 2_500, 100, { diskCalls: 1, restedMs: 2_500 })
  const { failure, played, digest } = await playProgram(keep, [ambush, LATE])
  t.match(failure.text, /SyntaxError/)
  t.match(describeFault(played[0]), /^at 5\.0 s, just after open\(\S*state\), ada was killed/)
  t.equal((await playProgram(keep, [...played, LATE])).digest, digest)
})

t.test('the story names the file of a call, also if another was opened later', async (t) => {
  const main = async ({ disk }) => {
    const log = await disk.open('audit.log', 'a')
    await disk.open('cards.json', 'w')
    setTimeout(() => log.datasync(), 2_000)
  }
  const { played } = await playProgram(main, [fault('kill', 1_000, 100, { diskCalls: 1 }), LATE])
  t.equal(played[0].after, 'fdatasync(audit.log)')
})

t.test('a crash that has waited until the calm does not come', async (t) => {
  const { played } = await playProgram(keep, [fault('kill', 500, 100, { diskCalls: 1 })])
  t.same(played, [])
})

t.test('a few seeds find a file that is written in place, unless crashes are spared', async (t) => {
  const failuresOf = async (spare) => {
    const define = ({ program, always }) => {
      program('ada', keep, { spare })
      always('nothing', () => true)
    }
    const one = scenario(define, { faults: 'crash=kill', calmMs: 0 })
    let count = 0
    for (let seed = 1; seed <= 10; seed++) {
      if ((await runScenario(one, planScenario(one, { seed }))).failure) count++
    }
    return count
  }
  t.ok((await failuresOf(false)) > 0)
  t.equal(await failuresOf(['kill']), 0)
})
