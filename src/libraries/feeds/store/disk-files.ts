// Stores the files of a feed in a subfolder of the state folder. The subfolder is created with the
// first file.

import { concatenate, NO_BYTES } from '../../../../protocol/base/bytes.ts'
import { markFreeable } from '../../../../protocol/feeds/batch-buffers.ts'
import { paddingAt } from '../../../../protocol/feeds/padding.ts'
import { BLOCK_BYTES } from '../../../../protocol/feeds/retention.ts'
import { folderNameOf } from '../../../../protocol/feeds/storage.ts'
import { closeAfter, codeOf, type DiskFile, isMissing, type Lyre } from '../../kit.ts'
import type { Files } from './file-interface.ts'

/** The most segment files that stay open for writing. */
const OPEN_MAX = 4
/**
 * The minimum time between two stat() checks of a file. One for each append would cost a tenth of
 * the throughput in a burst.
 */
const STAT_MS = 20
/** The error codes with which creating the folder for feeds fails on a read-only or full disk. */
const UNWRITABLE: readonly unknown[] = ['EROFS', 'ENOSPC', 'EDQUOT']
/** Larger appends get no padding, because too few of them fit into a block to save writes. */
const PADDED_BYTES_MAX = BLOCK_BYTES / 4

const ignore = () => {}

/** The files of a feed on the disk of a node. */
export class DiskFiles implements Files {
  readonly #lyre: Lyre
  readonly #folderName: string
  /** Undefined until the state folder has a folder for feeds. */
  #folder: string | undefined
  readonly #onLoss: () => void
  #hasSeenFolder = false
  #isFolderSynced = false
  /** The least recently written file comes first. */
  readonly #open = new Map<string, DiskFile>()
  /** Files that may end with a partial write, and the offset at which it begins. */
  readonly #spoiled = new Map<string, number>()
  /** Files that end with padding, and where it lies. */
  readonly #padded = new Map<string, { readonly start: number; readonly end: number }>()
  /** Files whose directory entries are fsynced. */
  readonly #named = new Set<string>()
  #seen: { name: string; at: number } | undefined
  /** Caches the last write, because pullers at the tip request these bytes next. */
  #latest: { name: string; offset: number; bytes: Uint8Array } | undefined

  /** @param onLoss called when somebody has moved or deleted the folder. */
  constructor(lyre: Lyre, feed: string, onLoss: () => void) {
    this.#onLoss = onLoss
    this.#lyre = lyre
    this.#folderName = folderNameOf(feed)
  }

  pathOf(name: string): string {
    return this.#lyre.disk.path.join(this.#folder ?? this.#folderName, name)
  }

  async list(): Promise<string[]> {
    try {
      const names = await this.#lyre.disk.readdir(await this.#findFolder())
      this.#hasSeenFolder = true
      return names
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return []
      if (this.#folder === undefined && UNWRITABLE.includes(codeOf(error))) return []
      throw error
    }
  }

  async sizeOf(name: string): Promise<number> {
    return (await this.#lyre.disk.stat(this.pathOf(name))).size
  }

  async read(name: string, start = 0, end?: number): Promise<Uint8Array> {
    if (this.#folder === undefined) return NO_BYTES
    const latest = this.#latest
    if (latest?.name === name && start >= latest.offset && end !== undefined) {
      return latest.bytes.subarray(start - latest.offset, end - latest.offset)
    }
    try {
      return await closeAfter(this.#lyre.disk.open(this.pathOf(name)), async (file) => {
        const bytes = markFreeable(new Uint8Array((end ?? (await file.stat()).size) - start))
        try {
          return bytes.subarray(0, (await file.read(bytes, 0, bytes.length, start)).bytesRead)
        } catch (error) {
          if (codeOf(error) === 'EIO' && (await salvage(file, bytes, start))) return bytes
          throw error
        }
      })
    } catch (error) {
      if (isMissing(error)) return NO_BYTES
      throw error
    }
  }

  async append(name: string, offset: number, bytes: Uint8Array): Promise<void> {
    // Remove files whose first write failed, or the next opening would find needless logs.
    for (const [other, at] of this.#spoiled) if (at === 0 && offset === 0) await this.remove(other)

    const known = this.#open.get(name)
    const file = known ?? (await this.#openSegment(name))
    this.#open.delete(name)
    this.#open.set(name, file)
    const isUnlinked = known && this.#isUnlinked(name, known)

    try {
      await this.#writeEnd(name, file, offset, bytes)
      await file.datasync()
      if (!this.#named.has(name)) await this.#lyre.disk.sync(this.#folder as string)
    } catch (error) {
      // A failed fsync marks pages as clean although they are not on the disk, so the next attempt
      // has to write them again.
      this.#spoiled.set(name, offset)
      this.#padded.delete(name)
      await (offset === 0 ? this.remove(name) : file.truncate(offset)).catch(ignore)
      await this.#closeFile(name)
      throw error
    }

    this.#spoiled.delete(name)
    this.#named.add(name)
    this.#latest = { name, offset, bytes }
    if (!(await isUnlinked)) return

    // The file was deleted or replaced by a copy, so append again, and fsync the directory entries
    // anew.
    this.#isFolderSynced = false
    this.#named.clear()
    await this.#closeFile(name)
    await this.append(name, offset, bytes)
  }

  async unpad(name: string, size: number): Promise<void> {
    if (await this.#cut(name, size)) await this.settle(name)
  }

  async overwrite(name: string, bytes: Uint8Array): Promise<void> {
    // Pad to whole blocks, so that the file size stays the same. A sync then writes no metadata,
    // and the write works on a full disk.
    const blocks = new Uint8Array(Math.ceil(bytes.length / BLOCK_BYTES) * BLOCK_BYTES)
    blocks.set(bytes)
    await closeAfter(this.#openToWrite(name), async (file) => {
      await file.write(blocks, 0, blocks.length, 0)
      await file.datasync()
    })
    if (!this.#named.has(name)) await this.#lyre.disk.sync(this.#folder as string)
    this.#named.add(name)
  }

  async settle(name: string): Promise<void> {
    await this.#lyre.disk.sync(this.pathOf(name)).catch(ignore)
  }

  async remove(name: string): Promise<void> {
    await this.#closeFile(name)
    await this.#lyre.disk.rm(this.pathOf(name), { force: true })
    this.#spoiled.delete(name)
    this.#padded.delete(name)
    this.#named.delete(name)
    if (this.#latest?.name === name) this.#latest = undefined
  }

  async isVolatile(): Promise<boolean> {
    return (await this.#lyre.disk.whyVolatile?.(await this.#findFolder())) !== undefined
  }

  async space(): ReturnType<Files['space']> {
    return await this.#lyre.disk.spaceOf?.(await this.#findFolder())
  }

  async close(): Promise<void> {
    this.#latest = undefined
    for (const name of [...this.#open.keys()]) await this.#closeFile(name)
    // This needs no sync, because the next opening cuts off padding that has come back.
    for (const [name, { start }] of this.#padded) await this.#cut(name, start)
  }

  /** Replaces everything from `offset` on by these bytes and their padding. */
  async #writeEnd(name: string, file: DiskFile, offset: number, bytes: Uint8Array): Promise<void> {
    // The first append gets no padding, because many programs append once and exit.
    const mayPad = this.#named.has(name) && bytes.length <= PADDED_BYTES_MAX
    const start = offset + bytes.length
    const padding = mayPad ? paddingAt(name, start) : NO_BYTES
    const end = start + padding.length

    const old = this.#padded.get(name)
    this.#padded.delete(name)
    const isMisfit = old !== undefined && old.end !== end
    if (isMisfit || this.#spoiled.has(name)) await file.truncate(offset)

    const written = end > start ? concatenate([bytes, padding]) : bytes
    await file.write(written, 0, written.length, offset)
    if (end > start) this.#padded.set(name, { start, end })
  }

  /**
   * Shortens a file. If that fails, the next append does it.
   * @returns whether the file changed.
   */
  async #cut(name: string, size: number): Promise<boolean> {
    this.#padded.delete(name)
    try {
      if ((await this.sizeOf(name)) <= size) return false
      await closeAfter(this.#lyre.disk.open(this.pathOf(name), 'r+'), (file) => file.truncate(size))
      return true
    } catch {
      this.#spoiled.set(name, size)
      return false
    }
  }

  /**
   * Whether the open file was deleted or replaced by a copy. Compares inodes, because writes to
   * such a file still succeed.
   */
  async #isUnlinked(name: string, file: DiskFile): Promise<boolean> {
    const now = this.#lyre.clock.now()
    if (name === this.#seen?.name && now < this.#seen.at + STAT_MS) return false
    this.#seen = { name, at: now }
    const stats = Promise.all([this.#lyre.disk.stat(this.pathOf(name)), file.stat()])
    return await stats.then(([named, open]) => named.ino !== open.ino, isMissing)
  }

  async #findFolder(): Promise<string> {
    const lyre = this.#lyre
    this.#folder ??= lyre.disk.path.join(await lyre.stateFolder('feeds'), this.#folderName)
    return this.#folder
  }

  async #openSegment(name: string): Promise<DiskFile> {
    const [oldest] = this.#open.keys()
    if (this.#open.size >= OPEN_MAX) await this.#closeFile(oldest as string)
    return await this.#openToWrite(name)
  }

  async #openToWrite(name: string): Promise<DiskFile> {
    const { disk } = this.#lyre
    // Fsync the folder before the first write, because a killed process may have left it, or a name
    // in it, unsynced.
    if (!this.#isFolderSynced) await this.#createFolder()
    return await disk.open(this.pathOf(name), 'r+').catch(async (error: unknown) => {
      if (!isMissing(error)) throw error
      // Recreate the folder first, in case somebody has deleted it.
      await this.#createFolder()
      this.#named.delete(name)
      return await disk.open(this.pathOf(name), 'wx')
    })
  }

  async #createFolder(): Promise<void> {
    const { disk } = this.#lyre
    const folder = await this.#findFolder()
    // Call mkdir() without a stat() first, or a deletion between the two calls would go unnoticed.
    const code = await disk.mkdir(folder).then(ignore, codeOf)
    if (this.#hasSeenFolder && (code === undefined || code === 'ENOENT')) this.#onLoss()
    if (code !== undefined && code !== 'EEXIST') await disk.mkdir(folder, { recursive: true })
    this.#hasSeenFolder = true
    for (const path of [disk.path.dirname(folder), folder]) await disk.sync(path)
    this.#isFolderSynced = true
  }

  /** All confirmed bytes are already fsynced, so a failure to close loses nothing. */
  async #closeFile(name: string): Promise<void> {
    const file = this.#open.get(name)
    this.#open.delete(name)
    await file?.close().catch(ignore)
  }
}

/**
 * Reads block by block, and leaves out the blocks that a worn SD card cannot read. The checksums
 * then find them as damage.
 * @returns false if the whole disk fails, which may be temporary.
 */
async function salvage(file: DiskFile, bytes: Uint8Array, start: number): Promise<boolean> {
  const endOf = (at: number) =>
    Math.min(bytes.length, at + BLOCK_BYTES - ((start + at) % BLOCK_BYTES))
  const read = (at: number) =>
    file.read(bytes, at, endOf(at) - at, start + at).then(Boolean, ignore)
  const bad: number[] = []
  let good: number | undefined
  for (let at = 0; at < bytes.length; at = endOf(at)) {
    if (await read(at)) good = at
    else bad.push(at)
  }
  if (good === undefined) return false
  // Retry the bad blocks, then a good one. If that one now fails too, the fault is in the whole
  // disk and not in single blocks.
  for (const at of bad) await read(at)
  return (await read(good)) === true
}
