// Writes, reads and deletes the files with the results of a queue. Spec: jobs.md 7.

import { toHex } from '../../../protocol/base/bytes.ts'
import type { ResultPlace } from '../../../protocol/jobs/jobs.ts'
import {
  decodeResult,
  encodeResults,
  isResultFile,
  RESULT_FILES_BYTES_MAX,
  resultFileOf,
} from '../../../protocol/jobs/result-format.ts'
import { closeAfter, formatSize, type Lyre, reserveOf, SerialQueue, saveFile } from '../kit.ts'
import { FOLDER } from './journal-file.ts'

const NAME_BYTES = 8

/** Calls of write() and remove() must not overlap. */
export class ResultFiles {
  readonly #lyre: Lyre
  readonly #queue: string
  readonly #bytesMax: number
  readonly #sizes = new Map<string, number>()
  /** Keeps a file from being deleted before the reads that were asked for earlier. */
  readonly #accesses = new SerialQueue()
  #folder = ''

  constructor(lyre: Lyre, queue: string, bytesMax = RESULT_FILES_BYTES_MAX) {
    this.#lyre = lyre
    this.#queue = queue
    this.#bytesMax = bytesMax
  }

  /** Finds the files of earlier runs. */
  async open(): Promise<void> {
    const { disk } = this.#lyre
    this.#folder = await this.#lyre.stateFolder(FOLDER)
    for (const file of await disk.readdir(this.#folder)) {
      if (!isResultFile(this.#queue, file)) continue
      this.#sizes.set(file, (await disk.stat(this.#pathOf(file))).size)
    }
  }

  names(): string[] {
    return [...this.#sizes.keys()]
  }

  /**
   * Writes and syncs a new file with the first of these results.
   * @returns the places of those that it has taken.
   * @throws if not even one fits; the errors of the disk.
   */
  async write(results: Iterable<string>): Promise<ResultPlace[]> {
    const { disk } = this.#lyre
    // This creates the folder again if somebody has deleted it.
    const space = await disk.spaceOf?.(await this.#lyre.stateFolder(FOLDER))
    const reserveBytes = reserveOf(space?.totalBytes ?? 0)
    const diskBytes = (space?.freeBytes ?? Number.POSITIVE_INFINITY) - reserveBytes
    const ownBytes = [...this.#sizes.values()].reduce((left, size) => left - size, this.#bytesMax)

    const file = resultFileOf(this.#queue, toHex(this.#lyre.randomBytes(NAME_BYTES)))
    const { content, places } = encodeResults(file, results, Math.min(diskBytes, ownBytes))
    if (places.length === 0) {
      throw new Error(
        diskBytes < ownBytes
          ? `the disk has to keep ${formatSize(reserveBytes)} free`
          : `they have reached their ${formatSize(this.#bytesMax)}`,
      )
    }
    await saveFile(disk, this.#pathOf(file), content)
    this.#sizes.set(file, content.length)
    return places
  }

  /** @throws if the record is damaged; the errors of the disk. */
  read(place: ResultPlace): Promise<string> {
    return this.#accesses.take(async () => {
      const { file, offset, bytes } = place
      const record = new Uint8Array(bytes)
      const opening = this.#lyre.disk.open(this.#pathOf(file))
      await closeAfter(opening, (opened) => opened.read(record, 0, bytes, offset))
      const result = decodeResult(place, record)
      if (result === undefined) throw new Error(`${this.#pathOf(file)} is damaged`)
      return result
    })
  }

  /** @throws the errors of the disk. */
  remove(file: string): Promise<void> {
    return this.#accesses.take(async () => {
      await this.#lyre.disk.rm(this.#pathOf(file), { force: true })
      this.#sizes.delete(file)
    })
  }

  #pathOf(file: string): string {
    return this.#lyre.disk.path.join(this.#folder, file)
  }
}
