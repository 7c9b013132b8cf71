/** Leaders under random faults and an operator. More seeds: `lyre sim test/src/libraries/leaders/pump.scenario.ts --seeds 1..5000`. */

import t from 'tap'
import { planScenario, runScenario } from '../../../../sim/scenarios/run.ts'
import pump from './pump.scenario.ts'

t.test('under faults, at most one node leads, terms rise, and a leader returns', async (t) => {
  for (let seed = 1; seed <= 12; seed++) {
    const { failure } = await runScenario(pump, planScenario(pump, { seed }))
    t.equal(failure, undefined, `seed ${seed}`)
  }
})
