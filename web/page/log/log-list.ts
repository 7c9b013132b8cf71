// The log rows that a tab shows: a contiguous range of the rows that match its filter.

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

/** The log rows for one filter. Replies must be applied in the order of their queries. */
export class LogList {
  readonly filter: LogFilter
  /** The oldest comes first. */
  rows: readonly LogRow[] = []
  /** Whether the server has matching rows older than the first of `rows`. */
  hasEarlier = false
  /** The latest reply. */
  page: LogPage | undefined
  /** Whether the list is paused, so that it takes no new rows. */
  isHeld = false
  /** Whether the server has rows that a held list has not taken. */
  hasLater = false
  /** Whether the list must be reloaded with the latest rows, instead of being extended. */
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
    // If the list or the reply omits earlier rows, drop everything before its first row, because
    // the merged list would have holes there.
    const starts = [this, page].flatMap(({ hasEarlier, rows }) => (hasEarlier && rows[0]) || [])
    const all = [...this.rows, ...page.rows].sort(byPlace)
    const whole = all.filter((row) => starts.every((start) => byPlace(start, row) <= 0))
    this.rows = whole.slice(-PAGE_ROWS_MAX)
    this.hasEarlier = starts.length > 0 || this.rows.length < all.length
  }
}
