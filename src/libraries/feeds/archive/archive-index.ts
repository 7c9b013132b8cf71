// Keeps a summary beside each large file of an archive. It is only a cache, so it needs no sync,
// and a failure to read or write it is no error. Spec: storage.md.

import {
  type FileSummary,
  type IdRange,
  Summarizer,
} from '../../../../protocol/feeds/archive-summary.ts'
import type { Disk } from '../../kit.ts'
import { fileNameOf, linesIn, stemOf } from './folder.ts'

const INDEX_FOLDER = '.index'
const VERSION = 1
/** A smaller file is read quickly, and its summary would take a large share of a small limit. */
const INDEXED_BYTES_MIN = 2 ** 20

export interface IndexedFile extends FileSummary {
  readonly number: number
  /** The size of the file that the summary describes. */
  readonly bytes: number
  readonly ids: readonly IdRange[]
}

export class ArchiveIndex {
  readonly #disk: Disk
  readonly #folder: string

  constructor(disk: Disk, folder: string) {
    this.#disk = disk
    this.#folder = folder
  }

  /** @returns undefined if the index has no summary that fits the file. */
  async recall(number: number): Promise<IndexedFile | undefined> {
    try {
      const [{ size }, text] = await Promise.all([
        this.#disk.stat(this.#fileOf(number)),
        this.#disk.readFile(this.#summaryOf(number), 'utf8'),
      ])
      const saved = JSON.parse(text)
      return saved.version === VERSION && saved.bytes === size ? saved : undefined
    } catch {
      return undefined
    }
  }

  /** @throws the errors of the disk. */
  async summarize(number: number): Promise<IndexedFile> {
    const path = this.#fileOf(number)
    const { size } = await this.#disk.stat(path)
    const summarizer = new Summarizer()
    for await (const lines of linesIn(this.#disk, path, size))
      for (const line of lines) summarizer.add(line)
    return { number, bytes: size, ...summarizer.summary, ids: summarizer.ids }
  }

  /** Saves the summary of a file that gets no more lines. */
  async save(file: IndexedFile | Pick<IndexedFile, 'number' | 'bytes'>): Promise<void> {
    if (file.bytes < INDEXED_BYTES_MIN) return
    const path = this.#summaryOf(file.number)
    try {
      const summary = 'ids' in file ? file : await this.summarize(file.number)
      await this.#disk.mkdir(this.#disk.path.dirname(path), { recursive: true })
      await this.#disk.writeFile(path, JSON.stringify({ version: VERSION, ...summary }))
    } catch {
      // The next start tries again.
    }
  }

  /** Removes the summaries of all other files. */
  async keepOnly(files: readonly Pick<IndexedFile, 'number'>[]): Promise<void> {
    const kept = new Set(files.map(({ number }) => number))
    const names = await this.#disk
      .readdir(this.#disk.path.join(this.#folder, INDEX_FOLDER))
      .catch(() => [])
    for (const number of names.map((name) => Number.parseInt(name, 10)))
      if (!kept.has(number)) await this.#disk.rm(this.#summaryOf(number)).catch(() => {})
  }

  #fileOf(number: number): string {
    return this.#disk.path.join(this.#folder, fileNameOf(number))
  }

  #summaryOf(number: number): string {
    return this.#disk.path.join(this.#folder, INDEX_FOLDER, `${stemOf(number)}.json`)
  }
}
