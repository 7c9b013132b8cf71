/** Deploys from two laptops, under power cuts, partitions and wrong clocks. LYRE_RUNS=2000 plays more seeds. */

import t from 'tap'
import { planScenario, runScenario } from '../../../../sim/scenarios/run.ts'
import deploys from '../../../fixtures/scenarios/deploy.ts'

const SEEDS = Number(process.env.LYRE_RUNS ?? 3)

t.test('no data is lost, and no machine goes back unless somebody asks for it', async (t) => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { failure } = await runScenario(deploys, planScenario(deploys, { seed }))
    t.equal(failure, undefined, `seed ${seed}`)
  }
})

t.test(
  'a machine that waits for the manifest of a laptop that has left takes the next version',
  async (t) => {
    t.equal((await runScenario(deploys, planScenario(deploys, { seed: 162 }))).failure, undefined)
  },
)

t.test(
  'a new machine that finds an application in two series keeps one folder for it',
  async (t) => {
    t.equal((await runScenario(deploys, planScenario(deploys, { seed: 407 }))).failure, undefined)
  },
)
