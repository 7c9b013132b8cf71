/**
 * Tests the checker: it has to find each mutant, as one of the invariants that the mutant breaks.
 * Nodes without a defect have to pass the same runs.
 */

import t from 'tap'
import { planRun, type RunOptions, run } from '../../sim/runs/run.ts'
import { MUTANTS, type Mutant } from './mutants.ts'

/** A mutant need not show in every run. */
const SEEDS = [1, 2, 3, 4]

function optionsOf(mutant: Mutant, seed: number): RunOptions {
  const { faults = 'none', workload = 'soak', fidelity = 'message' } = mutant
  return { seed, nodes: 6, workload, faults, fidelity, ms: 150_000 }
}

const passed = new Map<string, Promise<boolean>>()

/** Whether nodes without a defect pass a run. Each run is played once. */
function passes(options: RunOptions): Promise<boolean> {
  const key = JSON.stringify(options)
  const known = passed.get(key) ?? run(planRun(options)).then(({ verdict }) => verdict === 'passed')
  passed.set(key, known)
  return known
}

for (const mutant of MUTANTS) {
  t.test(`a node that ${mutant.name} is found`, async (t) => {
    const found: string[] = []
    for (const seed of mutant.seeds ?? SEEDS) {
      t.ok(await passes(optionsOf(mutant, seed)), `unbroken, seed ${seed}`)
      const restore = mutant.make()
      const { findings = [] } = await run(planRun(optionsOf(mutant, seed))).finally(restore)
      found.push(...findings.map(({ invariant }) => invariant))
      if (findings.length > 0) break
    }
    const isFound = mutant.breaks.some((wanted) => found.includes(wanted))
    t.ok(isFound, `one of ${mutant.breaks} is among ${found}`)
  })
}
