/**
 * Harmony with random events, for longer than the properties in test/protocol/. Whatever happens,
 * the events of each peer keep their order, closed connections are not used, limits hold, and
 * nothing is left at the end.
 */

import { fromHex } from '../../protocol/base/bytes.ts'
import { BEHIND_GROUP, WAITING_GROUP } from '../../protocol/channels/channels.ts'
import type { Effect, PeerEvent } from '../../protocol/peers/effects.ts'
import type { Harmony } from '../../protocol/peers/harmony.ts'
import { HARMONY_LIMITS } from '../../protocol/peers/options.ts'
import type { ConnectionId } from '../../protocol/peers/peer/connection-states.ts'
import type { Wire } from '../../protocol/peers/peer/mailbox.ts'
import type { ZreCommand, ZreMessage } from '../../protocol/zre/zre.ts'
import { endpointOf, harmonyOf, uuidOf } from '../../test/support/harmony.ts'
import { FlowProgram } from './flow-program.ts'
import type { Random } from './random.ts'
import { expect, Grammar, type Tally, type Target, type Trial } from './trial.ts'

export const harmonyTarget: Target = {
  name: 'harmony',
  share: 20,
  stepsMax: 192,
  begin: (random, tally) => new HarmonyTrial(random, tally),
}

const LIMITS = {
  ...HARMONY_LIMITS,
  peersMax: 4,
  peerGroupsMax: 3,
  dialsMax: 2,
  arrivalsMax: 3,
  queueBytesMax: 40,
  queueMessagesMax: 12,
  queueTotalBytesMax: 60,
}
const OVERFLOW = new Map([
  ['B', 'drop-newest'],
  ['C', 'drop-oldest'],
  ['D', 'keep-latest'],
])
const GROUPS = ['A', 'B', 'C', 'D']
/** Number 0 is this node, and the last number exceeds peersMax. */
const PEERS = Array.from({ length: 7 }, (_, peer) => ({
  uuid: uuidOf(peer),
  endpoint: endpointOf(peer),
}))
/** Only they get the reports of a program that is behind. */
const LYRE_PEERS: readonly Peer[] = PEERS.slice(1, 3)
const NEW = { up: false, hasSpoken: false, stalled: false, heardSequence: 0, peer: undefined }
const CONTENT = [Uint8Array.of(1, 2, 3)]
const WAITS = [0, 1, 50, 100, 250, 500, 1_000, 1_500, 3_000, 7_000, 30_000]
const NEVER = Number.POSITIVE_INFINITY
const NO_WIRE: Wire = { outputBytes: 0, send() {} }
/**
 * The whole state is checked once in this number of steps, because that takes longer than a step.
 */
const CHECK_EACH = 16

type Peer = { readonly uuid: string; readonly endpoint: string }
type Connection = {
  readonly id: ConnectionId
  readonly endpoint: string
  up: boolean
  /** Whether written messages do not leave. */
  stalled: boolean
  /** Whether a message has come over it. */
  hasSpoken: boolean
  heardSequence: number
  peer: Peer | undefined
}

const ID = '1'.repeat(32)

type From = { readonly address?: string | undefined }

class HarmonyTrial implements Trial {
  readonly over = false
  readonly #tally: Tally
  readonly #harmony: Harmony
  readonly #program: FlowProgram
  readonly #grammar = new Grammar()
  readonly #connections = new Map<ConnectionId, Connection>()
  #now = 0
  #acceptedCount = 0
  #checkIn = CHECK_EACH

  constructor(random: Random, tally: Tally) {
    this.#tally = tally
    const timeouts = random.once(4)
      ? { evasiveTimeoutMs: 50, silentTimeoutMs: 100, expiredTimeoutMs: 400 }
      : {}
    const options: object = { limits: LIMITS, overflow: OVERFLOW, ...timeouts }
    this.#harmony = harmonyOf(options)
    this.#harmony.start(endpointOf(0))
    const uuids = PEERS.map(({ uuid }) => uuid)
    this.#program = new FlowProgram(this.#harmony, uuids, GROUPS)
  }

  step(random: Random): void {
    const kind = random.below(64)
    if (kind < 34) this.#hear(random, random.once(16) ? 1 : -1)
    else if (kind < 42) this.#meet(random)
    else if (kind < 43) this.#discover(random.pick(PEERS), random.pick(PEERS))
    else if (kind < 44) this.#seed(random.pick(PEERS), random)
    else if (kind < 45) this.#hint(random.pick(PEERS))
    else if (kind < 47) this.#accept(random.once(4) ? undefined : random.pick(PEERS))
    else if (kind < 49) this.#reach(random)
    else if (kind < 51) this.#activity(random)
    else if (kind < 53) this.#end(random)
    else if (kind < 57) this.#wait(random.pick(WAITS))
    else if (kind < 59) this.#answer(random)
    else if (kind < 60) this.#sleep(random.below(20_000))
    else if (kind < 63) this.#tell(random)
    else if (random.once(4)) this.#restart()
    else this.#return(random)
    this.#wait(0)
    if (random.once(2)) this.#runProgram(random)
    if (random.once(8)) this.#hearNobody(random)
    if (--this.#checkIn === 0) this.#check()
  }

  end(): void {
    this.#note('all are quiet')
    this.#wait(100_000)
    this.#program.end(this.#now)
    this.#wait(0)
    this.#check()
    const { peers, connections, dials, arrivals } = this.#harmony.diagnostics(this.#now)
    expect(peers.length + connections + dials + arrivals === 0, 'nothing is left behind')
    expect(this.#harmony.peerGroups().length === 0, 'no group is left behind')
    expect(this.#grammar.present.size + this.#connections.size === 0, 'all have left')
    expect(this.#harmony.pollTimeout() === NEVER, 'there is nothing to wait for')
  }

  // Events.

  #hear(random: Random, sign: number): void {
    const connection = this.#pick(random, sign)
    if (connection === undefined) return
    const message = this.#message(random, connection.peer ?? random.pick(PEERS))
    const next = (connection.heardSequence + 1) & 0xffff
    const sequence = random.once(40) ? random.pick([0, 1, 2, 65_535]) : next
    this.#say(connection, { ...message, sequence })
  }

  /** Messages of a closed connection are ignored. */
  #hearNobody(random: Random): void {
    const id = -1 - random.below(this.#acceptedCount + 1)
    if (this.#connections.has(id)) return
    this.#note(`nobody over ${id}`)
    const at = this.#harmony.pollTimeout()
    this.#harmony.handleActivity(id, this.#now)
    const sequence = 1 + random.below(8)
    this.#harmony.handleMessage(id, { type: 'whisper', content: CONTENT, sequence }, this.#now)
    expect(this.#harmony.idle && this.#harmony.pollTimeout() === at, 'nobody is not heard')
  }

  #say(connection: Connection, message: ZreMessage): void {
    connection.hasSpoken = true
    connection.heardSequence = message.sequence
    this.#input(connection, `${message.type} ${message.sequence} over ${connection.id}`)
    this.#harmony.handleMessage(connection.id, message, this.#now)
    this.#drain()
  }

  #message(random: Random, from: Peer): ZreCommand | { type: 'unknown'; id: number } {
    const group = random.pick(GROUPS)
    const kind = random.below(38)
    if (kind < 6) return { type: 'whisper', content: CONTENT }
    if (kind < 12) return { type: 'shout', group, content: CONTENT }
    if (kind < 17) return { type: 'join', group, status: random.below(4) }
    if (kind < 21) return { type: 'leave', group, status: random.below(4) }
    if (kind < 23) return { type: 'ping' }
    if (kind < 27) return { type: 'ping-ok' }
    if (kind < 28) return { type: 'elect', group, challenger: '' }
    if (kind < 29) return { type: 'leader', group, leader: '' }
    if (kind < 30) return { type: 'unknown', id: 99 }
    if (kind < 31) return { type: 'goodbye' }
    if (kind < 32) return this.#hello(random, from)
    if (kind < 33) return { type: 'shout', group: WAITING_GROUP, content: [] }

    const awaited = PEERS.flatMap(({ uuid }) => (random.once(2) ? uuid : []))
    const report = [Uint8Array.of(random.pick([0, 1, 1, 2, 3])), fromHex(awaited.join(''))]
    return {
      type: 'shout',
      group: BEHIND_GROUP,
      content: report.slice(0, random.pick([0, 1, 2, 2])),
    }
  }

  #hello(random: Random, from: Peer): ZreCommand {
    const drawn = random.u32()
    const groups = GROUPS.filter((_, index) => (drawn & (1 << index)) !== 0)
    const endpoint = random.once(12) ? random.pick(PEERS).endpoint : from.endpoint
    const named = random.once(40) ? 'nowhere' : endpoint
    const { length: status } = groups
    const headers = { 'X-LYRE-ID': ID, 'X-LYRE-INCARNATION': String(random.below(4)) }
    const rest = { name: from.uuid, headers: random.once(4) ? headers : {} }
    return { type: 'hello', endpoint: named, groups, status, ...rest }
  }

  /** A peer is discovered and enters. */
  #meet(random: Random): void {
    const peer = random.pick(PEERS)
    this.#discover(peer, peer)
    this.#wait(random.pick([0, 1, 100, 1_000]))
    for (const connection of this.#connections.values()) {
      if (connection.up || connection.endpoint !== peer.endpoint) continue
      this.#up(connection, peer)
      break
    }
    const theirs = this.#accept(peer)
    if (this.#connections.has(theirs.id)) {
      this.#say(theirs, { ...this.#hello(random, peer), sequence: 1 })
    }
  }

  #discover({ uuid }: Peer, { endpoint }: Peer): void {
    this.#input(undefined, `discovered ${uuid} at ${endpoint}`)
    this.#harmony.handleDiscovered({ uuid, endpoint, source: 'beacon' }, this.#now)
    this.#wait(0)
  }

  /** A seed is dialled and reached, and perhaps says HELLO from there. */
  #seed(peer: Peer, random: Random): void {
    this.#input(undefined, `seed at ${peer.endpoint}`)
    this.#harmony.handleSeed(peer.endpoint, this.#now)
    this.#wait(random.pick([0, 10, 1_000]))
    for (const connection of this.#connections.values()) {
      if (connection.up || connection.endpoint !== peer.endpoint) continue
      this.#up(connection, random.once(2) ? undefined : random.pick(PEERS))
      break
    }
    const address = /[\d.]+/.exec(peer.endpoint)?.[0]
    const theirs = this.#accept(random.once(8) ? random.pick(PEERS) : peer, { address })
    if (this.#connections.has(theirs.id)) {
      this.#say(theirs, { ...this.#hello(random, peer), sequence: 1 })
    }
  }

  #hint({ uuid }: Peer): void {
    this.#input(undefined, `goodbye hint ${uuid}`)
    this.#harmony.handleGoodbyeHint(uuid, this.#now)
  }

  #accept(peer: Peer | undefined, from: From = {}): Connection {
    const id = -++this.#acceptedCount
    const connection: Connection = { ...NEW, id, endpoint: '', peer }
    this.#connections.set(id, connection)
    this.#up(connection, peer, from)
    return connection
  }

  #up(connection: Connection, peer: Peer | undefined, { address = '10.0.0.9' }: From = {}): void {
    connection.up = true
    connection.peer = peer
    this.#input(undefined, `up ${connection.id} ${peer?.uuid}`)
    const answers = peer !== PEERS[3]
    const isLyre = peer !== undefined && LYRE_PEERS.includes(peer)
    const session = isLyre ? { continues: false, told: 0, read: 0, token: peer.uuid } : undefined
    const change = { type: 'up', uuid: peer?.uuid, address, answers, session } as const
    this.#harmony.handleConnection(connection.id, change, this.#now)
    this.#wait(0)
  }

  #reach(random: Random): void {
    for (const connection of this.#connections.values()) {
      if (connection.up || random.once(2)) continue
      const [, host = '0'] = /10\.0\.0\.(\d+)/.exec(connection.endpoint) ?? []
      const right = PEERS[Number(host)]
      this.#up(connection, random.once(4) ? random.pick([undefined, ...PEERS]) : right)
      return
    }
  }

  #activity(random: Random): void {
    const connection = this.#pick(random, 0)
    if (connection === undefined) return
    this.#input(connection, `activity ${connection.id}`)
    this.#harmony.handleActivity(connection.id, this.#now)
  }

  #end(random: Random): void {
    const connection = this.#pick(random, 0)
    if (connection !== undefined) this.#lose(connection, random.pick(['lost', 'lost', 'refused']))
  }

  #lose(connection: Connection, type: 'lost' | 'refused'): void {
    this.#connections.delete(connection.id)
    this.#input(undefined, `${type} ${connection.id}`)
    this.#harmony.handleConnection(connection.id, { type, reason: type }, this.#now)
    this.#wait(0)
  }

  /** The peer answers a PING of ZMTP, or stops reading. */
  #answer(random: Random): void {
    const connection = this.#pick(random, 1)
    if (connection?.up !== true) return
    if (random.once(8)) connection.stalled = true
    else this.#measured(connection)
  }

  #measured({ id }: Connection): void {
    this.#input(undefined, `measured ${id}`)
    const change = { type: 'pong', roundTripMs: 1 } as const
    this.#harmony.handleConnection(id, change, this.#now)
    this.#wait(0)
  }

  /** Both connections to a peer break and are replaced. */
  #return(random: Random): void {
    const { peers } = this.#harmony.diagnostics(this.#now)
    const met = peers[random.below(peers.length)]
    if (met === undefined) return
    const { inbound, outbound } = met.connections
    const ours = this.#connections.get(outbound)
    if (ours?.up && random.once(2)) this.#measured(ours)
    for (const id of [outbound, inbound]) {
      const connection = this.#connections.get(id)
      if (connection !== undefined && !random.once(8)) this.#lose(connection, 'lost')
    }
    this.#wait(random.pick([0, 100, 1_000]))
    const peer = PEERS.find(({ uuid }) => uuid === met.uuid)
    const again = this.#accept(peer)
    again.heardSequence = met.wantSequence
    for (const connection of [...this.#connections.values()]) {
      if (connection.up || connection.endpoint !== peer?.endpoint) continue
      this.#up(connection, peer)
      if (this.#connections.has(connection.id)) this.#measured(connection)
    }
  }

  #tell(random: Random): void {
    const group = random.pick(GROUPS)
    this.#note(`we: ${group}`)
    const now = this.#now
    this.#harmony.shout(group, CONTENT, now)
    this.#harmony.whisper(random.pick(PEERS).uuid, CONTENT, now)
    if (!this.#harmony.join(group, now)) this.#harmony.leave(group, now)
    this.#drain()
    const { uuid } = random.pick(PEERS)
    const present = this.#grammar.present.has(uuid)
    expect((this.#harmony.peer(uuid) !== undefined) === present, 'who is there has entered')
    expect(this.#harmony.peerCount(group) === this.#harmony.peers(group).length, 'a count')
  }

  #runProgram(random: Random): void {
    this.#note(`the program: ${this.#program.step(random, this.#now)}`)
    this.#wait(0)
  }

  #restart(): void {
    this.#note('stop and start')
    this.#harmony.stop()
    this.#drain()
    this.#connections.clear()
    this.#harmony.finish()
    this.#harmony.start(endpointOf(0))
  }

  #sleep(ms: number): void {
    this.#note(`slept ${ms}`)
    this.#now += ms
  }

  /** Advances time, and fires each timer when it is due. */
  #wait(ms: number): void {
    const end = this.#now + ms
    if (ms > 0) this.#input(undefined, `waited ${ms}`)
    this.#drain()
    for (let due = this.#harmony.pollTimeout(); due <= end; due = this.#harmony.pollTimeout()) {
      this.#now = Math.max(this.#now, due)
      this.#harmony.handleTimeout(this.#now)
      expect(this.#harmony.pollTimeout() > this.#now, `nothing more is due at ${this.#now}`)
      this.#drain()
    }
    this.#now = end
  }

  // Effects.

  #drain(): void {
    const harmony = this.#harmony
    for (let effect = harmony.pollEffect(); effect; effect = harmony.pollEffect()) this.#see(effect)
    expect(harmony.idle, 'nothing is left to do')
  }

  #see(effect: Effect): void {
    const id = 'connection' in effect ? effect.connection : 0
    switch (effect.type) {
      case 'dial':
        expect(id > 0 && !this.#connections.has(id), 'each dial has a number of its own')
        this.#connections.set(id, { id, endpoint: effect.endpoint, ...NEW })
        break

      case 'write': {
        // The messages or the connection may already be gone.
        const connection = this.#connections.get(id)
        if (connection?.up !== true || connection.stalled) break
        const mailbox = this.#harmony.mailbox(id)
        while (mailbox?.poll() !== undefined);
        // Nothing waits while the stream takes messages.
        if (mailbox !== undefined && id % 2 === 0) mailbox.attach(NO_WIRE)
        this.#harmony.handleWritten(id, this.#now)
        break
      }

      case 'close':
        expect(this.#connections.delete(id), 'who is closed is open')
        break

      case 'hold':
      case 'resume':
        expect(id < 0 || this.#connections.get(id)?.hasSpoken === true, 'who is held sends here')
        expect(this.#connections.has(id), 'who is held is open')
        break

      default:
        if ('peer' in effect) this.#grammar.hear(effect as PeerEvent)
    }
  }

  #check(): void {
    this.#checkIn = CHECK_EACH
    const { peers, connections, dials, arrivals } = this.#harmony.diagnostics(this.#now)
    expect(peers.length <= LIMITS.peersMax, 'peersMax')
    expect(arrivals <= LIMITS.arrivalsMax, 'arrivalsMax')
    // Strangers and peers that have said HELLO have the same number of dials.
    expect(dials <= 2 * LIMITS.dialsMax, 'dialsMax')
    expect(connections === this.#connections.size, 'connections are those that are open')
    for (const { groups } of peers) expect(groups.length <= LIMITS.peerGroupsMax, 'peerGroupsMax')
    const { present } = this.#grammar
    expect(this.#harmony.peerCount() === present.size, 'who is there has entered')
    for (const { uuid, groups } of this.#harmony.peers()) {
      const told = present.get(uuid)
      expect(told?.size === groups.length, 'groups are those that were told')
      for (const group of groups) expect(told?.has(group) === true, 'a group that was told')
    }
  }

  // Helpers.

  /** An open connection: accepted (-1), dialled (1) or any. */
  #pick(random: Random, sign: number): Connection | undefined {
    let found: Connection | undefined
    let count = 0
    for (const connection of this.#connections.values()) {
      if (connection.id * sign < 0) continue
      if (random.below(++count) === 0) found = connection
    }
    return found
  }

  #input(connection: Connection | undefined, line: string): void {
    this.#tally.inputs++
    if (connection?.up) this.#tally.ready++
    const uuid = connection?.peer?.uuid
    if (uuid !== undefined && this.#grammar.present.has(uuid)) this.#tally.entered++
    this.#note(line)
  }

  #note(line: string): void {
    this.#tally.note?.(`${this.#now}: ${line}`)
  }
}
