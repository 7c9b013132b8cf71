// The backup folder `aside`, for local entries that are not part of the visible version. Nothing there is overwritten or deleted.
// A carried entry (a local file from before the first deploy) moves back when the visible version no longer ships its name.

import {
  COMPANIONS,
  changeFolder,
  foldersAbove,
  isSameFile,
  makeFoldersAbove,
  OWNER,
  orAbsent,
  readList,
  targetAt,
} from './entries.ts'
import { ASIDE, CURRENT, type Home, linkTo } from './home.ts'
import type { Move, Mover } from './moves.ts'
import type { PutAside } from './options.ts'
import type { Tree } from './tree.ts'

/** The file that maps each carried entry that a shipped one displaced to its backup folder. */
const DISPLACED = 'displaced.json'

/** Why an entry is reported. */
export const REASONS = {
  leftOver: 'it was left over: if it is data, name it with --data',
  inTheWay: 'it was in the way of the version',
  changed: 'it is a shipped file that was changed on the machine',
  earlier: 'it is an earlier copy of data that was saved again',
  deleted: 'it is the last content of data that was deleted',
  retired: 'it is no longer data',
  notBack: 'it made way for a shipped entry, and cannot come back: move it back if you need it',
  stuck: 'this user cannot move it, so it stays in an earlier version: move or remove it there',
} as const

/** The folder `aside` of a home, and the entries that have come there since the last report. */
export class Aside {
  readonly #home: Home
  readonly #mover: Mover
  #unreported: PutAside[] = []

  constructor(home: Home, mover: Mover) {
    this.#home = home
    this.#mover = mover
  }

  /** Each entry is returned once. */
  takeReport(): PutAside[] {
    return this.#unreported.splice(0)
  }

  /** Reports an entry that has to stay where it is. */
  reportStuck(name: string, path: string): void {
    if (this.#unreported.some((entry) => entry.path === path)) return
    this.#unreported.push({ name, path, reason: REASONS.stuck })
  }

  /** Backs up a file as a hard link, so that an atomic rename can replace the original. */
  async keep(folder: string, name: string, reason: string): Promise<void> {
    const { disk } = this.#home
    const path = this.#home.at(await this.#findPlace(disk.path.basename(folder), name), name)
    await disk.link(disk.path.join(folder, name), path)
    await disk.sync(disk.path.dirname(path))
    this.#unreported.push({ name, path, reason })
  }

  /**
   * Moves entries of a tree here, and leaves links for a program that still runs there.
   * @param isDisplaced whether putBack() has to find an entry.
   * @returns the names that cannot move.
   */
  async takeFrom(
    tree: string,
    names: readonly string[],
    reasonOf: (name: string) => string,
    isDisplaced: (name: string) => boolean,
  ): Promise<string[]> {
    const home = this.#home
    const moves = new Map<string, Move>()
    const displaced: [string, string][] = []
    for (const name of names) {
      const place = await this.#findPlace(tree, name)
      if (isDisplaced(name)) displaced.push([name, place])
      moves.set(name, {
        from: home.at(tree, name),
        to: home.at(place, name),
        link: linkTo(place, name),
      })
    }
    if (displaced.length > 0) {
      await this.#writeDisplaced(new Map([...(await this.#readDisplaced()), ...displaced]))
    }
    const errors = await this.#mover.moveAll([...moves.values()])
    for (const [name, move] of moves) {
      if (errors.has(move)) home.chores.fail(`put aside ${move.from}`, errors.get(move))
      else this.#unreported.push({ name, path: move.to, reason: reasonOf(name) })
    }
    return [...moves].flatMap(([name, move]) => (errors.has(move) ? [name] : []))
  }

  /** Gives the visible tree the displaced entries whose names are free again, and reports those that cannot move. */
  async putBack(visible: Tree, isData: (name: string) => boolean): Promise<void> {
    const displaced = await this.#readDisplaced()
    const count = displaced.size
    for (const [name, place] of displaced) {
      if (visible.isShipped(name) || isData(name)) continue
      const path = this.#home.at(place, name)
      const moving = this.#moveBack(name, place, visible)
      if (await this.#home.chores.attempt(`bring back ${path}`, moving)) displaced.delete(name)
      else this.#unreported.push({ name, path, reason: REASONS.notBack })
    }
    if (displaced.size < count) await this.#writeDisplaced(displaced)
  }

  /**
   * Moves an entry and its SQLite sidecar files here, so that no database is paired with the journal of another one.
   * @param successor the path of the entry that will take the name. Hard links to its files are left from an interrupted move.
   */
  async clear(folder: string, name: string, reason: string, successor?: string): Promise<void> {
    const { disk } = this.#home
    const { join, dirname, basename } = disk.path
    const path = join(folder, name)
    let place: string | undefined
    for (const ending of ['', ...COMPANIONS]) {
      if ((await orAbsent(disk.lstat(path + ending))) === undefined) continue
      if (successor !== undefined && (await isSameFile(disk, path + ending, successor + ending))) {
        await changeFolder(disk, dirname(path), () => disk.unlink(path + ending))
        continue
      }
      place ??= await this.#findPlace(basename(folder), name)
      const to = this.#home.at(place, name + ending)
      await changeFolder(disk, dirname(path), () => disk.rename(path + ending, to))
      this.#unreported.push({ name: name + ending, path: to, reason })
      await disk.sync(dirname(to))
      await disk.sync(dirname(path))
    }
  }

  /** Leaves a symlink behind, because a former tree links to the backup. @returns false if the entry stays here. */
  async #moveBack(name: string, place: string, visible: Tree): Promise<boolean> {
    const home = this.#home
    const { disk, store } = home
    const [from, to] = [home.at(place, name), visible.pathOf(name)]
    const link = `../${linkTo(CURRENT, name)}`
    if ((await store.look(from)) === undefined) return true
    if ((await targetAt(disk, from)) === link) return true
    if (!(await makeFoldersAbove(disk, visible.folder, name, visible.folder))) return false
    if ((await store.look(to)) !== undefined && !(await isSameFile(disk, from, to))) return false
    for (const error of (await this.#mover.moveAll([{ from, to, link }])).values()) throw error
    return true
  }

  async #readDisplaced(): Promise<Map<string, string>> {
    const list = await readList<[string, string]>(this.#home.disk, this.#home.at(DISPLACED))
    return new Map(
      list.filter(
        (one) => Array.isArray(one) && [one[0], one[1]].every((text) => typeof text === 'string'),
      ),
    )
  }

  async #writeDisplaced(displaced: ReadonlyMap<string, string>): Promise<void> {
    const { disk, path } = this.#home
    const [file, draft] = [this.#home.at(DISPLACED), this.#home.at(`${DISPLACED}.new`)]
    await disk.writeFile(draft, JSON.stringify([...displaced]), { mode: 0o600, flush: true })
    await disk.rename(draft, file)
    await disk.sync(path)
  }

  /** Makes a backup folder in which a name and those of its SQLite sidecar files are free. @returns its name in the home. */
  async #findPlace(label: string, name: string): Promise<string> {
    const home = this.#home
    for (let count = 1; ; count++) {
      const place = `${ASIDE}/${label}${count === 1 ? '' : `-${count}`}`
      if (!(await this.#makeFolders(`${place}/${name}`))) continue
      const looks = ['', ...COMPANIONS].map((ending) =>
        home.store.look(home.at(place, name + ending)),
      )
      if ((await Promise.all(looks)).every((entry) => entry === undefined)) return place
    }
  }

  /** Creates private parent folders, because the entries lose the protection of their original folders. */
  async #makeFolders(name: string): Promise<boolean> {
    const { disk, store } = this.#home
    for (const folder of foldersAbove(name)) {
      const path = this.#home.at(folder)
      // The operator may have linked `aside` to another place.
      const there = await orAbsent(folder === ASIDE ? disk.stat(path) : disk.lstat(path))
      if (there?.isDirectory() === false && folder !== ASIDE) return false
      if (there?.isDirectory()) continue
      await disk.mkdir(path, OWNER)
      await store.syncFolder(disk.path.dirname(path))
    }
    return true
  }
}
