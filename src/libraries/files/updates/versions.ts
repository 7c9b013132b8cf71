// The versions of one offer on the disk. One rename switches from one to another:
//
//   TO/app -> .lyre-SERIES/current/app
//   TO/.lyre-SERIES/current -> ID
//   TO/.lyre-SERIES/ID/app/...
//   TO/.lyre-SERIES/state.json
//
// Each function can be called again after a crash or an error.

import { utf8 } from '../../../../protocol/base/bytes.ts'
import { seriesOf } from '../../../../protocol/files/files.ts'
import { closeAfter, codeOf, type Disk, isMissing, type Storage, UsageError } from '../../kit.ts'
import type { FileStore } from '../store.ts'
import { isFull } from '../target/failures.ts'
import { markOf, recordName } from '../target/record.ts'
import { Survey } from '../target/survey.ts'
import { CURRENT, LocalFiles, orAbsent } from './local-files.ts'
import {
  decodeState,
  encodeState,
  FOUND,
  leftIn,
  type UpdateState,
  type Version,
  visibleIn,
} from './state.ts'

const HOME = /^\.lyre-[\da-f]{8}$/
/** The folder of a version, or the link to it that is ready to become the current one. */
const VERSION_ENTRY = /^([\da-f]{16}|found)(?:\.link)?$/
/** By this much the state can grow on a full disk. */
const SPARE_BYTES = 4_096

/** The disk of a node. */
export interface VersionsDisk {
  readonly store: FileStore
  /** Undefined if the disk has no locks. */
  readonly storage: Storage | undefined
}

/** The name of the folder with the versions of a series. */
export function homeOf(series: string): string {
  return `.lyre-${markOf(series)}`
}

/** The names of all such folders in a folder. */
export async function homesIn(disk: Disk, to: string): Promise<string[]> {
  return ((await orAbsent(disk.readdir(to))) ?? []).filter((name) => HOME.test(name))
}

/** Whether an error, or its cause, says that the disk has no room. */
export function isDiskFull(error: unknown): boolean {
  return isFull((error as Error | undefined)?.cause ?? error)
}

/** The folder `TO/.lyre-SERIES`, and the links that lead into it. */
export class Versions {
  readonly #tools: VersionsDisk
  readonly #disk: Disk
  readonly #to: string
  readonly #name: string
  readonly #home: string
  #unlock: (() => void) | undefined

  /** @param to an absolute path. */
  constructor(tools: VersionsDisk, to: string, home: string) {
    this.#tools = tools
    this.#disk = tools.store.disk
    this.#to = to
    this.#name = home
    this.#home = this.#disk.path.join(to, home)
  }

  /** Where the files of a version are. */
  folderOf(version: Version): string {
    return this.#at(nameOf(version))
  }

  /** Creates the folder, and keeps other programs out. @throws UsageError if one is in it. */
  async lock(): Promise<void> {
    const disk = this.#disk
    // The user may have removed the folder, with its lock.
    if ((await orAbsent(disk.lstat(this.#home))) === undefined) this.unlock()
    if (this.#unlock !== undefined) return
    await disk.mkdir(this.#home, { recursive: true })
    await disk.sync(this.#to)
    try {
      this.#unlock = this.#tools.storage?.folder(this.#home).claim() ?? (() => {})
    } catch (error) {
      // No other program has the lock then, and a version that has filled the disk must be able to fail.
      if (isDiskFull(error)) return
      if (!(error instanceof UsageError) || error.cause !== undefined) throw error
      const [process = 'a process'] = /process \d+/.exec(error.message) ?? []
      throw new UsageError(`${process} updates ${this.#to}: end it, or choose another folder`)
    }
  }

  unlock(): void {
    try {
      this.#unlock?.()
    } catch {
      // The disk is read-only now. The next program sees that the lock has no owner.
    }
    this.#unlock = undefined
  }

  /** @returns undefined if there is no state, or a damaged one. */
  async load(): Promise<UpdateState | undefined> {
    const path = this.#at('state.json')
    return decodeState((await orAbsent(this.#disk.readFile(path, 'utf8'))) ?? '', path)
  }

  /** The visible version, as far as its link tells. */
  async linked(): Promise<Version | undefined> {
    const id = await orAbsent(this.#disk.readlink(this.#at(CURRENT)))
    return id !== undefined && VERSION_ENTRY.test(id) ? { id, at: 0 } : undefined
  }

  /** Stores the state. It takes room for the next one in advance, because a broken version may fill the disk. */
  async save(state: UpdateState): Promise<void> {
    const disk = this.#disk
    const draft = this.#at('state.draft')
    const bytes = utf8(encodeState(state))
    await closeAfter(disk.open(draft, 'c'), async (file) => {
      await file.write(bytes, 0, bytes.length, 0)
      await file.truncate(bytes.length)
      await file.sync()
    })
    await disk.rename(draft, this.#at('state.json'))
    await disk.sync(this.#home)
    await unlessFull(disk.writeFile(draft, new Uint8Array(bytes.length + SPARE_BYTES)))
  }

  /** @throws UsageError if this disk cannot replace one link by another. */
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

  /** Those of these names in `TO` that have something else than our link. */
  async inTheWay(names: Iterable<string>): Promise<{ name: string; isLink: boolean }[]> {
    const found = []
    for (const name of names) {
      const stats = await orAbsent(this.#disk.lstat(this.#disk.path.join(this.#to, name)))
      if (stats === undefined || (await this.#isOurLink(name))) continue
      found.push({ name, isLink: stats.isSymbolicLink() })
    }
    return found
  }

  /** Makes the disk show the version that the state names. Resolves when that would survive a power cut. */
  async show(state: UpdateState): Promise<void> {
    const disk = this.#disk
    const [visible, left] = [visibleIn(state), leftIn(state)]
    if (state.pending?.kind === 'trial' && left !== undefined) {
      await this.#takeOver(state.key, left, await this.#namesIn(visible))
      // The way back needs no room then.
      await unlessFull(this.#prepare(left))
    }
    if (state.pending?.kind === 'return' && visible !== undefined) await this.revive(visible)
    const local = await this.#localFiles(state, visible, left)
    // New names lead nowhere until the switch, so they appear together.
    await this.#addLinks(visible)
    if (visible === undefined) await disk.rm(this.#at(CURRENT), { force: true })
    else await this.#switchTo(visible)
    await local?.move()
    await disk.sync(this.#home)
    await this.#addLinks(visible)
    const names = await this.#namesIn(visible)
    for (const name of await this.#namesIn(left)) {
      if (names.includes(name) || !(await this.#isOurLink(name))) continue
      await disk.unlink(disk.path.join(this.#to, name))
      await disk.sync(this.#to)
    }
  }

  /** Moves what the former version has written until the trial stopped it. */
  async collect(state: UpdateState): Promise<void> {
    await (await this.#localFiles(state, visibleIn(state), leftIn(state)))?.move()
  }

  /** Moves what a program has written that ran on in the previous version, before that is removed. */
  async collectPrevious(state: UpdateState): Promise<void> {
    await (await this.#localFiles(state, state.current, state.previous))?.move()
  }

  /** Prepares a version that was visible before to become visible again. */
  async revive(version: Version): Promise<void> {
    await LocalFiles.removeForwards(this.#disk, this.folderOf(version))
  }

  /** Removes all versions but these. */
  async keepOnly(versions: readonly (Version | undefined)[]): Promise<void> {
    const kept = [...versions, await this.linked()].map((version) => version && nameOf(version))
    for (const name of await this.#disk.readdir(this.#home)) {
      const [, version] = VERSION_ENTRY.exec(name) ?? []
      if (version !== undefined && !kept.includes(version)) await this.#remove(this.#at(name))
    }
  }

  async #localFiles(
    state: UpdateState,
    visible: Version | undefined,
    left: Version | undefined,
  ): Promise<LocalFiles | undefined> {
    if (visible === undefined || left === undefined) return undefined
    const sideOf = async (version: Version) => {
      const folder = this.folderOf(version)
      return { folder, survey: await Survey.of(this.#tools.store, folder, seriesOf(state.key)) }
    }
    const local = new LocalFiles(this.#disk, await sideOf(left), await sideOf(visible))
    await local.find(new Set(state.pending?.leftOut))
    return local
  }

  /** Makes what is in the way of a new version a part of the version before it. */
  async #takeOver(key: string, left: Version, names: readonly string[]): Promise<void> {
    const disk = this.#disk
    const { join, isAbsolute } = disk.path
    const folder = this.folderOf(left)
    const strangers = await this.inTheWay(names)
    if (strangers.length === 0) return
    await disk.mkdir(folder, { recursive: true })
    await this.#switchTo(left)
    if (left.id === FOUND.id) {
      const fileName = recordName(seriesOf(key))
      await orAbsent(disk.rename(join(this.#to, fileName), join(folder, fileName)))
    }
    for (const { name, isLink } of strangers) {
      const [path, place, link] = [join(this.#to, name), join(folder, name), this.#at('top.link')]
      await this.#link(this.#targetOf(name), link)
      await this.#remove(place)
      if (isLink) {
        const target = await disk.readlink(path)
        await disk.symlink(isAbsolute(target) ? target : `../../${target}`, place)
        await disk.sync(folder)
      } else await disk.rename(path, place)
      await disk.rename(link, path)
    }
    await disk.sync(folder)
  }

  async #switchTo(version: Version): Promise<void> {
    if ((await this.linked())?.id === nameOf(version)) return
    await this.#disk.rename(await this.#prepare(version), this.#at(CURRENT))
  }

  /** @returns the path of a link to the version. */
  async #prepare(version: Version): Promise<string> {
    const path = `${this.folderOf(version)}.link`
    const target = await orAbsent(this.#disk.readlink(path))
    if (target !== nameOf(version)) await this.#link(nameOf(version), path)
    return path
  }

  async #addLinks(version: Version | undefined): Promise<void> {
    const disk = this.#disk
    for (const name of await this.#namesIn(version)) {
      const path = disk.path.join(this.#to, name)
      if ((await orAbsent(disk.lstat(path))) === undefined) {
        await disk.symlink(this.#targetOf(name), path)
      }
    }
    await disk.sync(this.#to)
  }

  /** The names at the top of a version, without those of Lyre's own files. */
  async #namesIn(version: Version | undefined): Promise<string[]> {
    const names = version && (await orAbsent(this.#disk.readdir(this.folderOf(version))))
    return (names ?? []).filter((name) => !name.startsWith(this.#name))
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

  /** Also removes folders that may not be written. */
  async #remove(path: string): Promise<void> {
    const disk = this.#disk
    try {
      await disk.rm(path, { recursive: true, force: true })
    } catch (error) {
      if (isMissing(error)) return
      if (!(await disk.lstat(path)).isDirectory()) throw error
      await disk.chmod(path, 0o700)
      for (const name of await disk.readdir(path)) await this.#remove(disk.path.join(path, name))
      await disk.rmdir(path)
    }
  }

  #targetOf(name: string): string {
    return `${this.#name}/${CURRENT}/${name}`
  }

  #at(name: string): string {
    return this.#disk.path.join(this.#home, name)
  }
}

/** Whether two versions have the same folder. */
export function isSame(one: Version | undefined, other: Version): boolean {
  return one !== undefined && nameOf(one) === nameOf(other)
}

function nameOf({ id }: Version): string {
  return id.slice(0, 16)
}

async function unlessFull(act: Promise<unknown>): Promise<void> {
  try {
    await act
  } catch (error) {
    if (!isDiskFull(error)) throw error
  }
}
