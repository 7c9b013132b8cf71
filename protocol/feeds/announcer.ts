// Schedules HAVE (logs) and DONE (acknowledgements) messages. Updates between writers and readers
// are sent at once. The rest shares one rate limit, and a keeper does not relay an acknowledgement
// to the reader's audience: the peers that get it from the reader directly.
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
import { tipOf, weightOf } from './history-comparison.ts'

/**
 * Peers are served round-robin. This is the pause after each peer, and each item sent adds ITEM_MS
 * to it.
 */
export const SEND_PAUSE_MS = 100
const ITEM_MS = 0.25
/**
 * Limits the size of the acknowledgements sent to a peer at a time, so that they do not hold up log
 * announcements.
 */
const SEND_WEIGHT_MAX = 512

/** Beyond this many changes, as for a peer under backpressure, everything is compared. */
const CHANGED_MAX = 1_024

/**
 * The keys at which a peer may lack something, so that the work for one entry does not grow with
 * the number of writers. Undefined stands for all.
 */
type Changed = Set<string> | undefined

/** What an announcer needs of its node. */
export interface AnnouncerOptions {
  /** The own logs and the copies with these ids. Without ids, all logs. */
  readonly logs: (ids: Changed) => readonly HeldLog[]
  /** The acknowledgements of this node's reader, for these origins or for all. */
  readonly own: (origins: Changed) => Iterable<Ack>
  /** The same for the other readers, whose acknowledgements this node relays. */
  readonly relayed: (origins: Changed) => Iterable<Ack>
  /** See `FetchScheduler.roleOf()`. */
  readonly roleOf: (peer: Uuid, origin: string) => 'writer' | 'holder' | undefined
  /** False while there is backpressure from the peer. */
  readonly isFree: (peer: Uuid) => boolean
  readonly send: (peer: Uuid, message: Have | Done) => void
}

interface PeerRecord {
  /**
   * The logs as last announced to the peer. Undefined unless the peer fetches entries (is a reader
   * or keeper).
   */
  announcedLogs: Map<string, HeldLog> | undefined
  /** Whether the peer is still waiting for its first HAVE. */
  isNew: boolean
  changedLogs: Changed
  /** The origins of the acknowledgements that the peer may lack. */
  changedOrigins: Changed
  sent: WeakSet<Ack>
  /** The audience of this node as the peer knows it. */
  announcedAudience: readonly Uuid[]
  /**
   * Whether a node of `announcedAudience` has left. The peer needs the new audience, or it would
   * not relay acknowledgements to that node.
   */
  isAudienceStale: boolean
}

/** Tracks what each peer has been sent, and sends it the changes. */
export class Announcer {
  readonly #options: AnnouncerOptions
  readonly #peers = new Map<Uuid, PeerRecord>()
  /** Round-robin queue of the peers that may have updates pending. */
  readonly #queue = new Set<Uuid>()
  /** For each reader, the peers to which it says it sends its acknowledgements directly. */
  readonly #audiences = new Map<Uuid, ReadonlySet<Uuid>>()
  /** Maps an acknowledgement to its reader, if that peer sent it directly. */
  readonly #readers = new WeakMap<Ack, Uuid>()
  /** The cached audience of this node. A HELLO or an exit invalidates it. */
  #audience: readonly Uuid[] | undefined
  #nextSendAt = 0

  constructor(options: AnnouncerOptions) {
    this.#options = options
  }

  /** After each HELLO, a puller is sent the full list of logs (feeds.md 3.1). */
  handleHello(peer: Uuid, isPuller: boolean): void {
    const known = this.#peers.get(peer)
    const announcedLogs = isPuller
      ? (known?.announcedLogs ?? new Map<string, HeldLog>())
      : undefined
    const before = known ?? {
      sent: new WeakSet<Ack>(),
      announcedAudience: [],
      isAudienceStale: false,
    }
    this.#peers.set(peer, {
      ...before,
      announcedLogs,
      isNew: isPuller,
      changedLogs: undefined,
      changedOrigins: undefined,
    })
    this.#audience = undefined
    if (!isPuller) this.#endAudience(peer)
  }

  /** Resends all acknowledgements to a peer, which may have ignored them. */
  repeatAcks(peer: Uuid): void {
    const record = this.#peers.get(peer)
    if (record === undefined) return
    record.sent = new WeakSet()
    record.changedOrigins = undefined
  }

  /** Notes that a log has changed or is gone. Without an id, any log may have changed. */
  handleLog(id?: string): void {
    for (const record of this.#peers.values()) record.changedLogs = withKey(record.changedLogs, id)
  }

  /**
   * Notes that the acknowledgements for an origin, or the roles of peers in it, have changed.
   * Without an origin, that concerns all.
   */
  handleOrigin(origin?: string): void {
    for (const record of this.#peers.values())
      record.changedOrigins = withKey(record.changedOrigins, origin)
  }

  /** Call this before the acknowledgement is stored for relaying. */
  handleDone(peer: Uuid, { ack, isRelayed, audience }: Done): void {
    this.#peers.get(peer)?.sent.add(ack)
    if (!isRelayed) this.#readers.set(ack, peer)
    if (audience === undefined || this.#peers.get(peer)?.announcedLogs === undefined) return
    this.#endAudience(peer)
    this.#audiences.set(peer, new Set(audience))
  }

  handleExit(peer: Uuid): void {
    this.#peers.delete(peer)
    this.#queue.delete(peer)
    this.#audience = undefined
    this.#endAudience(peer)
    for (const [other, record] of this.#peers) {
      record.isAudienceStale ||= record.announcedAudience.includes(peer)
      if (!record.isAudienceStale) continue
      record.changedOrigins = undefined
      this.#queue.add(other)
    }
  }

  /**
   * Announces changes of own logs.
   * @param peers those that may need an update.
   */
  announceLogs(peers: Iterable<Uuid> = this.#peers.keys()): void {
    for (const peer of peers) {
      const record = this.#peers.get(peer)
      if (record?.announcedLogs === undefined || !this.#options.isFree(peer)) continue
      this.#have(peer, record, (log, known) => log.isOwn && !isAlike(log, known))
      if (record.changedLogs?.size !== 0) this.#queue.add(peer)
    }
  }

  /**
   * Sends a peer the current state of one log. Call it before sending a batch that stops short of
   * the log's last entry.
   */
  announceLog(peer: Uuid, id: string): void {
    const record = this.#peers.get(peer)
    if (record?.announcedLogs === undefined) return
    const isChanged = (log: HeldLog, known: HeldLog | undefined) =>
      log.id === id && !isSame(log, known)
    record.changedLogs = withKey(record.changedLogs, id)
    this.#have(peer, record, isChanged)
  }

  /**
   * Sends own acknowledgements to their writers.
   * @param isLast true to send to the other holders too, ignoring rate limit and backpressure.
   */
  sendAcks(peers: Iterable<Uuid> = this.#peers.keys(), isLast = false): void {
    for (const peer of peers) {
      const record = this.#peers.get(peer)
      if (record === undefined || !(isLast || this.#options.isFree(peer))) continue
      for (const ack of this.#options.own(record.changedOrigins)) {
        const role = record.sent.has(ack) ? undefined : this.#role(peer, ack)
        if (role === 'writer' || (role && isLast)) this.#done(peer, record, ack, false)
      }
      this.#queue.add(peer)
    }
  }

  /**
   * Serves the next peer in the queue (feeds.md 6.2). A peer under backpressure is skipped until a
   * later call queues it again.
   */
  handleTimeout(now: number): void {
    for (const peer of this.#queue) {
      if (now < this.#nextSendAt) return
      this.#queue.delete(peer)
      if (!this.#options.isFree(peer)) continue
      const weight = this.#sendUpdates(peer, this.#peers.get(peer) as PeerRecord)
      if (weight > 0) this.#nextSendAt = now + SEND_PAUSE_MS + weight * ITEM_MS
    }
  }

  pollTimeout(): number {
    return this.#queue.size > 0 ? this.#nextSendAt : NEVER
  }

  /** @returns how many items were sent. */
  #sendUpdates(peer: Uuid, record: PeerRecord): number {
    const isChanged = (log: HeldLog, known: HeldLog | undefined) =>
      !log.isOwn && !isSame(log, known)
    const logs = this.#have(peer, record, isChanged)
    const { own, relayed } = this.#options
    let weight = 0
    for (const isRelayed of [false, true]) {
      for (const ack of (isRelayed ? relayed : own)(record.changedOrigins)) {
        const isKnown = isRelayed
          ? record.sent.has(ack) || this.#getsDirectly(peer, ack)
          : record.sent.has(ack) && !record.isAudienceStale
        if (isKnown || this.#role(peer, ack) === undefined) continue
        if (weight >= SEND_WEIGHT_MAX) {
          this.#queue.add(peer)
          return logs + weight
        }
        this.#done(peer, record, ack, isRelayed)
        weight += 4 + weightOf(ack.branchPositions)
      }
    }
    record.changedOrigins = new Set()
    return logs + weight
  }

  /** Whether the reader of an acknowledgement sends it to the peer itself (feeds.md 6.3). */
  #getsDirectly(peer: Uuid, ack: Ack): boolean {
    const reader = this.#readers.get(ack)
    return reader !== undefined && this.#audiences.get(reader)?.has(peer) === true
  }

  /**
   * Drops a reader's audience and queues all peers, because some may have missed its
   * acknowledgements.
   */
  #endAudience(reader: Uuid): void {
    if (!this.#audiences.delete(reader)) return
    this.handleOrigin()
    for (const peer of this.#peers.keys()) this.#queue.add(peer)
  }

  /**
   * The audience to announce to a peer. Undefined if the peer already knows it or cannot be a
   * keeper.
   */
  #audienceFor(record: PeerRecord): readonly Uuid[] | undefined {
    this.#audience ??= [...this.#peers.keys()].slice(0, AUDIENCE_MAX)
    record.isAudienceStale = false
    if (record.announcedLogs === undefined || record.announcedAudience === this.#audience)
      return undefined
    record.announcedAudience = this.#audience
    return this.#audience
  }

  #role(peer: Uuid, { origin }: Ack): 'writer' | 'holder' | undefined {
    return this.#options.roleOf(peer, origin)
  }

  #done(peer: Uuid, record: PeerRecord, ack: Ack, isRelayed: boolean): void {
    record.sent.add(ack)
    const audience = isRelayed ? undefined : this.#audienceFor(record)
    this.#options.send(peer, { type: 'done', isRelayed, ack, audience })
  }

  /** @returns how many items were sent. */
  #have(
    peer: Uuid,
    record: PeerRecord,
    isChanged: (log: HeldLog, known: HeldLog | undefined) => boolean,
  ): number {
    const { announcedLogs, isNew, changedLogs } = record
    if (announcedLogs === undefined) return 0
    record.isNew = false

    const all = this.#options.logs(changedLogs)
    const logs = all.filter((log) => isNew || isChanged(log, announcedLogs.get(log.id)))
    const ids = new Set(all.map(({ id }) => id))
    const removed = [...(changedLogs ?? announcedLogs.keys())].filter(
      (id) => !ids.has(id) && announcedLogs.has(id),
    )
    for (const id of removed) announcedLogs.delete(id)
    for (const log of logs) announcedLogs.set(log.id, log)
    const unsent = all.filter((log) => !log.isOwn && !isSame(log, announcedLogs.get(log.id)))
    record.changedLogs = new Set(unsent.map(({ id }) => id))

    for (let start = 0; start < Math.max(logs.length, removed.length); start += HAVE_LOGS_MAX) {
      const end = start + HAVE_LOGS_MAX
      const have = { logs: logs.slice(start, end), removed: removed.slice(start, end) }
      this.#options.send(peer, { type: 'have', ...have })
    }
    return logs.reduce((sum, { epochRanges }) => sum + 4 + epochRanges.length, removed.length)
  }
}

function withKey(changed: Changed, key: string | undefined): Changed {
  return key === undefined || (changed?.size ?? 0) >= CHANGED_MAX ? undefined : changed?.add(key)
}

/** Whether a log is unchanged except for its tip. Pullers learn a writer's tip from its batches. */
function isAlike(log: HeldLog, known: HeldLog | undefined): boolean {
  const shapeOf = ({ epochRanges, ranges, deleted, lost }: HeldLog) =>
    JSON.stringify([epochRanges.at(-1)?.epoch, ranges.map(({ first }) => first), deleted, lost])
  return known !== undefined && shapeOf(log) === shapeOf(known)
}

function isSame(log: HeldLog, known: HeldLog | undefined): boolean {
  if (log === known) return true
  const endOf = ({ epochRanges, ranges }: HeldLog) => `${tipOf(epochRanges)} ${ranges.at(-1)?.last}`
  return isAlike(log, known) && endOf(log) === endOf(known as HeldLog)
}
