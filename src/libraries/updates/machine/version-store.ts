// Manages an install root's lock, its stored state, and the symlinks that make one version visible.
// Each function can be called again after a crash or an error.

import { utf8 } from '../../../../protocol/base/bytes.ts'
import type { Platform } from '../../../../protocol/updates/native-packages.ts'
import {
  isSame,
  nameOf,
  type UpdateState,
  type Version,
} from '../../../../protocol/updates/update-state.ts'
import type { FileStore } from '../../files/file-store.ts'
import { isFull } from '../../files/receiving/entry-failures.ts'
import { seriesPrefixOf } from '../../files/receiving/write-record.ts'
import { closeAfter, codeOf, type Disk, type Storage, UsageError } from '../../kit.ts'
import { ifAllowed, leadsTo, OWNER, orAbsent, USUAL_MODES } from './fs-helpers.ts'
import { CURRENT, InstallRoot, OWN_PREFIX } from './install-root.ts'
import { PristineCopies, type Served } from './pristine-copies.ts'
import { decodeState, encodeState } from './state-file.ts'

const ROOT_NAME = /^\.lyre-[\da-f]{8}$/
const RELEASE_FOLDER = /^(?:[\da-f]{16}|found)$/
const STATE = 'state.json'
const STATE_COPY = 'state.copy'
/** Preallocated space, so that the state can grow by this much on a full disk. */
const SPARE_BYTES = 4_096

/** The file store, locks and platform of the machine on which versions are installed. */
export interface VersionsDisk {
  readonly store: FileStore
  /** Provides locks on folders. Undefined if the disk has none. */
  readonly storage: Storage | undefined
  /** Absent on a simulated machine. */
  readonly platform?: Platform | undefined
}

/** The name of the install root for a series. */
export function rootNameOf(series: string): string {
  return `.lyre-${seriesPrefixOf(series)}`
}

/** The names of all install roots in the folder `to`. */
export async function rootNamesIn(disk: Disk, to: string): Promise<string[]> {
  return ((await orAbsent(disk.readdir(to))) ?? []).filter((name) => ROOT_NAME.test(name))
}

/** Whether an error, or its cause, means that the disk is full. */
export function isDiskFull(error: unknown): boolean {
  return isFull((error as Error | undefined)?.cause ?? error)
}

/** The folder `TO/.lyre-MARK`, and the links that lead into it. */
export class VersionStore {
  readonly root: InstallRoot
  readonly pristineCopies: PristineCopies
  readonly platform: Platform | undefined
  readonly #tools: VersionsDisk
  readonly #disk: Disk
  readonly #to: string
  #unlock: (() => void) | undefined

  /** @param to an absolute path. */
  constructor(tools: VersionsDisk, to: string, root: string) {
    this.root = new InstallRoot(tools.store, to, root)
    this.pristineCopies = new PristineCopies(this.root)
    this.platform = tools.platform
    this.#tools = tools
    this.#disk = tools.store.disk
    this.#to = to
  }

  /**
   * The encoded manifest of the current or the previous version, if it is available. It needs no
   * lock.
   */
  manifestOf(version: Version): Promise<Uint8Array | undefined> {
    return this.pristineCopies.manifestOf(version)
  }

  /**
   * The pieces of the current or previous version that this machine can serve. It needs no lock.
   */
  serve(version: Version): Promise<Served | undefined> {
    return this.pristineCopies.serve(version)
  }

  /**
   * Creates and locks the install root.
   * @throws UsageError if another program holds the lock.
   */
  async lock(): Promise<void> {
    const disk = this.#disk
    // Drop a stale lock if the user has removed the folder.
    if ((await orAbsent(disk.lstat(this.root.path))) === undefined) this.unlock()
    if (this.#unlock !== undefined) return
    await makeOpenFolder(disk, this.root.path)
    // Repair an owner-only mode, left by an earlier Lyre's strict umask or by a crash, because it
    // hides all versions from other users.
    if (((await disk.stat(this.root.path)).mode & 0o777) === OWNER) {
      await ifAllowed(disk.chmod(this.root.path, USUAL_MODES.folder))
    }
    await disk.sync(this.#to)
    try {
      this.#unlock = this.#tools.storage?.folder(this.root.path).claim() ?? (() => {})
    } catch (error) {
      // A full disk means that no other program has the lock. Go on, so that a version that filled
      // the disk can be rolled back.
      if (isDiskFull(error)) return
      if (!(error instanceof UsageError) || error.cause !== undefined) throw error
      const pid = error.resource?.type === 'locked-folder' ? error.resource.pid : undefined
      const process = pid === undefined ? 'a process' : `process ${pid}`
      throw new UsageError(`${process} updates ${this.#to}: end it, or choose another folder`)
    }
  }

  unlock(): void {
    try {
      this.#unlock?.()
    } catch {
      // The disk has become read-only, so the lock stays. The next program sees that it has no
      // owner.
    }
    this.#unlock = undefined
  }

  /**
   * Reads the stored state, without needing the lock.
   * @returns undefined if the state and its copy are both absent or damaged.
   */
  async load(): Promise<UpdateState | undefined> {
    for (const path of [this.#at(STATE), this.#at(STATE_COPY)]) {
      const state = decodeState((await orAbsent(this.#disk.readFile(path, 'utf8'))) ?? '', path)
      if (state !== undefined) return state
    }
    return undefined
  }

  /** The version that the symlink `current` points to. Only its `id` is meaningful. */
  async linked(): Promise<Version | undefined> {
    const disk = this.#disk
    const target = await orAbsent(disk.readlink(this.#at(CURRENT)))
    if (target === undefined) return undefined
    if (RELEASE_FOLDER.test(target)) return { id: target, at: 0 }
    // Also accept a link that an operator has made with a full path, or with a trailing slash.
    const id = target.split('/').findLast((step) => step !== '') ?? ''
    const isReleaseFolder =
      RELEASE_FOLDER.test(id) && (await leadsTo(disk, this.#at(CURRENT), this.#at(id)))
    return isReleaseFolder ? { id, at: 0 } : undefined
  }

  /**
   * Stores the state, and preallocates space for the next write, because a broken version may fill
   * the disk.
   */
  async save(state: UpdateState): Promise<void> {
    const disk = this.#disk
    const tempPath = this.#at('state.draft')
    const bytes = utf8(encodeState(state))
    const write = (path: string): Promise<void> =>
      closeAfter(disk.open(path, 'c'), async (file) => {
        await file.write(bytes, 0, bytes.length, 0)
        await file.truncate(bytes.length)
        await file.sync()
      })
    await write(tempPath)
    await disk.rename(tempPath, this.#at(STATE))
    await disk.sync(this.root.path)
    await unlessFull(disk.writeFile(tempPath, new Uint8Array(bytes.length + SPARE_BYTES)))
    const copy = this.#at(STATE_COPY)
    const isCopied = await this.root.bestEffort.attempt(
      `write ${copy}`,
      write(copy).then(() => true),
    )
    // Remove the copy if it could not be updated, because an outdated copy is worse than none.
    if (!isCopied) await disk.rm(copy, { force: true })
  }

  /** @throws UsageError if this disk cannot create symlinks, or rename one over another. */
  async checkLinks(): Promise<void> {
    const disk = this.#disk
    const paths = [this.#at('probe-1'), this.#at('probe-2')] as const
    try {
      for (const path of paths) await this.#link('.', path)
      await disk.rename(...paths)
    } catch (error) {
      if (isDiskFull(error) || ['EROFS', 'EACCES', 'EIO'].includes(`${codeOf(error)}`)) throw error
      throw new UsageError(
        `all or nothing needs symbolic links that can be replaced, and the disk of ${this.#to} has none (${codeOf(error)}): choose another disk, or fetch without --atomic`,
        { cause: error },
      )
    } finally {
      for (const path of paths) await disk.rm(path, { force: true })
    }
  }

  /** The names in `TO` that are occupied by something other than our symlink. */
  async inTheWay(names: Iterable<string>): Promise<{ name: string; isLink: boolean }[]> {
    const found = []
    for (const name of names) {
      const stats = await orAbsent(this.#disk.lstat(this.#disk.path.join(this.#to, name)))
      if (stats === undefined || (await this.#isOurLink(name))) continue
      found.push({ name, isLink: stats.isSymbolicLink() })
    }
    return found
  }

  /**
   * Makes `TO/name` a symlink into the visible version.
   * @param vacate moves away the entry that has the name.
   */
  async replaceByLink(name: string, vacate: () => Promise<void>): Promise<void> {
    const link = this.#at('top.link')
    await this.#link(this.#targetOf(name), link)
    await vacate()
    await this.#disk.rename(link, this.#disk.path.join(this.#to, name))
  }

  /** Creates the symlink to this version in advance, so that a rollback needs no disk space. */
  prepareRollback(version: Version): Promise<void> {
    return unlessFull(this.#prepare(version))
  }

  /** Points the symlink `current` to a version, with an atomic rename. */
  async point(version: Version): Promise<void> {
    if (isSame(await this.linked(), version)) return
    await this.#disk.rename(await this.#prepare(version), this.#at(CURRENT))
  }

  /** Makes a version visible. If `version` is undefined, no version is visible afterwards. */
  async switchTo(version: Version | undefined): Promise<void> {
    // Add the symlinks first. They dangle until the switch, so all new names start working at once.
    await this.#addLinks(version)
    if (version === undefined) await this.#disk.rm(this.#at(CURRENT), { force: true })
    else await this.point(version)
    await this.#disk.sync(this.root.path)
  }

  /** Updates the symlinks in `TO` to match the visible version, after local files have moved. */
  async finishSwitch(visible: Version | undefined, outgoing: Version | undefined): Promise<void> {
    const disk = this.#disk
    await this.#addLinks(visible)
    const names = await this.namesIn(visible)
    for (const name of await this.namesIn(outgoing)) {
      if (names.includes(name) || !(await this.#isOurLink(name))) continue
      await disk.unlink(disk.path.join(this.#to, name))
      await disk.sync(this.#to)
    }
  }

  /** The top-level names in a version's release folder, without Lyre's own files. */
  async namesIn(version: Version | undefined): Promise<string[]> {
    const names = version && (await orAbsent(this.#disk.readdir(this.#at(nameOf(version)))))
    return (names ?? []).filter((name) => !name.startsWith(OWN_PREFIX))
  }

  /**
   * Creates a spare symlink to the version, ready to be renamed over `current`.
   * @returns its path.
   */
  async #prepare(version: Version): Promise<string> {
    const path = this.#at(`${nameOf(version)}.link`)
    const target = await orAbsent(this.#disk.readlink(path))
    if (target !== nameOf(version)) await this.#link(nameOf(version), path)
    return path
  }

  async #addLinks(version: Version | undefined): Promise<void> {
    const disk = this.#disk
    for (const name of await this.namesIn(version)) {
      const path = disk.path.join(this.#to, name)
      if ((await orAbsent(disk.lstat(path))) === undefined) {
        await disk.symlink(this.#targetOf(name), path)
      }
    }
    await disk.sync(this.#to)
  }

  async #isOurLink(name: string): Promise<boolean> {
    const path = this.#disk.path.join(this.#to, name)
    if (!(await orAbsent(this.#disk.lstat(path)))?.isSymbolicLink()) return false
    return (await this.#disk.readlink(path)) === this.#targetOf(name)
  }

  async #link(target: string, path: string): Promise<void> {
    await this.#disk.rm(path, { force: true })
    await this.#disk.symlink(target, path)
  }

  #targetOf(name: string): string {
    return `${this.root.name}/${CURRENT}/${name}`
  }

  #at(name: string): string {
    return this.root.at(name)
  }
}

/**
 * Creates a folder and its parents with modes that let all users enter them, regardless of the
 * umask.
 */
async function makeOpenFolder(disk: Disk, path: string): Promise<void> {
  const parent = disk.path.dirname(path)
  if ((await orAbsent(disk.stat(path)))?.isDirectory()) return
  if (parent !== path) await makeOpenFolder(disk, parent)
  await disk.mkdir(path, { recursive: true })
  const { mode } = await disk.stat(path)
  await ifAllowed(disk.chmod(path, (mode & 0o7777) | USUAL_MODES.folder))
  await disk.sync(parent)
}

async function unlessFull(act: Promise<unknown>): Promise<void> {
  try {
    await act
  } catch (error) {
    if (!isDiskFull(error)) throw error
  }
}
