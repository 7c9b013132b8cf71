// Renames temporary files to their final paths, but only after content, mode and date are fsynced.
// Files that become complete during an fsync, or soon after it, are batched into the next one.
// Files that replace others can be held back, so that a folder keeps its version until the end.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import {
  type BulkWriter,
  bulkWritersOf,
  closeAfter,
  codeOf,
  forEachAtOnce,
  UsageError,
} from '../../kit.ts'
import type { StoreEntry } from '../file-store.ts'
import { type DesiredAttributes, secondsOf } from './attribute-writer.ts'
import { IN_THE_WAY } from './entry-failures.ts'
import { type FetchContext, userModeOf } from './fetch-context.ts'
import type { Finding } from './folder-inspector.ts'
import { foldedName } from './name-checks.ts'
import type { TempFiles } from './temp-files.ts'
import type { EntryState } from './write-record.ts'

/**
 * The pause between fsync batches. An fsync delays other writes, and takes little longer for many
 * files than for one.
 */
const PAUSE_MS = 1_000
/**
 * A large temporary file is fsynced whenever it has grown by this much, so that the final fsync,
 * for which the user waits, is short.
 */
const UNSYNCED_BYTES_MAX = 33_554_432
/** With at least this many files, listing their folder is faster than a stat of each name. */
const LISTED_MIN = 4
/** With at least this many small files, a bulk writer saves more time than it takes to start. */
const BULK_FILES_MIN = 500
/**
 * The largest file for the bulk writer. It copies the content, which for larger files costs more
 * than it saves.
 */
const BULK_BYTES_MAX = 65_536
const READABLE = 0o400
/** The errors of symlink() if the disk has no symlinks, or a Windows user lacks the privilege. */
const NO_LINKS: readonly unknown[] = ['EPERM', 'ENOSYS', 'ENOTSUP']

/**
 * Calls back later.
 * @returns a function that cancels this.
 */
export type Schedule = (ms: number, callback: () => void) => () => void

/** A file of the version. */
export interface WantedFile {
  /** Its index in the manifest. */
  readonly index: number
  readonly wanted: EntryState
  /** What was at its path when the fetch began. */
  readonly found: Finding
}

/** Moves each complete file and link to its final path. */
export class FilePlacer {
  /** The paths of kept or hard-linked files that this fetch has not fsynced yet. */
  readonly unsynced: string[] = []
  readonly #context: FetchContext
  readonly #tempFiles: TempFiles
  #waiting: WantedFile[] = []
  /** Fsynced files that would replace others. Undefined unless such files are held back. */
  #heldBack: WantedFile[] | undefined
  #work: Promise<void> = Promise.resolve()
  readonly #schedule: Schedule
  /** Ends the pause after an fsync. */
  #wake = () => {}
  #isEnding = false
  /** The bytes written to each incomplete file since its last fsync. */
  readonly #unsyncedBytes = new Map<number, number>()
  /** The latest sync of an incomplete file. It never rejects. */
  #earlySync: Promise<unknown> = Promise.resolve()
  #writer: Promise<BulkWriter | undefined> | undefined

  constructor(context: FetchContext, tempFiles: TempFiles, schedule: Schedule) {
    this.#schedule = schedule
    this.#context = context
    this.#tempFiles = tempFiles
  }

  /** Starts a bulk writer if many small files are missing. The target folder has to exist. */
  begin(missing: readonly EntryState[]): void {
    const { store, inspector } = this.#context
    if (missing.filter(isSmall).length < BULK_FILES_MIN) return
    this.#writer = bulkWritersOf.get(store.disk)?.(inspector.pathOf('.'))
  }

  /** From now on, a file whose path is taken waits for release(). */
  holdBack(): void {
    this.#heldBack = []
  }

  get isHoldingBack(): boolean {
    return this.#heldBack !== undefined
  }

  /** Renames the files that were held back, and holds back no more. */
  async release(): Promise<void> {
    const files = this.#heldBack ?? []
    this.#heldBack = undefined
    await this.#renameAll(files)
  }

  /**
   * Keeps a file that has the right content, and corrects its attributes.
   * @returns false if that would also change other hard links to the file.
   */
  async keep({ wanted }: WantedFile, entry: StoreEntry, isSettled: boolean): Promise<boolean> {
    const { inspector, attributes } = this.#context
    const desired = await this.#desiredFor(wanted, entry)
    const lacking = attributes.lacking(entry, desired)
    if (lacking !== undefined && entry.isLinked) return false
    await attributes.set(inspector.pathOf(wanted.name), lacking)
    if (lacking !== undefined || !isSettled)
      this.#syncLater(wanted.name, desired.mode ?? entry.mode)
    return true
  }

  /**
   * Hard-links the identical file of the earlier version.
   * @returns false if its attributes differ, or the link fails.
   */
  async share({ wanted }: WantedFile, entry: StoreEntry, from: string): Promise<boolean> {
    const { store, inspector, attributes } = this.#context
    if (attributes.lacking(entry, await this.#desiredFor(wanted, undefined))) return false
    try {
      await store.disk.link(from, inspector.pathOf(wanted.name))
    } catch {
      return false
    }
    this.#syncLater(wanted.name, entry.mode)
    return true
  }

  /**
   * Counts the bytes added to a temporary file, and may fsync it in the background. Waits for the
   * previous fsync, as backpressure.
   */
  async handleGrowth(file: WantedFile, bytes: number): Promise<void> {
    const unsynced = (this.#unsyncedBytes.get(file.index) ?? 0) + bytes
    this.#unsyncedBytes.set(file.index, unsynced % UNSYNCED_BYTES_MAX)
    if (unsynced < UNSYNCED_BYTES_MAX) return
    const before = this.#earlySync
    this.#earlySync = before.then(() => this.#sync([file]))
    await before
  }

  /**
   * Sets the attributes of a complete temporary file. It is fsynced and renamed in the background.
   */
  async add(file: WantedFile): Promise<void> {
    const { store, attributes } = this.#context
    const { wanted, found } = file
    const tempPath = this.#tempFiles.pathOf(wanted.name)
    if (wanted.bytes === 0) await store.write(tempPath, 0, new Uint8Array())
    const desired = await this.#desiredFor(wanted, found.entry)
    const mode = desired.mode ?? (await attributes.newModeOf('file'))
    if (mode & READABLE) await attributes.set(tempPath, { ...desired, mode })
    else {
      await this.#earlySync
      if (this.#context.failures.has(wanted.name)) return
      // Fsync now through an open handle, because the final mode forbids reading, so a later fsync
      // could not open the file.
      await closeAfter(store.disk.open(tempPath, 'r+'), async (opened) => {
        await attributes.set(tempPath, { ...desired, mode })
        await opened.sync()
      })
      return this.#takeIfHeldBack(file) ? undefined : this.#rename(file)
    }
    this.#renameLater(file)
  }

  /**
   * Writes a small file with the bulk writer, and queues its rename.
   * @returns false if it has to be written the normal way.
   */
  async addWhole(file: WantedFile, content: Uint8Array): Promise<boolean> {
    const { index, wanted, found } = file
    const writer = this.#writer && isSmall(wanted) ? await this.#writer : undefined
    if (writer === undefined) return false
    const desired = await this.#desiredFor(wanted, found.entry)
    const mode = desired.mode ?? (await this.#context.attributes.newModeOf('file'))
    if (!(mode & READABLE)) return false
    const seconds = desired.modifiedAt === undefined ? undefined : secondsOf(desired.modifiedAt)
    const tempPath = this.#tempFiles.pathOf(wanted.name)
    if (!(await writer.create(tempPath, { content, mode, seconds }))) return false
    this.#tempFiles.handleWritten(index)
    this.#renameLater(file)
    return true
  }

  /** Resolves when all added files have been renamed, or have failed. */
  async settled(): Promise<void> {
    this.#isEnding = true
    this.#wake()
    await this.#earlySync
    await this.#work
  }

  /** Ends all writing, also after an error. */
  async close(): Promise<void> {
    await this.settled().catch(() => undefined)
    await (await this.#writer)?.close()
    this.#writer = undefined
  }

  /** Creates a symlink, and renames it atomically over whatever is at its path. */
  async link(wanted: EntryState): Promise<void> {
    const { store, inspector, attributes, overwrite } = this.#context
    const { name, content = '', modifiedAt } = wanted
    const found = await inspector.compare(wanted, { overwrite })
    if (found.verdict === 'same') {
      if (found.entry.modifiedAt === modifiedAt) return
      return attributes.dateLink(inspector.pathOf(name), modifiedAt)
    }
    if (found.verdict === 'blocked') throw new UsageError(IN_THE_WAY)
    const tempPath = this.#tempFiles.pathOf(name)
    await store.remove(tempPath)
    await store.disk.symlink(content, tempPath).catch((error: unknown) => {
      if (!NO_LINKS.includes(codeOf(error))) throw error
      throw new UsageError(`this disk has no links, or this user may make none: ${codeOf(error)}`)
    })
    await attributes.dateLink(tempPath, modifiedAt)
    await this.#replace(name, found)
  }

  async #desiredFor(wanted: EntryState, entry: StoreEntry | undefined): Promise<DesiredAttributes> {
    const mode = (await userModeOf(this.#context, wanted, entry)) ?? wanted.mode
    return { mode, modifiedAt: wanted.modifiedAt }
  }

  #syncLater(name: string, mode: number): void {
    if (mode & READABLE) this.unsynced.push(this.#context.inspector.pathOf(name))
  }

  #renameLater(file: WantedFile): void {
    if (this.#waiting.push(file) > 1) return
    this.#work = this.#work.then(() => this.#renameWaiting()).then(() => this.#pause())
    // Avoid an unhandled rejection. settled() rethrows the error.
    this.#work.catch(() => undefined)
  }

  async #pause(): Promise<void> {
    if (this.#isEnding) return
    let cancel = () => {}
    await new Promise<void>((resolve) => {
      this.#wake = resolve
      cancel = this.#schedule(PAUSE_MS, resolve)
    })
    cancel()
  }

  /**
   * Fsyncs temporary files.
   * @returns false if that failed, which marks all of them as failed.
   */
  async #sync(files: readonly WantedFile[]): Promise<boolean> {
    const { store, failures } = this.#context
    const tempFiles = files.map(({ wanted }) => this.#tempFiles.pathOf(wanted.name))
    try {
      await store.syncAll(tempFiles)
      return true
    } catch (error) {
      // Fail the files instead of retrying, because a second fsync would report no error although
      // the content may be lost.
      for (const { wanted } of files) failures.add(wanted.name, error)
      await forEachAtOnce(tempFiles, (tempPath) => store.remove(tempPath).catch(() => undefined))
      return false
    }
  }

  async #renameWaiting(): Promise<void> {
    const files = this.#waiting
    this.#waiting = []
    // Wait for the background fsync, because it may be the only one that reports a write error for
    // these files.
    await this.#earlySync
    if (await this.#sync(files))
      await this.#renameAll(files.filter((file) => !this.#takeIfHeldBack(file)))
  }

  #takeIfHeldBack(file: WantedFile): boolean {
    return file.found.verdict !== 'free' && this.#heldBack?.push(file) !== undefined
  }

  async #renameAll(files: readonly WantedFile[]): Promise<void> {
    const folders = new Map<string, WantedFile[]>()
    for (const file of this.#writer ? await this.#renameInBulk(files) : files) {
      const folder = parentOf(file.wanted.name)
      if (folders.get(folder)?.push(file) === undefined) folders.set(folder, [file])
    }
    await forEachAtOnce(folders, ([folder, inside]) => this.#renameIn(folder, inside))
  }

  /**
   * Renames the files whose paths were free and still are.
   * @returns the other files.
   */
  async #renameInBulk(files: readonly WantedFile[]): Promise<WantedFile[]> {
    const { inspector, failures } = this.#context
    const writer = await this.#writer
    const renamings = files.map(({ wanted: { name }, found }) => {
      const isFree = found.verdict === 'free' && !failures.has(name)
      return isFree && writer?.rename(this.#tempFiles.pathOf(name), inspector.pathOf(name))
    })
    const renamed = await Promise.all(renamings)
    for (const [at, { index }] of files.entries())
      if (renamed[at]) this.#tempFiles.handlePlaced(index)
    return files.filter((_, at) => !renamed[at])
  }

  async #renameIn(folder: string, files: readonly WantedFile[]): Promise<void> {
    const { store, inspector, failures } = this.#context
    const listing = files.length < LISTED_MIN ? undefined : store.list(inspector.pathOf(folder))
    const names = await listing?.catch(() => undefined)
    const taken = names && new Set(names.map(foldedName))
    await forEachAtOnce(files, (file) => {
      const { name } = file.wanted
      const own = foldedName(name.slice(name.lastIndexOf('/') + 1))
      let isFree = file.found.verdict === 'free' && taken?.has(own) === false
      return failures.attempt(name, () => {
        const renamed = this.#rename(file, isFree)
        // A retry after a full disk must not trust the stale folder listing.
        isFree = false
        return renamed
      })
    })
  }

  /**
   * Renames a file into place. Rechecks its path unless `isFree`, because the user or another fetch
   * may have taken it meanwhile.
   */
  async #rename({ index, wanted, found }: WantedFile, isFree = false): Promise<void> {
    const { store, inspector, attributes, overwrite } = this.#context
    const tempPath = this.#tempFiles.pathOf(wanted.name)
    const now = isFree ? found : await inspector.compare(wanted, { overwrite })
    if (now.verdict === 'blocked') throw new UsageError(IN_THE_WAY)
    if (now.verdict === 'same' && (await store.stat(tempPath)) === undefined) {
      return this.#tempFiles.handlePlaced(index)
    }
    if (now.entry !== undefined && now.entry.mode !== found.entry?.mode) {
      await attributes.set(tempPath, { mode: await userModeOf(this.#context, wanted, now.entry) })
    }
    await this.#replace(wanted.name, now)
    this.#tempFiles.handlePlaced(index)
  }

  async #replace(name: string, { entry }: Finding): Promise<void> {
    const { store, inspector } = this.#context
    const path = inspector.pathOf(name)
    if (entry?.kind === 'folder') {
      await store.disk.rm(path, { recursive: true })
      inspector.handleChange(name, false)
    }
    await store.rename(this.#tempFiles.pathOf(name), path)
  }
}

function isSmall({ bytes = 0 }: EntryState): boolean {
  return bytes <= BULK_BYTES_MAX
}
