/** Two nodes under load. One of their connections stalls for a while without breaking. */

import t from 'tap'
import { systemHost } from '../../src/host/system/index.ts'
import { Lyre } from '../../src/node/lyre.ts'
import { pass } from '../../test/network/talker.ts'
import { BreakableNetwork, type Connection } from '../../test/support/breakable-network.ts'
import { eventually } from '../../test/support/heard.ts'
import { freePort } from '../../test/support/nodes.ts'
import { Speakers } from './speakers.ts'

t.jobs = 3

for (const { seconds, end } of [
  { seconds: 3, end: 'goes on' },
  { seconds: 8, end: 'breaks' },
  { seconds: 15, end: 'goes on' },
] as const) {
  for (const direction of ['out', 'back'] as const) {
    const what = direction === 'out' ? 'from the node that dialled' : 'to the node that dialled'
    const name = `nothing arrives ${what} for ${seconds} s, and the connection ${end}`
    t.test(name, { buffered: true }, async (t) => {
      const network = new BreakableNetwork({ plan: () => undefined })
      const speakers = new Speakers(network, {
        seed: seconds,
        beaconPort: await freePort(),
        host: systemHost,
        createNode: (options, host) => new Lyre({ searchMs: 0, ...options }, host),
      })
      t.teardown(() => speakers.stop())
      await speakers.start()
      await talkOn(speakers)
      const [connection] = network.connections as Iterable<Connection> as [Connection]
      connection.stall(direction)
      await pass(seconds * 1_000)
      if (end === 'goes on') connection.resume()
      else connection.break(true)
      await talkOn(speakers)
      t.same(await speakers.settle(), [])
      const { alice, bob } = speakers
      t.comment(`bob was not heard for ${alice.pauseMs} ms, alice not for ${bob.pauseMs} ms`)
    })
  }
}

/** Resolves once each node has received more messages of the other. */
async function talkOn({ alice, bob }: Speakers): Promise<void> {
  const before = [alice.heardCount, bob.heardCount] as const
  await eventually('both talk', () => {
    return alice.heardCount > before[0] && bob.heardCount > before[1]
  })
}
