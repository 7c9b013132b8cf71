/** Two and more simulated nodes agree again after any trouble between them. */

import fc from 'fast-check'
import t from 'tap'
import { encodeBeacon } from '../../protocol/discovery/beacon.ts'
import { Simulation, type SimulationOptions } from '../../sim/index.ts'
import { text } from '../../src/node/events/events.ts'
import { Lyre } from '../../src/node/lyre.ts'
import { Mesh } from '../../src/node/transport/mesh.ts'
import { zmtpConnections } from '../../src/node/transport/zmtp-mesh-connection.ts'
import { FaultyHost } from '../support/faulty-host.ts'
import { holdsLater } from '../support/holds.ts'

const PORT = 49_152
const BEACON_PORT = 5_670
const NOTICES = ['both', 'this end', 'other end', 'nobody'] as const
const LINKS = { latencyMs: 1, jitterMs: 8 }
const HOOKS = { handleAction() {}, handleEvent() {}, handleEmitted() {}, handleWake() {} }

type Member = Awaited<ReturnType<Network['add']>>

/** Nodes on machines with the names 0, 1, 2, ..., and what they have sent and seen. */
class Network {
  readonly simulation: Simulation
  readonly members: Member[] = []
  readonly walled = new Set<string>()
  /** The enters and exits of all nodes. */
  readonly comings: string[] = []
  /** The nodes that cannot resume a contact over another connection, as those of Zyre. */
  readonly #foreign = new Set<string | undefined>()
  readonly #silentCuts = new Set<number>()
  #whisperCount = 0

  constructor(seed: number, links: SimulationOptions['links'] = {}) {
    this.simulation = new Simulation({ seed, links: { ...LINKS, ...links } })
  }

  /** Starts a node on a machine, in the place of the last one there. */
  async add(machine: number, { isForeign = false, subnet = ['lan'], ...options } = {}) {
    const host = this.simulation.createHost({ machine: String(machine), subnet })
    const faulty = new FaultyHost(host, this.walled, this.#silentCuts)
    const lyre: Lyre = new Lyre({ mailboxPort: PORT, searchMs: 0, ...options }, faulty.host, {
      ...HOOKS,
      createMesh: (meshOptions, handlers) => {
        const create = zmtpConnections(faulty.host, meshOptions, handlers.sessionWith)
        return new Mesh(faulty.host, meshOptions, handlers, (...given) =>
          this.#withoutResuming(create(...given), lyre),
        )
      },
    })
    if (isForeign) this.#foreign.add(lyre.uuid)
    const { address } = host.interfaces().find(({ loopback }) => !loopback)!
    const said: string[] = []
    const heard: string[] = []
    const member = { lyre, faulty, host, address, said, heard, isForeign, options }
    lyre.on('whisper', ({ content }) => void heard.push(text(content)))
    for (const type of ['enter', 'exit'] as const) {
      lyre.on(type, () => void this.comings.push(`${type} at ${machine}`))
    }
    await lyre.start()
    this.members[machine] = member
    return member
  }

  async replace(machine: number, isNoticed: boolean, afterMs: number): Promise<void> {
    const { lyre, faulty, isForeign, options } = this.members[machine]!
    faulty.silence(isNoticed)
    await this.simulation.runUntil(lyre.stop({ lingerMs: 0 }))
    await this.simulation.run(afterMs)
    await this.add(machine, { isForeign, ...options })
  }

  whisper(from: Member, to: Member): void {
    const content = `${from.lyre.uuid} ${to.lyre.uuid} ${++this.#whisperCount}`
    if (from.lyre.whisper(to.lyre.uuid, content) > 0) from.said.push(content)
  }

  cut(index: number, notice: (typeof NOTICES)[number]): void {
    const ends = this.members.flatMap(({ faulty }) => [...faulty.ends])
    ends[index % ends.length]?.cut(notice)
  }

  /**
   * Drops what TCP still repeats over connections that were cut, because each late packet would be
   * a sign of life.
   */
  finishCuts(): void {
    for (const { faulty } of this.members) {
      for (const end of faulty.ends) if (this.#silentCuts.has(end.connection)) end.cut('nobody')
    }
  }

  /** Sends a beacon in the name of a node from any machine. Port 0 says goodbye. */
  async forge(about: Member, port: number, from: Member, to: Member): Promise<void> {
    const socket = await from.host.datagrams.open(
      { address: from.address, port: 0, shared: false, broadcast: false },
      { receive() {}, fail() {} },
    )
    const beacon = encodeBeacon({ uuid: about.lyre.uuid, port })
    socket.send(beacon, { address: to.address, port: BEACON_PORT })
  }

  /**
   * Each node must see all others with their groups. Each whisper must arrive once and in order, or
   * count as lost.
   */
  complaints(): string[] {
    const complaints: string[] = []
    for (const { lyre, said, faulty } of this.members) {
      const others = this.members.filter((other) => other.lyre !== lyre)
      const wanted = others.map(({ lyre }) => `${lyre.uuid} ${lyre.ownGroups().sort()}`).sort()
      const seen = lyre.peers().map(({ uuid, groups }) => `${uuid} ${[...groups].sort()}`)
      if (seen.sort().join() !== wanted.join()) complaints.push(`sees ${seen}, not ${wanted}`)

      let missing = 0
      for (const other of others) {
        const isBetween = (line: string) => line.startsWith(`${lyre.uuid} ${other.lyre.uuid}`)
        const sent = said.filter(isBetween)
        const came = other.heard.filter(isBetween)
        const expected = sent.filter((line) => came.includes(line))
        if (came.join() !== expected.join()) complaints.push(`${sent} came as ${came}`)
        missing += sent.length - came.length
        const { length } = [...faulty.ends].filter((end) => end.remoteAddress === other.address)
        if (length > 2) complaints.push(`${length} connections with ${other.address}`)
      }

      const { messages, counters } = lyre.diagnostics()
      const { sent, waiting, unconfirmed, confirmed, lost } = messages
      if (missing > lost) complaints.push(`${missing} are missing, and ${lost} count as lost`)
      const sum = waiting + unconfirmed + confirmed + lost
      if (sent !== sum) complaints.push(`${sent} messages became ${sum}`)
      if ('message-while-held' in counters) complaints.push('a held connection was read')
    }

    return complaints
  }

  /** Both ends of a connection forget their agreement if one of them is foreign. */
  #withoutResuming(link, lyre: Lyre) {
    const poll = link.poll.bind(link)
    link.poll = (now: number) => {
      const event = poll(now)
      if (event?.type !== 'ready') return event
      const isForeign = this.#foreign.has(lyre.uuid) || this.#foreign.has(event.uuid)
      return isForeign ? { ...event, agreement: undefined } : event
    }
    return link
  }
}

/** A third of the seeds give foreign nodes only, and the third node is always foreign. */
async function networkOf(seed: number, size: number, { links = {}, ...options } = {}) {
  const network = new Network(seed, links)
  for (let machine = 0; machine < size; machine++) {
    await network.add(machine, { isForeign: seed % 3 === 0 || machine === 2, ...options })
  }
  return network
}

t.test('two nodes meet within 300 ms, and their messages arrive', async (t) => {
  const network = await networkOf(1, 2)
  const [one, other] = network.members
  await network.simulation.run(300)
  t.same(network.complaints(), [])
  for (let count = 0; count < 10; count++) network.whisper(one, other)
  other.lyre.join('CHAT')
  await network.simulation.run(200)
  t.same(network.complaints(), [])
  t.equal(other.heard.length, 10)
})

t.test('one seed connects two nodes, also if each is the seed of the other', async (t) => {
  for (let seed = 1; seed <= 20; seed++) {
    const network = new Network(seed, { broadcast: false })
    for (const [machine, others] of [[1], seed % 2 === 0 ? [0] : [], [0, 1]].entries()) {
      const seeds = others.map((other) => `tcp://10.0.0.${other + 1}:${PORT}`)
      await network.add(machine, { isForeign: seed % 3 === 0, seeds })
    }
    await network.simulation.run(2_000)
    t.same([network.complaints(), network.comings.length], [[], 6], `seed ${seed}`)
  }
})

t.test('one beacon in one direction connects two nodes', async (t) => {
  const network = await networkOf(2, 2, { links: { broadcast: false } })
  const [one, other] = network.members
  await network.simulation.run(3_000)
  t.same(network.comings, [])
  await network.forge(one, PORT, one, other)
  await network.simulation.run(500)
  t.same(network.complaints(), [])
})

t.test(
  'nodes that dial each other at different addresses enter once (harmony.md 2.6 and 2.13)',
  async (t) => {
    for (let seed = 0; seed < 30; seed++) {
      const network = await networkOf(seed, 2, { subnet: ['left', 'right'] })
      await network.simulation.run(1_500)
      t.same(network.complaints(), [], `seed ${seed}`)
      await network.simulation.run(60_000)
      t.equal(network.comings.length, 2, `seed ${seed}: both enter once`)
      const [one, other] = network.members.map(({ faulty }) => faulty.dialCount)
      t.ok(one + other <= 4, `seed ${seed}: ${one + other} dials`)
    }
  },
)

t.test('twelve nodes with two addresses each all enter once (harmony.md 5.5)', async (t) => {
  const network = await networkOf(4, 12, { subnet: ['left', 'right'] })
  await network.simulation.run(60_000)
  t.same(network.complaints(), [])
  t.equal(network.comings.length, 12 * 11)
  for (const { lyre } of network.members) {
    const count = lyre.diagnostics().counters['endpoint-changed'] ?? 0
    t.ok(count <= 2 * 11, 'each is asked once or twice, not each second')
  }
})

t.test('twelve nodes stay connected for a minute without an exit', async (t) => {
  const network = await networkOf(3, 12)
  for (const { lyre } of network.members) lyre.on('evasive', () => t.fail('a peer is evasive'))
  await network.simulation.run(60_000)
  t.same(network.complaints(), [])
  t.equal(network.comings.length, 12 * 11)
  t.equal(network.simulation.statistics.connections, 12 * 11)
})

t.test('a node at the port of a dead one enters and stays (harmony.md 2.10)', async (t) => {
  for (let seed = 1; seed <= 24; seed++) {
    const network = await networkOf(seed, 3)
    await network.simulation.run(2_000)
    await network.replace(2, seed % 2 === 0, 20 * seed)
    await network.simulation.run(6_000)
    t.same(network.complaints(), [], `seed ${seed}`)
    await network.simulation.run(60_000)
    const enters = network.comings.filter((line) => line === 'enter at 0').length
    // There is one more enter if the new node was greeted in the name of the dead one.
    t.ok(enters === 3 || enters === 4, `seed ${seed}: ${enters} times`)
  }
})

const who = fc.nat(11)
const pass = fc.constantFrom(1, 20, 100, 300, 1_000, 3_000)
const cut = fc.tuple(fc.constant('cut'), fc.nat(99), fc.constantFrom(...NOTICES))
const whisper = fc.tuple(fc.constant('whisper'), who, who, fc.nat(5))

/** What each trouble does. Numbers choose a node. */
function troublesOf(network: Network) {
  const { simulation, members, walled } = network
  const at = (index: number) => members[index % members.length]

  return {
    pass: (ms) => simulation.run(ms),
    cut: (index, notice) => network.cut(index, notice),
    whisper(from, to, more) {
      for (let count = 0; count <= more; count++) network.whisper(at(from), at(to))
    },
    turn(index, group) {
      const { lyre } = at(index)
      if (lyre.ownGroups().includes(group)) lyre.leave(group)
      else lyre.join(group)
    },
    apart(one, other) {
      if (at(one) === at(other)) return
      simulation.partition([one, other].map((index) => [String(index % members.length)]))
    },
    wall: (index) => walled.add(at(index).address),
    together() {
      walled.clear()
      simulation.heal()
    },
    replace: (index, isNoticed, ms) => network.replace(index % members.length, isNoticed, ms),
    async restart(index) {
      await simulation.runUntil(at(index).lyre.stop())
      await at(index).lyre.start()
    },
    goodbye: (about, to) => network.forge(at(about), 0, at(about), at(to)),
    lie: (about, from, to) => network.forge(at(about), PORT, at(from), at(to)),
  }
}

// Connections break from the first moment on, and in some runs only one node can be dialled.
const breaks = fc.record({
  seed: fc.nat(),
  wall: fc.nat(5),
  troubles: fc.array(fc.tuple(fc.oneof(cut, whisper), pass), { maxLength: 12, size: 'max' }),
})

holdsLater(
  t,
  'no Lyre node exits because of its connections (harmony.md 5.7)',
  breaks,
  async ({ seed, wall, troubles }) => {
    const network = await networkOf(seed, 2, { isForeign: false })
    const make = troublesOf(network)
    if (wall < 2) make.wall(wall)
    for (const [[name, ...given], ms] of troubles) {
      make[name](...given)
      await make.pass(ms)
    }
    await make.pass(40_000)
    const complaints = network.complaints()
    if (complaints.length > 0) throw new Error(complaints.join('\n'))
    return network.comings.length === 2
  },
)

const does = (weight: number, name: string, ...given: fc.Arbitrary<unknown>[]) => ({
  weight,
  arbitrary: fc.tuple(fc.constant(name), ...given),
})
const trouble = fc.oneof(
  { weight: 8, arbitrary: whisper },
  { weight: 4, arbitrary: cut },
  does(6, 'pass', fc.constantFrom(1, 20, 100, 300, 2_000, 20_000)),
  does(4, 'turn', who, fc.constantFrom('A', 'B')),
  does(1, 'apart', who, who),
  does(1, 'wall', who),
  does(1, 'together'),
  does(1, 'replace', who, fc.boolean(), fc.nat(3_000)),
  does(1, 'restart', who),
  does(1, 'goodbye', who, who),
  does(1, 'lie', who, who, who),
)
const past = fc.record({
  seed: fc.nat(),
  size: fc.integer({ min: 2, max: 4 }),
  loss: fc.nat(9),
  seeds: fc.subarray([1, 2, 5].map((host) => `tcp://10.0.0.${host}:${PORT}`)),
  hasIdentities: fc.boolean(),
  troubles: fc.array(trouble, { maxLength: 25, size: 'max' }),
})

holdsLater(
  t,
  'after any trouble all nodes agree, without doubled or lost messages',
  past,
  async ({ seed, size, loss, seeds, hasIdentities, troubles }) => {
    const state = hasIdentities ? 'state' : undefined
    const network = await networkOf(seed, size, { links: { loss: loss / 20 }, seeds, state })
    const make = troublesOf(network)
    for (const [name, ...given] of troubles) await make[name](...given)
    network.simulation.setLinks(LINKS)
    make.together()
    network.finishCuts()
    // The time to notice that a silent peer is gone, to forget it and to meet it again.
    await make.pass(60_000)
    const { length } = network.comings
    await make.pass(30_000)
    const complaints = network.complaints()
    if (complaints.length > 0) throw new Error(complaints.join('\n'))
    return network.comings.length === length
  },
)
