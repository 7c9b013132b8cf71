// The order of saveFile() and loadFile() on one disk. Saves in one folder keep their order, so that an index is never ahead of its
// data. They wait in one batch, which has each file once, so a slow disk makes no backlog. A folder that hangs delays no other.

import type { Disk } from '../host.ts'
import { awaitSteps, type Replacement, replace } from './replacing.ts'
import { Turns } from './turns.ts'

/** The saves in one folder that were called while the previous batch ran. */
interface Batch {
  /** By path, in the order of their last calls. */
  readonly contents: Map<string, Replacement>
  /** Resolves when all have ended, with the errors by path. */
  readonly ended: Promise<Map<string, unknown>>
}

/** The calls for one disk. Its maps have absolute paths as keys, and only those that are in use. */
export class SaveQueue {
  readonly #disk: Disk
  readonly #folderTurns = new Map<string, Turns>()
  readonly #fileTurns = new Map<string, Turns>()
  /** By folder: the batch that has not begun. */
  readonly #waiting = new Map<string, Batch>()
  /** By file: the batch with its last save. */
  readonly #latest = new Map<string, Batch>()

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** Resolves when the file has this content, or that of a later call. @throws the errors of the disk. */
  async save(path: string, content: Replacement): Promise<void> {
    const file = this.#disk.path.resolve(path)
    const batch = this.#batchOf(this.#disk.path.dirname(file))
    // The earlier call would have created the file.
    const { mode } = batch.contents.get(path) ?? content
    batch.contents.delete(path)
    batch.contents.set(path, { ...content, mode })
    this.#latest.set(file, batch)
    const errors = await batch.ended
    if (this.#latest.get(file) === batch) this.#latest.delete(file)
    if (errors.has(path)) throw errors.get(path)
  }

  /** Calls `read` after the earlier saves of this file, and not during one. */
  async load<Content>(path: string, read: () => Promise<Content>): Promise<Content> {
    const file = this.#disk.path.resolve(path)
    const batch = this.#latest.get(file)
    if (batch !== undefined) await batch.ended
    return await inTurn(this.#fileTurns, file, read)
  }

  #batchOf(folder: string): Batch {
    const waiting = this.#waiting.get(folder)
    if (waiting !== undefined) return waiting
    const contents = new Map<string, Replacement>()
    const ended = inTurn(this.#folderTurns, folder, () => {
      this.#waiting.delete(folder)
      return this.#run(contents)
    })
    const batch = { contents, ended }
    this.#waiting.set(folder, batch)
    return batch
  }

  async #run(contents: Batch['contents']): Promise<Map<string, unknown>> {
    const errors = new Map<string, unknown>()
    for (const [path, content] of contents) {
      try {
        const file = this.#disk.path.resolve(path)
        await inTurn(this.#fileTurns, file, () => awaitSteps(replace(this.#disk, path, content)))
      } catch (error) {
        errors.set(path, error)
      }
    }
    return errors
  }
}

async function inTurn<Result>(
  all: Map<string, Turns>,
  key: string,
  act: () => Promise<Result>,
): Promise<Result> {
  const turns = all.get(key) ?? new Turns()
  all.set(key, turns)
  try {
    return await turns.take(act)
  } finally {
    if (turns.isIdle && all.get(key) === turns) all.delete(key)
  }
}
