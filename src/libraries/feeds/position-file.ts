// Saves the position of a reader, and makes its receipts.
// Spec: feeds.md.

import { Position } from '../../../protocol/feeds/position.ts'
import {
  decodePosition,
  encodePosition,
  type SavedPosition,
} from '../../../protocol/feeds/saved.ts'
import type { Alarm } from '../kit.ts'
import type { FeedContext } from './context.ts'
import { loadState } from './ledger.ts'
import type { Store } from './store/types.ts'

/** How much work a power cut can repeat. */
const SAVE_MS = 5_000

/** The position of the reader of one feed, over all its calls of read(). */
export class PositionFile {
  readonly position: Position
  /** Whether the reader has skipped an entry for another node. */
  hasSkipped: boolean
  readonly #context: FeedContext
  readonly #saved: () => void
  readonly #alarm: Alarm
  #isUnsaved = false
  #isClosed = false

  /** @throws as loadState(). */
  static load(store: Store, feed: string): Promise<SavedPosition | undefined> {
    return loadState(store.journal('position'), decodePosition, feed)
  }

  /** @param saved called when the ledger has new receipts. */
  constructor(context: FeedContext, loaded: SavedPosition | undefined, saved: () => void) {
    const { name, key } = context.links.self
    // A cloned card with a new name may have skipped the entries for that name (feeds.md 4.6).
    const isForeign = loaded?.hasSkipped && name === key && loaded.name !== name
    const own = isForeign ? undefined : loaded
    this.position = new Position(own?.origins)
    this.hasSkipped = own?.hasSkipped ?? false
    this.#context = context
    this.#saved = saved
    this.#alarm = context.scope.alarm(() => void this.save(false))
    this.#issue(this.position.takeChanged())
  }

  saveSoon(): void {
    if (this.position.isChanged) this.#alarm.within(SAVE_MS)
  }

  /**
   * Saves what has changed. Receipts also go out if the disk fails, because the handler has finished. It never rejects.
   * @param isUrgent false lets the position wait for the next sync of `syncMs`.
   */
  async save(isUrgent = true): Promise<void> {
    this.#alarm.clear()
    const { store, settings, links, reports } = this.#context
    const changed = this.position.takeChanged()
    if (this.#isClosed || (changed.length === 0 && !this.#isUnsaved)) return
    const { hasSkipped } = this
    const state = encodePosition({
      name: links.self.name,
      hasSkipped,
      origins: this.position.all(),
    })
    this.#isUnsaved = false
    try {
      if (isUrgent || settings.syncMs === 0) await store.journal('position').save(state)
      else store.journal('position').saveLater(state)
      reports.handleSuccess('save its position')
    } catch (error) {
      this.#isUnsaved = true
      reports.handleFailure('save its position', error)
    }
    this.#issue(changed)
    this.#saved()
  }

  /** Saves for the last time. */
  async close(): Promise<void> {
    const saving = this.save()
    this.#isClosed = true
    await saving
  }

  #issue(origins: readonly string[]): void {
    const { ledger, links, settings } = this.#context
    const { key: reader, name } = links.self
    for (const origin of origins) {
      const trails = this.position.trailsOf(origin)
      ledger.handleOwn({ reader, name, origin, trails, isTransient: settings.memory })
    }
  }
}
