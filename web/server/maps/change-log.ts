// A log of the changed keys of one map. All tabs read the same log with their own cursors, so the
// server needs no memory per tab.

import { randomUUID } from 'node:crypto'
import type { Lyre } from '../../../src/index.ts'
import { bytesOfData } from '../../../src/json-lines/data.ts'
import { entryToJson } from '../../../src/json-lines/maps.ts'
import type { MapEntry, SharedMap } from '../../../src/libraries/maps/index.ts'
import type { ChangedEntry, MapChanges, MapCursor } from '../../shared/maps.ts'

/** A reply ends after about this many bytes. */
const REPLY_BYTES = 262_144
/** The timeout of a long poll. The reply then has only the status. */
const WAIT_MS = 3_000

/** The last change of a key. Its value is not stored here, but read from the map. */
interface Change extends Pick<MapEntry, 'writer' | 'writtenAt'> {
  readonly count: number
  /** When the entry expires, on `clock.uptime()`. */
  readonly expiresAt: number | undefined
}

export class ChangeLog {
  readonly map: SharedMap
  readonly #clock: Lyre['clock']
  readonly #opening = randomUUID()
  /** The last change of each key, from the oldest to the newest. */
  readonly #changes = new Map<string, Change>()
  readonly #waiters = new Set<() => void>()
  #count = 0

  constructor(map: SharedMap, clock: Lyre['clock']) {
    this.map = map
    this.#clock = clock
    map.watch('*', ({ key, writer, writtenAt, expiresInMs }) => {
      const expiresAt = expiresInMs === undefined ? undefined : clock.uptime() + expiresInMs
      this.#changes.delete(key)
      this.#changes.set(key, { count: ++this.#count, writer, writtenAt, expiresAt })
      this.wake()
    })
  }

  /**
   * @param waits whether to wait a while if nothing has changed.
   * @throws UsageError if the map is closed.
   */
  async read(after: MapCursor | undefined, waits: boolean): Promise<MapChanges> {
    const isKnown = after?.opening === this.#opening
    let count = isKnown ? after.count : 0
    if (waits && isKnown && count >= this.#count) await this.#changed()
    const status = this.map.status()
    // Waits for watch(), which reports asynchronously the changes that the status already counts.
    await new Promise<void>((resolve) => this.#clock.defer(resolve))
    const entries: ChangedEntry[] = []
    let bytes = 0
    for (const [key, change] of count < this.#count ? this.#changes : []) {
      if (change.count <= count) continue
      if (bytes >= REPLY_BYTES) break
      const entry = this.#entryOf(key, change)
      bytes += bytesOfData(entry)
      entries.push(entryToJson(entry))
      count = change.count
    }
    return {
      cursor: { opening: this.#opening, count },
      entries,
      hasMore: count < this.#count,
      status,
    }
  }

  /** The `writtenAt` that readers get for a key, or 0 if it has no value. */
  versionOf(key: string): number {
    return this.map.get(key) === undefined ? 0 : (this.#changes.get(key)?.writtenAt ?? 0)
  }

  /** The time that a key has left. Undefined if it never expires. */
  expiresInMs(key: string): number | undefined {
    const expiresAt = this.#changes.get(key)?.expiresAt
    return expiresAt === undefined ? undefined : expiresAt - this.#clock.uptime()
  }

  /** Ends the waits of all readers. */
  wake(): void {
    for (const wake of this.#waiters) wake()
  }

  #changed(): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel()
        this.#waiters.delete(wake)
        resolve()
      }
      const cancel = this.#clock.schedule(WAIT_MS, wake)
      this.#waiters.add(wake)
    })
  }

  #entryOf(key: string, { writer, writtenAt }: Change): ChangedEntry {
    const value = this.map.get(key)
    const expiresInMs = this.expiresInMs(key)
    return {
      key,
      value,
      writer,
      writtenAt,
      ...(value instanceof Uint8Array && { isBytes: true }),
      ...(expiresInMs !== undefined && { expiresInMs }),
    }
  }
}

/** Converts the first entries to JSON, as many as fit into one reply. */
export function firstToJson(entries: readonly MapEntry[]): ChangedEntry[] {
  const first: ChangedEntry[] = []
  let bytes = 0
  for (const entry of entries) {
    if (bytes >= REPLY_BYTES) break
    bytes += bytesOfData(entry)
    first.push({
      ...entryToJson(entry),
      ...(entry.value instanceof Uint8Array && { isBytes: true }),
    })
  }
  return first
}
