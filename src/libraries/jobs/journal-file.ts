// Reads, extends and replaces the journal of a host or a worker in the state folder.
// Spec: jobs.md 6.

import { concatenate } from '../../../protocol/base/bytes.ts'
import {
  encodeRecord,
  isLaterJournal,
  JournalReader,
  type JournalRecord,
} from '../../../protocol/jobs/journal-format.ts'
import { type DiskFile, KeptFile, type Lyre, saveFile, UsageError } from '../kit.ts'

export const FOLDER = 'jobs'
/** The file grows in such steps, because a sync that changes its size also writes metadata. */
const GROWTH_BYTES = 32_768
/** Reading and replacing yield to the event loop after this much, so that the node stays alive. */
const SLICE_BYTES = 262_144
/** The size of a record in a replaced file. It limits what one damaged block can lose. */
const RECORD_LENGTH = 8_192
/** The shortest time between two checks that the file is still in its place. */
const CHECK_MS = 20

const ignore = (): void => {}

/** Calls of its methods must not overlap. */
export class JournalFile {
  /** Where the last synced record ends. */
  end = 0
  readonly #lyre: Lyre
  readonly #name: string
  /** The file that can be appended to. Undefined if it is missing or damaged. */
  #known: KeptFile | undefined
  /** The size of the open file, including the zeros after `end`. */
  #size = 0
  #checkedAt = 0

  constructor(lyre: Lyre, name: string) {
    this.#lyre = lyre
    this.#name = name
  }

  /**
   * @returns whether synced records are missing.
   * @throws UsageError if a later Lyre has written the journal; the errors of the disk.
   */
  async read<Head, Item>(apply: (record: JournalRecord<Head, Item>) => void): Promise<boolean> {
    const { disk } = this.#lyre
    const folder = await this.#lyre.stateFolder(FOLDER)
    const files = await disk.readdir(folder)
    const later = files.find((file) => isLaterJournal(this.#name, file))
    if (later !== undefined) {
      const path = disk.path.join(folder, later)
      throw new UsageError(`a later version of Lyre has written ${path}: update Lyre`)
    }
    if (!files.includes(this.#name)) return false

    // A killed process may have left the file unsynced. A read-only disk refuses the sync.
    const path = disk.path.join(folder, this.#name)
    for (const each of [path, folder]) await disk.sync(each).catch(ignore)

    const reader = new JournalReader<Head, Item>(this.#name, await disk.readFile(path))
    let pausedAt = 0
    for (const record of reader.records()) {
      apply(record)
      if (reader.end - pausedAt < SLICE_BYTES) continue
      pausedAt = reader.end
      await this.#yield()
    }
    if (!reader.isDamaged) await this.#adopt(path, reader.end)
    return reader.isDamaged
  }

  /**
   * Writes and syncs one record.
   * @returns false if the file has to be replaced, for example because somebody has deleted it.
   */
  async append(record: JournalRecord<unknown, string>): Promise<boolean> {
    try {
      const file = this.#known?.opened ?? (await this.#open())
      if (file === undefined) return false

      const bytes = encodeRecord(this.#name, this.end, record)
      const end = this.end + bytes.length
      const size = Math.ceil(end / GROWTH_BYTES) * GROWTH_BYTES
      const written = end > this.#size ? concatenate([bytes, new Uint8Array(size - end)]) : bytes
      const isChecked = this.#lyre.clock.now() < this.#checkedAt + CHECK_MS
      const checking = isChecked || this.#isIntact()
      const [isIntact] = await Promise.all([checking, this.#write(file, written)])
      this.#size = size
      this.end = end
      if (!isIntact) await this.#forget()
      return isIntact
    } catch (error) {
      // Opening the file again cuts off what the failed write has left.
      await this.close()
      throw error
    }
  }

  /** @param head called for each record, because the items may change between two slices. */
  async replace(head: () => unknown, all: Iterable<string>): Promise<void> {
    const records: Uint8Array[] = []
    let items: string[] = []
    let length = 0
    let end = 0
    const endRecord = (): void => {
      const record = encodeRecord(this.#name, end, { head: head(), items })
      records.push(record)
      end += record.length
      items = []
      length = 0
    }

    let pausedAt = 0
    for (const item of all) {
      items.push(item)
      length += item.length
      if (length >= RECORD_LENGTH) endRecord()
      if (end - pausedAt < SLICE_BYTES) continue
      pausedAt = end
      await this.#yield()
    }
    endRecord()
    // With an empty record at the end, damage to the one before it cannot look like a torn write.
    endRecord()

    await this.close()
    const { disk } = this.#lyre
    const path = disk.path.join(await this.#lyre.stateFolder(FOLDER), this.#name)
    await saveFile(disk, path, concatenate(records.splice(0)))
    this.#known = undefined
    await this.#adopt(path, end)
  }

  async close(): Promise<void> {
    await this.#known?.close()
  }

  async #forget(): Promise<void> {
    await this.close()
    this.#known = undefined
  }

  async #adopt(path: string, end: number): Promise<void> {
    this.#known = await KeptFile.at(this.#lyre.disk, path)
    this.end = end
  }

  async #open(): Promise<DiskFile | undefined> {
    if (this.#known === undefined || !(await this.#isIntact())) return undefined
    const file = await this.#known.open()
    await file.truncate(this.end)
    this.#size = this.end
    return file
  }

  async #write(file: DiskFile, bytes: Uint8Array): Promise<void> {
    await file.write(bytes, 0, bytes.length, this.end)
    await file.datasync()
  }

  async #isIntact(): Promise<boolean> {
    this.#checkedAt = this.#lyre.clock.now()
    const size = await this.#known?.sizeInPlace()
    return size !== undefined && size >= this.end
  }

  #yield(): Promise<void> {
    return new Promise((resolve) => this.#lyre.clock.defer(resolve))
  }
}
