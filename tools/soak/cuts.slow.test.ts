/**
 * Two nodes whose connections break at any byte, hundreds of times. `LYRE_SEED=7` repeats a
 * failure.
 */

import t from 'tap'
import { systemHost } from '../../src/host/system/index.ts'
import { Lyre } from '../../src/node/lyre.ts'
import { freePort } from '../../test/support/nodes.ts'
import { cuts } from './cuts.ts'

const { LYRE_SEED = String(Math.floor(Math.random() * 1_000)) } = process.env
const seed = Math.abs(Number(LYRE_SEED))

for (const isOneWay of [false, true]) {
  const who = isOneWay ? 'only one node can dial' : 'both nodes can dial'
  t.test(`connections break at any byte, and no message is lost: ${who}`, async (t) => {
    t.comment(`LYRE_SEED=${seed}`)
    const { faults, ...numbers } = await cuts({
      count: 150,
      seed,
      isOneWay,
      beaconPort: await freePort(),
      host: systemHost,
      createNode: (options, host) => new Lyre({ searchMs: 0, ...options }, host),
    })
    t.comment(numbers)
    t.same(faults, [])
  })
}
