// Keeps other nodes out of the folder of saveFeed().
// Spec: storage.md.

import { codeOf, type Disk, isMissing, type Storage, UsageError } from '../../kit.ts'

/**
 * The lock lives in a hidden subfolder, because users move the visible files away, and the folder
 * may also be a state folder.
 */
const LOCK_FOLDER = '.lock'
const DISK_FULL: readonly unknown[] = ['ENOSPC', 'EDQUOT']

/** The lock of one folder. */
export class ArchiveLock {
  readonly #disk: Disk
  readonly #storage: Storage | undefined
  readonly #folder: string
  #release: (() => void) | undefined

  constructor(disk: Disk, storage: Storage | undefined, folder: string) {
    this.#disk = disk
    this.#storage = storage
    this.#folder = folder
  }

  /**
   * Takes the lock, or retakes it if its folder was moved away.
   * @throws UsageError if another node has it; the errors of the disk.
   */
  async claim(): Promise<void> {
    const path = this.#disk.path.join(this.#folder, LOCK_FOLDER)
    if (await this.#disk.stat(path).then(() => false, isMissing)) this.release()
    if (this.#release !== undefined || this.#storage === undefined) return
    try {
      await this.#disk.mkdir(path, { recursive: true })
      this.#release = this.#storage.folder(path).claim()
    } catch (error) {
      // On a full disk, go on without the lock, because deleting old files can still free space.
      // The next file retries it.
      if (DISK_FULL.includes(codeOf((error as Error).cause ?? error))) return
      if (!(error instanceof UsageError) || error.cause !== undefined) throw error
      throw new UsageError(
        `another node saves a feed to ${this.#folder}: give each logger its own folder, or remove ${path} if the folder is a copy`,
      )
    }
  }

  release(): void {
    try {
      this.#release?.()
    } catch {
      // The disk has become read-only, so the lock stays. The next saveFeed() sees that it has no
      // owner.
    }
    this.#release = undefined
  }
}
