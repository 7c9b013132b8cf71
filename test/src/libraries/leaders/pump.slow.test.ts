/** Leaders under random faults and an operator. */

import t from 'tap'
import { failureInField, playInField } from '../../../support/field.ts'
import { chooseSeeds } from '../../../support/seeds.ts'
import pump from './pump.scenario.ts'

t.test('under faults, at most one node leads, terms rise, and a leader returns', async (t) => {
  await playInField(t, chooseSeeds(20), (seed, field) => failureInField(pump, { seed, field }))
})
