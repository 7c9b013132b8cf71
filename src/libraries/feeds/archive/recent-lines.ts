// Buffers recently appended lines. Moving a file to another disk copies and then deletes it, which
// loses the lines appended in between.
// Spec: storage.md.

import type { DiskFile } from '../../kit.ts'

/**
 * How long written lines stay buffered: the longest expected delay between copying a file and
 * deleting it.
 */
const RECENT_MS = 10_000
/** The most files that stay open with their recent lines in memory. */
const FILES_MAX = 8

interface Watched {
  readonly opened: DiskFile
  /** The size of the file after the last write. */
  readonly bytes: number
  writes: { readonly at: number; readonly content: Uint8Array }[]
}

/**
 * Keeps files open while they have recent lines, because only an open file shows whether it was
 * renamed or deleted.
 */
export class RecentLines {
  readonly #now: () => number
  /** By number, oldest first. */
  readonly #files = new Map<number, Watched>()

  constructor(now: () => number) {
    this.#now = now
  }

  get isEmpty(): boolean {
    return this.#files.size === 0
  }

  /**
   * Buffers `content`, and takes ownership of the open file.
   * @param bytes the file's size after `content` was written.
   */
  async add(number: number, opened: DiskFile, bytes: number, content: Uint8Array): Promise<void> {
    const writes = this.#files.get(number)?.writes ?? []
    writes.push({ at: this.#now(), content })
    await this.forget(number)
    this.#files.set(number, { opened, bytes, writes })
    if (this.#files.size > FILES_MAX) await this.forget(this.#files.keys().next().value as number)
  }

  /** The recent lines of each file that was deleted or truncated since the last call. */
  async takeLost(): Promise<Uint8Array[][]> {
    const lost: Uint8Array[][] = []
    for (const [number, file] of [...this.#files]) {
      const since = this.#now() - RECENT_MS
      // Treat an error as a deletion, because on a network disk, stat() fails if another machine
      // has deleted the file.
      const stats = await file.opened.stat().catch(() => undefined)
      const isLost = stats === undefined || stats.nlink === 0 || stats.size < file.bytes
      if (isLost) lost.push(file.writes.map(({ content }) => content))
      file.writes = file.writes.filter(({ at }) => at > since)
      if (isLost || file.writes.length === 0) await this.forget(number)
    }
    return lost
  }

  /**
   * Drops a file's buffered lines and closes it. A failure to close is ignored, because the lines
   * are already synced.
   */
  async forget(number: number): Promise<void> {
    const file = this.#files.get(number)
    this.#files.delete(number)
    await file?.opened.close().catch(() => {})
  }

  async close(): Promise<void> {
    for (const number of [...this.#files.keys()]) await this.forget(number)
  }
}
