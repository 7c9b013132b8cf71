/** Maps under random faults. LYRE_RUNS=2000 plays more seeds, from LYRE_SEED on. */

import t from 'tap'
import { Storm } from './storm.ts'

const RUNS = Number(process.env.LYRE_RUNS ?? 3)
const FIRST = Number(process.env.LYRE_SEED ?? 1)

t.test(
  'holders agree in the end, keep what they have confirmed, and expire nothing early',
  async (t) => {
    const counts = { stored: 0, confirmed: 0, expired: 0, stranded: 0 }
    for (let seed = FIRST; seed < FIRST + RUNS; seed++) {
      const storm = new Storm(seed)
      await storm.play().catch((error) => t.fail(`LYRE_RUNS=1 LYRE_SEED=${seed}: ${error.message}`))
      for (const name of Object.keys(counts)) counts[name] += storm.counts[name]
    }
    t.comment(JSON.stringify(counts))
    t.ok(counts.confirmed >= RUNS, 'the faults have left room for work')
  },
)
