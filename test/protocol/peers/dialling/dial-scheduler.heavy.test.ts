/** How often a node dials invented peers, and that it still meets real ones. */

import t from 'tap'
import type { Source } from '../../../../protocol/peers/peer/peer-record.ts'
import { endpointOf, Machine, type MachineOptions, uuidOf } from '../../../support/harmony.ts'
import { wholeList } from '../../../support/list-patterns.ts'

/** A number that no invented node has. */
const HONEST = 9_999

/**
 * A node whose dials are refused after 1 ms, except those to real peers. Time advances by
 * milliseconds.
 */
class Target {
  readonly machine: Machine
  /** When invented nodes were dialled. */
  readonly vainAt: number[] = []
  /** When real peers were dialled. */
  readonly reachedAt: number[] = []
  #refused: number[] = []

  constructor(options?: MachineOptions) {
    this.machine = new Machine(options)
  }

  tell(source: Source, peers: readonly number[]): void {
    for (const peer of peers) {
      const endpoint = `tcp://10.${source.length}.${peer >> 8}.${peer & 255}:1`
      const told = { uuid: uuidOf(peer), endpoint, source }
      this.machine.harmony.handleDiscovered(told, this.machine.now)
    }
  }

  tellHonest(source: Source): void {
    const told = { uuid: uuidOf(HONEST), endpoint: endpointOf(99), source }
    this.machine.harmony.handleDiscovered(told, this.machine.now)
  }

  advance(ms: number): void {
    for (const end = this.machine.now + ms; this.machine.now < end; ) {
      const refused = this.#refused
      this.#refused = []
      this.#follow(refused.flatMap((connection) => this.machine.lost(connection)))
      this.#follow(this.machine.at(this.machine.now + 1))
    }
  }

  #follow(lines: readonly string[]): void {
    for (const line of lines) {
      const [deed, connection, endpoint] = line.split(' ')
      if (deed !== 'dial') continue
      if (endpoint === endpointOf(99)) {
        this.reachedAt.push(this.machine.now)
        this.#follow(this.machine.up(Number(connection), uuidOf(HONEST)))
      } else {
        this.vainAt.push(this.machine.now)
        this.#refused.push(Number(connection))
      }
    }
  }

  /** The most failed dials within one second, from the given instant on. */
  mostInOneSecond(from: number): number {
    const at = this.vainAt.filter((instant) => instant >= from)
    let most = 0
    for (let first = 0, last = 0; last < at.length; last++) {
      while ((at[last] as number) - (at[first] as number) >= 1_000) first++
      most = Math.max(most, last - first + 1)
    }
    return most
  }
}

const INVENTED = Array.from({ length: 5_000 }, (_, index) => index + 1)

for (const sources of [['gossip'], ['beacon'], ['mdns'], ['gossip', 'beacon', 'mdns']] as const) {
  t.test(
    `5,000 nodes invented by ${sources.join()} cause few dials (harmony.md 7.11)`,
    async (t) => {
      const target = new Target()
      for (let second = 0; second < 8; second++) {
        for (const source of sources) target.tell(source, INVENTED)
        if (second === 4) {
          t.strictSame(target.reachedAt, [])
          target.tellHonest(sources[0])
        }
        target.advance(1_000)
      }
      t.ok(target.vainAt.length > 200, 'they are tried')
      const most = target.mostInOneSecond(1_000)
      t.ok(most <= 21 * sources.length, `${most} dials in a second`)
      const [reachedAt = Number.NaN] = target.reachedAt
      t.ok(reachedAt <= 4_200, `an honest one that is new is dialled at ${reachedAt}`)
    },
  )
}

t.test('the address with fewer dials in flight goes first (harmony.md 7.3)', async (t) => {
  const machine = new Machine({ limits: { dialsMax: 12 } })
  const tell = (peer: number, host: number) =>
    machine.discover(peer, `tcp://10.0.0.${host}:${peer}`)
  for (const peer of [1, 2]) tell(peer, 66)
  for (let peer = 11; peer <= 20; peer++) tell(peer, peer)
  machine.at(2_000)
  t.equal(machine.diagnostics().dials, 12)
  tell(3, 66)
  tell(21, 21)
  machine.at(3_000)
  t.match(
    machine.lost(12),
    wholeList([/^dial 13 tcp:..10.0.0.21:21$/]),
    'though it was told of later',
  )
})

t.test('a peer is not forgotten while slow answers hold it back (harmony.md 7.12)', async (t) => {
  const machine = new Machine()
  for (let peer = 1; peer <= 250; peer++) machine.discover(peer)
  machine.at(100)
  for (const at of [5_300, 20_000, 29_000]) {
    const dialled = machine.at(at).findLast((line) => line.startsWith('dial')) as string
    machine.up(Number(dialled.split(' ')[1]))
  }
  machine.at(35_000)
  t.ok(machine.diagnostics().peers.some(({ state }) => state === 'discovered'))
  machine.at(70_000)
  t.strictSame(machine.diagnostics().peers, [], 'without further answers, all are forgotten')
})

t.test(
  'in a crowd, peers whose dial timed out wait in a line of their own (harmony.md 7.15)',
  async (t) => {
    const machine = new Machine({ expiredTimeoutMs: 300_000 })
    const dials: { at: number; connection: number }[] = []
    const note = (lines: string[]) => {
      for (const line of lines.filter((line) => line.startsWith('dial')))
        dials.push({ at: machine.now, connection: Number(line.split(' ')[1]) })
    }
    for (let peer = 1; peer <= 20; peer++) note(machine.discover(peer))
    while (machine.now < 60_000) {
      note(machine.at(machine.now + 50))
      for (const { at, connection } of dials)
        if (machine.now === at + 5_000) note(machine.lost(connection))
    }
    t.equal(dials.filter(({ at }) => at > 15_000).length, 5, 'one in 9 s')
    t.match(
      [...machine.discover(21), ...machine.at(60_100)].join(),
      endpointOf(21),
      'a new peer does not wait for them',
    )
  },
)

t.test('of two nodes, one dials early and the other one late (harmony.md 7.14)', async (t) => {
  const nodes = Array.from({ length: 20 }, (_, index) => 3_001 * (index + 1))
  const dialledFirst = nodes.map((node) => {
    const machine = new Machine({ node, limits: { dialsMax: 100 } })
    const others = nodes.filter((other) => other !== node)
    for (const other of others) {
      const endpoint = endpointOf(nodes.indexOf(other) + 1)
      machine.harmony.handleDiscovered({ uuid: uuidOf(other), endpoint, source: 'beacon' }, 0)
    }
    machine.now = 200
    machine.settle()
    return machine.traces.filter(({ type }) => type === 'dial').map(({ uuid }) => uuid)
  })
  const pairs = dialledFirst.flatMap((uuids, index) =>
    uuids.map((uuid) => [uuid, uuidOf(nodes[index])].sort().join()),
  )
  t.equal(pairs.length, 2 * nodes.length)
  t.equal(new Set(pairs).size, pairs.length, 'no two dials cross')
})
