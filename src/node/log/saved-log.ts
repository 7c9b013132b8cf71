// Reads and writes the files in which a state folder keeps unsent records.
// Spec: log.md 8.

import {
  Backlog,
  type BacklogFile,
  FREE_FILE,
  joinFiles,
} from '../../../protocol/log/log-backlog.ts'
import {
  type DatedRun,
  keyOfRun,
  restoreRuns,
  type SavedRun,
  type SavedRuns,
} from '../../../protocol/log/saved-log-format.ts'

/** The files in the state folder. An `index` means a file of the backlog. */
export interface LogFiles {
  /**
   * @param as decodes the content, and throws if it is damaged.
   * @returns undefined if the file is absent or damaged.
   */
  readLog<Content>(as: (saved: SavedRuns) => Content, index?: number): Content | undefined
  /** Whether a file of the backlog exists, even if it is damaged. */
  hasLog(index: number): boolean
  /** @returns false if the write failed. With `canWait`, the file retries a failed write itself. */
  saveLog(saved: SavedRuns, how: { readonly canWait: boolean }, index?: number): boolean
  /** Calls back while no other node uses the folder. */
  borrow(use: () => void): void
}

/** What one save is about. */
export interface LogContent {
  /** The runs with unsafe records, oldest first. */
  readonly runs: readonly DatedRun[]
  /** All earlier runs that the node has restored. */
  readonly earlier: readonly DatedRun[]
  /** The present run, if it is among `runs`. */
  readonly own: DatedRun | undefined
  readonly hasEndedEarly: boolean | undefined
}

/** The files as they are now. Use it only while no other node can change them. */
export class SavedLog {
  readonly #files: LogFiles
  readonly #bootId: string
  /** By index. A damaged file is undefined. */
  readonly #backlog: (BacklogFile | undefined)[] = []
  /** Oldest first. */
  readonly runs: readonly SavedRun[]

  constructor(files: LogFiles, bootId: string) {
    this.#files = files
    this.#bootId = bootId
    for (let index = 0; files.hasLog(index); index++)
      this.#backlog.push(files.readLog((saved) => this.#asBacklogFile(saved), index))
    const main = files.readLog((saved) => this.#checked(saved))
    this.runs = joinFiles(main ?? { runs: [] }, this.#wholeFiles)
  }

  /**
   * Writes new files of the backlog, then the main file, and then frees the files that are no
   * longer needed, so that a power cut loses nothing.
   * @returns whether the records were written, and the keys of the runs that have left the backlog.
   */
  save(
    { runs, earlier, own, hasEndedEarly }: LogContent,
    how: { readonly canWait: boolean },
  ): { readonly isWritten: boolean; readonly evicted: ReadonlySet<string> } {
    const before = Backlog.of(this.#wholeFiles, runs)
    const added = before.overflowOf(runs)
    const isAdded = added.every((file) => this.#add(file))
    const backlog = isAdded ? before.with(added) : before

    const evicted = new Set(runs.filter((it) => before.has(it) && !backlog.has(it)).map(keyOfRun))
    const kept = runs.map((run) => (evicted.has(keyOfRun(run)) ? asEvicted(run) : run))
    const main = backlog.mainFileOf(kept, earlier, own)
    const isWritten = this.#files.saveLog({ ...main, ...(hasEndedEarly && { hasEndedEarly }) }, how)

    for (const [index, file] of this.#backlog.entries()) {
      const isNeeded = file !== undefined && (isFree(file) || backlog.files.includes(file))
      if (!isNeeded && (isWritten || runs.length === 0)) this.#files.saveLog(FREE_FILE, how, index)
    }
    return { isWritten: isWritten && isAdded, evicted }
  }

  get #wholeFiles(): BacklogFile[] {
    return this.#backlog.filter((file) => file !== undefined)
  }

  #add(file: BacklogFile): boolean {
    const free = this.#backlog.findIndex((other) => other === undefined || isFree(other))
    const index = free < 0 ? this.#backlog.length : free
    this.#backlog[index] = file
    return this.#files.saveLog(file, { canWait: false }, index)
  }

  /** @throws if the content is damaged. */
  #checked(saved: SavedRuns): SavedRuns {
    restoreRuns({ runs: joinFiles(saved, []) }, this.#bootId)
    return saved
  }

  /** @throws if the content is damaged. */
  #asBacklogFile(saved: SavedRuns): BacklogFile {
    const file = this.#checked(saved) as BacklogFile
    if (![file.number, file.bytes].every(Number.isSafeInteger)) throw new TypeError('no count')
    return file
  }
}

/** Such a run shares the main file with the others, and never returns to the backlog. */
export function asEvicted(run: DatedRun): DatedRun {
  return { ...run, isStopped: false }
}

function isFree({ runs }: BacklogFile): boolean {
  return runs.length === 0
}
