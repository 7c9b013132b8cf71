// Orders the saveFile() and loadFile() calls on one disk. Saves run in call order, so that a
// program's index file is never ahead of its data files. A load waits only for the saves of its own
// file.

import { SerialQueue } from '../../base/serial-queue.ts'
import type { Disk } from '../host.ts'
import { awaitSteps, type Replacement, replace } from './atomic-replace.ts'

/** A save that may not have begun. */
interface Save {
  readonly path: string
  content: Replacement
  readonly ended: Promise<void>
}

/** The calls for one disk. Its maps have absolute paths as keys, and only those that are in use. */
export class SaveQueue {
  readonly #disk: Disk
  readonly #saveJobs = new SerialQueue()
  readonly #fileJobs = new Map<string, SerialQueue>()
  /** By file: the end of its last save. */
  readonly #latest = new Map<string, Promise<void>>()
  /**
   * The last queued save, until it starts. Only this save can be given newer content without
   * reordering the writes.
   */
  #last: Save | undefined

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /**
   * Resolves when the file has this content, or that of a later call.
   * @throws the errors of the disk.
   */
  async save(path: string, content: Replacement): Promise<void> {
    const last = this.#last
    if (last?.path === path) {
      // Keep the earlier call's mode, because that call would have created the file.
      last.content = { ...content, mode: last.content.mode }
      return await last.ended
    }
    const file = this.#disk.path.resolve(path)
    const ended = this.#saveJobs.take(() =>
      this.#enqueue(file, () => {
        if (this.#last === save) this.#last = undefined
        return awaitSteps(replace(this.#disk, path, save.content))
      }),
    )
    const save: Save = { path, content, ended }
    this.#last = save
    this.#latest.set(file, ended)
    try {
      await ended
    } finally {
      if (this.#latest.get(file) === ended) this.#latest.delete(file)
    }
  }

  /** Calls `read` after the earlier saves of this file, and not during one. */
  async load<Content>(path: string, read: () => Promise<Content>): Promise<Content> {
    const file = this.#disk.path.resolve(path)
    await this.#latest.get(file)?.catch(() => undefined)
    return await this.#enqueue(file, read)
  }

  async #enqueue<Result>(file: string, act: () => Promise<Result>): Promise<Result> {
    const jobs = this.#fileJobs.get(file) ?? new SerialQueue()
    this.#fileJobs.set(file, jobs)
    try {
      return await jobs.take(act)
    } finally {
      if (jobs.isIdle && this.#fileJobs.get(file) === jobs) this.#fileJobs.delete(file)
    }
  }
}
