// The backup folder `aside`, for local entries that are not part of the visible version. Nothing
// there is overwritten or deleted. A carried entry (a local file from before the first deploy)
// moves back when the visible version no longer ships its name. The other entries of the previous
// version move back in a rollback to that version.

import type { Move, Mover } from './file-mover.ts'
import {
  changeFolder,
  foldersAbove,
  isSameFile,
  makeFoldersAbove,
  OWNER,
  orAbsent,
  readList,
  SIDECAR_SUFFIXES,
  targetAt,
} from './fs-helpers.ts'
import { BACKUP_FOLDER, CURRENT, type InstallRoot, linkTo } from './install-root.ts'
import type { PutAside } from './options.ts'
import type { ReleaseFolder } from './release-folder.ts'

/**
 * The file that records the backup location of each carried entry that a shipped entry has
 * displaced.
 */
export const DISPLACED = 'displaced.json'

/** The file that records the backup locations of a release folder's other local entries. */
export function backupListOf(releaseFolder: string): string {
  return `${releaseFolder}.backups`
}

/** The reasons that are reported for entries that were backed up, or could not be moved. */
export const REASONS = {
  leftOver: 'it was left over: if it is data, name it ("data" in a project file, otherwise --data)',
  inTheWay: 'it was in the way of the version',
  changed: 'it is a shipped file that was changed on the machine',
  earlier: 'it is an earlier copy of data that was saved again',
  deleted: 'it is the last content of data that was deleted',
  retired: 'it is no longer data',
  notBack: 'it made way for a shipped entry, and cannot come back: move it back if you need it',
  stuck: 'this user cannot move it, so it stays in an earlier version: move or remove it there',
} as const

/** Moves entries to the backup folder `aside`, and remembers them until the next report. */
export class Backups {
  readonly #root: InstallRoot
  readonly #mover: Mover
  #unreported: PutAside[] = []

  constructor(root: InstallRoot, mover: Mover) {
    this.#root = root
    this.#mover = mover
  }

  /** Returns the entries that were backed up since the last call. */
  takeReport(): PutAside[] {
    return this.#unreported.splice(0)
  }

  /** Reports an entry that has to stay where it is. */
  reportStuck(name: string, path: string): void {
    if (this.#unreported.some((entry) => entry.path === path)) return
    this.#unreported.push({ name, path, reason: REASONS.stuck })
  }

  /**
   * Lists the local entries that a release folder has before a switch, so far without places. A
   * rollback restores only these, and no later damage to the folder.
   */
  async expect(releaseFolder: string, names: readonly string[]): Promise<void> {
    if (names.length === 0) return
    await this.#writePlaces(backupListOf(releaseFolder), new Map(names.map((name) => [name, ''])))
  }

  /** The names that expect() has listed. */
  async expectedOf(releaseFolder: string): Promise<Set<string>> {
    return new Set((await this.#readPlaces(backupListOf(releaseFolder))).keys())
  }

  /** Backs up a file as a hard link, so that an atomic rename can replace the original. */
  async keep(folder: string, name: string, reason: string): Promise<void> {
    const { disk } = this.#root
    const path = this.#root.at(await this.#findPlace(disk.path.basename(folder), name), name)
    await disk.link(disk.path.join(folder, name), path)
    await disk.sync(disk.path.dirname(path))
    this.#unreported.push({ name, path, reason })
  }

  /**
   * Moves entries of a release folder to `aside`, and leaves symlinks for a program that still runs
   * in that folder.
   * @param listOf the file in which to record an entry, so that putBack() can restore it later.
   * @returns the names that cannot move.
   */
  async takeFrom(
    releaseFolder: string,
    names: readonly string[],
    reasonOf: (name: string) => string,
    listOf: (name: string) => string | undefined,
  ): Promise<string[]> {
    const root = this.#root
    const moves = new Map<string, Move>()
    const lists = new Map<string, Map<string, string>>()

    for (const name of names) {
      const place = await this.#findPlace(releaseFolder, name)
      const list = listOf(name)
      if (list !== undefined) {
        const places = lists.get(list) ?? (await this.#readPlaces(list))
        lists.set(list, places.set(name, place))
      }
      moves.set(name, {
        from: root.at(releaseFolder, name),
        to: root.at(place, name),
        link: linkTo(place, name),
      })
    }

    for (const [list, places] of lists) await this.#writePlaces(list, places)
    const errors = await this.#mover.moveAll([...moves.values()])
    for (const [name, move] of moves) {
      if (errors.has(move)) root.bestEffort.fail(`put aside ${move.from}`, errors.get(move))
      else this.#unreported.push({ name, path: move.to, reason: reasonOf(name) })
    }
    return [...moves].flatMap(([name, move]) => (errors.has(move) ? [name] : []))
  }

  /**
   * Moves displaced entries back into the visible release folder once their names are free, and
   * reports those that cannot move.
   */
  async putBack(visible: ReleaseFolder, isData: (name: string) => boolean): Promise<void> {
    const displaced = await this.#readPlaces(DISPLACED)
    const count = displaced.size
    for (const [name, place] of displaced) {
      if (visible.isShipped(name) || isData(name)) continue
      const path = this.#root.at(place, name)
      const moving = this.#moveBack(name, place, visible)
      if (await this.#root.bestEffort.attempt(`bring back ${path}`, moving)) displaced.delete(name)
      else this.#unreported.push({ name, path, reason: REASONS.notBack })
    }
    if (displaced.size < count) await this.#writePlaces(DISPLACED, displaced)
    await this.#restoreOwn(visible, isData)
  }

  /** Restores the local entries that the visible version had when another one replaced it. */
  async #restoreOwn(visible: ReleaseFolder, isData: (name: string) => boolean): Promise<void> {
    const root = this.#root
    const list = backupListOf(visible.name)
    const places = await this.#readPlaces(list)
    const restore = async (name: string, place: string): Promise<boolean> => {
      const isFile = (await root.store.stat(root.at(place, name)))?.kind === 'file'
      const path = visible.pathOf(name)
      // A changed file replaces the shipped one, whose original stays.
      if (
        isFile &&
        (await visible.inspector.stat(name))?.kind === 'file' &&
        (await visible.isUnchanged(name))
      ) {
        await changeFolder(root.disk, root.disk.path.dirname(path), () => root.disk.unlink(path))
      }
      return await this.#moveBack(name, place, visible)
    }

    for (const [name, place] of places) {
      if (place === '' || isData(name)) continue
      const path = root.at(place, name)
      if (await root.bestEffort.attempt(`bring back ${path}`, restore(name, place))) continue
      this.#unreported.push({ name, path, reason: REASONS.notBack })
    }
    if (places.size > 0) await root.store.remove(root.at(list))
  }

  /**
   * Moves an entry to `aside` together with its SQLite sidecar files, so that no database is paired
   * with another one's journal.
   * @param successor the path of the entry that will take the name. Hard links to it, left by an
   *   interrupted move, are just deleted.
   */
  async clear(folder: string, name: string, reason: string, successor?: string): Promise<void> {
    const { disk } = this.#root
    const { join, dirname, basename } = disk.path
    const path = join(folder, name)
    let place: string | undefined
    for (const ending of ['', ...SIDECAR_SUFFIXES]) {
      if ((await orAbsent(disk.lstat(path + ending))) === undefined) continue
      if (successor !== undefined && (await isSameFile(disk, path + ending, successor + ending))) {
        await changeFolder(disk, dirname(path), () => disk.unlink(path + ending))
        continue
      }
      place ??= await this.#findPlace(basename(folder), name)
      const to = this.#root.at(place, name + ending)
      await changeFolder(disk, dirname(path), () => disk.rename(path + ending, to))
      this.#unreported.push({ name: name + ending, path: to, reason })
      await disk.sync(dirname(to))
      await disk.sync(dirname(path))
    }
  }

  /**
   * Restores a backup, and leaves a symlink because a former release folder links to it.
   * @returns false if it stays in `aside`.
   */
  async #moveBack(name: string, place: string, visible: ReleaseFolder): Promise<boolean> {
    const root = this.#root
    const { disk, store } = root
    const from = root.at(place, name)
    const to = visible.pathOf(name)
    const link = `../${linkTo(CURRENT, name)}`
    if ((await store.stat(from)) === undefined) return true
    if ((await targetAt(disk, from)) === link) return true
    if (!(await makeFoldersAbove(disk, visible.folder, name, visible.folder))) return false
    if ((await store.stat(to)) !== undefined && !(await isSameFile(disk, from, to))) return false
    for (const error of (await this.#mover.moveAll([{ from, to, link }])).values()) throw error
    return true
  }

  async #readPlaces(file: string): Promise<Map<string, string>> {
    const list = await readList<[string, string]>(this.#root.disk, this.#root.at(file))
    return new Map(
      list.filter(
        (one) => Array.isArray(one) && [one[0], one[1]].every((text) => typeof text === 'string'),
      ),
    )
  }

  async #writePlaces(file: string, places: ReadonlyMap<string, string>): Promise<void> {
    const { disk, path } = this.#root
    const tempPath = this.#root.at(`${DISPLACED}.new`)
    await disk.writeFile(tempPath, JSON.stringify([...places]), { mode: 0o600, flush: true })
    await disk.rename(tempPath, this.#root.at(file))
    await disk.sync(path)
  }

  /**
   * Creates a backup folder where `name` and its SQLite sidecar names are free.
   * @returns its path relative to the install root.
   */
  async #findPlace(label: string, name: string): Promise<string> {
    const root = this.#root
    for (let count = 1; ; count++) {
      const place = `${BACKUP_FOLDER}/${label}${count === 1 ? '' : `-${count}`}`
      if (!(await this.#makeFolders(`${place}/${name}`))) continue
      const entries = ['', ...SIDECAR_SUFFIXES].map((ending) =>
        root.store.stat(root.at(place, name + ending)),
      )
      if ((await Promise.all(entries)).every((entry) => entry === undefined)) return place
    }
  }

  /**
   * Creates a backup's parent folders, owner-only, because the entry loses the protection of its
   * original folders.
   */
  async #makeFolders(name: string): Promise<boolean> {
    const { disk, store } = this.#root
    for (const folder of foldersAbove(name)) {
      const path = this.#root.at(folder)
      // Follow a symlink only for `aside` itself, which the operator may have linked to another
      // place.
      const there = await orAbsent(folder === BACKUP_FOLDER ? disk.stat(path) : disk.lstat(path))
      if (there?.isDirectory() === false && folder !== BACKUP_FOLDER) return false
      if (there?.isDirectory()) continue
      await disk.mkdir(path, OWNER)
      await store.syncFolder(disk.path.dirname(path))
    }
    return true
  }
}
