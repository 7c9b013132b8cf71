// Moves local files to the version that becomes visible, as the table LOCAL_RULES says.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import type { ExcludedPaths } from '../excluded-paths.ts'
import { type Backups, REASONS } from './backups.ts'
import type { Move, Mover } from './file-mover.ts'
import {
  changeFolder,
  databaseOf,
  isSameFile,
  makeFoldersAbove,
  orAbsent,
  orUnreachable,
} from './fs-helpers.ts'
import { CURRENT, type InstallRoot, linkTo } from './install-root.ts'
import { type EntryKind, LOCAL_RULES, type SwitchKind } from './local-file-rules.ts'
import type { LocalEntry, ReleaseFolder } from './release-folder.ts'
import type { DataPaths } from './shared-data.ts'

/** Which local files move. */
export interface Migration {
  readonly from: ReleaseFolder
  readonly to: ReleaseFolder
  readonly data: DataPaths
  /** The entries of the kind `kept` in LOCAL_RULES, including everything below them. */
  readonly kept: ReadonlySet<string>
  readonly carried: DataPaths
  readonly excluded: ExcludedPaths
  readonly kind: SwitchKind
}

/** Moves the local files of one release folder to another. */
export class LocalFiles {
  readonly #root: InstallRoot
  readonly #mover: Mover
  readonly #backups: Backups
  readonly #migration: Migration
  readonly #names: string[] = []

  constructor(root: InstallRoot, mover: Mover, backups: Backups, migration: Migration) {
    this.#root = root
    this.#mover = mover
    this.#backups = backups
    this.#migration = migration
  }

  /** Removes the symlinks in a release folder that lead to the visible release folder. */
  static async removeLinksToCurrent(
    { disk }: InstallRoot,
    releaseFolder: ReleaseFolder,
  ): Promise<void> {
    const enters = async (name: string): Promise<boolean> =>
      (await orUnreachable(disk.readdir(releaseFolder.pathOf(name)))) !== undefined
    for (const [name, place] of (await releaseFolder.scan({ enters, isQuick: true })).links) {
      const path = releaseFolder.pathOf(name)
      if (place !== CURRENT) continue
      await changeFolder(disk, disk.path.dirname(path), () => disk.unlink(path))
    }
  }

  /**
   * Finds the files to move. It is a separate step, because it takes much longer than moving them.
   */
  async find(): Promise<void> {
    const { from, to, kept, carried, excluded, kind } = this.#migration
    const isSelective = LOCAL_RULES.added[kind] === 'stays'
    if (isSelective && kept.size + carried.names.size === 0 && excluded.isEmpty) return
    // A pattern can match at any depth of a folder that does not move as a whole.
    const mayHoldExcluded = (name: string): boolean =>
      !excluded.isEmpty && !excluded.has(name, true) && !carried.has(name) && !isWithin(name, kept)
    const { locals } = await from.scan({
      enters: (name) =>
        (isSelective && (carried.isAbove(name) || mayHoldExcluded(name))) ||
        to.inspector.isFolder(name),
      isKept: (name) => isWithin(name, kept),
      isQuick: true,
    })
    for (const local of locals) if (await this.#shouldMove(local)) this.#names.push(local.name)
  }

  /**
   * Moves the files from find().
   * @throws the first error, after moving all other files. A failure to move a cache is ignored.
   */
  async move(): Promise<void> {
    const { store, disk } = this.#root
    const { from, to } = this.#migration
    const moves = new Map<string, Move>()
    const errors = new Map<string, unknown>()
    const prepare = async (name: string): Promise<void> => {
      const move = { from: from.pathOf(name), to: to.pathOf(name), link: linkTo(CURRENT, name) }
      if ((await store.stat(move.from)) === undefined) return
      const linkBack = (await from.isCache(name)) ? undefined : linkTo(from.name, name)
      if (!(await makeFoldersAbove(disk, to.folder, name, from.folder))) return
      if (!(await isSameFile(disk, move.from, move.to))) {
        if (await this.#isFile(name))
          await this.#backups.clear(to.folder, name, REASONS.earlier, move.from)
      }
      moves.set(name, { ...move, linkBack })
    }
    for (const name of this.#names) await prepare(name).catch((error) => errors.set(name, error))
    const failed = await this.#mover.moveAll([...moves.values()])
    for (const [name, move] of moves) if (failed.has(move)) errors.set(name, failed.get(move))
    for (const [name, error] of errors) if (!(await from.isCache(name))) throw error
  }

  async #isFile(name: string): Promise<boolean> {
    return (await this.#root.store.stat(this.#migration.from.pathOf(name)))?.kind !== 'folder'
  }

  async #kindOf(name: string, isFile: boolean): Promise<EntryKind> {
    const { from, to, data, kept, carried, excluded } = this.#migration
    if (data.has(name)) return 'data'
    if (isWithin(name, kept)) return 'kept'
    if (to.isShipped(name)) return 'shadowed'
    if (!(await to.inspector.isFolder(parentOf(name))) && (await from.isCache(name))) return 'cache'
    if (from.isShipped(name)) return 'changed'
    return carried.has(name) || excluded.has(name, !isFile) ? 'carried' : 'added'
  }

  /**
   * Whether LOCAL_RULES moves an entry, and the other release folder has no newer one of that name.
   */
  async #shouldMove({ name, stats }: LocalEntry): Promise<boolean> {
    const { disk } = this.#root
    const { to, kind } = this.#migration
    if (LOCAL_RULES[await this.#kindOf(name, stats.isFile())][kind] === 'stays') return false
    const database = stats.isFile() ? databaseOf(name) : undefined
    if (database && (await to.inspector.stat(database))?.kind === 'file') return false
    const there = await orAbsent(disk.lstat(to.pathOf(name)))
    if (there === undefined || there.ino === stats.ino) return true
    if (!stats.isFile() || !there.isFile() || to.isShipped(name)) return false
    // Programs of both versions have written this file, so keep the newer copy. The older one goes
    // to the backup folder.
    return stats.mtimeMs > there.mtimeMs
  }
}
