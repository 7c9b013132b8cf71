// Keeps a summary beside each large file of an archive. Spec: storage.md.

import type { ClockJump } from '../../../../protocol/feeds/archive-clock.ts'
import {
  type FileSummary,
  type IdRange,
  Summarizer,
} from '../../../../protocol/feeds/archive-summary.ts'
import type { Disk } from '../../kit.ts'
import { FileNotes, type NotedFile } from './file-notes.ts'
import { linesIn, unlessMissing } from './folder.ts'

export interface IndexedFile extends FileSummary, NotedFile {
  readonly ids: readonly IdRange[]
}

export class ArchiveIndex extends FileNotes<IndexedFile> {
  readonly #disk: Disk

  constructor(disk: Disk, folder: string, prefix = '') {
    super(disk, folder, `.${prefix}index`, prefix)
    this.#disk = disk
  }

  /**
   * @param jumps correct the times. The index itself has none.
   * @throws the errors of the disk.
   */
  async summarize(number: number, jumps: readonly ClockJump[] = []): Promise<IndexedFile> {
    const path = this.fileOf(number)
    const { size } = await this.#disk.stat(path)
    const summarizer = new Summarizer(jumps)
    for await (const lines of linesIn(this.#disk, path, size))
      for (const line of lines) summarizer.add(line)
    return { number, bytes: size, ...summarizer.summary, ids: summarizer.ids }
  }

  /** From the index if possible. Undefined if the file is missing. */
  async find(number: number): Promise<IndexedFile | undefined> {
    return (await this.recall(number)) ?? (await unlessMissing(this.summarize(number)))
  }

  /** Saves the summary of a file that gets no more lines. */
  save(file: IndexedFile | NotedFile): Promise<void> {
    return this.write(file, () => ('ids' in file ? file : this.summarize(file.number)))
  }
}
