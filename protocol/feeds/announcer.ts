// Schedules HAVE (logs) and DONE (acknowledgements) messages. Updates between writers and readers are sent at once. The rest shares one rate
// limit, and a keeper does not relay ("carry") an acknowledgement to the reader's audience: the peers that get it from the reader directly.
// Spec: feeds.md.

import type { Uuid } from '../base/bytes.ts'
import { NEVER } from '../base/time.ts'
import {
  type Ack,
  AUDIENCE_MAX,
  type Done,
  HAVE_LOGS_MAX,
  type Have,
  type HeldLog,
} from './feeds.ts'
import { tipOf, weightOf } from './history.ts'

/** Peers are served in turns. This is the pause after a turn, and each item sent adds ITEM_MS to it. */
export const TURN_MS = 100
const ITEM_MS = 0.25
/** Limits the size of the acknowledgements in one turn, so that they do not hold up log announcements. */
const TURN_WEIGHT = 512

/** What an announcer needs of its node. */
export interface AnnouncerOptions {
  readonly logs: () => readonly HeldLog[]
  /** The acknowledgements of this node's reader. */
  readonly own: () => Iterable<Ack>
  /** The acknowledgements of other readers that this node relays. */
  readonly carried: () => Iterable<Ack>
  /** See `Puller.roleOf()`. */
  readonly roleOf: (peer: Uuid, origin: string) => 'writer' | 'holder' | undefined
  /** False while there is backpressure from the peer. */
  readonly isFree: (peer: Uuid) => boolean
  readonly send: (peer: Uuid, message: Have | Done) => void
}

interface Listener {
  /** The logs as the peer knows them. Undefined unless it pulls. */
  told: Map<string, HeldLog> | undefined
  /** Whether it waits for its first HAVE. */
  isNew: boolean
  sent: WeakSet<Ack>
  /** The audience of this node as the peer knows it. */
  toldAudience: readonly Uuid[]
  /** Whether a node of `toldAudience` has left. The peer needs the new audience, or it would not relay acknowledgements to that node. */
  isMisled: boolean
}

/** Tracks what each peer has been sent, and sends it the changes. */
export class Announcer {
  readonly #options: AnnouncerOptions
  readonly #listeners = new Map<Uuid, Listener>()
  /** Round-robin queue of the peers that may have updates pending. */
  readonly #line = new Set<Uuid>()
  /** For each reader, the peers to which it says it sends its acknowledgements directly. */
  readonly #audiences = new Map<Uuid, ReadonlySet<Uuid>>()
  /** Maps an acknowledgement to its reader, if that peer sent it directly. */
  readonly #readers = new WeakMap<Ack, Uuid>()
  /** The cached audience of this node. A HELLO or an exit invalidates it. */
  #audience: readonly Uuid[] | undefined
  #turnAt = 0

  constructor(options: AnnouncerOptions) {
    this.#options = options
  }

  /** Each HELLO of a puller gets all logs (feeds.md 3.1). */
  handleHello(peer: Uuid, isPuller: boolean): void {
    const known = this.#listeners.get(peer)
    const told = isPuller ? (known?.told ?? new Map<string, HeldLog>()) : undefined
    const before = known ?? { sent: new WeakSet<Ack>(), toldAudience: [], isMisled: false }
    this.#listeners.set(peer, { ...before, told, isNew: isPuller })
    this.#audience = undefined
    if (!isPuller) this.#endAudience(peer)
  }

  /** The peer may have ignored acknowledgements, and gets all of them again. */
  repeatAcks(peer: Uuid): void {
    const listener = this.#listeners.get(peer)
    if (listener !== undefined) listener.sent = new WeakSet()
  }

  /** Call this before the acknowledgement is among those that this node carries. */
  handleDone(peer: Uuid, { ack, isCarried, audience }: Done): void {
    this.#listeners.get(peer)?.sent.add(ack)
    if (!isCarried) this.#readers.set(ack, peer)
    if (audience === undefined || this.#listeners.get(peer)?.told === undefined) return
    this.#endAudience(peer)
    this.#audiences.set(peer, new Set(audience))
  }

  handleExit(peer: Uuid): void {
    this.#listeners.delete(peer)
    this.#line.delete(peer)
    this.#audience = undefined
    this.#endAudience(peer)
    for (const [other, listener] of this.#listeners) {
      listener.isMisled ||= listener.toldAudience.includes(peer)
      if (listener.isMisled) this.#line.add(other)
    }
  }

  /** Announces changes of own logs. @param peers those that may need an update. */
  tellLogs(peers: Iterable<Uuid> = this.#listeners.keys()): void {
    let logs: readonly HeldLog[] | undefined
    for (const peer of peers) {
      const listener = this.#listeners.get(peer)
      if (listener?.told === undefined || !this.#options.isFree(peer)) continue
      logs ??= this.#options.logs()
      this.#have(peer, listener, logs, (log, known) => log.isOwn && !isAlike(log, known))
      if (logs.some(({ isOwn }) => !isOwn)) this.#line.add(peer)
    }
  }

  /** Sends a peer all that has changed in one log, before an answer that ends below its tip. */
  tellLog(peer: Uuid, id: string): void {
    const listener = this.#listeners.get(peer)
    if (listener?.told === undefined) return
    const isNews = (log: HeldLog, known: HeldLog | undefined) =>
      log.id === id && !isSame(log, known)
    this.#have(peer, listener, this.#options.logs(), isNews)
  }

  /** Sends own acknowledgements to their writers. @param isLast true to send to the other holders too, ignoring rate limit and backpressure. */
  tellAcks(peers: Iterable<Uuid> = this.#listeners.keys(), isLast = false): void {
    for (const peer of peers) {
      const listener = this.#listeners.get(peer)
      if (listener === undefined || !(isLast || this.#options.isFree(peer))) continue
      for (const ack of this.#options.own()) {
        const role = listener.sent.has(ack) ? undefined : this.#role(peer, ack)
        if (role === 'writer' || (role && isLast)) this.#done(peer, listener, ack, false)
      }
      this.#line.add(peer)
    }
  }

  /** Serves the next peer in the queue (feeds.md 6.2). A peer under backpressure is skipped until a later call queues it again. */
  handleTimeout(now: number): void {
    for (const peer of this.#line) {
      if (now < this.#turnAt) return
      this.#line.delete(peer)
      if (!this.#options.isFree(peer)) continue
      const weight = this.#turn(peer, this.#listeners.get(peer) as Listener)
      if (weight > 0) this.#turnAt = now + TURN_MS + weight * ITEM_MS
    }
  }

  pollTimeout(): number {
    return this.#line.size > 0 ? this.#turnAt : NEVER
  }

  /** @returns how many items were sent. */
  #turn(peer: Uuid, listener: Listener): number {
    const isNews = (log: HeldLog, known: HeldLog | undefined) => !log.isOwn && !isSame(log, known)
    const logs = this.#have(peer, listener, this.#options.logs(), isNews)
    let weight = 0
    for (const isCarried of [false, true]) {
      for (const ack of isCarried ? this.#options.carried() : this.#options.own()) {
        const isKnown = isCarried
          ? listener.sent.has(ack) || this.#getsElsewhere(peer, ack)
          : listener.sent.has(ack) && !listener.isMisled
        if (isKnown || this.#role(peer, ack) === undefined) continue
        if (weight >= TURN_WEIGHT) {
          this.#line.add(peer)
          return logs + weight
        }
        this.#done(peer, listener, ack, isCarried)
        weight += 4 + weightOf(ack.branchPositions)
      }
    }
    return logs + weight
  }

  /** Whether the reader of an acknowledgement sends it to the peer itself (feeds.md 6.3). */
  #getsElsewhere(peer: Uuid, ack: Ack): boolean {
    const reader = this.#readers.get(ack)
    return reader !== undefined && this.#audiences.get(reader)?.has(peer) === true
  }

  /** Drops a reader's audience and queues all peers, because some may have missed its acknowledgements. */
  #endAudience(reader: Uuid): void {
    if (!this.#audiences.delete(reader)) return
    for (const peer of this.#listeners.keys()) this.#line.add(peer)
  }

  /** The audience of this node, unless the peer knows it or cannot be a keeper. */
  #audienceFor(listener: Listener): readonly Uuid[] | undefined {
    this.#audience ??= [...this.#listeners.keys()].slice(0, AUDIENCE_MAX)
    listener.isMisled = false
    if (listener.told === undefined || listener.toldAudience === this.#audience) return undefined
    listener.toldAudience = this.#audience
    return this.#audience
  }

  #role(peer: Uuid, { origin }: Ack): 'writer' | 'holder' | undefined {
    return this.#options.roleOf(peer, origin)
  }

  #done(peer: Uuid, listener: Listener, ack: Ack, isCarried: boolean): void {
    listener.sent.add(ack)
    const audience = isCarried ? undefined : this.#audienceFor(listener)
    this.#options.send(peer, { type: 'done', isCarried, ack, audience })
  }

  /** @returns how many items were sent. */
  #have(
    peer: Uuid,
    listener: Listener,
    all: readonly HeldLog[],
    isNews: (log: HeldLog, known: HeldLog | undefined) => boolean,
  ): number {
    const { told, isNew } = listener
    if (told === undefined) return 0
    listener.isNew = false
    const logs = all.filter((log) => isNew || isNews(log, told.get(log.id)))
    const ids = new Set(all.map(({ id }) => id))
    const removed = [...told.keys()].filter((id) => !ids.has(id))
    for (const id of removed) told.delete(id)
    for (const log of logs) told.set(log.id, log)
    for (let start = 0; start < Math.max(logs.length, removed.length); start += HAVE_LOGS_MAX) {
      const end = start + HAVE_LOGS_MAX
      const have = { logs: logs.slice(start, end), removed: removed.slice(start, end) }
      this.#options.send(peer, { type: 'have', ...have })
    }
    return logs.reduce((sum, { marks }) => sum + 4 + marks.length, removed.length)
  }
}

/** Whether a log is unchanged except for its tip. Pullers learn a writer's tip from its batches. */
function isAlike(log: HeldLog, known: HeldLog | undefined): boolean {
  const shapeOf = ({ marks, ranges, deleted, lost }: HeldLog) =>
    JSON.stringify([marks.at(-1)?.epoch, ranges.map(({ first }) => first), deleted, lost])
  return known !== undefined && shapeOf(log) === shapeOf(known)
}

function isSame(log: HeldLog, known: HeldLog | undefined): boolean {
  if (log === known) return true
  const endOf = ({ marks, ranges }: HeldLog) => `${tipOf(marks)} ${ranges.at(-1)?.last}`
  return isAlike(log, known) && endOf(log) === endOf(known as HeldLog)
}
