// Reads, extends and replaces the file of one map in the state folder.
// Spec: maps.md 9.

import { concatenate } from '../../../protocol/base/bytes.ts'
import type { Entry, Hash } from '../../../protocol/maps/entry.ts'
import {
  type Checkpoint,
  encodeBatch,
  encodeSeal,
  fileNameOf,
  isLaterFileOf,
  ParsedMapFile,
} from '../../../protocol/maps/file-format.ts'
import { loserFileNameOf } from '../../../protocol/maps/loser-file-format.ts'
import { codeOf, isMissing, KeptFile, type Lyre, saveFile, UsageError } from '../kit.ts'

/** The subfolder of the state folder that holds the files of maps. */
export const FOLDER = 'maps'
/**
 * A file is compacted only when it exceeds twice the size of its current entries by this many
 * bytes.
 */
const SLACK_BYTES = 65_536
const DISK_FULL: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT'])

/** The data for one save of the map's file. */
export interface Batch {
  readonly checkpoint: Checkpoint
  readonly changed: readonly Entry[]
  /** Returns all entries of the map, including the changed ones. */
  readonly all: () => Iterable<Entry>
  /** The approximate size of all entries, in bytes. */
  readonly allBytes: number
  /** Whether the file must be rewritten without its earlier records. */
  readonly mustReplace: boolean
  /** Whether there is nothing to write, unless somebody has removed or changed the file. */
  readonly isIdle: boolean
}

/** What the state folder has of a map. */
export interface StoredMap {
  readonly log?: ParsedMapFile | undefined
  /** The content of the file with the losers of conflicts. */
  readonly losers?: Uint8Array | undefined
}

/** The file of one map. Calls of its methods must not overlap, except those of close(). */
export class MapFile {
  readonly #lyre: Lyre
  readonly #map: string
  readonly #name: string
  /**
   * The path and size of the file as this node left it. Undefined while there is no file to append
   * to.
   */
  #end: { readonly path: string; readonly bytes: number; readonly tailBytes?: number } | undefined
  /**
   * If set, the next save rewrites the file. After a failed fsync, for example, reads may return
   * bytes that are not on the disk.
   */
  #mustReplace = false
  #isFolderSynced = false
  /** The file at `#end`, from the first append on. */
  #kept: KeptFile | undefined
  #isSaving = false
  #isClosed = false

  constructor(lyre: Lyre, map: string) {
    this.#lyre = lyre
    this.#map = map
    this.#name = fileNameOf(map)
  }

  /**
   * @param claim called with the path of the maps folder before the file is read.
   * @throws UsageError if a later Lyre wrote the file; any read error, because a new file would
   *   otherwise replace the unreadable one.
   */
  async read(hash: Hash, claim: (folder: string) => Promise<void>): Promise<StoredMap> {
    const { disk } = this.#lyre
    const folder = await this.#lyre.stateFolder(FOLDER).catch((error: unknown) => {
      // A full or read-only disk cannot make the folder, so there is no file.
      if (DISK_FULL.has(codeOf(error)) || codeOf(error) === 'EROFS') return undefined
      throw error
    })
    if (folder === undefined) return {}
    await claim(folder)
    const files = await disk.readdir(folder)
    const later = files.find((file) => isLaterFileOf(this.#map, file))
    if (later !== undefined) {
      const path = disk.path.join(folder, later)
      throw new UsageError(`a later version of Lyre has written ${path}: update Lyre`)
    }

    const loserName = loserFileNameOf(this.#map)
    const hasLosers = files.includes(loserName)
    const losers = hasLosers ? await disk.readFile(disk.path.join(folder, loserName)) : undefined
    if (!files.includes(this.#name)) return { losers }
    const path = disk.path.join(folder, this.#name)
    const bytes = await disk.readFile(path)
    this.#end = { path, bytes: bytes.length }
    return { log: new ParsedMapFile(hash, this.#name, bytes), losers }
  }

  /**
   * Marks the file as torn or damaged, so the next save() replaces it or, if the disk is too full,
   * overwrites the bad tail.
   */
  abandon(tailBytes: number): void {
    this.#end &&= { ...this.#end, tailBytes }
    this.#mustReplace = true
  }

  /** Lets the next save() replace the file, because the entries in it have changed. */
  outdate(): void {
    this.#mustReplace = true
  }

  /**
   * Resolves when the batch and everything before it would survive a power cut.
   * @throws the errors of the disk.
   */
  async save(batch: Batch): Promise<void> {
    const isOutdated = (this.#end?.bytes ?? 0) > 2 * batch.allBytes + SLACK_BYTES
    this.#isSaving = true
    try {
      if (batch.isIdle && (await this.#isAsLeft())) return
      if (this.#mustReplace || isOutdated || batch.mustReplace) await this.#replaceOrExtend(batch)
      else if (!(await this.#extend(batch))) await this.#replace(batch)
      this.#mustReplace = false
    } catch (error) {
      this.#mustReplace = true
      throw error
    } finally {
      this.#isSaving = false
      if (this.#isClosed || this.#mustReplace) await this.#release()
    }
  }

  /** A running save closes the file at its end instead, so that a hung disk delays no stop. */
  async close(): Promise<void> {
    this.#isClosed = true
    if (!this.#isSaving) await this.#release()
  }

  async #release(): Promise<void> {
    const kept = this.#kept
    this.#kept = undefined
    await kept?.close()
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

  async #replace({ checkpoint, all }: Batch): Promise<void> {
    const { disk } = this.#lyre
    const records = encodeBatch(this.#name, 0, checkpoint, all())
    const bytes = concatenate([records, encodeSeal(this.#name, records.length)])
    const path = disk.path.join(await this.#lyre.stateFolder(FOLDER), this.#name)
    // Windows cannot replace an open file.
    await this.#release()
    await saveFile(disk, path, bytes)
    this.#end = { path, bytes: bytes.length }
    this.#isFolderSynced = true
  }

  /**
   * Appends the changed entries.
   * @returns false if the file is missing, or somebody else has replaced it or changed its size.
   */
  async #extend({ checkpoint, changed }: Batch): Promise<boolean> {
    if (this.#end === undefined) return false

    const { disk } = this.#lyre
    const { path, bytes, tailBytes = 0 } = this.#end
    const offset = bytes - tailBytes
    const records = encodeBatch(this.#name, offset, checkpoint, changed)
    const seal = encodeSeal(this.#name, offset + records.length)

    try {
      // The process that made the file may have died before it fsynced the directory.
      if (!this.#isFolderSynced) await disk.sync(disk.path.dirname(path))
      this.#isFolderSynced = true
      this.#kept ??= await KeptFile.at(disk, path)
      if ((await this.#kept.sizeInPlace()) !== bytes) return false
      const file = await this.#kept.open()

      this.#end = { path, bytes: offset }
      try {
        if (tailBytes > 0) await file.truncate(offset)
        await file.write(records, 0, records.length, offset)
        await file.datasync()
        await file.write(seal, 0, seal.length, offset + records.length)
      } catch (error) {
        // Remove the partial write, so that a rejected change does not reappear after a restart.
        await file.truncate(offset).catch(() => {})
        throw error
      }
      this.#end = { path, bytes: offset + records.length + seal.length }
      return true
    } catch (error) {
      if (isMissing(error)) return false
      throw error
    }
  }
}
