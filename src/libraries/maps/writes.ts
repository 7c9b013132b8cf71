// The write path: to the disk and then to peers or, without a disk, to a holder. It tracks the
// writes that lost a conflict.
// Spec: maps.md 2 and 6.

import { NEVER } from '../../../protocol/base/time.ts'
import { type Entry, headOf, valueBytesOf } from '../../../protocol/maps/entry.ts'
import { type Proposal, TOTAL_BYTES_MAX } from '../../../protocol/maps/maps.ts'
import type { Change, Excess } from '../../../protocol/maps/pending-writes.ts'
import type { Replica } from '../../../protocol/maps/replica.ts'
import { type Exit, noteDone, type Sharing, settleWaits, UsageError } from '../kit.ts'
import type { MapConfirmations } from './confirmations.ts'
import type { MapContext } from './context.ts'
import { MapError } from './errors.ts'
import { WAIT_MS } from './options.ts'
import { LIMITS } from './problem-reports.ts'
import type { ReplicaDriver } from './replica-driver.ts'
import { type MapFiles, Saver } from './saver.ts'
import { Batches } from './write-batches.ts'

/** The most keys that an error message lists. */
const NAMED_MAX = 5

/** The new value and expiry of a key. */
export type Content = Pick<Change, 'value' | 'expiresMs'>

export interface WriteParts {
  readonly replica: Replica
  readonly driver: ReplicaDriver
  readonly confirmations: MapConfirmations
  /** Undefined if the map is kept only in memory. */
  readonly files: MapFiles | undefined
}

/** Twice the time after which a holder in a dropout exits. */
const SHARING_MS = 60_000

export class Writes {
  readonly saver: Saver | undefined
  readonly #context: MapContext
  readonly #parts: WriteParts
  readonly #batches = new Batches((entries) => this.#store(entries))
  /** The keys whose last write has lost a conflict that no error has reported yet. */
  readonly #lost = new Set<string>()
  #isRetrying = false
  /** How many calls of write() have not ended. */
  #openCount = 0
  #hasWritten = false

  constructor(context: MapContext, parts: WriteParts) {
    const { files, driver, replica } = parts
    this.#context = context
    this.#parts = parts
    this.saver =
      files &&
      new Saver(context, files, {
        due: () => void this.#batches.add(),
        saved: (changeCount) => driver.run(() => replica.handleSaved(changeCount)),
      })
  }

  /**
   * Queues a write and waits until it is stored.
   * @param contentOf called after the entries of all earlier writes were created.
   */
  async write(key: string, contentOf: () => Content): Promise<void> {
    this.#openCount++
    this.#hasWritten = true
    try {
      await this.#batches.add(() => this.#createPending(key, contentOf))
    } finally {
      this.#openCount--
    }
    if (this.saver === undefined && this.#lost.delete(key)) throw this.#conflictError([key])
    noteDone('entries')
  }

  handleExit({ unsent }: Exit): void {
    if (this.#openCount === 0) return
    const what = `an entry of the map ${this.#context.name}`
    unsent.push({ what, endsWithNode: false })
  }

  handleConflict(lost: Entry): void {
    const { table, pendingWrites } = this.#context
    const isOwn = (entry: Entry | undefined) => entry && headOf(entry).run === pendingWrites.run
    if (isOwn(lost) && !isOwn(table.get(lost.key))) this.#lost.add(lost.key)
  }

  /**
   * @throws MapError if a write has lost a conflict. All calls in the same turn of the event loop
   *   get that error.
   */
  checkLosses(): void {
    if (this.#lost.size === 0) return
    const keys = [...this.#lost].sort()
    this.#context.scope.defer(() => {
      for (const key of keys) this.#lost.delete(key)
    })
    throw this.#conflictError(keys)
  }

  /** @throws MapError if the map cannot take all of these values. */
  checkRoom(proposals: readonly Proposal[]): void {
    const { table, name } = this.#context
    const growths = new Map(
      proposals.map(({ key, data }) => [key, data.length - 1 - valueBytesOf(table.get(key))]),
    )
    const added = [...growths.keys()].filter((key) => table.get(key) === undefined)
    if (table.excessOf(added.length, 0) !== undefined) {
      const text = `nothing was written, because the map ${name} has no room for ${added.length} more. It has at most ${LIMITS.keys}`
      throw new MapError('full', text, added)
    }

    const grown = [...growths].flatMap(([key, growth]) => (growth > 0 ? key : []))
    const bytes = [...growths.values()].reduce((sum, growth) => sum + growth, table.valueBytes)
    if (grown.length === 0 || bytes <= TOTAL_BYTES_MAX) return
    const text = `nothing was written, because the map ${name} would have ${bytes} bytes. It has at most ${LIMITS.bytes}, or divide them among several maps`
    throw new MapError('full', text, grown)
  }

  /** Resolves when the writes so far have ended. */
  idle(): Promise<void> {
    return this.#batches.idle()
  }

  /**
   * Waits for pending writes, and also saves received entries and the clock. A failure is reported
   * as a problem, not thrown.
   */
  async flush(): Promise<void> {
    if (this.saver !== undefined) void this.#batches.add()
    await this.idle()
  }

  /**
   * Lets a stop wait until one holder has the entries. A holder with a full disk never confirms
   * them, so this wait has a limit.
   */
  share(): Sharing[] {
    const { replica, confirmations } = this.#parts
    const isShared = (): boolean => this.#openCount === 0 && replica.isMirrored
    if (!this.#hasWritten || isShared() || replica.holders().length === 0) return []

    const limits = { timeoutMs: SHARING_MS, signal: this.#context.scope.signal }
    let isOver = false
    const end = (): void => {
      isOver = true
      settleWaits(this.#context.scope.lyre)
    }
    confirmations.wait(() => undefined, limits, this.idle()).then(end, end)
    return [{ awaited: () => (isOver || isShared() ? [] : confirmations.holderNames()) }]
  }

  #createPending(key: string, contentOf: () => Content): Entry {
    const { scope, name, accessControl, pendingWrites, clock } = this.#context
    const refusal = accessControl.ownRefusal(key)
    if (refusal !== undefined) throw new MapError('forbidden', refusal, [key])
    if (this.saver === undefined && this.#parts.replica.holders().length === 0) {
      const text = `no present node keeps the map ${name}, so ${key} was not written: start one that opens it`
      throw new MapError('no-holder', text, [key])
    }
    const { lyre } = scope
    const writtenAt = Math.max(0, Math.floor(lyre.clock.wall()))
    const { value, expiresMs } = contentOf()
    const signer = accessControl.rights.holder
    const change = { key, value, expiresMs, writer: lyre.name, writtenAt, signer }
    // Reading the clock takes a system call, and only an entry that expires uses the time.
    const entry = pendingWrites.createPending(change, expiresMs === 0 ? 0 : clock.now())
    if (typeof entry === 'string') throw this.#excessError(key, entry)
    this.#lost.delete(key)
    return entry
  }

  async #store(entries: readonly Entry[]): Promise<void> {
    const { driver, replica } = this.#parts
    const { scope, pendingWrites, name } = this.#context
    try {
      // Do not write after the close, because the node may have released its state folder.
      if (scope.isClosed) throw new UsageError(`the map ${name} was closed before it was written`)
      await this.saver?.save(entries)
    } finally {
      for (const entry of entries) pendingWrites.release(entry)
    }
    if (entries.length === 0) return
    driver.run((now) => replica.publish(entries, now))
    if (this.saver === undefined) await this.#deliver()
  }

  /**
   * Waits for a holder to confirm. Keeps asking after a timeout: the entries are visible here, and
   * holders fetch only when asked.
   */
  async #deliver(): Promise<void> {
    const wait = (timeoutMs: number) =>
      this.#parts.confirmations.wait(() => undefined, { timeoutMs, signal: undefined })
    try {
      await wait(WAIT_MS)
    } catch (error) {
      if (this.#isRetrying || this.#context.scope.isClosed) throw error
      this.#isRetrying = true
      const end = () => {
        this.#isRetrying = false
      }
      wait(NEVER).then(end, end)
      throw error
    }
  }

  #excessError(key: string, excess: Excess): MapError {
    const { name } = this.#context
    const text =
      excess === 'counters'
        ? `a writer has used up the counters of ${key} in the map ${name}: use another key`
        : `${key} was not written, because the map ${name} has at most ${LIMITS[excess]}`
    return new MapError('full', text, [key])
  }

  #conflictError(keys: readonly string[]): MapError {
    const more = keys.length > NAMED_MAX ? ` and ${keys.length - NAMED_MAX} more keys` : ''
    const text = `another node has also changed ${keys.slice(0, NAMED_MAX).join(', ')}${more} in the map ${this.#context.name}, and its change has won: look at it, and write again if needed`
    return new MapError('conflict', text, keys)
  }
}
