/** Whole runs with a collector. */

import t from 'tap'
import type { LogLine } from '../../sim/index.ts'
import { planRun, run } from '../../sim/runs/run.ts'
import { FIDELITIES } from '../support/simulation.ts'

for (const [seed, workload] of [
  [1, 'book'],
  [2, 'rolling'],
  [3, 'sleepers'],
  [4, 'roam'],
  [5, 'flap'],
  [6, 'hostile'],
] as const) {
  for (const fidelity of FIDELITIES) {
    t.test(`a run of ${workload} with a log passes the checker, ${fidelity}`, async (t) => {
      const lines: LogLine[] = []
      const plan = planRun({
        seed,
        workload,
        fidelity,
        nodes: 6,
        ms: 100_000,
        log: 'debug',
        wifi: 'none',
      })
      const { verdict, finding } = await run(plan, { log: (line) => lines.push(line) })
      t.equal(verdict, 'passed', `${finding?.invariant}: ${finding?.expected}, ${finding?.seen}`)
      const names = new Set(lines.map(({ node }) => node.name))
      t.same([...names].sort(), ['seat-0', 'seat-1', 'seat-2', 'seat-3', 'seat-4', 'seat-5'])
    })
  }
}
