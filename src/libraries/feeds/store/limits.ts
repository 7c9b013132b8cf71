// The retention limits of a store: the given options, or else the values saved earlier. storage.md,
// section 8.

import { isEqual } from '../../../../protocol/base/bytes.ts'
import {
  decodeLimits,
  encodeLimits,
  type SavedLimits,
} from '../../../../protocol/feeds/limits-and-tips-codec.ts'
import { defaultBytesFor } from '../../../../protocol/feeds/retention.ts'
import { type FileJournal, loadState } from './journal.ts'
import type { GivenLimits } from './types.ts'

const NONE: SavedLimits = { bytesMax: 0, keepMs: 0, keepsUnread: false, fullBytes: 0 }
/**
 * The fallback if the saved limits are lost. It keeps unread entries, because those limits may have
 * protected them.
 */
const LOST: SavedLimits = { ...NONE, keepsUnread: true }

/** The size and age limits of a store, persisted in a journal. */
export class Limits {
  readonly #journal: FileJournal
  #saved = NONE
  #limits = NONE
  #defaultBytes = 0

  constructor(journal: FileJournal) {
    this.#journal = journal
  }

  /** Whether `bytesMax` was set explicitly, now or in an earlier run. */
  get isChosen(): boolean {
    return this.#limits.bytesMax > 0
  }

  /** Whether the limits differ from the saved ones. */
  get isChanged(): boolean {
    return this.#limits !== this.#saved
  }

  get bytesMax(): number {
    return this.#limits.bytesMax || this.#defaultBytes
  }

  get keepMs(): number {
    return this.#limits.keepMs || Number.POSITIVE_INFINITY
  }

  get keepsUnread(): boolean {
    return this.#limits.keepsUnread
  }

  /** See `SavedLimits`. */
  get fullBytes(): number {
    return this.#limits.fullBytes
  }

  /**
   * @param bytes the size of the store.
   * @returns false if the saved limits were lost to damage.
   * @throws as loadState().
   */
  async load(given: GivenLimits, bytes: number, feed: string): Promise<boolean> {
    const loaded = await loadState(this.#journal, decodeLimits, feed)
    const { isLost } = this.#journal
    const saved = loaded ?? (isLost ? LOST : NONE)
    const { bytesMax = saved.bytesMax, keepMs = saved.keepMs, whenFull } = given
    this.#defaultBytes = defaultBytesFor(bytes)
    this.#limits = {
      bytesMax,
      keepMs: keepMs === Number.POSITIVE_INFINITY ? 0 : keepMs,
      keepsUnread: whenFull === undefined ? saved.keepsUnread : whenFull === 'refuse',
      fullBytes: bytesMax === saved.bytesMax ? saved.fullBytes : 0,
    }
    const isSame = isEqual(encodeLimits(saved), encodeLimits(this.#limits))
    const isGiven = [given.bytesMax, given.keepMs, whenFull].some((it) => it !== undefined)
    const needsRepair = this.#journal.damagedCount > 0 && (loaded !== undefined || isGiven)
    this.#saved = isSame && !needsRepair ? this.#limits : saved
    return !isLost
  }

  /** Records the size of the store at which the disk became full. */
  handleFullDisk(bytes: number): void {
    if (bytes > this.fullBytes) this.#limits = { ...this.#limits, fullBytes: bytes }
  }

  /** Call it when the journal's files have vanished, so that the limits are saved again. */
  handleLoss(): void {
    this.#journal.handleLoss()
    if (!isEqual(encodeLimits(this.#limits), encodeLimits(NONE))) this.#saved = NONE
  }

  /**
   * Saves changed limits to both journal files, because damage to one would otherwise bring back an
   * old limit.
   */
  async save(): Promise<void> {
    if (!this.isChanged) return
    const limits = this.#limits
    const state = encodeLimits(limits)
    await this.#journal.save(state)
    await this.#journal.save(state)
    this.#saved = limits
  }
}
