/** Pairing on a simulated network that drops broadcasts. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { openPairingAt, pairAt } from '../../../../src/node/pairing/pairing.ts'
import { drawNetworkKey } from '../../../../src/node/security/network-key.ts'
import { testCiphers } from '../../../support/ciphers.ts'

t.test('with scan, a machine gets the key, also on the largest subnet', async (t) => {
  await using simulation = new Simulation({ seed: 1, links: { broadcast: false } })
  simulation.createSubnet('lan', { bits: 22 })
  const placeOf = (machine: string) => ({
    host: simulation.createHost({ machine }),
    createLyre: (options) => simulation.createLyre(options, { machine }),
  })
  const networkKey = drawNetworkKey(testCiphers)
  const pairing = await openPairingAt(placeOf('member'), { networkKey })
  const [blind, scanning] = [{}, { scan: true }].map((options, index) =>
    pairAt(placeOf(`new${index}`), pairing.code, options).catch((error) => error),
  )
  await simulation.run(60_000)
  t.match(await blind, { message: 'no machine of this network is pairing' })
  t.equal((await scanning).format(), networkKey.format())
})
