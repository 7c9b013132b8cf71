/** The shop under random faults: the correct one passes, and each planted bug is found. */

import t from 'tap'
import { planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import shop from '../../fixtures/scenarios/shop.ts'
import duplicates from '../../fixtures/scenarios/shop-duplicates.ts'
import oldPeer from '../../fixtures/scenarios/shop-old-peer.ts'
import unsynced from '../../fixtures/scenarios/shop-unsynced.ts'
import { failureOf } from '../../support/scenarios.ts'
import { chooseSeeds, playSeeds } from '../../support/seeds.ts'

async function firstFailed(scenario, seeds) {
  for (let seed = 1; seed <= seeds; seed++) {
    const verdict = await runScenario(scenario, planScenario(scenario, { seed }))
    if (verdict.verdict !== 'passed') return verdict
  }
  return undefined
}

t.test('the correct shop passes', async (t) => {
  await playSeeds(t, chooseSeeds(10), (seed) => failureOf(shop, seed))
})

for (const [scenario, check] of [
  [unsynced, 'sales are kept'],
  [oldPeer, 'queues empty'],
  [duplicates, 'sales count once'],
]) {
  t.test(`the bug that breaks "${check}" is found, and its played faults repeat it`, async (t) => {
    const { failure, plan, played, digest } = await firstFailed(scenario, 100)
    t.equal(failure.check, check)
    const repeated = JSON.parse(JSON.stringify({ ...plan, schedule: played }))
    t.match(await runScenario(scenario, repeated), { failure, digest })
  })
}
