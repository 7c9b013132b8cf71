/** The keys of sealed networks in virtual time, and a program without a key between two members. */

import t from 'tap'
import { type NetworkKey, Simulation, type Stream } from '../../sim/index.ts'
import { text } from '../../src/node/events/events.ts'
import { Lyre } from '../../src/node/lyre.ts'

t.test('a run with a drawn key can be repeated, and each call draws another key', async (t) => {
  const play = async (seed: number) => {
    const simulation = new Simulation({ seed })
    const networkKey = await simulation.createNetworkKey()
    const other = await simulation.createNetworkKey()
    const nodes = [networkKey, networkKey, other].map((key) =>
      simulation.createLyre({ networkKey: key }),
    )
    for (const node of nodes) await node.start()
    await simulation.run(2_000)
    t.same(
      nodes.map((node) => node.peers().length),
      [1, 1, 0],
    )
    await simulation.stop()
    return [simulation.digest(), networkKey.format()]
  }
  t.same(await play(1), await play(1))
  t.notSame(await play(1), await play(2))
})

/**
 * Creates bob behind a program through which everybody has to connect to him. It lets the test
 * change what others send.
 */
async function createBob(
  simulation: Simulation,
  networkKey: NetworkKey,
  change: (bytes: Uint8Array) => void,
  limits: { readonly messageBytesMax?: number } = {},
): Promise<Lyre> {
  const host = simulation.createHost()
  const passing = (to: () => Stream, look: (bytes: Uint8Array) => void) => ({
    open: () => {},
    receive: (bytes: Uint8Array) => {
      const copy = bytes.slice()
      look(copy)
      to().write(copy)
    },
    drain: () => {},
    close: () => to().end(),
  })

  const mailboxPort = 5_681
  const at = { address: '0.0.0.0', port: mailboxPort }
  await host.streams.listen(at, (near) => {
    const { address } = simulation.node(bob)
    const far: Stream = host.streams.connect(
      { address, port: mailboxPort },
      passing(
        () => near,
        () => {},
      ),
    )
    return passing(() => far, change)
  })

  const card = host.interfaces().find(({ loopback }) => !loopback)
  const advertise = `tcp://${card?.address}:${mailboxPort}`
  const place = { subnet: 'attic' }
  const bob = simulation.createLyre({ networkKey, mailboxPort, advertise, limits }, place)
  await bob.start()
  return bob
}

t.test('a contact outlives data that was changed on its way (curve.md 6.6)', async (t) => {
  for (const place of [0, 1, 5]) {
    const simulation = new Simulation({ seed: 3 })
    const networkKey = await simulation.createNetworkKey()
    let damagesLeft = 0
    const bob = await createBob(simulation, networkKey, (bytes) => {
      if (damagesLeft-- > 0) bytes[place] = (bytes[place] as number) ^ 0xff
    })
    const ada = simulation.createLyre({ networkKey, seeds: [bob.endpoint as string] })

    const heard: string[] = []
    const exits: string[] = []
    bob.on('whisper', ({ content }) => heard.push(text(content)))
    for (const node of [ada, bob]) node.on('exit', ({ cause }) => exits.push(cause))

    await ada.start()
    await simulation.runUntil(ada.waitForPeers(1))
    await simulation.run(1_000)

    damagesLeft = 1
    for (const word of ['one', 'two', 'three']) {
      ada.whisper(bob.uuid, word)
      await simulation.run(2_000)
    }
    // If the size is wrong, the link waits for the rest.
    await simulation.run(40_000)

    t.ok(damagesLeft <= 0)
    t.same([heard, exits], [['one', 'two', 'three'], []], `byte ${place}`)
    await simulation.stop()
  }
})

/** Lets a node without ChaCha20-Poly1305, whose connections use boxes, whisper 100 kB to bob. */
async function whisperInBoxes(options: { place?: number; messageBytesMax?: number }) {
  const { place, ...limits } = options
  const simulation = new Simulation({ seed: 3 })
  const networkKey = await simulation.createNetworkKey()
  const seen: string[] = []
  const change = (bytes: Uint8Array): void => {
    const header = bytes.findIndex((_, at) => bytes[at] === 2 && bytes[at + 9] === 7)
    if (place === undefined || bytes.length < 1_000 || header < 0 || seen.length > 0) return
    bytes[header + place] = (bytes[header + place] as number) ^ 0x44
    seen.push('changed')
  }
  const bob = await createBob(simulation, networkKey, change, limits)
  bob.on('whisper', () => seen.push('whisper')).on('exit', ({ cause }) => seen.push(cause))

  const host = simulation.createHost()
  const { record: _, ...ciphers } = await host.ciphers()
  const seeds = [bob.endpoint as string]
  const ada = new Lyre(
    { networkKey, seeds, searchMs: 0 },
    { ...host, ciphers: async () => ciphers },
  )
  await ada.start()
  await simulation.runUntil(ada.waitForPeers(1))
  await simulation.run(1_000)

  ada.whisper(bob.uuid, new Uint8Array(100_000))
  await simulation.run(40_000)
  const result = [...seen]
  await simulation.runUntil(ada.stop())
  await simulation.stop()
  return result
}

t.test(
  'a contact outlives a changed byte in any field of a MESSAGE (curve.md 5.6, 6.6)',
  async (t) => {
    // The flags, each byte of the size, the name, both ends of the counter, and the box.
    for (const place of [0, 1, 2, 3, 4, 5, 6, 7, 8, 10, 17, 24, 500]) {
      t.same(await whisperInBoxes({ place }), ['changed', 'whisper'], `byte ${place}`)
    }
  },
)

t.test('a MESSAGE that is really too long still ends the contact (curve.md 5.6)', async (t) => {
  t.same(await whisperInBoxes({ messageBytesMax: 80_000 }), ['refused'])
})
