import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { succeed } from '../../../../src/node/security/network-key.ts'

t.test(
  'a former key that has ended for a node stays ended for its siblings, whatever the clock says',
  async (t) => {
    const simulation = new Simulation({ seed: 1 })
    t.teardown(() => simulation.stop())
    const { ciphers, clock } = simulation.createHost({ machine: 'hub' })
    const networkKey = succeed(
      await ciphers(),
      await simulation.createNetworkKey(),
      clock.wall() + 1_000,
    )
    const before = simulation.createLyre({ networkKey, state: '/state' }, { machine: 'hub' })
    await before.start()
    await simulation.run(3_000)
    await simulation.runUntil(before.stop())
    simulation.setWallClock('hub', -86_400_000)
    const hub = simulation.restart(before)
    await hub.start()
    const tab = hub.createSibling()
    await tab.start()
    t.equal(tab.diagnostics().security?.formerMsLeft, null)
  },
)
