/** The problems of the nodes in the greenhouse of examples/. */

import t from 'tap'
import { planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { greenhouseOf } from '../../fixtures/scenarios/greenhouse.ts'

t.test('a healthy greenhouse has no problem, and none is left after faults', async (t) => {
  for (const seed of [1, 2, 3]) {
    const greenhouse = greenhouseOf(seed === 1)
    const { failure } = await runScenario(greenhouse, planScenario(greenhouse, { seed }))
    t.equal(failure, undefined, `seed ${seed}`)
  }
})
