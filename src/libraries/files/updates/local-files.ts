// Moves local files to the version that becomes visible, by the table of local-rules.ts.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import { isWithin } from '../receiving/names.ts'
import { type Aside, REASONS } from './aside.ts'
import type { DataPaths } from './data.ts'
import {
  changeFolder,
  databaseOf,
  isSameFile,
  makeFoldersAbove,
  orAbsent,
  orUnreachable,
} from './entries.ts'
import { CURRENT, type Home, linkTo } from './home.ts'
import { type EntryKind, LOCAL_RULES, type SwitchKind } from './local-rules.ts'
import type { Move, Mover } from './moves.ts'
import type { LocalEntry, Tree } from './tree.ts'

/** Which local files move. */
export interface Carrying {
  readonly from: Tree
  readonly to: Tree
  readonly data: DataPaths
  /** The entries of the row `kept`, with all below them. */
  readonly kept: ReadonlySet<string>
  readonly carried: DataPaths
  readonly kind: SwitchKind
}

/** The local files of one tree, on their way to another one. */
export class LocalFiles {
  readonly #home: Home
  readonly #mover: Mover
  readonly #aside: Aside
  readonly #carrying: Carrying
  readonly #names: string[] = []

  constructor(home: Home, mover: Mover, aside: Aside, carrying: Carrying) {
    this.#home = home
    this.#mover = mover
    this.#aside = aside
    this.#carrying = carrying
  }

  /** Removes the symlinks in a tree that lead to the visible tree. */
  static async removeForwards({ disk }: Home, tree: Tree): Promise<void> {
    const enters = async (name: string): Promise<boolean> =>
      (await orUnreachable(disk.readdir(tree.pathOf(name)))) !== undefined
    for (const [name, place] of (await tree.scan({ enters, isQuick: true })).links) {
      const path = tree.pathOf(name)
      if (place !== CURRENT) continue
      await changeFolder(disk, disk.path.dirname(path), () => disk.unlink(path))
    }
  }

  /** Finds the files to move. It is a separate step, because it takes much longer than moving them. */
  async find(): Promise<void> {
    const { from, to, kept, carried, kind } = this.#carrying
    const isSelective = LOCAL_RULES.added[kind] === 'stays'
    if (isSelective && kept.size + carried.names.size === 0) return
    const { locals } = await from.scan({
      enters: (name) => (isSelective && carried.isAbove(name)) || to.survey.isFolder(name),
      isKept: (name) => isWithin(name, kept),
      isQuick: true,
    })
    for (const local of locals) if (await this.#isCarried(local)) this.#names.push(local.name)
  }

  /** Moves what find() has found. @throws the first error, after all others have moved. A cache may stay. */
  async move(): Promise<void> {
    const { store, disk } = this.#home
    const { from, to } = this.#carrying
    const moves = new Map<string, Move>()
    const errors = new Map<string, unknown>()
    const prepare = async (name: string): Promise<void> => {
      const move = { from: from.pathOf(name), to: to.pathOf(name), link: linkTo(CURRENT, name) }
      if ((await store.look(move.from)) === undefined) return
      const linkBack = (await from.isCache(name)) ? undefined : linkTo(from.name, name)
      if (!(await makeFoldersAbove(disk, to.folder, name, from.folder))) return
      if (!(await isSameFile(disk, move.from, move.to))) {
        if (await this.#isFile(name))
          await this.#aside.clear(to.folder, name, REASONS.earlier, move.from)
      }
      moves.set(name, { ...move, linkBack })
    }
    for (const name of this.#names) await prepare(name).catch((error) => errors.set(name, error))
    const failed = await this.#mover.moveAll([...moves.values()])
    for (const [name, move] of moves) if (failed.has(move)) errors.set(name, failed.get(move))
    for (const [name, error] of errors) if (!(await from.isCache(name))) throw error
  }

  async #isFile(name: string): Promise<boolean> {
    return (await this.#home.store.look(this.#carrying.from.pathOf(name)))?.kind !== 'folder'
  }

  async #kindOf(name: string): Promise<EntryKind> {
    const { from, to, data, kept, carried } = this.#carrying
    if (data.has(name)) return 'data'
    if (isWithin(name, kept)) return 'kept'
    if (to.isShipped(name)) return 'shadowed'
    if (!(await to.survey.isFolder(parentOf(name))) && (await from.isCache(name))) return 'cache'
    if (from.isShipped(name)) return 'changed'
    return carried.has(name) ? 'carried' : 'added'
  }

  /** Whether the rules move an entry, and the other tree has no later one. */
  async #isCarried({ name, stats }: LocalEntry): Promise<boolean> {
    const { disk } = this.#home
    const { to, kind } = this.#carrying
    if (LOCAL_RULES[await this.#kindOf(name)][kind] === 'stays') return false
    const database = stats.isFile() ? databaseOf(name) : undefined
    if (database && (await to.survey.look(database))?.kind === 'file') return false
    const there = await orAbsent(disk.lstat(to.pathOf(name)))
    if (there === undefined || there.ino === stats.ino) return true
    if (!stats.isFile() || !there.isFile() || to.isShipped(name)) return false
    // Programs of both versions have written it. The earlier file is put aside.
    return stats.mtimeMs > there.mtimeMs
  }
}
