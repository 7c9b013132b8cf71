// Reads, extends and replaces the file of one map in the state folder.
// Spec: maps.md 9.

import { concatenate } from '../../../protocol/base/bytes.ts'
import type { Entry, Hash } from '../../../protocol/maps/entry.ts'
import {
  encodeBatch,
  encodeSeal,
  fileNameOf,
  isLaterFileOf,
  Log,
  type Reading,
} from '../../../protocol/maps/file-format.ts'
import { closeAfter, codeOf, isMissing, type Lyre, saveFile, UsageError } from '../kit.ts'

/** In the state folder. */
export const FOLDER = 'maps'
/** A smaller file is not worth replacing. */
const SLACK_BYTES = 65_536
const DISK_FULL: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT'])

/** What one sync writes. */
export interface Batch {
  readonly reading: Reading
  readonly changed: readonly Entry[]
  /** All entries, with the changed ones. */
  readonly all: () => Iterable<Entry>
  /** About how many bytes those take. */
  readonly allBytes: number
  /** Whether the file must be rewritten without its earlier records. */
  readonly mustReplace: boolean
  /** Whether there is nothing to write, unless somebody has removed or changed the file. */
  readonly isIdle: boolean
}

/** Its calls must not overlap. */
export class MapFile {
  readonly #lyre: Lyre
  readonly #map: string
  readonly #name: string
  /** Undefined while there is no file that can be extended. */
  #end: { readonly path: string; readonly bytes: number; readonly tailBytes?: number } | undefined
  /** After a failed sync, the system may show bytes that the disk does not have. */
  #hasFailed = false
  #isFolderSynced = false

  constructor(lyre: Lyre, map: string) {
    this.#lyre = lyre
    this.#map = map
    this.#name = fileNameOf(map)
  }

  /**
   * @param claim gets the folder before the file is read.
   * @returns undefined if there is no file.
   * @throws UsageError if a later version has written it; the errors of the disk, because a new file would replace an unreadable one.
   */
  async read(hash: Hash, claim: (folder: string) => Promise<void>): Promise<Log | undefined> {
    const { disk } = this.#lyre
    const folder = await this.#lyre.stateFolder(FOLDER).catch((error: unknown) => {
      // A full or read-only disk cannot make the folder, so there is no file.
      if (DISK_FULL.has(codeOf(error)) || codeOf(error) === 'EROFS') return undefined
      throw error
    })
    if (folder === undefined) return undefined
    await claim(folder)
    const files = await disk.readdir(folder)
    const later = files.find((file) => isLaterFileOf(this.#map, file))
    if (later !== undefined) {
      const path = disk.path.join(folder, later)
      throw new UsageError(`a later version of Lyre has written ${path}: update Lyre`)
    }
    if (!files.includes(this.#name)) return undefined
    const path = disk.path.join(folder, this.#name)
    const bytes = await disk.readFile(path)
    this.#end = { path, bytes: bytes.length }
    return new Log(hash, this.#name, bytes)
  }

  /** The file is torn or damaged, so the next save() replaces it. If the disk is too full for that, it overwrites the tail. */
  abandon(tailBytes: number): void {
    this.#end &&= { ...this.#end, tailBytes }
    this.#hasFailed = true
  }

  /** Resolves when the batch and everything before it would survive a power cut. @throws the errors of the disk. */
  async save(batch: Batch): Promise<void> {
    const isOutdated = (this.#end?.bytes ?? 0) > 2 * batch.allBytes + SLACK_BYTES
    try {
      if (batch.isIdle && (await this.#isAsLeft())) return
      if (this.#hasFailed || isOutdated || batch.mustReplace) await this.#replaceOrExtend(batch)
      else if (!(await this.#extend(batch))) await this.#replace(batch)
      this.#hasFailed = false
    } catch (error) {
      this.#hasFailed = true
      throw error
    }
  }

  async #isAsLeft(): Promise<boolean> {
    const end = this.#end
    const stats = end && (await this.#lyre.disk.stat(end.path).catch(() => undefined))
    return stats !== undefined && stats.size === end?.bytes
  }

  /** Falls back to appending if the disk has no space for a second copy of the file. */
  async #replaceOrExtend(batch: Batch): Promise<void> {
    try {
      await this.#replace(batch)
    } catch (error) {
      if (!DISK_FULL.has(codeOf(error)) || !(await this.#extend(batch))) throw error
    }
  }

  async #replace({ reading, all }: Batch): Promise<void> {
    const { disk } = this.#lyre
    const records = encodeBatch(this.#name, 0, reading, all())
    const bytes = concatenate([records, encodeSeal(this.#name, records.length)])
    const path = disk.path.join(await this.#lyre.stateFolder(FOLDER), this.#name)
    await saveFile(disk, path, bytes)
    this.#end = { path, bytes: bytes.length }
    this.#isFolderSynced = true
  }

  /** @returns false if the file is not as this node has left it. */
  async #extend({ reading, changed }: Batch): Promise<boolean> {
    if (this.#end === undefined) return false
    const { disk } = this.#lyre
    const { path, bytes, tailBytes = 0 } = this.#end
    const offset = bytes - tailBytes
    const records = encodeBatch(this.#name, offset, reading, changed)
    const seal = encodeSeal(this.#name, offset + records.length)
    try {
      // The process that made the file may have died before it fsynced the directory.
      if (!this.#isFolderSynced) await disk.sync(disk.path.dirname(path))
      this.#isFolderSynced = true
      return await closeAfter(disk.open(path, 'r+'), async (file) => {
        if ((await file.stat()).size !== bytes) return false
        this.#end = { path, bytes: offset }
        try {
          if (tailBytes > 0) await file.truncate(offset)
          await file.write(records, 0, records.length, offset)
          await file.datasync()
          await file.write(seal, 0, seal.length, offset + records.length)
        } catch (error) {
          // A write that was rejected should not show after a restart.
          await file.truncate(offset).catch(() => {})
          throw error
        }
        this.#end = { path, bytes: offset + records.length + seal.length }
        return true
      })
    } catch (error) {
      if (isMissing(error)) return false
      throw error
    }
  }
}
