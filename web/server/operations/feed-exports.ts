// Turns a range of a logger's archive into a download, and tells the page how that has ended.

import { UsageError } from '../../../src/index.ts'
import { exportFeed } from '../../../src/libraries/feeds/index.ts'
import type { ExportQuery } from '../../shared/feeds.ts'
import type { Downloads } from './downloads.ts'
import type { OwnCaller } from './page-calls.ts'

const NOTES_MAX = 50
const BROKEN = 'the download has stopped, so the file is incomplete'

/** The exports of one tab. */
export class FeedExports {
  readonly #downloads: Downloads
  readonly #ownCaller: OwnCaller
  readonly #notes = new Map<string, Promise<string[]>>()

  constructor(downloads: Downloads, ownCaller: OwnCaller) {
    this.#downloads = downloads
    this.#ownCaller = ownCaller
  }

  /**
   * @returns the ticket of the download.
   * @throws the error of the call, which a browser would not show for a download.
   */
  async begin(query: ExportQuery): Promise<string> {
    const probe = this.#read(query, [])
    await probe.next()
    await probe.return(undefined)

    let end = (_notes: string[]): void => {}
    const ticket = this.#downloads.add({
      source: this,
      name: query.file,
      bytes: undefined,
      etag: undefined,
      read: (signal) => this.#download(query, signal, end),
    })
    this.#notes.set(
      ticket,
      new Promise((resolve) => {
        end = resolve
      }),
    )
    return ticket
  }

  /** Waits for the end of a download. An empty list means that its file is complete. */
  notesOf(ticket: string): Promise<string[]> {
    const notes = this.#notes.get(ticket)
    if (notes === undefined) throw new UsageError('this tab has begun no such download')
    this.#notes.delete(ticket)
    return notes
  }

  async *#download(
    query: ExportQuery,
    signal: AbortSignal,
    end: (notes: string[]) => void,
  ): AsyncGenerator<Uint8Array> {
    const notes: string[] = []
    let result = [BROKEN]
    let pieceCount = 0
    try {
      for await (const text of this.#read(query, notes, signal)) {
        pieceCount++
        yield Buffer.from(text)
      }
      if (pieceCount === 1) notes.unshift('the archive has no entry for these days')
      result =
        notes.length > NOTES_MAX ? [...notes.slice(0, NOTES_MAX), 'there are more gaps'] : notes
    } catch (error) {
      if (!signal.aborted) result.push((error as Error).message)
      throw error
    } finally {
      end(result)
    }
  }

  async *#read(
    { file, ...options }: ExportQuery,
    notes: string[],
    signal?: AbortSignal,
  ): AsyncGenerator<string> {
    const borrowed = new AbortController()
    try {
      const caller = await this.#ownCaller.borrow(options.peer, borrowed.signal)
      yield* exportFeed(caller, {
        ...options,
        signal,
        onGap: ({ text }) => notes.push(text),
        onWarning: (text) => notes.push(text),
      }).csv()
    } finally {
      borrowed.abort()
    }
  }
}
