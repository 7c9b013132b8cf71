/** Helpers for all tests of Harmony: one machine, its input, and its effects as lines of text. */

import type { Uuid } from '../../protocol/base/bytes.ts'
import { fromUtf8, utf8 } from '../../protocol/base/bytes.ts'
import type { ConnectionChange, Effect, PeerEvent, Trace } from '../../protocol/peers/effects.ts'
import { Harmony } from '../../protocol/peers/harmony.ts'
import {
  HARMONY_LIMITS,
  type HarmonyLimits,
  type HarmonyOptions,
} from '../../protocol/peers/options.ts'
import type { ConnectionId } from '../../protocol/peers/peer/connection-states.ts'
import type { Source } from '../../protocol/peers/peer/peer-record.ts'
import type { SessionToken } from '../../protocol/zmtp/session-mechanism.ts'
import type { Frames, Headers, Hello, ZreCommand, ZreMessage } from '../../protocol/zre/zre.ts'

/** Peers have numbers: number 1 is `p1`, at 10.0.0.1. This node is number 0. */
export function uuidOf(peer: number): Uuid {
  return peer.toString(16).padStart(4, '0').repeat(8)
}

export function endpointOf(peer: number): string {
  return `tcp://10.0.0.${peer}:49152`
}

export function helloOf(peer: number, hello: Partial<Hello> = {}): ZreCommand & { type: 'hello' } {
  const { groups = [] } = hello
  const told = { endpoint: endpointOf(peer), groups, status: groups.length, name: `p${peer}` }
  return { type: 'hello', ...told, headers: {}, ...hello }
}

/** A connection is up, and its other side does not name itself. */
export const UP: ConnectionChange & { type: 'up' } = {
  type: 'up',
  uuid: undefined,
  address: '',
  answers: true,
}

/** The headers of a node with an identity and this number of starts (harmony.md 9.1). */
export function identityOf(id: number, incarnation: number): Headers {
  return { 'X-LYRE-ID': uuidOf(id), 'X-LYRE-INCARNATION': String(incarnation) }
}

export function content(...texts: readonly string[]): Frames {
  return texts.map(utf8)
}

export type MachineOptions = {
  readonly node?: number
  readonly limits?: Partial<HarmonyLimits>
  readonly overflow?: HarmonyOptions['overflow']
  readonly headers?: Headers
  readonly identify?: HarmonyOptions['identify']
  readonly evasiveTimeoutMs?: number
  readonly silentTimeoutMs?: number
  readonly expiredTimeoutMs?: number
}

/** A Harmony with Zyre's timeouts, not started. */
export function harmonyOf({
  node = 0,
  limits,
  overflow = new Map(),
  headers = { 'X-NODE': String(node) },
  ...timeouts
}: MachineOptions = {}): Harmony {
  return new Harmony({
    uuid: uuidOf(node),
    name: `p${node}`,
    headers,
    overflow,
    evasiveTimeoutMs: 5_000,
    silentTimeoutMs: 6_000,
    expiredTimeoutMs: 30_000,
    ...timeouts,
    limits: { ...HARMONY_LIMITS, ...limits },
  })
}

/** The effects of a Harmony, with the written messages instead of the effect `write`. */
export type Deed =
  | Exclude<Effect, { type: 'write' }>
  | {
      readonly type: 'send'
      readonly connection: ConnectionId
      readonly command: ZreCommand
      readonly sequence: number
    }

/** All current effects. Nothing leaves over a `stalled` connection. */
export function deedsOf(
  harmony: Harmony,
  {
    now,
    stalled,
    tokens,
  }: {
    readonly now: number
    readonly stalled?: ReadonlySet<ConnectionId>
    /**
     * Connections whose messages are kept, as a mesh does for peers that can continue a contact.
     */
    readonly tokens?: ReadonlyMap<ConnectionId, SessionToken>
  },
): Deed[] {
  const deeds: Deed[] = []
  for (let effect = harmony.pollEffect(); effect; effect = harmony.pollEffect()) {
    if (effect.type !== 'write') {
      deeds.push(effect)
    } else if (!stalled?.has(effect.connection)) {
      const { connection } = effect
      const mailbox = harmony.mailbox(connection)
      const token = tokens?.get(connection)
      if (mailbox !== undefined && token !== undefined)
        mailbox.resendable ??= { token, confirmed: 0 }
      for (let command = mailbox?.poll(); mailbox && command; command = mailbox.poll()) {
        deeds.push({ type: 'send', connection, command, sequence: mailbox.sequence })
      }
      harmony.handleWritten(connection, now)
    }
  }
  return deeds
}

/**
 * An effect as one line: `dial 1 tcp://10.0.0.1:49152`, `send 1 hello 1`, `close -1`,
 * `join p1 CHAT`.
 */
export function line(effect: Deed): string {
  switch (effect.type) {
    case 'dial':
      return `dial ${effect.connection} ${effect.endpoint}${continues(effect)}`
    case 'send':
      return `send ${effect.connection} ${command(effect.command)} ${effect.sequence}`
    case 'seed':
      return `seed ${effect.endpoint} ${effect.uuid?.slice(0, 4) ?? effect.reason}`
    case 'trace':
      return `trace ${effect.trace.type}`
    case 'check-waits':
    case 'stuck':
    case 'unsent-calls':
      return effect.type
    default:
      return isEvent(effect) ? event(effect) : `${effect.type} ${effect.connection}`
  }
}

/** Whether the application gets this event, because it is about a peer and not a connection. */
export function isEvent(effect: Deed): effect is PeerEvent {
  return 'peer' in effect
}

function continues({ continues }: Effect & { type: 'dial' }): string {
  return continues === undefined ? '' : ' again'
}

function command(given: ZreCommand): string {
  if ('group' in given) return `${given.type} ${given.group}`
  return given.type
}

function event(given: PeerEvent): string {
  const words = [given.type, given.peer.name]
  if ('cause' in given) words.push(given.cause)
  if ('lost' in given && given.lost > 0) words.push(`lost ${given.lost}`)
  if ('group' in given) words.push(given.group)
  if ('content' in given) words.push(...given.content.map(fromUtf8))
  return words.join(' ')
}

/**
 * A started Harmony with its own time. Its methods return effects as lines, without traces and
 * measurements.
 */
export class Machine {
  now = 0
  readonly harmony: Harmony
  readonly traces: Trace[] = []
  /** Connections whose other side does not read. */
  readonly stalled = new Set<ConnectionId>()
  readonly tokens = new Map<ConnectionId, SessionToken>()
  /** The sequence of the last message over each accepted connection. */
  readonly #sequences = new Map<ConnectionId, number>()

  constructor(options: MachineOptions = {}) {
    this.harmony = harmonyOf(options)
    this.harmony.start(endpointOf(options.node ?? 0))
  }

  effects(): Deed[] {
    const effects = deedsOf(this.harmony, this)
    for (const effect of effects) if (effect.type === 'trace') this.traces.push(effect.trace)
    return effects
  }

  lines(): string[] {
    return this.effects()
      .filter(({ type }) => type !== 'trace' && type !== 'zmtp-ping')
      .map(line)
  }

  events(): string[] {
    return this.effects().filter(isEvent).map(line)
  }

  /** Advances time to an instant, and fires each timer when it is due. */
  at(now: number): string[] {
    const lines = this.lines()
    for (let due = this.harmony.pollTimeout(); due <= now; due = this.harmony.pollTimeout()) {
      this.now = Math.max(this.now, due)
      this.harmony.handleTimeout(this.now)
      if (this.harmony.pollTimeout() <= this.now) throw new Error(`busy at ${this.now}`)
      lines.push(...this.lines())
    }
    this.now = now
    return lines
  }

  /** Fires the timers that are due now. */
  settle(): string[] {
    return this.at(this.now)
  }

  discover(peer: number, endpoint = endpointOf(peer), source: Source = 'beacon'): string[] {
    this.harmony.handleDiscovered({ uuid: uuidOf(peer), endpoint, source }, this.now)
    return this.settle()
  }

  seed(endpoint: string): string[] {
    this.harmony.handleSeed(endpoint, this.now)
    return this.settle()
  }

  link(connection: ConnectionId, change: ConnectionChange): string[] {
    this.harmony.handleConnection(connection, change, this.now)
    return this.settle()
  }

  up(
    connection: ConnectionId,
    uuid?: Uuid,
    {
      address = '10.0.0.9',
      answers = true,
      session,
    }: Partial<ConnectionChange & { type: 'up' }> = {},
  ): string[] {
    this.#sequences.delete(connection)
    return this.link(connection, { type: 'up', uuid, address, answers, session })
  }

  /** The peer answers our PING of ZMTP. */
  pong(connection: ConnectionId): string[] {
    return this.link(connection, { type: 'pong', roundTripMs: 0 })
  }

  lost(connection: ConnectionId): string[] {
    return this.link(connection, { type: 'lost', reason: 'closed', isClosed: true })
  }

  /** A message of a peer, with the next sequence by default. */
  say(connection: ConnectionId, message: ZreCommand | ZreMessage, sequence?: number): string[] {
    const next = sequence ?? ((this.#sequences.get(connection) ?? 0) + 1) % 65_536
    this.#sequences.set(connection, next)
    this.harmony.handleMessage(connection, { ...message, sequence: next }, this.now)
    return this.settle()
  }

  /** A connection of a peer is accepted, and says HELLO. */
  greet(connection: ConnectionId, peer: number, hello: Partial<Hello> = {}): string[] {
    const lines = this.up(connection, uuidOf(peer), { address: `10.0.0.${peer}` })
    return [...lines, ...this.say(connection, helloOf(peer, hello))]
  }

  /** Peer `n` is discovered, reached over connection n, and says HELLO over connection -n. */
  enter(peer: number, hello: Partial<Hello> = {}): string[] {
    const lines = this.discover(peer)
    lines.push(...this.up(peer), ...this.greet(-peer, peer, hello))
    return lines
  }

  /** Peer `n` enters in the same way, and is a Lyre node, which can resume its session. */
  enterLyre(peer: number, hello: Partial<Hello> = {}): string[] {
    const token = `token ${peer}`
    const session = { continues: false, told: 0, read: 0, token }
    const lines = this.discover(peer)
    this.tokens.set(peer, token)
    lines.push(...this.up(peer, uuidOf(peer), { session }))
    lines.push(...this.up(-peer, uuidOf(peer), { address: `10.0.0.${peer}`, session }))
    return [...lines, ...this.say(-peer, helloOf(peer, hello))]
  }

  /**
   * A connection resumes the session with peer `n`.
   * @param told how many messages this node said that it has, `read` how many of ours the peer has.
   */
  continue(
    connection: ConnectionId,
    peer: number,
    { told = 1, read = 1, address = `10.0.0.${peer}` } = {},
  ): string[] {
    return this.up(connection, uuidOf(peer), {
      address,
      session: { continues: true, told, read },
    })
  }

  join(group: string): string[] {
    this.harmony.join(group, this.now)
    return this.settle()
  }

  leave(group: string): string[] {
    this.harmony.leave(group, this.now)
    return this.settle()
  }

  whisper(peer: number, ...texts: readonly string[]): number {
    return this.harmony.whisper(uuidOf(peer), content(...texts), this.now)
  }

  shout(group: string, ...texts: readonly string[]): number {
    return this.harmony.shout(group, content(...texts), this.now)
  }

  /** Whether the program has to wait for a peer, or else for a group, or else for any peer. */
  mustWait(uuid?: Uuid, group?: string, everyMember?: boolean): boolean {
    return this.harmony.flow.waitReason({ uuid, group, everyMember }, this.now) !== undefined
  }

  diagnostics() {
    return this.harmony.diagnostics(this.now)
  }

  count(counter: string): number {
    return this.diagnostics().counters[counter] ?? 0
  }
}
