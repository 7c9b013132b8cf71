/**
 * Somebody who repeats the beacons of a peer from another address, while the network fails for some
 * seconds.
 */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'

for (const isSealed of [false, true]) {
  t.test(
    `a repeated beacon ends no contact (harmony.md 5.7), ${isSealed ? 'sealed' : 'open'}`,
    async (t) => {
      for (const fault of ['partition', 'stall'] as const) {
        const simulation = new Simulation({ seed: 1 })
        const networkKey = isSealed ? await simulation.createNetworkKey() : undefined
        const ada = simulation.createLyre({ networkKey })
        const bob = simulation.createLyre({ networkKey })
        const exits: string[] = []
        for (const node of [ada, bob]) node.on('exit', ({ cause }) => exits.push(cause))

        let beacon = new Uint8Array(0)
        const socket = await simulation.createHost().datagrams.open(
          { address: '0.0.0.0', port: 5_670, shared: true, broadcast: true },
          {
            receive(bytes, { address }) {
              if (address === simulation.node(bob).address) beacon = bytes.slice()
            },
            fail() {},
          },
        )

        await ada.start()
        await bob.start()
        await simulation.run(10_000)

        if (fault === 'partition') simulation.partition([[ada], [bob]])
        else simulation.stall(ada, bob, { ms: 9_000 })
        for (let count = 0; count < 18; count++) {
          socket.send(beacon, { address: '255.255.255.255', port: 5_670 })
          await simulation.run(500)
        }

        simulation.heal()
        await simulation.run(20_000)
        t.same([exits, ada.peers().length, bob.peers().length], [[], 1, 1], fault)
        await simulation.stop()
      }
    },
  )
}
