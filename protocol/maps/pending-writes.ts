// The writes of this node that are not on its disk yet. Later writes build on them, and they count
// towards the limits.
// Spec: maps.md 2 and 8.

import {
  createEntry,
  DELETES_MAX,
  type Entry,
  type Head,
  hasValue,
  headOf,
  outranks,
  SEEN_MAX,
  valueBytesOf,
} from './entry.ts'
import { type Counters, type EntryTable, isAhead } from './entry-table.ts'

/** A write by the program, with its metadata. */
export interface Change extends Pick<Head, 'writer' | 'writtenAt' | 'expiresMs' | 'signer'> {
  readonly key: string
  /** From encodeValue(). Undefined deletes the key. */
  readonly value: Uint8Array | undefined
}

/** The limit that a write would exceed. */
export type Excess = 'keys' | 'bytes' | 'counters'

const FIRST = { deletes: 0, writes: 0, seen: [] } as const

/** Creates the entries that this node writes while the map is open (one "run"). */
export class PendingWrites {
  readonly run: string
  readonly #table: EntryTable
  readonly #sign: (digest: Uint8Array) => Uint8Array
  readonly #latest = new Map<string, Entry>()
  /** How much each pending write adds to the size of the map. */
  readonly #growth = new Map<Entry, { readonly keys: number; readonly bytes: number }>()
  /**
   * By key, the `writes` counter of the last entry. It never decreases within a run, because `seen`
   * relies on that.
   */
  readonly #writes = new Map<string, number>()
  #keys = 0
  #bytes = 0
  #serial = 0

  constructor(table: EntryTable, run: string, sign: (digest: Uint8Array) => Uint8Array) {
    this.#table = table
    this.run = run
    this.#sign = sign
  }

  /**
   * Makes an entry that wins against all that this node knows of its key. Call release() when it is
   * saved or given up.
   */
  createPending(change: Change, now: number): Entry | Excess {
    const { key, value, writer, writtenAt, expiresMs, signer } = change
    const basis = this.pendingOf(key) ?? this.#table.get(key)
    const keys = Number(basis === undefined)
    const bytes = (value === undefined ? 0 : value.length - 1) - valueBytesOf(basis)
    const excess = this.#table.excessOf(
      keys && this.#keys + keys,
      bytes > 0 ? this.#bytes + bytes : 0,
    )
    if (excess !== undefined) return excess
    const before = this.#countersOf(key, basis)
    if (before === undefined) return 'counters'
    const deletes = before.deletes + Number(value === undefined)
    const writes = Math.max(before.writes, this.#writes.get(key) ?? 0) + 1
    if (!Number.isSafeInteger(writes)) return 'counters'
    this.#writes.set(key, writes)
    const head = {
      run: this.run,
      deletes,
      writes,
      writtenAt,
      expiresMs,
      writer,
      seen: before.seen,
      signer,
    }
    const entry = createEntry(this.#table.hash, { key, head, value }, now, this.#sign)
    this.#serial = Math.max(this.#serial, this.#table.ownWrites.last) + 1
    entry.serial = this.#serial
    this.#latest.set(key, entry)
    this.#growth.set(entry, { keys, bytes })
    this.#keys += keys
    this.#bytes += bytes
    return entry
  }

  /** The latest pending write to a key, unless the entry in the table outranks it. */
  pendingOf(key: string): Entry | undefined {
    const present = this.#table.get(key)
    const latest = this.#latest.get(key)
    return latest && (present === undefined || outranks(latest, present)) ? latest : undefined
  }

  release(entry: Entry): void {
    const { keys = 0, bytes = 0 } = this.#growth.get(entry) ?? {}
    this.#growth.delete(entry)
    this.#keys -= keys
    this.#bytes -= bytes
    if (this.#latest.get(entry.key) === entry) this.#latest.delete(entry.key)
  }

  /**
   * The counters that a new write inherits: the highest known for its key, here or at a peer.
   * Undefined if a counter would overflow.
   */
  #countersOf(key: string, basis: Entry | undefined): Omit<Counters, 'run'> | undefined {
    const own = basis && headOf(basis)
    const floor = this.#table.floorOf(key)
    const highest = floor && isAhead(floor, own) ? floor : own
    if (highest === undefined) return FIRST
    const { deletes, writes, run, seen } = highest
    if (basis && (deletes === DELETES_MAX || writes === Number.MAX_SAFE_INTEGER)) {
      // The counters can start over, because even a lower entry replaces a stranded (unauthorized)
      // value.
      return hasValue(basis) && this.#table.stranded.has(basis.id) ? FIRST : undefined
    }
    const others = [{ run, writes }, ...seen].filter((write) => write.run !== this.run)
    return { deletes, writes, seen: others.slice(0, SEEN_MAX) }
  }
}
