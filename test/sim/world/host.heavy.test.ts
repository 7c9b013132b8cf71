/** The virtual host passes the tests for every host. A loop moves its time forward. */

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { hostCompliance } from '../../compliance/host.ts'

t.test('the virtual host is a Host', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const host = simulation.createHost()
  const address = host.interfaces()[1]?.address ?? ''
  const surfaced: ((error: unknown) => void)[] = []
  let isDone = false
  const drive = async () => {
    while (!isDone) await simulation.run(1).catch((error) => surfaced.shift()?.(error))
  }
  let port = 20_000
  const driven = drive()
  await hostCompliance(t, {
    host,
    address,
    broadcast: address.replace(/\.\d+\.\d+$/, '.255.255'),
    freePort: async () => ++port,
    surfaced: () => new Promise((resolve) => surfaced.push(resolve)),
  })
  isDone = true
  await driven
})

t.test('a timer that came due in a pause does not fire if an earlier one cancels it', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  const fired = []
  const cancel = lyre.clock.schedule(20, () => fired.push('later'))
  lyre.clock.schedule(10, () => {
    fired.push('earlier')
    cancel()
  })
  simulation.pause(lyre)
  await simulation.run(30)
  simulation.resume(lyre)
  await simulation.run(1)
  t.same(fired, ['earlier'])
})
