/** Machines that talk while they change their address, lose their link for a while, or sleep. */

import t, { type Test } from 'tap'
import { type Link, Network, type Segment } from './network.ts'
import { hearEachOther, meet, pass, settle, type Talker, talk } from './talker.ts'

t.jobs = 4

interface Pair {
  readonly alice: Talker
  readonly bob: Talker
  /** The link of alice's machine. */
  readonly link: Link
  /** The segment of both machines, and another one that only bob's machine is on. */
  readonly one: Segment
  readonly two: Segment
}

/** Two nodes that talk. Bob's machine is on two segments, that of alice on the first one. */
async function createPair(t: Test): Promise<Pair> {
  const network = new Network(t)
  const one = network.segment('one')
  const two = network.segment('two')
  const a = network.machine('a')
  const b = network.machine('b')
  const link = a.plug(one, { name: 'eth0', address: '10.1.0.1/24' })
  b.plug(one, { name: 'eth0', address: '10.1.0.2/24' })
  b.plug(two, { name: 'eth1', address: '10.2.0.2/24' })
  const alice = await a.node({ name: 'alice' })
  const bob = await b.node({ name: 'bob' })
  await meet(alice, bob)
  await talk(alice, bob)
  return { alice, bob, link, one, two }
}

/**
 * Waits after a disturbance until both nodes talk again and every message has arrived or is
 * reported as lost.
 * @returns how many numbers were lost.
 */
async function recover(
  t: Test,
  { alice, bob }: Pair,
  { what, from }: { readonly what: string; readonly from: number },
): Promise<number> {
  await hearEachOther(alice, bob)
  t.comment(`${what}: they talk again after ${Math.round(performance.now() - from)} ms`)
  t.equal(alice.events(bob, 'enter').at(-1)?.uuid, bob.uuid, 'the same peer')
  return settle(t, alice, bob)
}

/** The peer stayed, or exited once and entered again. */
function oneExitAtMost(t: Test, { alice, bob }: Pair): void {
  for (const story of [alice.story(bob), bob.story(alice)]) {
    t.equal(story.filter((line) => line === 'enter').length, story.length === 1 ? 1 : 2)
    t.ok(story.length <= 3, 'one exit at most')
  }
}

for (const { what, change, at } of [
  {
    what: 'a new address on the same network',
    change: ({ link }: Pair) => link.address('10.1.0.77/24'),
    at: 'tcp://10.1.0.77:',
  },
  {
    what: 'another network',
    change: ({ link, two }: Pair) => {
      link.move(two)
      link.address('10.2.0.77/24')
    },
    at: 'tcp://10.2.0.77:',
  },
]) {
  t.test(`peers follow a node to ${what}`, { buffered: true }, async (t) => {
    const pair = await createPair(t)
    const { alice, bob } = pair
    const from = performance.now()
    change(pair)
    await alice.waits(
      'it knows',
      ({ diagnostics }) => diagnostics.endpoint?.startsWith(at) === true,
    )
    t.comment(`${what}: the node itself knows after ${Math.round(performance.now() - from)} ms`)
    await bob.waits('it is known there', ({ diagnostics }) =>
      diagnostics.peers.some(
        ({ uuid, endpoint }) => uuid === alice.uuid && endpoint.startsWith(at),
      ),
    )
    await recover(t, pair, { what, from })
    t.ok(performance.now() - from < 30_000, 'sooner than C Zyre believes in a new address')
    oneExitAtMost(t, pair)
    t.same([await alice.peers(), await bob.peers()], [['bob'], ['alice']], 'and nobody twice')
  })
}

t.test('a long unplugged cable causes at most one exit', { buffered: true }, async (t) => {
  const pair = await createPair(t)
  pair.link.unplug()
  await pass(12_000)
  pair.link.unplug(false)
  await recover(t, pair, { what: 'a cable out for 12 s', from: performance.now() })
  oneExitAtMost(t, pair)
})

for (const { what, begin, end, durationMs } of [
  {
    what: 'an interface that is switched off and on',
    begin: ({ link }: Pair) => link.fall(),
    end: ({ link }: Pair) => link.rise(),
    durationMs: 3_000,
  },
  {
    what: 'a cable that is pulled and plugged in',
    begin: ({ link }: Pair) => link.unplug(),
    end: ({ link }: Pair) => link.unplug(false),
    durationMs: 3_000,
  },
  {
    what: 'a cut that neither end can see',
    begin: ({ link }: Pair) => link.cut(),
    end: ({ link }: Pair) => link.heal(),
    durationMs: 3_000,
  },
  {
    what: 'a node that sleeps',
    begin: ({ alice }: Pair) => alice.child.kill('SIGSTOP'),
    end: ({ alice }: Pair) => alice.child.kill('SIGCONT'),
    durationMs: 15_000,
  },
]) {
  t.test(`${what} causes no event`, { buffered: true }, async (t) => {
    const pair = await createPair(t)
    begin(pair)
    await pass(durationMs)
    end(pair)
    const lost = await recover(t, pair, { what, from: performance.now() })
    t.equal(lost, 0, 'nothing is lost')
    const stories = [pair.alice.story(pair.bob), pair.bob.story(pair.alice)]
    t.same(stories, [['enter'], ['enter']], 'and neither is told that the other is gone')
  })
}

t.test('nodes on loopback move to a network when that comes up', { buffered: true }, async (t) => {
  const network = new Network(t)
  const one = network.segment('one')
  const a = network.machine('a')
  const b = network.machine('b')
  b.plug(one, { name: 'eth0', address: '10.1.0.2/24' })

  const alice = await a.node({ name: 'alice' })
  const carol = await a.node({ name: 'carol' })
  const bob = await b.node({ name: 'bob' })
  await meet(alice, carol)
  t.match(alice.endpoint, 'tcp://127.0.0.1:')
  await talk(alice, carol)

  a.plug(one, { name: 'eth0', address: '10.1.0.1/24' })
  await meet(alice, bob)
  await meet(carol, bob)
  for (const node of [alice, carol]) {
    const { diagnostics } = await node.report()
    t.match(diagnostics.endpoint, 'tcp://10.1.0.1:', `${node.name} is on the network`)
    t.match(bob.events(node, 'enter')[0]?.endpoint, 'tcp://10.1.0.1:', 'and tells so')
  }

  await hearEachOther(alice, carol)
  t.equal(await settle(t, alice, carol), 0, 'nothing is lost')
  t.same(
    [alice.story(carol), carol.story(alice)],
    [['enter'], ['enter']],
    'loopback is still there',
  )
})

t.test('two nodes on one machine stay connected offline', { buffered: true }, async (t) => {
  const network = new Network(t)
  const machine = network.machine('a')
  const link = machine.plug(network.segment('one'), { name: 'eth0', address: '10.1.0.1/24' })
  const alice = await machine.node({ name: 'alice' })
  const carol = await machine.node({ name: 'carol' })
  await meet(alice, carol)
  await talk(alice, carol)
  link.unplug()
  for (const node of [alice, carol]) {
    await node.waits('it sees that', ({ diagnostics }) => {
      return diagnostics.interface?.chosen.some(({ name }) => name === 'lo') === true
    })
  }
  await hearEachOther(alice, carol)
  t.equal(await settle(t, alice, carol), 0, 'nothing is lost')
  t.same([alice.story(carol), carol.story(alice)], [['enter'], ['enter']])
})

t.test(
  'a floating seed address leads to its next holder (seeds.md 2.5)',
  { buffered: true },
  async (t) => {
    const network = new Network(t)
    const one = network.segment('one')
    const machines = ['a', 'b', 'c'].map((name) => network.machine(name))
    const [first, second] = machines.map((machine, index) =>
      machine.plug(one, { name: 'eth0', address: `10.1.0.${index + 1}/24` }),
    )
    const server = { beacon: false, interface: '10.1.0.100', mailboxPort: 5_681 }
    first.add('10.1.0.100/24')
    const active = await machines[0].node({ ...server, name: 'active' })
    const seeds = 'tcp://10.1.0.100:5681'
    const client = await machines[2].node({
      name: 'client',
      interface: 'eth0',
      beacon: false,
      seeds,
    })
    await meet(client, active)
    first.remove('10.1.0.100/24')
    second.add('10.1.0.100/24')
    await machines[2].start('ip', 'neigh', 'flush', 'all').exited
    await meet(client, await machines[1].node({ ...server, name: 'standby' }))
    t.same(client.story(active), ['enter'], 'and the former holder stays')
  },
)
