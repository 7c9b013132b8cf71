/**
 * Machines on several segments: which ones a node uses, which peers it finds, and how it continues
 * when a segment is cut.
 */

import t from 'tap'
import { Network } from './network.ts'
import { hearEachOther, meet, settle, type Talker, talk } from './talker.ts'

t.jobs = 3

/** Waits until more beacons of others have arrived on this network. */
async function hearsOn(node: Talker, network: string, count: number): Promise<void> {
  const heard = async () => (await node.report()).diagnostics.beacon?.networks[network]?.alive ?? 0
  const before = await heard()
  await node.waits(`beacons on ${network}`, ({ diagnostics }) => {
    return (diagnostics.beacon?.networks[network]?.alive ?? 0) >= before + count
  })
}

t.test(
  'nodes on two segments enter once, and continue on either one',
  { buffered: true },
  async (t) => {
    const network = new Network(t)
    const one = network.segment('one')
    const two = network.segment('two')
    const a = network.machine('a')
    const b = network.machine('b')
    const first = a.plug(one, { name: 'eth0', address: '10.1.0.1/24' })
    const second = a.plug(two, { name: 'eth1', address: '10.2.0.1/24' })
    b.plug(one, { name: 'eth0', address: '10.1.0.2/24' })
    b.plug(two, { name: 'eth1', address: '10.2.0.2/24' })

    const alice = await a.node({ name: 'alice' })
    const bob = await b.node({ name: 'bob' })
    await meet(alice, bob)
    await talk(alice, bob)

    for (const [node, other] of [
      [alice, bob],
      [bob, alice],
    ] as const) {
      await hearsOn(node, '10.1.0.0/24', 2)
      await hearsOn(node, '10.2.0.0/24', 2)
      const { diagnostics } = await node.report()
      t.equal(diagnostics.interface?.chosen.length, 2, `${node.name} is on both segments`)
      t.equal(diagnostics.peers.length, 1, 'where it sees one peer')
      t.equal(diagnostics.connections, 2, 'with one connection each way')
      t.same(node.story(other), ['enter'], 'which entered once')
    }

    for (const { link, name, left, back } of [
      { link: first, name: 'first', left: '10.2.0', back: '10.1.0.0/24' },
      { link: second, name: 'second', left: '10.1.0', back: '10.2.0.0/24' },
    ]) {
      link.cut()
      const pauseMs = await hearEachOther(alice, bob)
      t.comment(`the ${name} segment is cut: silence for ${pauseMs} ms`)
      t.ok(pauseMs < 30_000, 'sooner than a peer expires, which is when C Zyre would follow it')
      for (const node of [alice, bob]) {
        const [peer] = (await node.report()).diagnostics.peers
        t.match(peer?.endpoint, `tcp://${left}.`, `${node.name} talks on the other segment`)
      }

      link.heal()
      await Promise.all([alice, bob].map((node) => hearsOn(node, back, 3)))
    }

    await settle(t, alice, bob)
    for (const story of [alice.story(bob), bob.story(alice)]) {
      t.ok(story.filter((line) => line === 'enter').length <= 3, 'each cut is an exit at most')
    }
  },
)

t.test('a machine on two segments tells each its address there', { buffered: true }, async (t) => {
  const network = new Network(t)
  const one = network.segment('one')
  const two = network.segment('two')
  const a = network.machine('a')
  const b = network.machine('b')
  const c = network.machine('c')
  a.plug(one, { name: 'eth0', address: '10.1.0.1/24' })
  b.plug(one, { name: 'eth0', address: '10.1.0.2/24' })
  b.plug(two, { name: 'eth1', address: '10.2.0.2/24' })
  c.plug(two, { name: 'eth0', address: '10.2.0.3/24' })

  // By gossip over the middle, the ends get endpoints that they cannot reach.
  const bob = await b.node({ name: 'bob', gossipBind: 'tcp://*:5671' })
  const alice = await a.node({ name: 'alice', gossipConnect: 'tcp://10.1.0.2:5671' })
  const carol = await c.node({ name: 'carol', gossipConnect: 'tcp://10.2.0.2:5671' })
  await Promise.all([meet(alice, bob), meet(carol, bob)])

  for (const [node, endpoint] of [
    [alice, 'tcp://10.1.0.2:'],
    [carol, 'tcp://10.2.0.2:'],
  ] as const) {
    const [enter] = node.events(bob, 'enter')
    t.match(enter?.endpoint, endpoint, `${node.name} is told where the middle is for it`)
  }

  await Promise.all([talk(alice, bob), talk(carol, bob)])
  await Promise.all([alice, bob, carol].map((node) => node.beacons(5)))
  t.same(await alice.peers(), ['bob'])
  t.same(await carol.peers(), ['bob'])
  t.same(await bob.peers(), ['alice', 'carol'])

  for (const [node, other] of [
    [alice, carol],
    [carol, alice],
  ] as const) {
    await node.waits('the other end is told of', ({ diagnostics }) =>
      diagnostics.peers.some(
        ({ uuid, unreachable }) => uuid === other.uuid && unreachable !== null,
      ),
    )
  }

  t.equal(await settle(t, alice, bob), 0, 'nothing is lost')
  t.equal(await settle(t, carol, bob), 0, 'nor here')
  t.same([alice.story(bob), carol.story(bob)], [['enter'], ['enter']])
})

t.test(
  'a node uses a container network only after a beacon from there',
  { buffered: true },
  async (t) => {
    const network = new Network(t)
    const real = network.segment('real')
    const docker = network.segment('docker')
    const a = network.machine('a')
    const b = network.machine('b')
    const box = network.machine('box')

    // All of these exist before the real network, and come first in any order of names and
    // addresses.
    a.bridge('br-1234567890ab', '10.18.0.1/16')
    a.plug(docker, { name: 'docker0', address: '10.0.0.1/16' })
    for (const [index, name] of ['br-0123456789ab', 'tun0', 'veth12ab', 'virbr0'].entries()) {
      a.plug(network.segment(name), { name, address: `10.8.${index}.1/24` })
    }
    a.plug(network.segment('none'), { name: 'eth1', address: '169.254.7.7/16' })
    a.plug(real, { name: 'wlan0', address: '192.168.1.1/24' })
    b.plug(real, { name: 'wlan0', address: '192.168.1.2/24' })
    box.plug(docker, { name: 'eth0', address: '10.0.0.2/16' })

    const alice = await a.node({ name: 'alice' })
    const bob = await b.node({ name: 'bob' })
    await meet(alice, bob)
    await alice.beacons(5)
    t.same(await alice.peers(), ['bob'])
    t.match(alice.endpoint, 'tcp://192.168.1.1:')
    t.match(bob.events(alice, 'enter')[0]?.endpoint, 'tcp://192.168.1.1:', 'which is what it tells')

    const { diagnostics } = await alice.report()
    const { chosen = [], skipped = [] } = diagnostics.interface ?? {}
    t.match(chosen, [{ name: 'wlan0', reason: 'it reaches a network' }])
    const reasons = Object.fromEntries(skipped.map(({ name, reason }) => [name, reason]))
    const virtual = /container, a virtual machine or a tunnel/
    t.match(reasons, {
      docker0: virtual,
      'br-0123456789ab': virtual,
      tun0: virtual,
      veth12ab: virtual,
      virbr0: virtual,
      eth1: /link-local/,
      lo: /loopback/,
    })
    t.notMatch(diagnostics.beacon?.to.join(' '), /\b(10|169\.254)\./, 'where nothing is beaconed')

    const boxed = await box.node({ name: 'boxed' })
    await meet(alice, boxed)
    t.match(boxed.events(alice, 'enter')[0]?.endpoint, 'tcp://10.0.0.1:')
    const { beacon } = (await alice.report()).diagnostics
    t.same(beacon?.to, ['192.168.1.255', '10.0.255.255'], 'and on no other network')
  },
)

t.test('a node uses a container network on request', { buffered: true }, async (t) => {
  const network = new Network(t)
  const real = network.segment('real')
  const docker = network.segment('docker')
  const a = network.machine('a')
  const b = network.machine('b')
  const box = network.machine('box')
  a.plug(docker, { name: 'docker0', address: '172.17.0.1/16' })
  a.plug(real, { name: 'wlan0', address: '192.168.1.1/24' })
  b.plug(real, { name: 'wlan0', address: '192.168.1.2/24' })
  box.plug(docker, { name: 'eth0', address: '172.17.0.2/16' })
  const alice = await a.node({ name: 'alice', interface: ['wlan*', 'docker0'] })
  const bob = await b.node({ name: 'bob' })
  const boxed = await box.node({ name: 'boxed' })
  await Promise.all([meet(alice, bob), meet(alice, boxed)])
  t.match(bob.events(alice, 'enter')[0]?.endpoint, 'tcp://192.168.1.1:')
  t.match(boxed.events(alice, 'enter')[0]?.endpoint, 'tcp://172.17.0.1:')
})

t.test('without a network, nodes on one machine use loopback', { buffered: true }, async (t) => {
  const machine = new Network(t).machine('alone')
  const alice = await machine.node({ name: 'alice' })
  const bob = await machine.node({ name: 'bob' })
  await meet(alice, bob)
  await talk(alice, bob)
  const { diagnostics } = await alice.report()
  t.match(diagnostics.interface?.chosen, [{ name: 'lo', address: '127.0.0.1' }])
  t.match(alice.endpoint, 'tcp://127.0.0.1:')
  t.equal(await settle(t, alice, bob), 0, 'nothing is lost')
})
