// The database of a running collector. SQLite goes on writing into a file that somebody has deleted or moved, so this looks at the
// path before each write, and opens the database again if the file is another one.

import { renameSync, type Stats } from 'node:fs'
import { dirname } from 'node:path'
import type { LogLine } from '../../../src/index.ts'
import { findFile, makeFolder } from './archive.ts'
import { LogDatabase } from './database.ts'
import { Outages, type StoreCounts, type StoreHandlers } from './outages.ts'

/** Adds lines to the database at a path. */
export class LiveDatabase {
  readonly #path: string
  readonly #handlers: StoreHandlers
  readonly #outages: Outages
  /** Undefined while it cannot be opened. */
  #database: LogDatabase | undefined
  /** The file and its write-ahead log after the last write. */
  #files: readonly (Stats | undefined)[]

  /** @throws UsageError if the database cannot be opened. */
  constructor(path: string, handlers: StoreHandlers) {
    this.#path = path
    this.#handlers = handlers
    this.#outages = new Outages(handlers)
    this.#database = LogDatabase.open(path)
    this.#files = this.#look()
  }

  get counts(): StoreCounts {
    return this.#outages.counts
  }

  /** Writes lines. It never throws. */
  add(lines: readonly LogLine[]): void {
    this.#outages.attempt(lines.length, () => {
      this.#leaveIfReplaced()
      const database = this.#database ?? this.#reopen()
      try {
        database.add(lines)
      } finally {
        this.#files = this.#look()
      }
    })
  }

  close(): void {
    this.#leaveIfReplaced()
    this.#database?.close()
  }

  #look(): (Stats | undefined)[] {
    return [findFile(this.#path), findFile(`${this.#path}-wal`)]
  }

  #leaveIfReplaced(): void {
    const database = this.#database
    const [[file, wal], [former, formerWal]] = [this.#look(), this.#files]
    const isSame = file?.ino === former?.ino
    const isCut = isSame && (file?.size ?? 0) < (former?.size ?? 0)
    if (database === undefined || (isSame && !isCut && wal?.ino === formerWal?.ino)) return
    this.#database = undefined
    // The latest records are in the write-ahead log, which does not move with the file.
    database.checkpoint()
    const isDamaged = isCut && !database.isSound()
    database.close()
    if (isDamaged) renameSync(this.#path, `${this.#path}.damaged-${Date.now()}`)
  }

  #reopen(): LogDatabase {
    makeFolder(dirname(this.#path))
    this.#database = LogDatabase.open(this.#path)
    this.#handlers.replaced?.(this.#path, this.#path)
    return this.#database
  }
}
