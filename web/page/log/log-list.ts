// The rows that a tab shows: all that pass its filter, from some time on.

import {
  byPlace,
  type LogFilter,
  type LogPage,
  type LogQuery,
  type LogRow,
  PAGE_ROWS_MAX,
} from '../../shared/log.ts'

/** Limited because longer lists scroll slowly on phones. */
const ROWS_MAX = 2_000

/** The list for one filter. Its replies have to be taken in the order of its queries. */
export class LogList {
  readonly filter: LogFilter
  /** The oldest comes first. */
  rows: readonly LogRow[] = []
  /** Whether the server had rows before these. */
  hasEarlier = false
  /** The latest reply. */
  page: LogPage | undefined
  /** Whether the list is paused, so that it takes no new rows. */
  isHeld = false
  /** Whether the server has rows that a held list has not taken. */
  hasLater = false
  /** Whether the list has to begin again with the latest rows. */
  #isStale = true

  constructor(filter: LogFilter) {
    this.filter = filter
  }

  /** The query for new rows. */
  get next(): LogQuery {
    return { ...this.filter, afterId: this.#isStale ? undefined : this.page?.lastId }
  }

  /** The query for the rows before the first. */
  get earlier(): LogQuery {
    const [first] = this.rows
    return { ...this.filter, before: first && { at: first.at, id: first.id } }
  }

  /** Resumes following the end of the log. */
  release(): void {
    this.isHeld = this.hasLater = false
    this.#isStale = true
  }

  /** Takes the reply to `next`. */
  take(page: LogPage, { afterId }: LogQuery): void {
    const isSameHistory = page.history === this.page?.history
    this.page = page
    if (this.isHeld) {
      this.hasLater ||= page.rows.length > 0
      this.#isStale = false
    } else if (afterId === undefined) {
      this.rows = page.rows
      this.hasEarlier = page.hasEarlier
      this.#isStale = false
    } else if (!isSameHistory) this.#isStale = true
    else if (!this.#isStale && page.rows.length > 0) this.#extend(page)
  }

  /** Takes the reply to `earlier`. */
  takeEarlier(page: LogPage): void {
    if (!this.isHeld) return
    const rows = [...page.rows, ...this.rows]
    this.rows = rows.slice(0, ROWS_MAX)
    this.hasEarlier = page.hasEarlier
    this.hasLater ||= rows.length > ROWS_MAX
  }

  #extend(page: LogPage): void {
    // Drops rows from before the start of a truncated part, because the list would have holes there.
    const starts = [this, page].flatMap(({ hasEarlier, rows }) => (hasEarlier && rows[0]) || [])
    const all = [...this.rows, ...page.rows].sort(byPlace)
    const whole = all.filter((row) => starts.every((start) => byPlace(start, row) <= 0))
    this.rows = whole.slice(-PAGE_ROWS_MAX)
    this.hasEarlier = starts.length > 0 || this.rows.length < all.length
  }
}
