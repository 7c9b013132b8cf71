/**
 * A short soak: processes of nodes that are killed, suspended and restarted, and a node that sees
 * another enter and leave repeatedly. `npm run soak` does the same for minutes. `LYRE_SEED=7`
 * repeats the actions, but not their timing.
 */

import t from 'tap'
import { freePort } from '../../test/support/nodes.ts'
import { churn } from './churn.ts'
import { cycles, grown } from './cycles.ts'

t.test('a mesh heals after random faults, without lost or doubled messages', async (t) => {
  const { LYRE_SEED = String(Math.floor(Math.random() * 1_000)) } = process.env
  const seed = Math.abs(Number(LYRE_SEED))
  t.comment(`LYRE_SEED=${seed}`)
  const options = {
    script: new URL('../../dist-tools/soak/tools/soak/crowd.js', import.meta.url),
    seed,
    beaconPort: await freePort(),
    nodeCount: 6,
    lonerCount: 2,
    phasesMin: 2,
    minutes: 0,
    actionCount: 150,
  }
  const { faults } = await churn(t, options, {
    phase: ({ trouble, calmMs, counts }) => {
      t.comment(`${trouble}; agreed after ${calmMs} ms; ${JSON.stringify(counts)}`)
    },
  })
  t.same(faults, [])
})

t.test('hundreds of short-lived nodes leave nothing behind', async (t) => {
  const count = 300
  const outcome = await cycles({ count, beaconPort: await freePort() })
  t.comment(outcome.samples.map(({ heapUsed }) => heapUsed).join(' '))
  t.same(grown(outcome, count), [])
})
