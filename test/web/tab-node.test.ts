/** The start of the node of a tab. */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { Lyre } from '../../src/index.ts'
import { TabNode } from '../../web/server/tabs/tab-node.ts'

t.test('a tab waits while the interface of its server has no address', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const { host } = simulation.createLyre({})
  const all = host.interfaces()
  const wifi = all.find(({ address }) => address.startsWith('10.'))
  let listed = all
  const server = new Lyre(
    { interface: wifi.name, searchMs: 0 },
    { ...host, interfaces: () => listed },
  )
  server.on('warning', () => {})
  await simulation.runUntil(server.start())
  listed = [{ ...wifi, name: 'docker0', address: '172.17.0.1' }]

  const lines = { send() {}, hasMemoryFor: () => true }
  const starting = new TabNode(server, { name: 'kiosk', isReadOnly: false }, lines).start()
  await simulation.run(10_000)
  listed = all
  t.has(await simulation.runUntil(starting), { name: 'kiosk' })
})
