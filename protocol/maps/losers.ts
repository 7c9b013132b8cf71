// The entries that have lost a conflict, which a node keeps so that a person or a program can
// still read them.
// Spec: maps.md 11.

import { NEVER } from '../base/time.ts'
import { type Entry, hasExpired, hasMissed, hasSeen, isAlike, sizeOf, writeIdOf } from './entry.ts'

export const LOSER_MS = 30 * 86_400_000
export const LOSER_BYTES_MAX = 8 * 2 ** 20
const PER_KEY_MAX = 256
/** The least time between two searches for what has expired. */
export const SWEEP_MS = 250

/** Two concurrent writes to one key. */
export interface Conflict {
  readonly kept: Entry
  readonly lost: Entry
}

export interface Loser {
  readonly entry: Entry
  /** On the clock of the map. */
  readonly endsAt: number
  /** Rises from one loser to the next, so that a peer can fetch them in pieces. */
  readonly position: number
}

export class Losers {
  /** In the order of their positions. */
  readonly #all = new Set<Loser>()
  readonly #byKey = new Map<string, readonly Loser[]>()
  #position = 0
  #bytes = 0
  #changeCount = 0
  #newsCount = 0
  #sweepAt = NEVER

  /** About how many bytes all losers take in a file. */
  get bytes(): number {
    return this.#bytes
  }

  get keyCount(): number {
    return this.#byKey.size
  }

  /** Rises whenever a loser comes or goes. */
  get changeCount(): number {
    return this.#changeCount
  }

  /** Rises with each change that has to be saved: a new loser, or a new winner of a kept one. */
  get newsCount(): number {
    return this.#newsCount
  }

  all(): Iterable<Loser> {
    return this.#all
  }

  keys(): Iterable<string> {
    return this.#byKey.keys()
  }

  /**
   * Keeps a loser for 30 days, or until it would have expired.
   * @returns false if a limit keeps it out.
   */
  add(entry: Entry, now: number, endsAt = NEVER): boolean {
    const isKnown = this.#of(entry.key).some((other) => hasSeen(other.entry, entry) === true)
    const at = Math.min(endsAt, entry.expiresAt, now + LOSER_MS)
    if (isKnown || hasExpired(entry) || at <= now) return true

    this.#drop(entry.key, (other) => hasSeen(entry, other.entry) === true)
    const others = this.#of(entry.key)
    if (others.length >= PER_KEY_MAX || this.#bytes + sizeOf(entry) > LOSER_BYTES_MAX) return false

    const loser = { entry, endsAt: at, position: ++this.#position }
    this.#all.add(loser)
    this.#byKey.set(entry.key, [...others, loser])
    this.#bytes += sizeOf(entry)
    this.#sweepAt = Math.min(this.#sweepAt, at)
    this.#changeCount++
    this.#newsCount++
    return true
  }

  /** Ends the conflicts of a key that is written again. An expiry or a third rival does not. */
  handleChange(entry: Entry, replaced: Entry): void {
    if (!this.#byKey.has(entry.key) || writeIdOf(entry) === writeIdOf(replaced)) return
    const isRival = hasMissed(entry, replaced)
    const isSettled = ({ entry: lost }: Loser): boolean =>
      !isRival || isAlike(entry, lost) || hasSeen(entry, lost) === true
    this.#drop(entry.key, isSettled)
    if (this.#byKey.has(entry.key)) this.#newsCount++
  }

  handleTimeout(now: number): void {
    if (now < this.#sweepAt) return
    this.#sweepAt = NEVER
    for (const loser of this.#all) {
      if (loser.endsAt > now) this.#sweepAt = Math.min(this.#sweepAt, loser.endsAt)
      else this.#drop(loser.entry.key, (other) => other === loser)
    }
    this.#sweepAt = Math.max(this.#sweepAt, now + SWEEP_MS)
  }

  pollTimeout(): number {
    return this.#all.size === 0 ? NEVER : this.#sweepAt
  }

  #of(key: string): readonly Loser[] {
    return this.#byKey.get(key) ?? []
  }

  #drop(key: string, isMeant: (loser: Loser) => boolean): void {
    for (const loser of this.#of(key).filter(isMeant)) {
      this.#all.delete(loser)
      this.#bytes -= sizeOf(loser.entry)
      this.#changeCount++
    }
    const rest = this.#of(key).filter((loser) => this.#all.has(loser))
    if (rest.length > 0) this.#byKey.set(key, rest)
    else this.#byKey.delete(key)
  }
}
