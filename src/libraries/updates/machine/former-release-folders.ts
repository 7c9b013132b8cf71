// Cleans up inactive release folders: moves their local entries to `aside`, and deletes a folder
// once no program runs from it.

import { isWithin } from '../../files/receiving/name-checks.ts'
import { UsageError } from '../../kit.ts'
import { type Backups, backupListOf, DISPLACED, REASONS } from './backups.ts'
import {
  changeFolder,
  databaseOf,
  foldersAbove,
  leadsTo,
  readList,
  removeAll,
} from './fs-helpers.ts'
import { CURRENT, DATA, type InstallRoot, OWN_PREFIX } from './install-root.ts'
import { leadsInto, listPrograms, type Program } from './process-list.ts'
import type { Contents, ReleaseFolder } from './release-folder.ts'
import type { DataPaths } from './shared-data.ts'
import { isSharedWith } from './shared-packages.ts'

/**
 * Matches the name of a release folder. One with a numeric suffix was renamed to make way for a
 * clean one of the same version.
 */
const RELEASE_FOLDER = /^(?:[\da-f]{16}|found)(?:\.\d+)?$/
/** The file that lists the processes that were started while a release folder was visible. */
const USERS = `${OWN_PREFIX}users`
/**
 * How many deleted release folders remain as symlinks to `current`, for programs that still use
 * them but do not show in /proc.
 */
const REDIRECTS_MAX = 8

/** What decides the fate of the local entries in a former release folder. */
interface Cleaning {
  readonly data: DataPaths
  readonly carried: DataPaths
}

/** The release folders of an install root, apart from the visible one. */
export class FormerReleaseFolders {
  readonly #root: InstallRoot
  readonly #backups: Backups

  constructor(root: InstallRoot, backups: Backups) {
    this.#root = root
    this.#backups = backups
  }

  /** The names of all release folders. */
  async list(): Promise<string[]> {
    return (await this.#entries('folder')).map(({ name }) => name)
  }

  /**
   * Records which programs were started through the symlinks in `TO`. Call it before switching away
   * from the release folder, because those symlinks lead elsewhere afterwards.
   */
  async noteUsers(releaseFolder: string, tops: readonly string[]): Promise<void> {
    const root = this.#root
    const { disk } = root
    const programs = await listPrograms(disk)
    if (programs.length === 0) return
    const bases = [root.to, await disk.realpath(root.to), root.at(CURRENT)]
    const paths = bases.flatMap((base) => tops.map((top) => disk.path.join(base, top)))
    const others = (await this.list()).filter((name) => name !== releaseFolder)
    const earlier = (await Promise.all(others.map((name) => this.usersOf(name)))).flat()
    const ids = programs
      .filter((program) => paths.some((path) => leadsInto(program.arguments, path)))
      .map(({ id }) => id)
      .filter((id) => !earlier.includes(id))
    // No program outlives a power cut, so this needs no sync.
    if (ids.length > 0) await disk.writeFile(root.at(releaseFolder, USERS), JSON.stringify(ids))
  }

  async isInUse(releaseFolder: string, programs: readonly Program[]): Promise<boolean> {
    const folder = await this.#root.disk.realpath(this.#root.at(releaseFolder))
    const users = await this.usersOf(releaseFolder)
    return programs.some(
      (program) =>
        users.includes(program.id) || leadsInto([...program.paths, ...program.arguments], folder),
    )
  }

  /**
   * Moves the local entries of a release folder to `aside`. With `removes`, deletes the rest. An
   * entry that cannot move stays.
   */
  async clean(
    releaseFolder: ReleaseFolder,
    visible: ReleaseFolder | undefined,
    { data, carried }: Cleaning,
    removes: boolean,
  ): Promise<void> {
    const root = this.#root
    const { locals, strays, anchored } = await this.#scan(releaseFolder, visible, data, !removes)
    const copies = await releaseFolder.readCopies()
    const names = removes ? [...strays] : []
    for (const { name, hasSidecars } of locals) {
      const isCopy =
        (copies.has(name) && copies.get(name) === (await releaseFolder.contentOf(name))) ||
        (visible !== undefined && (await isSharedWith(visible, releaseFolder, name)))
      if (!anchored.includes(name) && (hasSidecars || !isCopy)) names.push(name)
    }

    const reasonOf = (name: string): string => {
      if (data.has(name)) return REASONS.earlier
      if (releaseFolder.isShipped(name)) return REASONS.changed
      return visible?.isShipped(name) ? REASONS.inTheWay : REASONS.leftOver
    }
    const expected = await this.#backups.expectedOf(releaseFolder.name)
    const listOf = (name: string): string | undefined => {
      if (carried.has(name) && reasonOf(name) === REASONS.inTheWay) return DISPLACED
      return isWithin(name, expected) && !data.has(name)
        ? backupListOf(releaseFolder.name)
        : undefined
    }

    const unmoved = await this.#backups.takeFrom(releaseFolder.name, names, reasonOf, listOf)
    for (const name of unmoved) this.#backups.reportStuck(name, releaseFolder.pathOf(name))
    const stuck = [...anchored, ...unmoved]

    if (!removes) return
    if (stuck.length > 0) return await this.#removeExcept(releaseFolder, new Set(stuck), '')

    // Rename it first: in a half-deleted release folder without its record, all files would look
    // like local ones.
    const trash = root.at(`${releaseFolder.name}.draft`)
    await removeAll(root.disk, trash)
    await root.disk.rename(releaseFolder.folder, trash)
    if (!releaseFolder.name.includes('.')) {
      await root.bestEffort.attempt(
        `make the link ${releaseFolder.folder}`,
        root.disk.symlink(CURRENT, releaseFolder.folder),
      )
    }
    await root.disk.sync(root.path)
    await removeAll(root.disk, trash)
  }

  /**
   * Renames a release folder to free its name. A program that runs in it keeps its working folder
   * and its open files.
   * @throws UsageError if the visible release folder has symlinks into the folder, which the rename
   *   would break.
   */
  async makeWay(former: ReleaseFolder, visible: ReleaseFolder, data: DataPaths): Promise<void> {
    const root = this.#root
    const releaseFolder = former.name
    const there = await root.store.stat(former.folder)
    if (there?.kind !== 'folder') return await root.store.remove(former.folder)
    const [name] = (await this.#scan(former, visible, data, true)).anchored
    if (name !== undefined) {
      throw new UsageError(
        `this user cannot move ${former.pathOf(name)}: move it to the place of its link`,
      )
    }
    const taken = await root.disk.readdir(root.path)
    let count = 1
    while (taken.includes(`${releaseFolder}.${count}`)) count++
    await root.disk.rename(root.at(releaseFolder), root.at(`${releaseFolder}.${count}`))
  }

  /** Removes the oldest of the symlinks that have replaced removed release folders. */
  async limitRedirects(): Promise<void> {
    const links = (await this.#entries('link')).sort((one, other) => other.at - one.at)
    for (const { name } of links.slice(REDIRECTS_MAX))
      await this.#root.disk.unlink(this.#root.at(name))
  }

  /**
   * Scans a former release folder. `anchored` lists entries that could not move, and that the
   * visible version uses through a link.
   */
  async #scan(
    releaseFolder: ReleaseFolder,
    visible: ReleaseFolder | undefined,
    data: DataPaths,
    isQuick: boolean,
  ): Promise<Contents & { readonly anchored: readonly string[] }> {
    const root = this.#root
    const isAnchored = async (name: string): Promise<boolean> => {
      const path = data.has(name) ? root.at(DATA, name) : visible?.pathOf(name)
      return path !== undefined && (await leadsTo(root.disk, path, releaseFolder.pathOf(name)))
    }

    const aboveData = releaseFolder.foldersAboveData()
    const contents = await releaseFolder.scan({
      enters: async (name) =>
        data.isAbove(name) ||
        (aboveData.has(name) && !(await isAnchored(name))) ||
        ((await visible?.inspector.isFolder(name)) === true &&
          !(await releaseFolder.isCache(name))),
      isKept: (name, stats) => (stats.isDirectory() || data.names.has(name)) && isAnchored(name),
      isQuick,
    })

    const anchored: string[] = []
    for (const { name, stats } of contents.locals) {
      if (!stats.isSymbolicLink() && (await isAnchored(name))) anchored.push(name)
    }
    return { ...contents, anchored }
  }

  async #entries(kind: string): Promise<{ name: string; at: number }[]> {
    const root = this.#root
    const entries = []
    for (const name of await root.disk.readdir(root.path)) {
      const entry = RELEASE_FOLDER.test(name) ? await root.store.stat(root.at(name)) : undefined
      if (entry?.kind === kind) entries.push({ name, at: entry.modifiedAt })
    }
    return entries
  }

  /** The ids of the processes that noteUsers() has found. */
  usersOf(releaseFolder: string): Promise<string[]> {
    return readList(this.#root.disk, this.#root.at(releaseFolder, USERS))
  }

  async #removeExcept(
    releaseFolder: ReleaseFolder,
    stuck: ReadonlySet<string>,
    prefix: string,
  ): Promise<void> {
    const { disk } = this.#root
    const above = new Set([...stuck].flatMap(foldersAbove))
    const folder = releaseFolder.pathOf(prefix)
    for (const name of (await disk.readdir(folder)).map((one) => prefix + one)) {
      if (name.startsWith(OWN_PREFIX) || stuck.has(name) || stuck.has(databaseOf(name) ?? ''))
        continue
      if (above.has(name)) await this.#removeExcept(releaseFolder, stuck, `${name}/`)
      else await changeFolder(disk, folder, () => removeAll(disk, releaseFolder.pathOf(name)))
    }
  }
}
