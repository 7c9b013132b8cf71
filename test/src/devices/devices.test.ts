import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { devices } from '../../../src/devices/index.ts'
import { simulatedDevices } from '../../support/devices.ts'
import { FIDELITIES } from '../../support/simulation.ts'

for (const fidelity of FIDELITIES) {
  t.test(
    `with the fidelity ${fidelity}, devices know each other, and a revoked one is out`,
    async (t) => {
      const simulation = new Simulation({ seed: 1, fidelity })
      t.teardown(() => simulation.stop())
      const network = await simulatedDevices(simulation)
      network.admit('door', { roles: ['door'], nodes: ['front'] })
      const id = network.admit('reader', { roles: ['reader'] })
      network.giveKey('stranger')
      const [laptop, door, reader, stranger] = [
        network.node('laptop'),
        network.node('door', { name: 'front' }),
        network.node('reader', { name: 'front' }),
        network.node('stranger'),
      ]
      await Promise.all([laptop, door, reader, stranger].map((node) => node.start()))
      await simulation.run(3_000)
      t.same(
        door
          .peers()
          .map(({ name }) => name)
          .sort(),
        ['laptop', 'reader/front'],
      )
      t.same(door.peer(reader.uuid)?.device, {
        id,
        name: 'reader',
        roles: ['reader'],
        via: undefined,
      })
      t.equal(reader.name, 'reader/front')
      t.same(stranger.peers(), [])
      const revoking = devices(laptop).revoke('reader')
      await simulation.run(1_000)
      t.same(await revoking, { saved: ['door'], unsaved: [], behind: [], absent: [] })
      t.same(
        door.peers().map(({ name }) => name),
        ['laptop'],
      )
      await simulation.run(5_000)
      t.match(reader.problems().at(-1), { code: 'device-refused', text: /revoked/ })
    },
  )
}
