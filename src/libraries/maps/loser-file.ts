// Reads, extends and replaces the file with the losers of a map's conflicts.
// Spec: maps.md 11.4.

import { isEqual } from '../../../protocol/base/bytes.ts'
import { type Packed, sizeOf } from '../../../protocol/maps/entry.ts'
import type { EntryTable } from '../../../protocol/maps/entry-table.ts'
import { encodeSeal, SEAL_BYTES } from '../../../protocol/maps/file-format.ts'
import {
  decodeLosers,
  encodeLosers,
  loserFileNameOf,
  restoreLosers,
  type SavedLoser,
  winnerIdOf,
} from '../../../protocol/maps/loser-file-format.ts'
import type { Loser } from '../../../protocol/maps/losers.ts'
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
  /** The winner with which the file has each loser. */
  readonly #winnerIds = new WeakMap<Loser, Packed>()
  /** Where the seal of the file begins. Undefined unless the file can be extended. */
  #sealOffset: number | undefined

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
    for (const loser of this.#table.losers.all())
      this.#winnerIds.set(loser, winnerIdOf(this.#table, loser))

    const offset = bytes.length - SEAL_BYTES
    const isWhole =
      damageCount === 0 && isEqual(bytes.subarray(offset), encodeSeal(this.#name, offset))
    this.#sealOffset = isWhole ? offset : undefined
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
   * Adds the news to the file. If that is outdated, it is replaced, or removed if no loser is left.
   * @throws the errors of the disk.
   */
  async save(): Promise<void> {
    const { disk } = this.#lyre
    const table = this.#table
    const path = disk.path.join(await this.#lyre.stateFolder(FOLDER), this.#name)
    const offset = this.isOutdated ? 0 : await this.#extensibleAt(path)
    this.#sealOffset = undefined

    const { newsCount, bytes } = table.losers
    const news = [...table.losers.all()]
      .map((loser) => ({ loser, winnerId: winnerIdOf(table, loser) }))
      .filter(({ loser, winnerId }) => offset === 0 || this.#winnerIds.get(loser) !== winnerId)
    const losers = news.map(({ loser }) => loser)
    const records = encodeLosers(this.#name, table, losers, offset)
    if (bytes === 0) await disk.rm(path, { force: true })
    else if (offset === 0) await saveFile(disk, path, records)
    else await this.#extend(path, offset, records)

    for (const { loser, winnerId } of news) this.#winnerIds.set(loser, winnerId)
    const keptBytes = offset === 0 ? 0 : (this.#savedBytes ?? 0)
    const addedBytes = losers.reduce((sum, { entry }) => sum + sizeOf(entry), 0)
    this.#savedCount = newsCount
    this.#savedBytes = bytes === 0 ? undefined : keptBytes + addedBytes
    this.#sealOffset = bytes === 0 ? undefined : offset + records.length - SEAL_BYTES
  }

  /** Where new records go, or 0 if the file is not as this node has left it. */
  async #extensibleAt(path: string): Promise<number> {
    const offset = this.#sealOffset
    if (offset === undefined) return 0
    const stats = await this.#lyre.disk.stat(path).catch(() => undefined)
    return stats?.size === offset + SEAL_BYTES ? offset : 0
  }

  /** Readers stop at the old seal, so it is overwritten only when all behind it is on the disk. */
  async #extend(path: string, offset: number, records: Uint8Array): Promise<void> {
    const file = await this.#lyre.disk.open(path, 'r+')
    try {
      await file.write(records, SEAL_BYTES, records.length - SEAL_BYTES, offset + SEAL_BYTES)
      await file.datasync()
      await file.write(records, 0, SEAL_BYTES, offset)
      await file.datasync()
    } finally {
      await file.close()
    }
  }
}
