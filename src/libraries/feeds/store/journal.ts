// A small state in two files that are overwritten in turns, so that one of them is always whole. storage.md, section 6.

import { WireError } from '../../../../protocol/base/errors.ts'
import { decodeState, encodeState } from '../../../../protocol/feeds/records.ts'
import { journalFileOf } from '../../../../protocol/feeds/storage.ts'
import { Turns, UsageError } from '../../kit.ts'
import type { Files } from './files.ts'
import type { Journal, StoreProblem } from './types.ts'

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
  readonly #name: string
  readonly #context: JournalContext
  readonly #turns = new Turns()
  /** The count of the next state. Undefined until the files are read. */
  #count: number | undefined
  #unsaved: Uint8Array | undefined

  constructor(name: string, context: JournalContext) {
    this.#name = name
    this.#context = context
  }

  async load(): Promise<Uint8Array | undefined> {
    this.#context.checkOpen()
    return await this.#turns.take(async () => this.#unsaved ?? (await this.#read()))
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
    return this.#turns.take(async () => {
      const state = this.#unsaved
      if (state === undefined) return
      if (this.#count === undefined) await this.#read()
      const count = this.#count as number
      const file = journalFileOf(this.#name, count)
      await this.#context.files.overwrite(file, encodeState(file, count, state))
      this.#count = count + 1
      if (this.#unsaved === state) this.#unsaved = undefined
    })
  }

  async #read(): Promise<Uint8Array | undefined> {
    const { files, onProblem } = this.#context
    this.damagedCount = 0
    let latest: ReturnType<typeof decodeState>
    for (const file of [0, 1].map((count) => journalFileOf(this.#name, count))) {
      const bytes = await files.read(file)
      if (bytes.length === 0) continue
      await files.settle(file)
      const found = decodeState(file, bytes)
      if (found === undefined) {
        this.damagedCount++
        const text = `${files.pathOf(file)} is torn or damaged; the feed goes on with an earlier state, so entries may repeat`
        onProblem({ kind: 'damage', text })
      } else if (found.count > (latest?.count ?? -1)) latest = found
    }
    this.#count ??= (latest?.count ?? -1) + 1
    return latest?.state
  }
}

/** The state in a journal. @throws UsageError if a later version of Lyre has saved it; the errors of the disk. */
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
