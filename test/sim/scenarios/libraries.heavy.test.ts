/** Lyre's own libraries inside programs. */

import t from 'tap'
import { runScenario } from '../../../sim/scenarios/run.ts'
import libraries from '../../fixtures/scenarios/libraries.ts'
import { fault } from '../../support/scenarios.ts'

t.test(
  'values, maps, documents, streams and files work, also after all programs are killed',
  async (t) => {
    const schedule = [fault('kill', 3_000, 500, { machines: ['kitchen', 'guest-1', 'guest-2'] })]
    const plan = { seed: 1, stormMs: 7_000, calmMs: 2_000, schedule }
    const { failure, warnings } = await runScenario(libraries, plan)
    t.same({ failure, warnings }, { failure: undefined, warnings: [] })
  },
)
