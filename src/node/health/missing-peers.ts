// The problem `peer-missing`. A crashed node cannot report itself, so its peers do.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { type SilenceTimeouts, sweepIntervalMs } from '../../../protocol/peers/peer/liveness.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { taggedName } from '../../../protocol/status/status.ts'
import { BROWSER_HEADER, ID_HEADER, isPerson, VISITOR_HEADER } from '../../../protocol/zre/zre.ts'
import type { NodePart, PeerChange } from '../node-part.ts'
import { KIND_ENTRIES_MAX, LOSS_MS, type Problems } from '../warnings/problems.ts'
import { CrashLoops } from './crash-loops.ts'
import { isNameless, ownedId } from './peer-identity.ts'

/**
 * How long a peer must be gone to count as missing. A service manager restarts a program within
 * this time.
 */
const MISSING_AFTER_MS = 10_000
/**
 * How long to wait for the peers of an earlier start. After a power cut, all machines have booted
 * and met within this time.
 */
const BOOTED_MS = 120_000

const REASONS = {
  silence: 'has fallen silent without a goodbye: check its power and its network',
  crash: 'has ended without a goodbye: check whether its program has crashed',
  start: 'has not been seen since this node started: check its power, its SD card and its program',
} as const

/** A node that others expect. */
export interface Expected {
  readonly name: string
  /** Its stable id. A node that has one counts as permanently installed; others may be laptops. */
  readonly id: string | undefined
  /** The id of its device, if it has one. */
  readonly device?: string | undefined
  readonly isVisitor: boolean
  /** Whether other nodes have the same name. */
  readonly isTwin: boolean
  /** For how long it has been missing. Null if it is here, or may still be booting. */
  readonly missingMs: number | null
}

type Identity = Pick<Expected, 'name' | 'id' | 'device' | 'isVisitor'>

interface Absence extends Omit<Expected, 'missingMs'> {
  /** Undefined if only an earlier start has seen the node. */
  readonly uuid: Uuid | undefined
  readonly beganAt: number
  /** Until this time, the node may still be booting and is not reported as missing. */
  readonly awaitedUntil?: number
}

interface Newcomer {
  readonly peer: Peer
  /**
   * When it entered, on a clock that excludes pauses of this node. A successor inherits the time of
   * the peer that it replaces.
   */
  enteredAt: number
}

/** What MissingPeers needs of its node. */
export interface MissingPeersNode {
  peers(): Peer[]
  peer(uuid: Uuid): Peer | undefined
}

/** The settings of the node. */
interface Own extends SilenceTimeouts {
  readonly name: string
  /** Whether the device with this id is revoked. */
  isRevoked(device: string): boolean
}

/** Watches the peers that have a name or a stable id. */
export class MissingPeers implements NodePart {
  readonly #problems: Problems
  readonly #node: MissingPeersNode
  readonly #own: Own
  readonly #loops: CrashLoops
  /** By stable id and device, or else by uuid. */
  readonly #absences = new Map<string, Absence>()
  /** The peers that entered with an unknown id and replaced no missing node, oldest first. */
  readonly #newcomers = new Map<Uuid, Newcomer>()
  readonly #ids = new RecentMap<string, true>(KIND_ENTRIES_MAX)
  /**
   * The present peers that are silent, with the keys of their absences. A peer that was replaced
   * has no absence.
   */
  readonly #silent = new Map<Uuid, string>()
  #overAt = NEVER
  /** The time between two checks of the peers. */
  readonly #checkMs: number
  #awakeMs = 0
  #checkedAt = -NEVER

  constructor(problems: Problems, node: MissingPeersNode, own: Own) {
    this.#problems = problems
    this.#node = node
    this.#own = own
    this.#checkMs = sweepIntervalMs(own)
    this.#loops = new CrashLoops(problems)
  }

  /** The nodes with a stable id, whether they are present or missing. */
  expected(now: number): Expected[] {
    const here = this.#node.peers().filter(isWatched)
    const present = here
      .filter((peer) => !this.#absences.has(keyOf(peer)))
      .map((peer) => ({ ...identityOf(peer), isTwin: this.#hasTwin(peer, here), missingMs: null }))
    const absent = Array.from(
      this.#absences.values(),
      ({ uuid: _, beganAt, awaitedUntil = now, ...node }) => ({
        ...node,
        missingMs: now < awaitedUntil ? null : Math.round(now - beganAt),
      }),
    )
    return [...present, ...absent].filter(({ id }) => id !== undefined)
  }

  /** Takes over the nodes that an earlier start has expected. */
  restore(nodes: readonly Expected[], now: number): void {
    for (const { missingMs, ...node } of nodes) {
      const awaitedUntil = missingMs === null ? now + BOOTED_MS : now
      const absence = { ...node, uuid: undefined, beganAt: now - (missingMs ?? 0), awaitedUntil }
      const afterMs = Math.max(MISSING_AFTER_MS, awaitedUntil - now)
      this.#begin(absence, REASONS.start, { afterMs, now })
    }
  }

  stop(): void {
    for (const map of [this.#absences, this.#newcomers, this.#ids, this.#silent]) map.clear()
    this.#overAt = NEVER
    this.#loops.clear()
    this.#problems.clear(this)
  }

  handlePeer(event: PeerChange, now: number): void {
    const { peer } = event
    if (!isWatched(peer)) return
    if (event.type === 'enter') this.#handleEnter(peer, now)
    else if (event.type === 'silent') this.#handleLoss(peer, 'silence', now)
    else if (event.type === 'exit') {
      const { cause } = event
      // The queue for a dead peer may overflow before the peer counts as silent. A peer that is
      // merely slow reconnects at once.
      if (cause === 'expired' || cause === 'limit') this.#handleLoss(peer, 'silence', now)
      else if (cause === 'link' || cause === 'restart') this.#handleLoss(peer, 'crash', now)
      else if (cause !== 'stop' && this.#silent.has(peer.uuid)) this.#end(keyOf(peer))
      this.#silent.delete(peer.uuid)
      this.#forgetNewcomers(cause === 'link' ? undefined : peer.uuid, now)
    }
  }

  pollTimeout(): number {
    return this.#overAt
  }

  /** The node calls this at least once a second while it has peers. */
  report(now: number): void {
    this.#countAwakeMs(now)
    for (const [uuid, key] of this.#silent) {
      if (this.#node.peer(uuid)?.state !== 'entered') continue
      this.#silent.delete(uuid)
      this.#end(key)
    }
    for (const [key, { device }] of this.#absences) {
      if (device !== undefined && this.#own.isRevoked(device)) this.#end(key)
    }
    if (now < this.#overAt) return
    this.#overAt = NEVER
    for (const [key, { beganAt }] of this.#absences) {
      if (now >= beganAt + LOSS_MS) this.#end(key)
      else this.#overAt = Math.min(this.#overAt, beganAt + LOSS_MS)
    }
  }

  /**
   * How long this node has run. Gaps longer than the check interval are pauses, in which it could
   * notice no loss, and do not count.
   */
  #countAwakeMs(now: number): number {
    this.#awakeMs += Math.min(now - this.#checkedAt, this.#checkMs)
    this.#checkedAt = now
    return this.#awakeMs
  }

  #handleEnter(peer: Peer, now: number): void {
    const identity = identityOf(peer)
    const own = this.#absences.get(keyOf(peer))
    const isKnown = identity.id !== undefined && this.#ids.has(keyOf(peer))
    if (identity.id !== undefined) this.#ids.set(keyOf(peer), true)
    const others = isKnown ? [] : [...this.#absences.values()]
    const absence = own ?? others.find((one) => canReplace(identity, one))
    if (absence?.isVisitor !== identity.isVisitor) {
      if (!isKnown) this.#newcomers.set(peer.uuid, { peer, enteredAt: this.#countAwakeMs(now) })
      return
    }
    this.#end(keyOfAbsence(absence))
    if (absence.uuid !== undefined) this.#loops.handleReturn(absence, peer, now)
  }

  #handleLoss(peer: Peer, reason: 'silence' | 'crash', now: number): void {
    const { uuid } = peer
    const others = this.#node.peers().filter((other) => other.uuid !== uuid && isWatched(other))
    const successor = this.#silent.has(uuid) ? undefined : this.#successorOf(peer, others, now)
    const known = this.#absences.get(keyOf(peer))
    if (successor !== undefined)
      this.#loops.handleReturn({ uuid, ...identityOf(peer) }, successor, now)
    // Record no absence if a successor has replaced the peer, now or while it was silent.
    if (successor !== undefined || (this.#silent.has(uuid) && known === undefined)) {
      this.#silent.set(uuid, uuid)
      return
    }
    const silentMs = reason === 'silence' ? this.#own.silentTimeoutMs : 0
    const isAlike = ({ name }: Absence) => name === peer.name
    const isTwin = this.#hasTwin(peer, others) || [...this.#absences.values()].some(isAlike)
    const absence = known ?? { ...identityOf(peer), isTwin, uuid, beganAt: now - silentMs }
    this.#silent.set(uuid, keyOf(peer))
    const afterMs = Math.max(0, absence.beganAt + MISSING_AFTER_MS - now)
    this.#begin(absence, REASONS[reason], { afterMs, now })
  }

  /**
   * A newcomer that has crashed is kept for a moment, because the crash of its predecessor may be
   * noticed later.
   */
  #forgetNewcomers(left: Uuid | undefined, now: number): void {
    const oldAt = this.#countAwakeMs(now) - this.#own.silentTimeoutMs - this.#checkMs
    for (const [uuid, { enteredAt }] of this.#newcomers) {
      const isOver = enteredAt < oldAt && this.#node.peer(uuid) === undefined
      if (isOver || uuid === left) this.#newcomers.delete(uuid)
    }
  }

  #hasTwin(peer: Peer, others: readonly Peer[]): boolean {
    if (peer.name === this.#own.name) return true
    return others.some((other) => other.name === peer.name && keyOf(other) !== keyOf(peer))
  }

  /**
   * The peer that replaces a lost one. A crashed program may restart before its loss is noticed,
   * even several times in a crash loop.
   */
  #successorOf(peer: Peer, others: readonly Peer[], now: number): Peer | undefined {
    const { name, id, isVisitor } = identityOf(peer)
    const enteredAt = this.#newcomers.get(peer.uuid)?.enteredAt ?? -NEVER
    // A silence is noticed up to one check late.
    const silenceMs = this.#own.silentTimeoutMs + this.#checkMs
    const since = Math.max(enteredAt, this.#countAwakeMs(now) - silenceMs)
    const isSame = (other: Peer) =>
      keyOf(other) === keyOf(peer) && identityOf(other).isVisitor === isVisitor
    const follows = (one: Newcomer) =>
      one.enteredAt > since &&
      canReplace(identityOf(one.peer), { name, id, isVisitor, isTwin: false })
    // Also search the newcomers, because the restarted program may already have exited again.
    const successor = others.findLast(isSame) ?? [...this.#newcomers.values()].find(follows)?.peer
    const newcomer = successor && this.#newcomers.get(successor.uuid)
    if (newcomer !== undefined) newcomer.enteredAt = enteredAt
    return successor
  }

  #begin(
    absence: Absence,
    reason: string,
    { afterMs, now }: { readonly afterMs: number; readonly now: number },
  ): void {
    const { name, id, uuid, isTwin, beganAt } = absence
    const topic = keyOfAbsence(absence)
    const subject = isTwin ? taggedName(name, id ?? (uuid as Uuid)) : name
    const ageMs = now - beganAt
    const severity = id === undefined ? 'warning' : 'problem'
    const peerName = isTwin ? name : undefined
    const options = { subject, peerName, topic, severity, afterMs, ageMs } as const
    this.#problems.raise(this, 'peer-missing', `${subject} ${reason}`, options)
    if (this.#absences.size < KIND_ENTRIES_MAX) this.#absences.set(topic, absence)
    this.#overAt = Math.min(this.#overAt, beganAt + LOSS_MS)
  }

  #end(key: string): void {
    if (this.#absences.delete(key)) this.#problems.clear(this, 'peer-missing', key)
  }
}

/**
 * Skips browser tabs and people, which come and go, and nodes with neither a name nor an id, which
 * cannot be recognized after a restart.
 */
function isWatched({ uuid, name, headers }: Peer): boolean {
  if (Object.hasOwn(headers, BROWSER_HEADER) || isPerson({ headers })) return false
  return !isNameless({ uuid, name }) || Object.hasOwn(headers, ID_HEADER)
}

function identityOf({ name, headers, device }: Peer): Identity {
  const isVisitor = Object.hasOwn(headers, VISITOR_HEADER)
  return { name, id: headers[ID_HEADER], ...(device && { device: device.id }), isVisitor }
}

function keyOf({ uuid, headers, device }: Peer): string {
  const id = headers[ID_HEADER]
  return id === undefined ? uuid : ownedId(id, device?.id)
}

function keyOfAbsence({ uuid, id, device }: Absence): string {
  return id === undefined ? (uuid as Uuid) : ownedId(id, device)
}

/**
 * Whether a new peer can be the missing node of the same name. Its device may differ, as after
 * pairing the machine. Its id may differ, as after a new SD card, unless several nodes share that
 * name.
 */
function canReplace(
  { name, id, isVisitor }: Identity,
  absence: Omit<Expected, 'missingMs'>,
): boolean {
  if (name !== absence.name || isVisitor !== absence.isVisitor) return false
  return absence.id === undefined || id === absence.id || (id !== undefined && !absence.isTwin)
}
