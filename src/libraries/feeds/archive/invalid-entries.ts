// Reads the entries that a logger has saved as invalid. It changes nothing in the folder.
// Spec: storage.md, section 10.

import { corrected } from '../../../../protocol/feeds/archive-clock.ts'
import type { TimeRange } from '../../../../protocol/feeds/archive-coverage.ts'
import {
  ENTRY_ID,
  readEntryLine,
  type SavedEntry,
} from '../../../../protocol/feeds/archive-lines.ts'
import { type FieldPath, touches } from '../../../../protocol/feeds/archive-summary.ts'
import { SavedIds } from '../../../../protocol/feeds/archived-id-set.ts'
import { type Range, unite } from '../../../../protocol/feeds/ranges.ts'
import { type Disk, isMissing } from '../../kit.ts'
import { ArchiveIndex } from './archive-index.ts'
import { INVALID_PREFIX, linesIn, seriesIn } from './folder.ts'
import type { FolderOutline } from './folder-outline.ts'

export class InvalidEntries {
  /** The files that can have an entry of the range. */
  readonly files: { number: number; bytes: number; fields: readonly FieldPath[] }[] = []
  readonly #disk: Disk
  readonly #folder: string
  readonly #range: TimeRange
  readonly #index: ArchiveIndex
  /** The numbers of each writer in all files. */
  readonly #numbers = new Map<string, Range[]>()

  constructor(disk: Disk, folder: string, range: TimeRange) {
    this.#disk = disk
    this.#folder = folder
    this.#range = range
    this.#index = new ArchiveIndex(disk, folder, INVALID_PREFIX)
  }

  async load(): Promise<void> {
    const { since, until } = this.#range
    for (const number of seriesIn(await this.#disk.readdir(this.#folder), INVALID_PREFIX).numbers) {
      const file = await this.#index.find(number)
      if (file === undefined) continue
      const { bytes, fields } = file
      if (touches(file, since, until)) this.files.push({ number, bytes, fields })
      for (const [writer, , first, last] of file.ids) {
        if (!this.#numbers.has(writer)) this.#numbers.set(writer, [])
        this.#numbers.get(writer)?.push({ first, last })
      }
    }
    for (const [writer, ranges] of this.#numbers) this.#numbers.set(writer, unite(ranges))
  }

  /** How many of these numbers of a writer the files have. */
  countIn(writer: string, { first, last }: Range): number {
    const ranges = this.#numbers.get(writer) ?? []
    // A probe that fails now and then leaves many ranges, and as many calls.
    let index = 0
    for (let high = ranges.length; index < high; ) {
      const middle = (index + high) >>> 1
      if ((ranges[middle] as Range).last < first) index = middle + 1
      else high = middle
    }
    let count = 0
    for (let range = ranges[index]; range && range.first <= last; range = ranges[++index])
      count += Math.min(last, range.last) - Math.max(first, range.first) + 1
    return count
  }

  /** The entries of the range, each once, except those that a later schema has accepted. */
  async *read(outline: FolderOutline): AsyncGenerator<SavedEntry[]> {
    if (this.files.length === 0) return
    const { since, until } = this.#range
    const seen = await this.#acceptedIn(outline)
    const isNew = ({ id }: SavedEntry): boolean => {
      const [, epoch, number] = ENTRY_ID.exec(id) ?? []
      if (epoch === undefined || seen.has(epoch, Number(number))) return false
      seen.add(epoch, Number(number), 1)
      return true
    }

    for (const { number, bytes } of this.files) {
      try {
        for await (const lines of linesIn(this.#disk, this.#index.fileOf(number), bytes)) {
          yield lines
            .flatMap((line) => readEntryLine(line) ?? [])
            .map((entry): SavedEntry => ({ ...corrected(entry, outline.jumps), isInvalid: true }))
            .filter((entry) => entry.time >= since && entry.time < until && isNew(entry))
        }
      } catch (error) {
        // The logger has just deleted the file for its limit.
        if (!isMissing(error)) throw error
      }
    }
  }

  /** The ids of the valid entries that may also be here. */
  async #acceptedIn({ files }: FolderOutline): Promise<SavedIds> {
    const { since, until } = this.#range
    const index = new ArchiveIndex(this.#disk, this.#folder)
    const accepted = new SavedIds()
    for (const file of files.filter((one) => touches(one, since, until))) {
      if (file.stretches.every((one) => this.countIn(one.writer, one) === 0)) continue
      for (const [writer, epoch, first, last] of (await index.find(file.number))?.ids ?? []) {
        if (this.countIn(writer, { first, last }) > 0) accepted.addRange(epoch, { first, last }, 1)
      }
    }
    return accepted
  }
}
