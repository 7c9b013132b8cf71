// Names the known readers that lack entries which a limit is about to delete, or to hold up. It
// also reports many entries that wait for a reader.

import { andMore } from '../../../protocol/base/short-lists.ts'
import { splitReaderKey } from '../../../protocol/feeds/reader-ids.ts'
import { BYTES_READERLESS } from '../../../protocol/feeds/retention.ts'
import { formatSize, quoted, type ResettableTimer } from '../kit.ts'
import type { FeedContext } from './context.ts'
import type { LogSummary } from './store/types.ts'

/** How often the writer checks whether its readers have caught up. */
const CHECK_MS = 5_000
const SUM_MS = 1_000
const QUIET_MS = 3_600_000
const NAMES_MAX = 5

export class BacklogWatch {
  readonly #context: FeedContext
  readonly #timer: ResettableTimer

  constructor(context: FeedContext) {
    this.#context = context
    this.#timer = context.scope.timer(() => this.#check())
    this.handleChange()
  }

  handleChange(): void {
    const { store } = this.#context
    if (this.#timer.isSet) return
    // Adding up the unread bytes of all logs takes too long for each entry.
    if (store.sparesUnread) this.#timer.within(SUM_MS)
    else if (store.endangered().length > 0) this.#check()
  }

  #check(): void {
    const { scope, store, reports } = this.#context
    const text = this.#describeRisk(store.endangered())
    if (text === undefined) {
      scope.settle('feed-behind')
      return
    }

    const subject = reports.feed
    scope.raise('feed-behind', text, { subject, topic: subject, quietMs: QUIET_MS })
    this.#timer.within(CHECK_MS)
  }

  #describeRisk(logs: readonly LogSummary[]): string | undefined {
    const { store, reports } = this.#context
    if (store.awaitsReader && logs.length > 0) {
      return `the feed ${reports.feed} has many unread entries and knows no reader with a state folder. It deletes the oldest beyond ${formatSize(BYTES_READERLESS)}, and refuses new ones when its disk is nearly full: start a reader, or set bytesMax (--max)`
    }

    const advice = this.#describe(logs)
    const { keepsUnread, keepMs } = store.limits
    const risk =
      store.sparesUnread && !keepsUnread && !Number.isFinite(keepMs)
        ? 'has many unread entries, so it will refuse or replace entries when its disk is nearly full'
        : `is at or near its limit, where it ${keepsUnread ? 'refuses new' : 'deletes unread'} entries`
    return advice && `the feed ${reports.feed} ${risk}, and ${advice}`
  }

  /** See `StoreOptions.describeLag`. */
  describeLag(remedy?: string): string | undefined {
    const { store } = this.#context
    return (
      this.#describe(store.endangered(), remedy) ??
      this.#describe(store.ownLogs(), remedy) ??
      this.#describe(store.logs(), remedy)
    )
  }

  /** @returns undefined if all known readers have these entries. */
  #describe(logs: readonly LogSummary[], remedy?: string): string | undefined {
    const { peerStates, reports, store } = this.#context
    const readers = [...peerStates.acks.backlogs(logs)].filter(([key]) =>
      peerStates.expectedReaders.has(key),
    )
    const names = readers.flatMap(([key, { name, backlog }]) => {
      const hasTwin = readers.some(([other, reader]) => other !== key && reader.name === name)
      // A new SD card makes a second reader of the same name.
      const id = hasTwin ? ` (id ${splitReaderKey(key).folder?.slice(0, 8)})` : ''
      return backlog > 0 ? { name, shown: name + id } : []
    })
    const [first] = names
    if (first === undefined) return undefined

    const list =
      names
        .slice(0, NAMES_MAX)
        .map(({ shown }) => shown)
        .join(', ') + andMore(Math.max(0, names.length - NAMES_MAX))
    const who =
      names.length === 1
        ? `its reader ${list} is behind: start it`
        : `its readers ${list} are behind: start them`
    const limits = Number.isFinite(store.limits.keepMs)
      ? 'bytesMax (--max) and keepMs (--keep)'
      : 'bytesMax (--max)'
    return `${who}, or ${remedy ?? `raise ${limits}`}. Only if a reader will never return, run: lyre feed forget ${quoted(reports.feed)} ${names.length === 1 ? quoted(first.name) : 'NAME'}`
  }
}
