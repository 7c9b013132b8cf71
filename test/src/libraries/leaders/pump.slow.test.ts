/** Leaders under random faults and an operator. */

import t from 'tap'
import { failureOf } from '../../../support/scenarios.ts'
import { chooseSeeds, playSeeds } from '../../../support/seeds.ts'
import pump from './pump.scenario.ts'

t.test('under faults, at most one node leads, terms rise, and a leader returns', async (t) => {
  await playSeeds(t, chooseSeeds(12), (seed) => failureOf(pump, seed))
})
