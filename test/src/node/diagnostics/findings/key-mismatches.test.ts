import t from 'tap'
import { Simulation } from '../../../../../sim/index.ts'
import { findingsOf } from '../../../../../src/node/diagnostics/findings.ts'
import { drawNetworkKey } from '../../../../../src/node/security/network-key.ts'
import { testCiphers } from '../../../../support/ciphers.ts'

t.test('both ends of a connection notice another key, without beacons or counters', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const start = async (options = {}) => {
    const networkKey = drawNetworkKey(testCiphers)
    const lyre = simulation.createLyre({ beacon: false, networkKey, ...options })
    const causes = []
    lyre.on('warning', (warning) => causes.push(...warning.causes.map(({ code }) => code)))
    await lyre.start()
    return { lyre, causes }
  }
  const ada = await start()
  const bob = await start({ seeds: ada.lyre.diagnostics().endpoint })
  await simulation.run(2_000)

  t.strictSame([ada.causes, bob.causes], [['other-key'], ['other-key']])
  const findings = findingsOf({ ...ada.lyre.diagnostics(), counters: {} })
  t.ok(findings.some(({ code }) => code === 'other-key'))
})
