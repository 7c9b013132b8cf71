/** Sealed networks in virtual time: who talks with whom, by each way to find others. */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { type Lyre, type LyreOptions, NetworkKey, text } from '../../src/index.ts'
import { drawNetworkKey, succeed } from '../../src/node/security/network-key.ts'
import { testCiphers } from '../support/ciphers.ts'
import { FIDELITIES } from '../support/simulation.ts'

const KEY = drawNetworkKey(testCiphers)
const OTHER = drawNetworkKey(testCiphers)
/** The time of day at which simulations start. */
const WALL_START = 1_767_225_600_000

async function start(simulation: Simulation, nodes: Readonly<Record<string, LyreOptions>>) {
  const started: Record<string, Lyre> = {}
  for (const [name, options] of Object.entries(nodes)) {
    const lyre = simulation.createLyre({ name, ...options })
    started[name] = lyre
    await lyre.start()
  }
  await simulation.run(3_000)
  return started as Record<string, Lyre>
}

function peersOf(nodes: Readonly<Record<string, Lyre>>) {
  const named = Object.entries(nodes).map(([name, lyre]) => {
    const peers = lyre.peers().map((peer) => peer.name)
    return [name, peers.sort().join(' ')]
  })
  return Object.fromEntries(named)
}

for (const fidelity of FIDELITIES) {
  t.test(`only nodes with the same key talk with each other, ${fidelity}`, async (t) => {
    const simulation = new Simulation({ seed: 1, fidelity })
    const nodes = await start(simulation, {
      ada: { networkKey: KEY },
      bob: { networkKey: KEY.format() },
      eve: { networkKey: OTHER },
      joe: {},
    })
    t.same(peersOf(nodes), { ada: 'bob', bob: 'ada', eve: '', joe: '' })
    const { ada, bob } = nodes as Record<'ada' | 'bob', Lyre>
    const heard = new Promise((resolve) =>
      bob.on('whisper', ({ content }) => resolve(text(content))),
    )
    ada.whisper(bob.uuid, 'hello')
    await simulation.run(100)
    t.equal(await heard, 'hello')
    await simulation.stop()
  })

  t.test(`members with the former key stay in the network for a while, ${fidelity}`, async (t) => {
    const simulation = new Simulation({ seed: 2, fidelity })
    const nodes = await start(simulation, {
      old: { networkKey: KEY, seeds: [] },
      ada: { networkKey: succeed(testCiphers, KEY, WALL_START + 60_000) },
    })
    t.same(peersOf(nodes), { old: 'ada', ada: 'old' })
    await simulation.run(60_000)
    await Promise.all([nodes.old?.stop(), simulation.run(2_000)])
    await nodes.old?.start()
    await simulation.run(5_000)
    t.same(peersOf(nodes), { old: '', ada: '' })
    await simulation.stop()
  })

  t.test(`gossip, seeds and multicast DNS respect the key, ${fidelity}`, async (t) => {
    const simulation = new Simulation({ seed: 3, fidelity })
    const hub = simulation.createLyre({
      name: 'hub',
      beacon: false,
      networkKey: KEY,
      gossipBind: 'tcp://*:5671',
    })
    await hub.start()

    const gossipConnect = `tcp://${new URL(hub.endpoint ?? '').hostname}:5671`
    const seeds = hub.endpoint as string
    const by = { gossip: { gossipConnect }, seed: { seeds }, mdns: { mdns: true } }
    for (const [way, options] of Object.entries(by)) {
      const nodes = await start(simulation, {
        member: { beacon: false, networkKey: KEY, ...options },
        other: { beacon: false, networkKey: OTHER, ...options },
        open: { beacon: false, ...options },
        ...(way === 'mdns' && { second: { beacon: false, networkKey: KEY, ...options } }),
      })
      const expected = way === 'mdns' ? { member: 'second', second: 'member' } : { member: 'hub' }
      t.match(peersOf(nodes), { ...expected, other: '', open: '' }, way)
      const stopped = Object.values(nodes).map((node) => node.stop())
      await Promise.all([simulation.run(2_000), ...stopped])
    }

    await simulation.stop()
  })
}

t.test('connections with a former key end with it, and others do not', async (t) => {
  const simulation = new Simulation({ seed: 6, fidelity: 'wire' })
  const rotated = succeed(testCiphers, KEY, WALL_START + 20_000)
  const nodes = await start(simulation, {
    old: { networkKey: KEY },
    ada: { networkKey: rotated },
    bob: { networkKey: rotated },
  })
  t.same(peersOf(nodes), { old: 'ada bob', ada: 'bob old', bob: 'ada old' })
  const exits: string[] = []
  nodes.ada?.on('exit', ({ peer }) => exits.push(peer.name))
  await simulation.run(60_000)
  t.same(peersOf(nodes), { old: '', ada: 'bob', bob: 'ada' })
  t.same(exits, ['old'])
  await simulation.stop()
})

t.test('a node outside of our network is a warning with its reason', async (t) => {
  const simulation = new Simulation({ seed: 4 })
  const warnings: string[] = []
  const named = ['ada', 'eve', 'joe'].map((name) => {
    const networkKey = { ada: KEY, eve: OTHER, joe: undefined }[name]
    const lyre = simulation.createLyre({ name, networkKey, lonelyAfterMs: 0 })
    lyre.on('warning', ({ code, text, causes }) => {
      warnings.push(`${name}: ${code} ${text.replace(/10\.[\d.]+/, 'X')}, ${causes[0]?.code}`)
    })
    return lyre
  })

  for (const lyre of named) await lyre.start()
  await simulation.run(1_000)

  const [ada, eve, joe] = ['ada', 'eve', 'joe'].map((name) =>
    warnings.filter((warning) => warning.startsWith(name)).sort(),
  )
  t.same(ada, [
    'ada: outsider the node at X does not encrypt, and this node does, open-neighbours',
    'ada: outsider the node at X has another network key than this node, other-key',
  ])
  t.equal(eve?.length, 2)
  t.same(
    new Set(joe),
    new Set([
      'joe: outsider the node at X is in a sealed network, and this node is not, curve-neighbours',
    ]),
  )
  await simulation.stop()
})

t.test('a wrong key is a UsageError that does not show it', async (t) => {
  const simulation = new Simulation({ seed: 5 })
  const secret = /secret-key = "(.+)"/.exec(KEY.format())?.[1] ?? ''
  const texts = [
    `curve\n  secret-key = "${secret}"`,
    KEY.format().replace('public-key', 'key'),
    secret,
  ]
  for (const networkKey of ['', '/nowhere/network.key', ...texts, 7]) {
    t.throws(() => simulation.createLyre({ networkKey } as LyreOptions), { name: 'UsageError' })
    try {
      simulation.createLyre({ networkKey } as LyreOptions)
    } catch (error) {
      t.notOk(String(error).includes(secret))
    }
  }
  t.notOk(JSON.stringify([KEY, { ...KEY }]).includes(secret))
  t.same(NetworkKey.parse(KEY.format()).format(), KEY.format())
  await simulation.stop()
})
