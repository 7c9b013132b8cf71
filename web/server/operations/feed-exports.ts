// Reads a range of a logger's archive for one tab: as plots, or as a download whose end it reports.

import { withoutOwnSecrets } from '../../../src/base/secret-redaction.ts'
import { workbookOf } from '../../../src/formats/feed-workbook.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { exportFeed } from '../../../src/libraries/feeds/index.ts'
import type {
  ArchiveRange,
  ExportOutcome,
  ExportQuery,
  History,
  HistoryQuery,
} from '../../shared/feeds.ts'
import type { Downloads } from './downloads.ts'
import { ExportFindings } from './export-findings.ts'
import { readHistory } from './feed-history.ts'
import type { OwnCaller } from './page-calls.ts'

const BROKEN = 'the download has stopped, so the file is incomplete'

/** The exports of one tab. */
export class FeedExports {
  readonly #downloads: Downloads
  readonly #ownCaller: OwnCaller
  readonly #outcomes = new Map<string, Promise<ExportOutcome>>()
  #asking = new AbortController()

  constructor(downloads: Downloads, ownCaller: OwnCaller) {
    this.#downloads = downloads
    this.#ownCaller = ownCaller
  }

  /** It ends the last such request, because a tab shows only the latest. */
  async historyOf(query: HistoryQuery): Promise<History> {
    this.close()
    const asking = new AbortController()
    this.#asking = asking
    try {
      const caller = await this.#ownCaller.borrow(query.peer, asking.signal)
      return await readHistory(caller, query, asking.signal)
    } finally {
      asking.abort()
    }
  }

  /**
   * @returns the ticket of the download.
   * @throws the error of the call, which a browser would not show for a download.
   */
  async begin(query: ExportQuery): Promise<string> {
    const { file, titles: _, ...range } = query
    const probe = this.#from(range, (caller) => exportFeed(caller, range).csv())
    await probe.next()
    await probe.return(undefined)

    let end = (_outcome: ExportOutcome): void => {}
    const ticket = this.#downloads.add({
      source: this,
      name: file,
      bytes: undefined,
      etag: undefined,
      read: (signal) => this.#download(query, signal, end),
    })
    this.#outcomes.set(
      ticket,
      new Promise((resolve) => {
        end = resolve
      }),
    )
    return ticket
  }

  /** Waits for the end of a download. */
  outcomeOf(ticket: string): Promise<ExportOutcome> {
    const outcome = this.#outcomes.get(ticket)
    if (outcome === undefined) throw new UsageError('this tab has begun no such download')
    this.#outcomes.delete(ticket)
    return outcome
  }

  /** Downloads go on without their tab. */
  close(): void {
    this.#asking.abort(new UsageError('the tab no longer shows this time'))
  }

  async *#download(
    { file, titles, ...range }: ExportQuery,
    signal: AbortSignal,
    end: (outcome: ExportOutcome) => void,
  ): AsyncGenerator<Uint8Array> {
    const findings = new ExportFindings()
    const options = { ...range, ...findings.callbacks, signal }
    const pieces = this.#from<string | Uint8Array>(range, (caller) =>
      file.endsWith('.xlsx')
        ? workbookOf(caller, { ...options, titles }, (text) => findings.addNote(text))
        : exportFeed(caller, options).csv(),
    )

    let outcome: ExportOutcome = { isWhole: false, notes: [BROKEN], coverage: [] }
    try {
      for await (const piece of pieces) yield typeof piece === 'string' ? Buffer.from(piece) : piece
      outcome = { isWhole: true, ...findings.get() }
    } catch (error) {
      if (!signal.aborted) {
        const reason = withoutOwnSecrets(String((error as Error).message))
        outcome = { ...outcome, notes: [BROKEN, reason] }
      }
      throw error
    } finally {
      end(outcome)
    }
  }

  async *#from<Piece>(
    { peer }: ArchiveRange,
    read: (caller: Lyre) => AsyncIterable<Piece>,
  ): AsyncGenerator<Piece> {
    const borrowed = new AbortController()
    try {
      yield* read(await this.#ownCaller.borrow(peer, borrowed.signal))
    } finally {
      borrowed.abort()
    }
  }
}
