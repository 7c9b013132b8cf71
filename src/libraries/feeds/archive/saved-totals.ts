// Keeps the totals of each large file of an archive, so that a summary need not read the file.
// Spec: storage.md.

import { readEntryLine } from '../../../../protocol/feeds/archive-lines.ts'
import { FIELDS_MAX, type FieldPath } from '../../../../protocol/feeds/archive-summary.ts'
import { type Bundle, Bundler } from '../../../../protocol/feeds/archive-totals.ts'
import { type Disk, pause, type Scope } from '../../kit.ts'
import { ArchiveIndex } from './archive-index.ts'
import { FileNotes, NOTED_BYTES_MIN, type NotedFile } from './file-notes.ts'
import { linesIn } from './folder.ts'

/** Larger totals, as of writers with one entry an hour, would save no time. */
const FILE_SHARE_MAX = 1 / 4

export interface FileTotals extends NotedFile {
  readonly fields: readonly FieldPath[]
  /** Undefined if a summary has to read the file. */
  readonly bundles?: readonly Bundle[]
}

class SavedTotals extends FileNotes<FileTotals> {
  /** A reading that somebody has corrected often leaves the size of its file as it was. */
  override async recall(number: number): Promise<FileTotals | undefined> {
    return (await this.isUpToDate(number)) ? super.recall(number) : undefined
  }
}

export function totalsIn(disk: Disk, folder: string): FileNotes<FileTotals> {
  return new SavedTotals(disk, folder, '.totals')
}

/** Writes missing totals in the background, while a logger saves. */
export class TotalsWriter {
  readonly #scope: Scope
  readonly #index: ArchiveIndex
  readonly #notes: FileNotes<FileTotals>
  #writing: Promise<void> = Promise.resolve()

  /** @param scope ends the work. */
  constructor(scope: Scope, folder: string) {
    this.#scope = scope
    this.#index = new ArchiveIndex(scope.lyre.disk, folder)
    this.#notes = totalsIn(scope.lyre.disk, folder)
  }

  /** Resolves when no write is under way. */
  get settled(): Promise<void> {
    return this.#writing
  }

  /** Queues finished files. The newest comes first, because people look at that first. */
  add(files: readonly NotedFile[]): void {
    const large = files.filter(({ bytes }) => bytes >= NOTED_BYTES_MIN).reverse()
    for (const file of large) this.#writing = this.#writing.then(() => this.#write(file))
  }

  keepOnly(files: readonly NotedFile[]): Promise<void> {
    return this.#notes.keepOnly(files)
  }

  async #write(file: NotedFile): Promise<void> {
    const { lyre, signal } = this.#scope
    if (signal.aborted || (await this.#notes.recall(file.number))) return
    const beganAt = lyre.clock.now()
    await this.#notes.write(file, () => this.#addUp(file.number))
    // Leave half of the time to the logger and its program.
    await pause(lyre.clock, lyre.clock.now() - beganAt, signal)
  }

  async #addUp(number: number): Promise<FileTotals> {
    const index = this.#index
    const { bytes, fields } = (await index.recall(number)) ?? (await index.summarize(number))
    const without = { number, bytes, fields: [] }
    // Such a file has further fields, which an export may know from other files.
    if (fields.length >= FIELDS_MAX) return without

    const bundler = new Bundler(fields)
    for await (const lines of linesIn(this.#scope.lyre.disk, index.fileOf(number), bytes)) {
      for (const line of lines) {
        const entry = readEntryLine(line)
        if (entry) bundler.add(entry)
      }
    }
    const { bundles } = bundler
    const isSmall = JSON.stringify(bundles).length <= bytes * FILE_SHARE_MAX
    return isSmall ? { number, bytes, fields, bundles } : without
  }
}
