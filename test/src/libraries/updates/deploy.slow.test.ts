/** Deploys from two laptops, under power cuts, partitions and wrong clocks. */

import t from 'tap'
import deploys from '../../../fixtures/scenarios/deploy.ts'
import { failureInField, playInField } from '../../../support/field.ts'
import { failureOf } from '../../../support/scenarios.ts'
import { chooseSeeds } from '../../../support/seeds.ts'

t.test('no data is lost, and no machine goes back unless somebody asks for it', async (t) => {
  // Few seeds let a visitor finish its fetch during the faults, and 13 is one.
  const seeds = [...chooseSeeds(4), 13]
  await playInField(t, seeds, (seed, field) => failureInField(deploys, { seed, field }))
})

t.test(
  'a machine that waits for the manifest of a laptop that has left takes the next version',
  async (t) => {
    t.equal(await failureOf(deploys, 162), undefined)
  },
)

t.test(
  'a new machine that finds an application in two series keeps one folder for it',
  async (t) => {
    t.equal(await failureOf(deploys, 407), undefined)
  },
)
