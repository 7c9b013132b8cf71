// The place for entries that Lyre did not write, and that are no part of the visible version. Nothing there is replaced or deleted.

import { COMPANIONS, changeFolder, foldersAbove, isSameFile, OWNER, orAbsent } from './entries.ts'
import { ASIDE, type Home, linkTo } from './home.ts'
import type { Move, Mover } from './moves.ts'
import type { PutAside } from './options.ts'

/** Why an entry is reported. */
export const REASONS = {
  leftOver: 'it was left over: if it is data, name it with --data',
  inTheWay: 'it was in the way of the version',
  changed: 'it is a shipped file that was changed on the machine',
  earlier: 'it is an earlier copy of data that was saved again',
  deleted: 'it is the last content of data that was deleted',
  retired: 'it is no longer data',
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

  /** Gives a file a second name here, so that a rename can replace it. */
  async keep(folder: string, name: string, reason: string): Promise<void> {
    const { disk } = this.#home
    const path = this.#home.at(await this.#findPlace(disk.path.basename(folder), name), name)
    await disk.link(disk.path.join(folder, name), path)
    await disk.sync(disk.path.dirname(path))
    this.#unreported.push({ name, path, reason })
  }

  /** Moves entries of a tree here, and leaves links for a program that still runs there. @returns the names that cannot move. */
  async takeFrom(
    tree: string,
    names: readonly string[],
    reasonOf: (name: string) => string,
  ): Promise<string[]> {
    const home = this.#home
    const moves = new Map<string, Move>()
    for (const name of names) {
      const place = await this.#findPlace(tree, name)
      moves.set(name, {
        from: home.at(tree, name),
        to: home.at(place, name),
        link: linkTo(place, name),
      })
    }
    const errors = await this.#mover.moveAll([...moves.values()])
    for (const [name, move] of moves) {
      if (!errors.has(move)) this.#unreported.push({ name, path: move.to, reason: reasonOf(name) })
    }
    return [...moves].flatMap(([name, move]) => (errors.has(move) ? [name] : []))
  }

  /**
   * Frees a name in a folder, and those of its companions, so that no database meets the journal of another one.
   * @param successor the path of the entry that gets the name. Second names of its files are from an interrupted move.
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

  /** Makes a folder in which a name and those of its companions are free. @returns its name in the home. */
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

  /** They are private, because the entries lose the protection of their folders. */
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
