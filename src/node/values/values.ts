// The live values of a node and of its peers, in the channel `lyre/values`.
// Spec: values.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import type { Path } from '../../../protocol/base/plain-data.ts'
import { NEVER, shiftDeadline } from '../../../protocol/base/time.ts'
import type { KeyHolder } from '../../../protocol/devices/effective-rights.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { type OwnEntry, OwnValues, outlivesNode } from '../../../protocol/values/own-values.ts'
import type { PeerValue } from '../../../protocol/values/peer-values.ts'
import { PeerValues, type ValueChange } from '../../../protocol/values/peer-values.ts'
import { isMember } from '../../../protocol/values/private-groups.ts'
import {
  isWanted,
  mayBeWanted,
  PeerSubscriptions,
  subscriptionOfGroup,
} from '../../../protocol/values/subscriptions.ts'
import {
  decodeValue,
  encodeClock,
  encodeValueOrThrow,
  encodeValues,
  TIMED_REVISION,
  VALUE_KEY_BYTES_MAX,
} from '../../../protocol/values/values.ts'
import { fits, TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import { createWarning } from '../../base/warn.ts'
import { UsageError } from '../../errors.ts'
import type { Clock, Timer } from '../../host/host.ts'
import type { Channel } from '../channels/channel.ts'
import { SlowPeers } from '../channels/slow-peers.ts'
import type { LyreEvent, ValueEvent } from '../events/events.ts'
import type { ElapsedTime } from '../sleep-watch.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'
import { OwnSubscriptions, type SubscriptionsNode } from './own-subscriptions.ts'

/** A call of set(). */
export interface OwnChange {
  readonly key: string
  /** Undefined if the value is deleted. */
  readonly data: Uint8Array | undefined
  readonly ageMs: number
}

/** Who gets a value, and for how long. */
export interface ValueOptions {
  /** Only peers in this group get the value, also if they join it later. Default: all peers. */
  readonly group?: string | undefined
  /**
   * How long others keep the value after this node is gone, in milliseconds, up to 7 days.
   * Default: 0.
   */
  readonly keepMs?: number | undefined
  /**
   * How old the value is already, in milliseconds, if it was measured earlier or elsewhere.
   * Default: 0.
   */
  readonly ageMs?: number | undefined
}

/** A live value of this node. */
export interface OwnValue {
  readonly key: string
  readonly value: unknown
  readonly ageMs: number
  readonly group: string | undefined
  readonly keepMs: number
}

/** The samples of the metrics of live values. */
type ValueSamples = Record<
  'lyre_values' | 'lyre_value_changes_total',
  { readonly labels: Record<string, string>; readonly value: number }[]
>

/** A peer, or the node itself. */
interface Actor {
  readonly device?: KeyHolder
}

/** The part of the class `Rights` that values use. */
interface ValueRights {
  readonly hasDevices: boolean
  allows(actor: Actor, right: 'join', name: string): boolean
  refusal(actor: Actor, right: 'set', key: string): string | undefined
  nameOf(actor: Actor, name: string): string
}

/** What the values need of their node. */
export interface ValuesNode extends SubscriptionsNode {
  readonly clock: Clock
  /** Values also age while the machine sleeps. */
  readonly time: ElapsedTime
  readonly messageBytesMax: number
  /** The option `want`. */
  readonly subscriptions: readonly string[]
  readonly rights: ValueRights
  /** The node, as the rights know it. */
  readonly self: Actor
  channel(name: string, revision: number): Channel
  /** The revision of the channel that a peer reads. */
  revisionOf(uuid: Uuid): number
  /** The last message to this peer has a value of the program. */
  trackSend(uuid: Uuid, kind: 'value' | 'kept'): void
  /** All groups that peers are in, also those that the application does not see. */
  peerGroups(): string[]
  members(group: string): Peer[]
  peer(uuid: Uuid): Peer | undefined
  /** Passes an event to the application. */
  emit(event: ValueEvent): void
  /** Passes a call of set() to the parts of Lyre that follow them. */
  emitOwn(change: OwnChange): void
  /** Emits a warning in a later turn. */
  warn(warning: WarningEvent): void
  /** Counts something that was ignored. */
  count(reason: string): void
  addMetrics(source: () => ValueSamples): () => void
}

/** The overhead of a message: the header of a WHISPER and the channel prefix. */
const HEADER_BYTES_MAX = 512
/** The channel of live values. */
export const VALUES_CHANNEL = 'lyre/values'
/** The beginning of the keys of Lyre's libraries. */
export const LIBRARY_PREFIX = 'lyre/'
export function isOfProgram(key: string): boolean {
  return !key.startsWith(LIBRARY_PREFIX)
}
/** Seven days. */
const KEEP_MAX_MS = 604_800_000
/** A reader's allowance for drift, by which ages are too small, reaches 1.8 s in this time. */
const CLOCK_INTERVAL_MS = 1_800_000

/** All live values that a node has and knows. */
export class Values {
  /** Whether any peer has ever opened the channel. */
  hasMetPeer = false
  readonly #node: ValuesNode
  readonly #channel: Channel
  readonly #own: OwnValues
  readonly #theirs = new PeerValues((owner, key) => this.#allows(owner, key))
  readonly #timer: Timer
  readonly #ownSubscriptions: OwnSubscriptions
  readonly #peerSubscriptions = new PeerSubscriptions()
  /**
   * The subscriptions whose values the application sees. Copied from #ownSubscriptions a turn
   * later, so that want() emits no event.
   */
  #shown: readonly string[]
  readonly #showTimer: Timer
  /** Undefined until a peer has been sent a value of the program. */
  #clockTimer: Timer | undefined
  /** Peers with a long send queue. Changes for them are coalesced, and sent at the next turn. */
  readonly #slowPeers: SlowPeers
  readonly #unseenListeners = new Set<(change: ValueChange) => void>()
  readonly #changeCounts = { in: 0, out: 0 }
  #hasWarned = false

  /**
   * Opens the channel.
   * @throws UsageError if the node is in too many groups.
   */
  constructor(node: ValuesNode) {
    this.#node = node
    const isIn = (uuid: Uuid, group: string) => isMember(node.peer(uuid), group)
    const subscriptionsOf = (uuid: Uuid) => this.#peerSubscriptions.of(uuid)
    this.#own = new OwnValues(isIn, node.messageBytesMax - HEADER_BYTES_MAX, subscriptionsOf)

    this.#timer = node.clock.timer(() =>
      this.#forget(this.#theirs.handleTimeout(this.#node.time.withSleep())),
    )
    this.#showTimer = node.clock.timer(() => this.#show())

    // Subscribe before the channel opens, or peers would send all their values (values.md 4.2).
    this.#ownSubscriptions = new OwnSubscriptions(node, node.subscriptions)
    this.#shown = this.#ownSubscriptions.list()
    this.#channel = node.channel(VALUES_CHANNEL, TIMED_REVISION)
    this.#slowPeers = new SlowPeers(this.#channel.takeTurns(), (uuid) => this.#write(uuid))

    for (const group of node.peerGroups()) {
      const subscription = subscriptionOfGroup(group)
      if (subscription === undefined) continue
      for (const { uuid } of node.members(group)) this.#peerSubscriptions.add(uuid, subscription)
    }

    this.#channel.on('enter', ({ peer }) => this.#enter(peer))
    this.#channel.on('exit', ({ peer }) => {
      this.#own.handleExit(peer.uuid)
      this.#forget(this.#theirs.handleExit(peer, this.#node.time.withSleep()))
    })
    this.#channel.on('message', ({ peer, content }) => this.#read(peer, content))

    node.addMetrics(() => this.#samples())
    for (const peer of this.#channel.peers()) this.#enter(peer)
  }

  /** @throws UsageError if an argument is wrong or a limit is exceeded. */
  set(
    key: string,
    value: unknown,
    { group, keepMs = 0, ageMs = 0 }: ValueOptions,
    dates?: Path[],
  ): void {
    if (typeof key !== 'string' || key === '' || !fits(key, VALUE_KEY_BYTES_MAX)) {
      throw new UsageError(
        `the key of a value is a string of 1 to ${VALUE_KEY_BYTES_MAX} bytes of UTF-8`,
      )
    }
    if (
      group !== undefined &&
      (typeof group !== 'string' || group === '' || !fits(group, TEXT_BYTES_MAX))
    ) {
      throw new UsageError(`a group is a string of 1 to ${TEXT_BYTES_MAX} bytes of UTF-8`)
    }
    if (!(keepMs >= 0 && keepMs <= KEEP_MAX_MS)) {
      throw new UsageError(
        `keepMs has to be from 0 to ${KEEP_MAX_MS} (7 days), not ${String(keepMs)}`,
      )
    }
    if (!Number.isFinite(ageMs) || ageMs < 0) {
      throw new UsageError(`ageMs has to be a number from 0, not ${String(ageMs)}`)
    }

    const data = value === undefined ? undefined : encodeOwnValue(key, value, dates)
    const terms = { group, keepMs: Math.round(keepMs), at: this.#node.time.withSleep() - ageMs }
    if (data !== undefined) this.#store(key, { data, ...terms })
    else if (isOfProgram(key)) this.#own.delete(key, terms)
    else this.#own.set(key, undefined)

    this.#changeCounts.out++
    this.#node.emitOwn({ key, data, ageMs })
    this.#writeAll()
  }

  /** @throws UsageError if a limit is exceeded. */
  #store(key: string, value: Parameters<OwnValues['set']>[1]): void {
    const exceeded = this.#own.set(key, value)
    if (exceeded?.limit === 'count') {
      throw new UsageError(
        `a node can have ${exceeded.max} values: take one back with set(key, undefined)`,
      )
    }
    if (exceeded !== undefined) {
      throw new UsageError(
        `the value of ${key} is too large: all values of a node together can have ${exceeded.max} bytes`,
      )
    }
    this.#maySet(this.#node.self, key)
  }

  /** The values of this node, and which peers have been sent them. */
  get outgoing(): Pick<OwnValues, 'entries' | 'isShared' | 'isOwed' | 'holdersOf'> {
    return this.#own
  }

  /** False for a peer that gets all values only by default, and may read none (values.md 4.8). */
  isReader(uuid: Uuid): boolean {
    return this.#peerSubscriptions.of(uuid) !== undefined
  }

  own(): OwnValue[] {
    const now = this.#node.time.withSleep()
    return this.#own.list().map(({ key, data, group, keepMs, at }) => {
      return { key, value: decodeValue(data), ageMs: Math.round(now - at), group, keepMs }
    })
  }

  list(key: string | undefined): PeerValue[] {
    // Libraries may read their keys without a subscription, so only the program's keys cause the
    // warning.
    const isOfProgram = typeof key === 'string' && !key.startsWith(LIBRARY_PREFIX)
    if (isOfProgram && !this.#hasWarned && !mayBeWanted(this.#ownSubscriptions.list(), key)) {
      this.#hasWarned = true
      const text = `values('${key}') is always empty, because this node does not want that key: add it to the option want, or call want()`
      this.#node.warn(createWarning('value-unwanted', text))
    }
    const known = this.#theirs.list(key, this.#node.time.withSleep())
    return known.filter((value) => isWanted(this.#shown, value.key))
  }

  /**
   * @returns a function that withdraws the subscriptions.
   * @throws UsageError if a limit is exceeded.
   */
  want(subscriptions: readonly string[]): () => void {
    const withdraw = this.#ownSubscriptions.add(subscriptions)
    const showSoon = () => this.#showTimer.set(this.#node.clock.now())
    showSoon()
    return () => {
      withdraw()
      showSoon()
    }
  }

  /** See the exported function wantUnseen(). */
  wantUnseen(
    subscriptions: readonly string[],
    listener: (change: ValueChange) => void,
  ): () => void {
    const withdraw = this.#ownSubscriptions.add(subscriptions, { isSeen: false })
    const hear = (change: ValueChange) => isWanted(subscriptions, change.key) && listener(change)
    this.#unseenListeners.add(hear)
    for (const { isOld, ...known } of this.#theirs.list(undefined, this.#node.time.withSleep())) {
      if (!isOld) hear({ ...known, previous: undefined })
    }
    return () => {
      withdraw()
      this.#unseenListeners.delete(hear)
    }
  }

  /**
   * Handles any event of the node, including those about groups that the application does not see.
   */
  handleEvent(event: LyreEvent): void {
    if (event.type === 'join' || event.type === 'leave') {
      const { uuid } = event.peer
      const subscription = subscriptionOfGroup(event.group)
      if (subscription === undefined) this.#own.handleGroup(uuid, event.group)
      else {
        if (event.type === 'join') this.#peerSubscriptions.add(uuid, subscription)
        else this.#peerSubscriptions.remove(uuid, subscription)
        this.#own.handleSubscriptions(uuid)
      }
      if (this.#own.isPending(uuid)) this.#send(uuid)
    } else if (event.type === 'exit') this.#peerSubscriptions.handleExit(event.peer.uuid)
    // Raise the problem again, because it expires after a minute, and a new peer such as
    // `lyre status` has to see it.
    else if (event.type === 'enter' && this.#node.rights.hasDevices) this.#checkOwn()
  }

  /** The node has left the network, and forgets the kept values too. */
  handleStop(): void {
    this.#clockTimer?.set(NEVER)
    this.#clockTimer = undefined
    this.#forget(this.#theirs.clear())
  }

  /** The list of devices has changed. */
  reconsider(): void {
    this.#checkOwn()
    this.#notify(this.#theirs.reconsider(this.#node.time.withSleep()))
  }

  /**
   * Warns of each own value that this node lacks the right to set. Peers still receive it, and show
   * it once a rule allows it.
   */
  #checkOwn(): void {
    for (const { key } of this.#own.list()) this.#maySet(this.#node.self, key)
  }

  /** Whether a peer has the right to set this key (values.md 6.1 and 6.2). */
  #allows(owner: Peer, key: string): boolean {
    const { rights } = this.#node
    if (!rights.hasDevices) return true
    const actor = this.#node.peer(owner.uuid) ?? owner
    const isMember = rights.allows(actor, 'join', '')
    return isMember && rights.nameOf(actor, owner.name) === owner.name && this.#maySet(actor, key)
  }

  #maySet(actor: Actor, key: string): boolean {
    return key.startsWith(LIBRARY_PREFIX) || !this.#node.rights.refusal(actor, 'set', key)
  }

  /**
   * Emits events for the values that a new subscription shows, and for those that a withdrawn one
   * hides (values.md 4.6).
   */
  #show(): void {
    const before = this.#shown
    const after = this.#ownSubscriptions.list()
    if (
      before.length === after.length &&
      before.every((subscription) => after.includes(subscription))
    )
      return
    this.#shown = after
    const changes: ValueChange[] = []
    for (const { isOld: _, ...known } of this.#theirs.list(
      undefined,
      this.#node.time.withSleep(),
    )) {
      const isShown = isWanted(after, known.key)
      if (isShown === isWanted(before, known.key)) continue
      if (isShown) changes.push({ ...known, previous: undefined })
      else changes.push({ ...known, value: undefined, previous: known.value, ageMs: 0 })
    }
    this.#emit(changes)
  }

  /** Ignores backpressure, because all values together are small. */
  sendLast(): void {
    for (const uuid of this.#own.pending) this.#send(uuid)
  }

  #samples(): ValueSamples {
    const counts = { own: this.#own.list().length, ...this.#theirs.counts() }
    return {
      lyre_values: Object.entries(counts).map(([owner, value]) => ({ labels: { owner }, value })),
      lyre_value_changes_total: Object.entries(this.#changeCounts).map(([direction, value]) => ({
        labels: { direction },
        value,
      })),
    }
  }

  /**
   * Sends all values to a new peer, ignoring backpressure: once the peer has read our queue, it
   * assumes that it has them all.
   */
  #enter({ uuid }: Peer): void {
    this.hasMetPeer = true
    this.#own.handleEnter(uuid)
    this.#send(uuid)
  }

  #read(peer: Peer, content: readonly Uint8Array[]): void {
    const { refusedCount } = this.#theirs
    try {
      const changes = this.#theirs.handleMessage(peer, content, this.#node.time.withSleep())
      if (this.#theirs.refusedCount > refusedCount) this.#node.count('values-limit')
      this.#notify(changes)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.#node.count('values-refused')
    }
  }

  #writeAll(): void {
    for (const uuid of this.#own.pending) this.#write(uuid)
  }

  #write(uuid: Uuid): void {
    if (!this.#slowPeers.mustWait(uuid)) this.#send(uuid)
  }

  #send(uuid: Uuid): void {
    const tracked = this.#own.pendingFor(uuid).filter(isAwaitedByStop)
    const isTimed = this.#node.revisionOf(uuid) >= TIMED_REVISION
    for (const message of this.#own.take(uuid, this.#node.time.withSleep(), {
      withScopes: true,
      isTimed,
    })) {
      this.#channel.send(uuid, message)
    }
    if (tracked.length === 0) return

    this.#node.trackSend(uuid, 'value')
    if (tracked.some(outlivesNode)) this.#node.trackSend(uuid, 'kept')
    if (this.#clockTimer === undefined) this.#planClock()
  }

  #planClock(): void {
    const { clock } = this.#node
    this.#clockTimer ??= clock.timer(() => {
      // Unlike a clock, this message changes nothing at a reader if it is late.
      this.#sendTime((sentAt) => encodeValues({ isAll: false, entries: [], sentAt }))
      this.#planClock()
    })
    this.#clockTimer.set(clock.now() + CLOCK_INTERVAL_MS)
  }

  /** The wall clock has jumped. `sleptMs` is 0 unless the machine has slept. */
  handleJump(sleptMs: number): void {
    if (sleptMs > 0) this.#forget([])
    else this.#node.clock.defer(() => this.#sendTime(encodeClock))
  }

  /** Sends our time to the peers that have values of the program (values.md 7.3). */
  #sendTime(encode: (now: number) => Uint8Array): void {
    for (const { uuid } of this.#channel.peers()) {
      if (this.#node.revisionOf(uuid) >= TIMED_REVISION && this.#own.keysAt(uuid).some(isOfProgram))
        this.#channel.send(uuid, encode(this.#node.time.withSleep()))
    }
  }

  /**
   * Emits the expired values of departed peers, and resets the expiry timer. Messages never move an
   * expiry earlier.
   */
  #forget(changes: readonly ValueChange[]): void {
    this.#timer.set(shiftDeadline(this.#theirs.pollTimeout(), -this.#node.time.sleptMs))
    this.#notify(changes)
  }

  #notify(changes: readonly ValueChange[]): void {
    for (const listener of this.#unseenListeners) changes.forEach(listener)
    this.#emit(changes.filter(({ key }) => isWanted(this.#shown, key)))
  }

  #emit(changes: readonly ValueChange[]): void {
    this.#changeCounts.in += changes.length
    for (const change of changes) this.#node.emit({ type: 'value', ...change })
  }
}

/** @throws UsageError that names what cannot be a value. */
export function encodeOwnValue(key: string, value: unknown, dates: Path[] | undefined): Uint8Array {
  try {
    return encodeValueOrThrow(value, dates)
  } catch (cause) {
    const rule = `the value of ${key} has to be a Uint8Array, or data that JSON can hold`
    throw new UsageError(`${rule}: ${(cause as Error | undefined)?.message}`, { cause })
  }
}

/** Peers forget a value without `keepMs` anyway, so a stop does not wait for its deletion. */
export function isAwaitedByStop(entry: OwnEntry): boolean {
  return isOfProgram(entry.key) && (entry.data !== undefined || entry.mayBeKept)
}
