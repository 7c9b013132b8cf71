// The replica of a map in a browser. It follows the map at the server, also across sleeps and
// restarts.

import { MapError, type MapFailure, MapTimeoutError } from '../../src/libraries/maps/errors.ts'
import type { MapEntry, MapStatus } from '../../src/libraries/maps/types.ts'
import { bytesIn } from '../shared/json-encoding.ts'
import type { ChangedEntry, MapChanges, MapCursor, MapRefusal } from '../shared/maps.ts'
import type { TabLine } from '../shared/tab-protocol.ts'

/** The delay before the replica retries a failed query. */
const RETRY_MS = 2_000

export interface CopyHandlers {
  /**
   * Sends a command to the server.
   * @param isBackground if true, a tab that is leaving does not wait for the reply.
   */
  request<Result>(command: TabLine, isBackground: boolean): Promise<Result>
  /** The value of a deleted key is undefined. */
  change(entry: MapEntry): void
  /**
   * The server has answered.
   * @param error why the copy is not up to date.
   */
  answered(error: Error | undefined): void
}

export class MapCopy {
  readonly name: string
  /** Undefined until the first answer. */
  status: MapStatus | undefined
  readonly #handlers: CopyHandlers
  /** The entries by key. `expiresAt` is a time of `performance.now()`. */
  readonly #entries = new Map<string, MapEntry & { readonly expiresAt: number }>()
  #cursor: MapCursor | undefined
  /**
   * Keys from before a server restart that the server has not sent again. They are deleted once it
   * has caught up.
   */
  #unconfirmed = new Set<string>()
  /** The keys that this replica has written since its last `mapSynced` command. */
  readonly #written = new Set<unknown>()
  #isClosed = false
  #retry: ReturnType<typeof setTimeout> | undefined

  constructor(name: string, handlers: CopyHandlers) {
    this.name = name
    this.#handlers = handlers
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** The keys of the map, sorted. */
  keys(): string[] {
    return [...this.#entries.keys()].sort()
  }

  /** A tab that has lost its server still knows when a value expires. */
  get(key: string): MapEntry | undefined {
    const found = this.#entries.get(key)
    if (found === undefined) return undefined
    const { expiresAt, ...entry } = found
    if (expiresAt === Number.POSITIVE_INFINITY) return entry
    const expiresInMs = Math.ceil(expiresAt - performance.now())
    return expiresInMs > 0 ? { ...entry, expiresInMs } : undefined
  }

  /**
   * Fetches changes until the replica has caught up with the server.
   * @param waits whether to long-poll if nothing has changed.
   */
  async update(waits = false): Promise<void> {
    for (let hasMore = true; hasMore && !this.#isClosed; waits = false) {
      const after = this.#cursor
      const changes = await this.ask<MapChanges>({ mapChanges: this.name, after, waits }, true)
      // Discard this reply if a concurrent one has already moved the cursor.
      if (after !== this.#cursor || this.#isClosed) continue
      this.#take(changes)
      hasMore = changes.hasMore
    }
    if (!this.#isClosed) this.#handlers.answered(undefined)
  }

  /** Keeps the copy up to date until close(). */
  async follow(): Promise<void> {
    while (!this.#isClosed) {
      try {
        await this.update(true)
      } catch (error) {
        if (this.#isClosed) return
        // The tab reports a lost connection itself. Compares the name, because the page's bundle
        // has its own NetworkError class.
        if ((error as Error).name !== 'NetworkError') this.#handlers.answered(error as Error)
        this.#retry = setTimeout(() => void this.follow(), RETRY_MS)
        return
      }
    }
  }

  /**
   * Sends a command that changes the map, and then fetches the change into the replica.
   * @throws the errors of the map.
   */
  async change(command: TabLine): Promise<void> {
    const { key } = command
    const earlier = 'mapSynced' in command ? new Set(this.#written) : undefined
    if (earlier === undefined) this.#written.add(key)
    await this.ask(command, false).catch((error: unknown) => {
      const isConflict = error instanceof MapError && error.reason === 'conflict'
      // Ignore conflicts on keys that this tab did not write. All tabs write through one node,
      // which reports the conflicts of them all.
      if (!isConflict || !earlier || error.keys.some((lost) => earlier.has(lost))) throw error
    })
    for (const one of earlier ?? []) this.#written.delete(one)
    // The change is already stored, so follow() fetches it if this update fails.
    await this.update().catch(() => {})
  }

  /**
   * The first stranded values (whose writers lack the right) on the nodes that store the map. They
   * never enter the replica, because any device can offer such entries.
   */
  async fetchStranded(): Promise<MapEntry[]> {
    return (await this.ask<ChangedEntry[]>({ mapStranded: this.name }, true)).map(entryOf)
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#retry)
  }

  /**
   * Sends any command of the map.
   * @throws the errors of the map.
   */
  async ask<Result>(command: TabLine, isBackground: boolean): Promise<Result> {
    const reply = await this.#handlers.request<Result | MapRefusal>(command, isBackground)
    const { failure } = (reply ?? {}) as Partial<MapRefusal>
    if (failure === undefined) return reply as Result
    const { code, message, keys = [], missing = [] } = failure
    if (code === 'timeout') throw new MapTimeoutError(message, missing)
    throw new MapError(code as MapFailure, message, keys)
  }

  #take({ cursor, entries, hasMore, status }: MapChanges): void {
    const isNew = cursor.opening !== this.#cursor?.opening
    if (isNew) this.#unconfirmed = new Set(this.#entries.keys())
    if (isNew || cursor.count !== this.#cursor?.count) this.#cursor = cursor
    this.status = status
    for (const entry of entries) this.#put(entry)
    if (hasMore || !status.isCaughtUp) return
    for (const key of this.#unconfirmed)
      this.#put({ key, value: undefined, writer: '', writtenAt: 0 })
  }

  #put({ expiresInMs = Number.POSITIVE_INFINITY, ...given }: ChangedEntry): void {
    const { key } = given
    const entry = entryOf(given)
    const before = this.#entries.get(key)
    const isRepeated = this.#unconfirmed.delete(key) && before?.writtenAt === entry.writtenAt
    if (entry.value === undefined) {
      if (this.#entries.delete(key)) this.#handlers.change(entry)
      return
    }
    this.#entries.set(key, { ...entry, expiresAt: performance.now() + expiresInMs })
    if (isRepeated && JSON.stringify(before.value) === JSON.stringify(entry.value)) return
    this.#handlers.change(this.get(key) ?? entry)
  }
}

export function entryOf({ isBytes, ...entry }: ChangedEntry): MapEntry {
  return { ...entry, value: isBytes ? bytesIn(entry.value, 'base64') : entry.value }
}
