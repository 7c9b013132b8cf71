// Asks the server for the log while the view is visible.

import type { LogFilter, LogPage, LogQuery } from '../../shared/log.ts'
import type { PageState } from '../page-state.ts'
import { LogList } from './log-list.ts'

const REFRESH_MS = 400

/** Polls the log, with one query in flight at a time. */
export class LogReader {
  /** The visible list. It stays until the list for a new filter has its first reply. */
  list: LogList
  /** Why the last query has failed. */
  failure: string | undefined
  /** Added to the time of a row, this gives the browser's wall-clock time. */
  clockOffsetMs = 0
  readonly #pageState: PageState
  readonly #draw: () => void
  #wanted: LogList
  #wantsEarlier = false
  #isOpen = true
  #wake = (): void => {}

  constructor(pageState: PageState, draw: () => void) {
    this.#pageState = pageState
    this.#draw = draw
    this.list = this.#wanted = new LogList(pageState.log)
    void this.#follow()
  }

  choose(filter: LogFilter): void {
    if (filter === this.#wanted.filter) return
    this.#wanted = new LogList(filter)
    this.#wake()
  }

  hold(): void {
    if (this.list.isHeld || this.list.rows.length === 0) return
    this.list.isHeld = true
    this.#draw()
  }

  release(): void {
    this.list.release()
    this.#draw()
    this.#wake()
  }

  showEarlier(): void {
    this.hold()
    this.#wantsEarlier = true
    this.#wake()
  }

  close(): void {
    this.#isOpen = false
  }

  async #follow(): Promise<void> {
    while (this.#isOpen) {
      const delay = new Promise<void>((resolve) => {
        this.#wake = resolve
        setTimeout(resolve, REFRESH_MS)
      })
      const list = this.#wanted
      const isEarlier = this.#wantsEarlier && list.isHeld
      this.#wantsEarlier = false
      const query = isEarlier ? list.earlier : list.next
      const page = await this.#ask(query)
      if (page !== undefined) {
        if (isEarlier) list.takeEarlier(page)
        else list.take(page, query)
        this.list = list
      }
      this.#draw()
      await delay
      // A hidden tab gets no animation frames, so this pauses the polling.
      await new Promise(requestAnimationFrame)
    }
  }

  async #ask(readLog: LogQuery): Promise<LogPage | undefined> {
    try {
      const askedAt = performance.now()
      const page = await this.#pageState.request<LogPage>({ readLog })
      const offsetMs = Date.now() - page.now
      // Ignore small changes of the offset, so that varying latency does not make the displayed
      // times flicker.
      const noiseMs = 2_000 + performance.now() - askedAt
      if (Math.abs(offsetMs - this.clockOffsetMs) > noiseMs) this.clockOffsetMs = offsetMs
      this.failure = undefined
      return page
    } catch (error) {
      this.failure = (error as Error).message
      return undefined
    }
  }
}
