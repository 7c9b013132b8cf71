// Saves the position of a reader, and makes its acknowledgements.
// Spec: feeds.md.

import { NO_ORIGIN } from '../../../protocol/feeds/expected-readers.ts'
import type { Ack } from '../../../protocol/feeds/feeds.ts'
import { type Instant, PositionAge } from '../../../protocol/feeds/position-age.ts'
import { Bookmark } from '../../../protocol/feeds/reader-bookmark.ts'
import { matchesReader, readerKeyOf } from '../../../protocol/feeds/reader-ids.ts'
import {
  decodePosition,
  encodePosition,
  type SavedPosition,
} from '../../../protocol/feeds/saved-state.ts'
import type { ResettableTimer } from '../kit.ts'
import type { FeedContext } from './context.ts'
import { loadState } from './store/journal.ts'
import type { Store } from './store/types.ts'

/**
 * The delay before the position is saved, which bounds the work that is repeated after a power cut.
 */
const SAVE_MS = 5_000

/** The read position in one feed, which persists across calls of read(). */
export class PositionFile {
  readonly bookmark: Bookmark
  /** Undefined if the reader also gets the entries that others have handled under its name. */
  age: PositionAge | undefined
  readonly #context: FeedContext
  readonly #saved: () => void
  readonly #timer: ResettableTimer
  #isUnsaved = false
  #isRenewed = false
  #isClosed = false
  #saving: Promise<void> = Promise.resolve()

  /** @throws as loadState(). */
  static load(store: Store, feed: string): Promise<SavedPosition | undefined> {
    return loadState(store.journal('position'), decodePosition, feed)
  }

  /** @param saved called after new acknowledgements were passed to `PeerStates`. */
  constructor(context: FeedContext, loaded: SavedPosition | undefined, saved: () => void) {
    this.bookmark = new Bookmark(loaded)
    this.#context = context
    this.age = loaded?.age && new PositionAge(this.#now, loaded.age)
    this.#saved = saved
    this.#timer = context.scope.timer(() => void this.save(false))
    this.#issue(this.#takeAcks(true))
    context.peerStates.onForget = (nameOrId) => this.#forget(nameOrId)
  }

  /** See `Feed.readerName`. */
  get readerName(): string | undefined {
    const [latest] = this.bookmark.parts
    return latest && this.#readerOf(latest.name).name
  }

  /** Switches to the position for this node's current name. Call it when a reader starts. */
  use(): void {
    const { bookmark } = this
    const { key } = this.#context.links.self
    const [latest] = bookmark.parts
    const hasChanged = bookmark.isForgotten || latest?.name !== key
    if (latest?.name !== key && !this.#context.settings.memory)
      this.age = new PositionAge(this.#now)
    bookmark.use(key)
    if (hasChanged) this.saveAll()
  }

  saveSoon(): void {
    if (this.bookmark.parts[0]?.position.isChanged) this.#timer.within(SAVE_MS)
  }

  /**
   * Saves the position and reissues all acknowledgements, after a change that affects all of them.
   */
  saveAll(): void {
    this.#isRenewed = true
    void this.save()
  }

  /**
   * Saves any changes, and never rejects. Acknowledgements are sent even if the save fails, because
   * the handler has finished.
   * @param isUrgent if false, the save may wait for the next periodic sync (`syncMs`).
   */
  save(isUrgent = true): Promise<void> {
    this.#timer.clear()
    const acks = this.#takeAcks(this.#isRenewed)
    const isDue = acks.length > 0 || this.#isUnsaved || this.#isRenewed
    const saved = isDue && !this.#isClosed ? this.bookmark.saved : undefined
    if (saved !== undefined) {
      const age = this.age?.savedAt(this.#now.uptime)
      this.#saving = this.#write(encodePosition({ ...saved, age }), acks, isUrgent)
    }
    return this.#saving
  }

  /** Saves for the last time. */
  async close(): Promise<void> {
    const saving = this.save()
    this.#isClosed = true
    await saving
  }

  get #now(): Instant {
    const { clock } = this.#context
    return { boot: clock.bootId(), uptime: Math.floor(clock.uptime()) }
  }

  async #write(state: Uint8Array, acks: readonly Ack[], isUrgent: boolean): Promise<void> {
    const { store, settings, reports } = this.#context
    this.#isUnsaved = false
    this.#isRenewed = false
    try {
      if (isUrgent || settings.syncMs === 0) await store.journal('position').save(state)
      else store.journal('position').saveLater(state)
      reports.handleSuccess('save its position')
    } catch (error) {
      this.#isUnsaved = true
      reports.handleFailure('save its position', error)
      this.#timer.within(SAVE_MS)
    }
    this.#issue(acks)
    this.#saved()
  }

  #forget(nameOrId: string): void {
    const [latest] = this.bookmark.parts
    if (latest === undefined || this.#context.links.self.isReader) return
    if (!matchesReader(this.#readerOf(latest.name), nameOrId)) return
    this.bookmark.isForgotten = true
    this.saveAll()
  }

  #readerOf(key: string): Pick<Ack, 'reader' | 'name'> {
    const { scope, links, settings } = this.#context
    const reader = readerKeyOf(key, settings.memory ? undefined : scope.lyre.stableId)
    return { reader, name: key === links.self.key ? links.self.name : key }
  }

  /**
   * Builds the changed acknowledgements, or all. Those under this reader's former names are marked
   * as forgotten (feeds.md 7.7).
   */
  #takeAcks(isAll: boolean): Ack[] {
    const { bookmark } = this
    const isTransient = this.#context.settings.memory
    return bookmark.parts.flatMap(({ name, position }, index) => {
      const changed = position.takeChanged()
      const origins = isAll ? new Set([...changed, ...position.all().map(([it]) => it)]) : changed
      const isForgotten = index > 0 || bookmark.isForgotten
      const common = { ...this.#readerOf(name), isTransient, isForgotten }
      const acks: Ack[] = [...origins].flatMap((origin) => {
        const branchPositions = position.branchPositionsOf(origin)
        if (isForgotten && branchPositions.length === 0) return []
        return { ...common, origin, branchPositions }
      })
      if (isAll && !isTransient) acks.push({ ...common, origin: NO_ORIGIN, branchPositions: [] })
      return acks
    })
  }

  #issue(acks: readonly Ack[]): void {
    for (const ack of acks) this.#context.peerStates.handleOwn(ack)
  }
}
