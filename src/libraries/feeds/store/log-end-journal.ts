// Records each log's end in a separate journal, so that a store notices when its newest segments
// are gone. storage.md, section 9.

import { isEqual, NO_BYTES } from '../../../../protocol/base/bytes.ts'
import { tipOf, undisputedUpTo } from '../../../../protocol/feeds/history-comparison.ts'
import {
  decodeTips,
  encodeTips,
  type OwnTip,
} from '../../../../protocol/feeds/limits-and-tips-codec.ts'
import { segmentFileOf } from '../../../../protocol/feeds/storage.ts'
import { loadState } from './journal.ts'
import { type Log, type LogContext, type LogState, reportHole } from './log.ts'
import type { Journal } from './types.ts'

/**
 * Saves the last entry number (the tip) of each log. It only helps to report losses, so a failure
 * to save it is no error.
 */
export class LogEndJournal {
  readonly #journal: Journal
  readonly #context: LogContext
  #saved: Uint8Array = encodeTips({ own: [], copies: [] })
  #own: readonly OwnTip[] = []
  #saving: Promise<void> = Promise.resolve()

  constructor(journal: Journal, context: LogContext) {
    this.#journal = journal
    this.#context = context
  }

  /**
   * Compares the logs with their saved tips, and reports losses.
   * @returns the logs, with lost own entries marked as damaged.
   */
  async check(states: readonly LogState[], feed: string): Promise<readonly LogState[]> {
    const saved = await loadState(this.#journal, decodeTips, feed)
    if (saved === undefined) return states
    this.#saved = encodeTips(saved)
    this.#own = saved.own
    const tips = new Map(states.map(({ id, epochRanges }) => [id, tipOf(epochRanges)]))
    const shortened = saved.copies.filter(({ id, last }) => (tips.get(id) ?? 0) < last)
    if (shortened.length > 0) {
      const text = `${this.#context.files.pathOf('')} lacks the newest copies of ${shortened.length} writers; only other nodes can still have them`
      this.#context.onProblem({ kind: 'damage', text })
    }
    // Clear the saved tips of copies, because retention may delete those logs from now on.
    await this.#save([])
    const [own] = saved.own
    if (own === undefined) return states
    const found = states.find(({ id }) => id === own.id)
    const mended = await this.#mend(own, found)
    return mended === undefined ? states : [...states.filter((it) => it !== found), mended]
  }

  /**
   * Saves the tips of the log that this node appends to, and of `copies`. All of these logs must
   * already be synced.
   */
  save(own: Log | undefined, copies: readonly Log[] = []): Promise<void> {
    if (own !== undefined) this.#own = [{ ...own.summary, first: own.span.first }]
    return this.#save(copies)
  }

  /** Resolves when no write is under way. */
  idle(): Promise<void> {
    return this.#saving
  }

  #save(logs: readonly Log[]): Promise<void> {
    const copies = logs.map(({ id, epochRanges }) => ({ id, last: tipOf(epochRanges) }))
    const state = encodeTips({ own: this.#own, copies })
    if (isEqual(state, this.#saved)) return this.#saving
    this.#saved = state
    this.#saving = this.#journal.save(state).catch(() => {
      this.#saved = NO_BYTES
    })
    return this.#saving
  }

  /**
   * Marks the entries missing from the end of an own log as damaged.
   * @returns the new state, or undefined if none are missing.
   */
  async #mend(tip: OwnTip, found: LogState | undefined): Promise<LogState | undefined> {
    const { files, now } = this.#context
    const first = found === undefined ? tip.first : tipOf(found.epochRanges) + 1
    const hole = { first, last: tipOf(tip.epochRanges) }
    const isBranch =
      found !== undefined && undisputedUpTo(found.epochRanges, tip.epochRanges) < first - 1
    if (isBranch || (found !== undefined && hole.last < first)) return undefined
    const file = segmentFileOf({ isOwn: true, id: tip.id, first })
    if (first <= hole.last) reportHole(this.#context, file, tip.writer, hole)
    const log = { ...tip, isOwn: true, stamp: found?.stamp ?? now(), isTorn: true }
    const damaged = [...(found?.damaged ?? []), hole]
    if (found !== undefined) return { ...log, damaged, segments: found.segments }
    // Create an empty segment, or the next opening would assume that retention deleted these
    // entries.
    await files.append(file, 0, NO_BYTES).catch(() => {})
    return { ...log, damaged, segments: [{ first, size: 0 }] }
  }
}
