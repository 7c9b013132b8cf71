// A file that stays open between appends, because opening and closing it costs more than a write.

import { isMissing } from '../../base/disk-helpers.ts'
import type { Disk, DiskFile } from '../host.ts'

export class KeptFile {
  readonly #disk: Disk
  readonly #path: string
  readonly #ino: unknown
  #file: DiskFile | undefined

  private constructor(disk: Disk, path: string, ino: unknown) {
    this.#disk = disk
    this.#path = path
    this.#ino = ino
  }

  /**
   * Remembers which file has this path now.
   * @throws the errors of the disk.
   */
  static async at(disk: Disk, path: string): Promise<KeptFile> {
    return new KeptFile(disk, path, (await disk.stat(path)).ino)
  }

  /** Undefined while the file is closed. */
  get opened(): DiskFile | undefined {
    return this.#file
  }

  async open(): Promise<DiskFile> {
    this.#file ??= await this.#disk.open(this.#path, 'r+')
    return this.#file
  }

  /**
   * Compares inodes, because writes to a deleted or replaced file still succeed.
   * @returns undefined if the file is no longer at its path.
   */
  async sizeInPlace(): Promise<number | undefined> {
    try {
      const { ino, size } = await this.#disk.stat(this.#path)
      return ino === this.#ino ? size : undefined
    } catch (error) {
      if (isMissing(error)) return undefined
      throw error
    }
  }

  /** Owners sync all that they confirm, so a failure to close loses nothing. */
  async close(): Promise<void> {
    const file = this.#file
    this.#file = undefined
    await file?.close().catch(() => {})
  }
}
