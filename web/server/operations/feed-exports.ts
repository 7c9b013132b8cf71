// Reads a range of a logger's archive for one tab: as plots, or as a download.

import { workbookOf } from '../../../src/formats/feed-workbook.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { exportFeed } from '../../../src/libraries/feeds/index.ts'
import type { ArchiveRange, ExportQuery, History, HistoryQuery } from '../../shared/feeds.ts'
import type { Downloads } from './downloads.ts'
import { ExportFindings } from './export-findings.ts'
import { readHistory } from './feed-history.ts'
import type { OwnCaller } from './page-calls.ts'

/** The exports of one tab. */
export class FeedExports {
  readonly #downloads: Downloads
  readonly #ownCaller: OwnCaller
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
   * @throws UsageError if the range is empty; the error of the call, which a browser would not
   *   show for a download.
   */
  async begin(query: ExportQuery): Promise<string> {
    const { file, titles: _, ...range } = query
    let findings = new ExportFindings()
    const options = { ...range, ...findings.callbacks }
    const probe = this.#from(range, (caller) => exportFeed(caller, options))
    const { done: isEmpty } = await probe.next()
    await probe.return(undefined)
    if (isEmpty) throw new UsageError(findings.get().notes.join('; '))

    return this.#downloads.add({
      source: this,
      name: file,
      bytes: undefined,
      etag: undefined,
      read: (signal) => {
        findings = new ExportFindings()
        return this.#download(query, signal, findings)
      },
      findings: () => findings.get(),
    })
  }

  /** Downloads go on without their tab. */
  close(): void {
    this.#asking.abort(new UsageError('the tab no longer shows this time'))
  }

  async *#download(
    { file, titles, ...range }: ExportQuery,
    signal: AbortSignal,
    findings: ExportFindings,
  ): AsyncGenerator<Uint8Array> {
    const options = { ...range, ...findings.callbacks, signal }
    const pieces = this.#from<string | Uint8Array>(range, (caller) =>
      file.endsWith('.xlsx')
        ? workbookOf(caller, { ...options, titles }, (text) => findings.addNote(text))
        : exportFeed(caller, options).csv(),
    )
    for await (const piece of pieces) yield typeof piece === 'string' ? Buffer.from(piece) : piece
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
