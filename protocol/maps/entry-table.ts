// The entries of a map at one node: which entry of each key stays, what conflicts, what expires,
// and what the limits refuse.
// Spec: maps.md 2, 7 and 8.

import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'
import {
  DELETES_MAX,
  type Entry,
  expiredFormOf,
  type Hash,
  type Head,
  hasMissed,
  hasSeen,
  hasValue,
  headOf,
  isAlike,
  outranks,
  type Packed,
  sizeOf,
  valueBytesOf,
  writeIdOf,
} from './entry.ts'
import { type Conflict, Losers, SWEEP_MS } from './losers.ts'
import { KEYS_MAX, MERGE_FACTOR, TOTAL_BYTES_MAX } from './maps.ts'
import { MerkleTree } from './merkle-tree.ts'
import { OwnWrites } from './own-writes.ts'

const CONFLICTS_MAX = 1_024

/** Checks the signatures and permissions of entries against the list of devices. */
export interface EntryChecker {
  /** Whether the entry's signature is valid. Also true if it cannot be checked. */
  isGenuine(entry: Entry): boolean
  /** Whether its signer may write its key. */
  allows(entry: Entry): boolean
  /** Like allows(), for an incoming entry. Also reports a refusal. */
  admits(entry: Entry): boolean
}

/** Why an entry was refused. `blocked`: a stranded (unauthorized) entry outranks it. */
export type Refusal = 'full' | 'forged' | 'forbidden' | 'blocked'

export type TableEvent =
  /** `isLower`: the entry replaced a higher-ranked entry that was stranded (unauthorized). */
  | {
      readonly type: 'change'
      readonly entry: Entry
      readonly isSaved: boolean
      readonly isLower: boolean
    }
  /** `isDropped`: the node has no room to keep the loser. */
  | (Conflict & { readonly type: 'conflict'; readonly isDropped: boolean })
  | { readonly type: 'refusal'; readonly entry: Entry; readonly cause: Refusal }

/** The version counters that a new write inherits from the entry that it replaces. */
export type Counters = Pick<Head, 'deletes' | 'writes' | 'run' | 'seen'>

/** Whether `one` has higher counters than `other`. Compares `deletes` first, then `writes`. */
export function isAhead(one: Counters, other: Counters | undefined): boolean {
  return other === undefined || (one.deletes - other.deletes || one.writes - other.writes) > 0
}

/** One entry for each key. */
export class EntryTable {
  readonly hash: Hash
  /** The entries that this node passes on. */
  readonly allowed: MerkleTree
  /**
   * The quarantined entries: their signers lack the right to write them, so this node does not pass
   * them on.
   */
  readonly stranded: MerkleTree
  /**
   * The keys for which this node shows an old value, because a peer has a newer entry that is
   * stranded.
   */
  readonly overtaken = new Set<string>()
  readonly ownWrites = new OwnWrites()
  readonly losers = new Losers()
  readonly #checker: EntryChecker
  readonly #entries = new Map<string, Entry>()
  /** By key, the highest counters of the entries that are stranded at peers. */
  readonly #floors = new Map<string, Counters>()
  readonly #expiring = new Set<Entry>()
  readonly #conflicts = new RecentMap<Packed, true>(CONFLICTS_MAX)
  #events: TableEvent[] = []
  #valueBytes = 0
  #entryBytes = 0
  #changeCount = 0
  #sweepAt = NEVER

  constructor(hash: Hash, checker: EntryChecker) {
    this.hash = hash
    this.#checker = checker
    this.allowed = new MerkleTree(hash)
    this.stranded = new MerkleTree(hash)
  }

  /** The number of keys, including tombstones. */
  get keyCount(): number {
    return this.#entries.size
  }

  get valueBytes(): number {
    return this.#valueBytes
  }

  /** About how many bytes all entries take in a file. */
  get entryBytes(): number {
    return this.#entryBytes
  }

  /** How many changes had to be saved so far. */
  get changeCount(): number {
    return this.#changeCount
  }

  /** Whether an entry or a loser ends with time. */
  get canExpire(): boolean {
    return this.#expiring.size > 0 || this.losers.keyCount > 0
  }

  get(key: string): Entry | undefined {
    return this.#entries.get(key)
  }

  entries(): Iterable<Entry> {
    return this.#entries.values()
  }

  /** The kept losers after a position, each with the entry that its key has now. */
  *conflicts(after = 0): Iterable<Conflict & { readonly position: number }> {
    for (const { entry: lost, position } of this.losers.all()) {
      if (position > after) yield { kept: this.#entries.get(lost.key) as Entry, lost, position }
    }
  }

  /** Whether an entry has a valid signature, and its signer may write its key. */
  trusts(entry: Entry): boolean {
    return this.#checker.isGenuine(entry) && this.#checker.allows(entry)
  }

  floorOf(key: string): Counters | undefined {
    return this.#floors.get(key)
  }

  /**
   * Records the counters of an entry that is stranded at a peer. They are untrusted, so huge ones
   * are ignored to prevent overflow.
   */
  noteFloor(entry: Entry): void {
    const present = this.#entries.get(entry.key)
    const isShown = present !== undefined && hasValue(present) && this.allowed.has(present.id)
    if (isShown && present.id !== entry.id && !this.#replaces(present, entry))
      this.overtaken.add(entry.key)
    const { deletes, writes, run, seen } = headOf(entry)
    const floor = { deletes, writes, run, seen }
    const before = this.#floors.get(entry.key)
    if (2 * deletes > DELETES_MAX || 2 * writes > Number.MAX_SAFE_INTEGER) return
    if (before === undefined && this.#floors.size >= MERGE_FACTOR * KEYS_MAX) return
    if (isAhead(floor, before)) this.#floors.set(entry.key, floor)
  }

  /** Adds an entry loaded from this node's disk. */
  restore(entry: Entry, now: number): void {
    this.ownWrites.add(entry)
    const present = this.#entries.get(entry.key)
    if (present !== undefined && !this.#replaces(entry, present)) return
    if (entry.isChecked || this.#checker.isGenuine(entry)) this.#put(clamp(entry, now))
  }

  /** Applies a write by this node. A node with a disk has already saved it. */
  commit(entry: Entry, now: number): void {
    this.ownWrites.add(entry)
    const present = this.#entries.get(entry.key)
    if (present === undefined || this.#replaces(entry, present)) this.#change(entry, true, now)
    else this.#compare(present, entry, now)
  }

  /**
   * Merges an entry from a peer.
   * @param isReview whether to accept the entry even if its signer lacks the right to write it.
   * @returns `known` if this node already has the entry, or an entry that outranks it.
   */
  receive(entry: Entry, now: number, isReview = false): 'new' | 'known' | Refusal {
    const present = this.#entries.get(entry.key)
    if (present?.id === entry.id) return 'known'
    const isWinner = present === undefined || this.#replaces(entry, present)
    const isBlocked = !isWinner && !this.#checker.allows(present) && this.#checker.allows(entry)
    if (!isWinner && !isBlocked && !this.#isConflict(present, entry)) return 'known'
    if (!this.#checker.isGenuine(entry)) return this.#refuse(entry, 'forged')
    if (!isReview && !this.#checker.admits(entry)) return this.#refuse(entry, 'forbidden')
    if (isBlocked) {
      this.#refuse(entry, 'blocked')
      // Return `blocked` if the write lost without a conflict report, so that it is not confirmed
      // to its writer.
      return hasSeen(present, entry) ? 'known' : 'blocked'
    }
    if (!isWinner) {
      if (!isReview) this.#compare(present, clamp(entry, now), now)
      return 'known'
    }
    const keys = Number(present === undefined)
    const bytes = valueBytesOf(entry) - valueBytesOf(present)
    if (this.excessOf(keys, bytes, MERGE_FACTOR) !== undefined) return this.#refuse(entry, 'full')
    this.#change(clamp(entry, now), false, now)
    return 'new'
  }

  /** The limit that further keys and bytes would exceed. */
  excessOf(keys: number, bytes: number, factor = 1): 'keys' | 'bytes' | undefined {
    if (keys > 0 && this.#entries.size + keys > factor * KEYS_MAX) return 'keys'
    return bytes > 0 && this.#valueBytes + bytes > factor * TOTAL_BYTES_MAX ? 'bytes' : undefined
  }

  /** The rights have changed. */
  reconsider(): void {
    for (const entry of this.#entries.values()) {
      const isAllowed = this.#checker.allows(entry)
      const [from, to] = isAllowed ? [this.stranded, this.allowed] : [this.allowed, this.stranded]
      if (from.delete(entry)) to.add(entry)
    }
  }

  /** Lets one of the entries expire at this time, instead of later. */
  endAt(entry: Entry, at: number): void {
    entry.expiresAt = Math.min(entry.expiresAt, at)
    this.#sweepAt = Math.min(this.#sweepAt, at)
  }

  /** @returns whether an entry has expired. */
  handleTimeout(now: number): boolean {
    this.losers.handleTimeout(now)
    if (now < this.#sweepAt) return false
    const before = this.#changeCount
    let nextAt = NEVER
    for (const entry of this.#expiring) {
      if (entry.expiresAt > now) nextAt = Math.min(nextAt, entry.expiresAt)
      else this.#change(expiredFormOf(this.hash, entry), false, now)
    }
    this.#sweepAt = Math.max(nextAt, now + SWEEP_MS)
    return this.#changeCount > before
  }

  pollTimeout(): number {
    return Math.min(this.#sweepAt, this.losers.pollTimeout())
  }

  /** What has happened since the last call. */
  takeEvents(): TableEvent[] {
    const events = this.#events
    this.#events = []
    return events
  }

  /**
   * Whether `entry` replaces `present`. A stranded entry still blocks the values it overwrote, so a
   * restored node cannot revive them.
   */
  #replaces(entry: Entry, present: Entry): boolean {
    if (outranks(entry, present)) return true
    if (this.#checker.allows(present) || !this.#checker.allows(entry)) return false
    return !hasValue(entry) || (hasValue(present) && hasSeen(present, entry) === false)
  }

  /**
   * Whether two writes have an unreported conflict: they differ, and the winner's writer has not
   * seen the loser.
   */
  #isConflict(kept: Entry, lost: Entry): boolean {
    if (isAlike(kept, lost) || this.#conflicts.has(writeIdOf(lost))) return false
    if (hasMissed(kept, lost)) return true
    // If the winner lists too few writers, they have probably seen a write that others had too.
    return hasSeen(kept, lost) === undefined && this.ownWrites.isUnconfirmed(lost)
  }

  #compare(kept: Entry, lost: Entry, now: number): void {
    // Report the conflict even if the losing entry is stranded (unauthorized), because a review may
    // have re-signed an older value.
    if (
      !this.#isConflict(kept, lost) ||
      !(this.#checker.allows(lost) || this.#checker.allows(kept))
    )
      return
    this.#conflicts.set(writeIdOf(lost), true)
    const isDropped = !this.losers.add(lost, now)
    this.#changeCount++
    this.#events.push({ type: 'conflict', kept, lost, isDropped })
  }

  #refuse(entry: Entry, cause: Refusal): Refusal {
    this.#events.push({ type: 'refusal', entry, cause })
    return cause
  }

  #change(entry: Entry, isSaved: boolean, now: number): void {
    const present = this.#entries.get(entry.key)
    if (present !== undefined) {
      this.losers.handleChange(entry, present)
      this.#compare(entry, present, now)
    }
    this.#put(entry)
    if (!isSaved) this.#changeCount++
    const isLower = present !== undefined && outranks(present, entry)
    this.#events.push({ type: 'change', entry, isSaved, isLower })
  }

  #put(entry: Entry): void {
    const present = this.#entries.get(entry.key)
    if (present !== undefined) {
      if (!this.allowed.delete(present)) this.stranded.delete(present)
      this.#expiring.delete(present)
    }
    const tree = this.#checker.allows(entry) ? this.allowed : this.stranded
    tree.add(entry)
    this.#entries.set(entry.key, entry)
    this.overtaken.delete(entry.key)
    this.#valueBytes += valueBytesOf(entry) - valueBytesOf(present)
    this.#entryBytes += sizeOf(entry) - (present === undefined ? 0 : sizeOf(present))
    if (entry.expiresAt === NEVER) return
    this.#expiring.add(entry)
    this.#sweepAt = Math.min(this.#sweepAt, entry.expiresAt)
  }
}

/** Caps the remaining TTL, so that a relaying node cannot extend what the writer has set. */
function clamp(entry: Entry, now: number): Entry {
  if (entry.expiresAt === NEVER) return entry
  entry.expiresAt = Math.min(entry.expiresAt, now + headOf(entry).expiresMs)
  return entry
}
