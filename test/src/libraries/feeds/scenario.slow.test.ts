/** Feeds under power cuts, partitions, and disks that are full, damaged, restored and cloned. */

import t from 'tap'
import { scenario } from '../../../../sim/scenarios/scenario.ts'
import feeds from '../../../fixtures/scenarios/feeds.ts'
import { Field, failureInField, playInField } from '../../../support/field.ts'
import { failureOf, findFailure } from '../../../support/scenarios.ts'
import { chooseSeeds } from '../../../support/seeds.ts'

t.test('each synced entry arrives in order or is reported, and delivered() is true', async (t) => {
  await playInField(t, chooseSeeds(8), (seed, field) => failureInField(feeds, { seed, field }))
})

t.test('delivered() ends for a deleted order whose reader has lost its position', async (t) => {
  t.equal(await failureOf(feeds, 1217), undefined)
})

t.test('a renamed reader reports several deleted orders for its new name', async (t) => {
  const seed = 359725184134
  t.equal(await failureInField(feeds, { seed, field: new Field(seed) }), undefined)
})

t.test('the scenario fails if the files of a feed are not synced', async (t) => {
  const carelessly = (main) => (context) => {
    const open = context.disk.open.bind(context.disk)
    const unsynced = { sync: async () => {}, datasync: async () => {} }
    // A feed that has lost its limits would fail for another reason.
    context.disk.open = async (path, ...rest) =>
      Object.assign(await open(path, ...rest), path.includes('/settings') ? {} : unsynced)
    return main(context)
  }
  const careless = scenario(
    (tools) => {
      const program = (name, main, options) => tools.program(name, carelessly(main), options)
      feeds.define({ ...tools, program })
    },
    { ...feeds.options, faults: 'blackout=4s', calmMs: 30_000 },
  )
  t.match(await findFailure(careless, 50), { text: /lacks entry#/ })
})
