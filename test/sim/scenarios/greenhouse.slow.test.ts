/** The problems of the nodes in the greenhouse of examples/. */

import t from 'tap'
import { greenhouseOf } from '../../fixtures/scenarios/greenhouse.ts'
import { failureOf } from '../../support/scenarios.ts'
import { chooseSeeds, playSeeds } from '../../support/seeds.ts'

t.test('a healthy greenhouse has no problem', async (t) => {
  t.equal(await failureOf(greenhouseOf(true), 1), undefined)
})

t.test('no problem of the greenhouse is left after faults', async (t) => {
  await playSeeds(t, chooseSeeds(2), (seed) => failureOf(greenhouseOf(false), seed))
})
