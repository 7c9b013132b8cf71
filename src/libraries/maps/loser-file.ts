// Reads and replaces the file with the losers of a map's conflicts.
// Spec: maps.md 11.4.

import { sizeOf } from '../../../protocol/maps/entry.ts'
import type { EntryTable } from '../../../protocol/maps/entry-table.ts'
import {
  decodeLosers,
  encodeLosers,
  loserFileNameOf,
  restoreLosers,
  type SavedLoser,
} from '../../../protocol/maps/loser-file-format.ts'
import { type Lyre, saveFile } from '../kit.ts'
import { FOLDER } from './map-file.ts'

/** Calls of its methods must not overlap. */
export class LoserFile {
  readonly #lyre: Lyre
  readonly #table: EntryTable
  readonly #name: string
  /** The `newsCount` of the losers that the file has. */
  #savedCount = 0
  /** About how many bytes of losers the file has. Undefined if there is no file. */
  #savedBytes: number | undefined

  constructor(lyre: Lyre, map: string, table: EntryTable) {
    this.#lyre = lyre
    this.#table = table
    this.#name = loserFileNameOf(map)
  }

  /**
   * Gives the table its losers, after it has got its entries.
   * @param step awaited after each record.
   * @returns how many places of the file are damaged.
   */
  async restore(bytes: Uint8Array, now: number, step: () => unknown): Promise<number> {
    const saved: SavedLoser[] = []
    let damageCount = 0
    for (const loser of decodeLosers(this.#table.hash, this.#name, bytes)) {
      if (loser === undefined) damageCount++
      else saved.push(loser)
      await step()
    }

    restoreLosers(this.#table, saved, now)
    this.#savedCount = damageCount > 0 ? -1 : this.#table.losers.newsCount
    this.#savedBytes = saved.reduce((sum, { entry }) => sum + sizeOf(entry), 0)
    return damageCount
  }

  /** Whether the file lacks a loser, or names an earlier winner. */
  get hasNews(): boolean {
    return this.#savedCount !== this.#table.losers.newsCount
  }

  /** Whether half of the file is about conflicts that have ended. */
  get isOutdated(): boolean {
    return this.#savedBytes !== undefined && 2 * this.#table.losers.bytes <= this.#savedBytes
  }

  /**
   * Replaces the file, or removes it if no loser is left.
   * @throws the errors of the disk.
   */
  async save(): Promise<void> {
    const { disk } = this.#lyre
    const path = disk.path.join(await this.#lyre.stateFolder(FOLDER), this.#name)
    const { newsCount, bytes } = this.#table.losers
    if (bytes === 0) await disk.rm(path, { force: true })
    else await saveFile(disk, path, encodeLosers(this.#name, this.#table))
    this.#savedCount = newsCount
    this.#savedBytes = bytes === 0 ? undefined : bytes
  }
}
