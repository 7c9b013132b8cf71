// A small state in two files that are overwritten alternately, so that one always survives a torn
// write. storage.md, section 6.

import { NO_BYTES } from '../../../../protocol/base/bytes.ts'
import { decodeState, encodeState } from '../../../../protocol/base/checksummed-records.ts'
import { WireError } from '../../../../protocol/base/errors.ts'
import { journalFileOf, witnessFileOf } from '../../../../protocol/feeds/storage.ts'
import { SerialQueue, UsageError } from '../../kit.ts'
import type { Files } from './file-interface.ts'
import type { Journal, StoreProblem } from './types.ts'

/**
 * Losing these journals loses or repeats entries, so each gets a witness: an empty file that proves
 * a state was once saved.
 */
const WITNESSED: readonly string[] = ['settings', 'position']

/** What a journal needs from its store. */
export interface JournalContext {
  readonly files: Files
  /** @throws UsageError if the store is closed. */
  readonly checkOpen: () => void
  /** Asks for a call of flush() with the next sync. */
  readonly syncLater: () => void
  readonly onProblem: (problem: StoreProblem) => void
}

/** One journal of a store. */
export class FileJournal implements Journal {
  /** How many of its two files were damaged when they were last read. */
  damagedCount = 0
  /** Whether a state was once saved, but neither file had a valid one at the last read. */
  isLost = false
  readonly #name: string
  readonly #context: JournalContext
  readonly #jobs = new SerialQueue()
  /** The sequence number of the next state. Undefined until the files are read. */
  #count: number | undefined
  #unsaved: Uint8Array | undefined
  #hasWitness = false

  constructor(name: string, context: JournalContext) {
    this.#name = name
    this.#context = context
  }

  async load(): Promise<Uint8Array | undefined> {
    this.#context.checkOpen()
    return await this.#jobs.take(async () => this.#unsaved ?? (await this.#read()))
  }

  async save(state: Uint8Array): Promise<void> {
    this.#context.checkOpen()
    this.#unsaved = state
    await this.flush()
  }

  saveLater(state: Uint8Array): void {
    this.#context.checkOpen()
    this.#unsaved = state
    this.#context.syncLater()
  }

  /** Writes the latest state, unless it is saved. */
  flush(): Promise<void> {
    return this.#jobs.take(async () => {
      const state = this.#unsaved
      if (state === undefined) return
      if (this.#count === undefined) await this.#read()
      const count = this.#count as number
      const file = journalFileOf(this.#name, count)
      await this.#context.files.overwrite(file, encodeState(file, count, state))
      this.#count = count + 1
      if (this.#unsaved === state) this.#unsaved = undefined
      if (this.#hasWitness || !WITNESSED.includes(this.#name)) return
      // The witness file only helps to report a loss, so a failure is ignored. The next save
      // retries it.
      const writing = this.#context.files.overwrite(witnessFileOf(this.#name), NO_BYTES)
      this.#hasWitness = await writing.then(
        () => true,
        () => false,
      )
    })
  }

  /** Deletes both files, the older first, so that a power cut brings back no earlier state. */
  remove(): Promise<void> {
    return this.#jobs.take(async () => {
      const count = this.#count ?? 0
      for (const each of [count, count + 1])
        await this.#context.files.remove(journalFileOf(this.#name, each))
      this.#count = 0
    })
  }

  /**
   * Call it when the feed's folder has vanished, so that the next save recreates the witness file.
   */
  handleLoss(): void {
    this.#hasWitness = false
  }

  async #read(): Promise<Uint8Array | undefined> {
    const { files, onProblem } = this.#context
    const names = await files.list()
    const pair = [journalFileOf(this.#name, 0), journalFileOf(this.#name, 1)] as const

    const torn: string[] = []
    const blank: string[] = []
    let latest: ReturnType<typeof decodeState>
    for (const file of pair) {
      const bytes = await files.read(file)
      if (bytes.length === 0) {
        blank.push(file)
        continue
      }
      await files.settle(file)
      const found = decodeState(file, bytes)
      if (found === undefined) torn.push(file)
      else if (found.count > (latest?.count ?? -1)) latest = found
    }

    this.#hasWitness = names.includes(witnessFileOf(this.#name))
    // The second file and the witness are created only after a state is synced (storage.md 6.2).
    this.isLost = latest === undefined && (this.#hasWitness || names.includes(pair[1]))

    const damaged = this.isLost || (latest?.count ?? 0) > 0 ? [...torn, ...blank] : torn
    this.damagedCount = damaged.length
    for (const file of damaged) {
      const fault = torn.includes(file) ? 'torn or damaged' : 'empty or missing'
      const text = `${files.pathOf(file)} is ${fault}; the feed goes on with an earlier state, so entries may repeat`
      onProblem({ kind: 'damage', text })
    }

    this.#count ??= (latest?.count ?? -1) + 1
    return latest?.state
  }
}

/**
 * The state in a journal.
 * @throws UsageError if a later version of Lyre has saved it; the errors of the disk.
 */
export async function loadState<State>(
  journal: Journal,
  decode: (bytes: Uint8Array) => State,
  feed: string,
): Promise<State | undefined> {
  const bytes = await journal.load()
  try {
    return bytes && decode(bytes)
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause
    throw new UsageError(`a later version of Lyre has saved the feed ${feed}: update Lyre`, {
      cause,
    })
  }
}
