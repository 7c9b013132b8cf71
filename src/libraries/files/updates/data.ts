// The data of the application. It exists once, in the folder `data` of the home, and each tree (release folder) has symlinks to it.
// SQLite resolves symlinks first, so the sidecar files (companions) of a database are beside the real file.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import type { FileEntry, Manifest } from '../../../../protocol/files/files.ts'
import type { DiskStats } from '../../kit.ts'
import { AttributeWriter } from '../receiving/attributes.ts'
import { isWithin } from '../receiving/names.ts'
import { type Aside, REASONS } from './aside.ts'
import {
  COMPANIONS,
  changeFolder,
  copyFile,
  copyOwner,
  copyRights,
  databaseOf,
  foldersAbove,
  ifAllowed,
  leadsTo,
  makeFoldersAbove,
  orAbsent,
  orUnreachable,
  targetAt,
  USUAL_MODES,
} from './entries.ts'
import { CURRENT, DATA, type Home, linkTo } from './home.ts'
import type { Move, Mover } from './moves.ts'
import type { Tree } from './tree.ts'

/** A temporary hard link to a saved file, which is then renamed into the data. */
const SAVE_DRAFT = 'save.draft'

/** Initial data: a shipped file at a data path, and the path of its temporary copy. */
interface Seed {
  readonly file: FileEntry
  readonly draft: string
}

/** A data path without `/` at its end. */
export function bareName(path: string): string {
  return path.replace(/\/$/, '')
}

/** A set of data paths. A folder may end with `/`. */
export class DataPaths {
  /** The paths, except those that another one covers. */
  readonly paths: readonly string[]
  /** The same without `/` at their ends. */
  readonly names: ReadonlySet<string>
  /** The folders that contain them. */
  readonly above: ReadonlySet<string>

  constructor(paths: readonly string[] = []) {
    const all = new Map(paths.map((path) => [bareName(path), path]))
    const isIncluded = (name: string): boolean =>
      foldersAbove(name).some((folder) => all.has(folder)) || all.has(databaseOf(name) ?? '')
    const names = [...all.keys()].filter((name) => !isIncluded(name))
    this.paths = names.map((name) => all.get(name) ?? name)
    this.names = new Set(names)
    this.above = new Set(names.flatMap(foldersAbove))
  }

  has(name: string): boolean {
    return isWithin(name, this.names) || this.names.has(databaseOf(name) ?? '')
  }

  isAbove(name: string): boolean {
    return this.above.has(name)
  }
}

/** The folder `data` of a home. Each method can be called again after a crash. */
export class SharedData {
  readonly #home: Home
  readonly #mover: Mover
  readonly #aside: Aside
  readonly #data: DataPaths
  readonly #folder: string
  /** Stamps of the files taken from an outgoing tree. A later save by its program overwrites them, as it would without versions. */
  readonly #lateSaves = new Map<string, string>()

  constructor(home: Home, mover: Mover, aside: Aside, data: DataPaths) {
    this.#home = home
    this.#mover = mover
    this.#aside = aside
    this.#data = data
    this.#folder = home.at(DATA)
  }

  /**
   * Moves here what a tree has at the data paths.
   * @param isInUse false for an outgoing or former tree. It has newer data only where its program has replaced a symlink by a file.
   * @returns whether there was anything.
   */
  async gather(tree: Tree, isInUse: boolean): Promise<boolean> {
    const { store, disk } = this.#home
    const moves: Move[] = []
    const merged: string[] = []
    const plan = async (name: string): Promise<void> => {
      const [from, to] = [tree.pathOf(name), this.#pathOf(name)]
      const stats = await orAbsent(disk.lstat(from))
      if (stats === undefined || (await tree.placeOf(name, stats)) !== undefined) return
      if (await leadsTo(disk, to, from)) return
      const isMerged = stats.isDirectory() && (await store.look(to))?.kind === 'folder'
      // Some of its entries were data before the folder was.
      if (isMerged && !tree.wasLinked(name)) {
        const inside = await disk.readdir(from)
        for (const one of inside) {
          if (!inside.includes(databaseOf(one) ?? '')) await plan(`${name}/${one}`)
        }
        merged.push(name)
      } else {
        // If the disk refuses a hard link, two renames do the same, and report their own errors.
        const isReplaced = await this.#replaceFile(name, from, isInUse).catch(() => false)
        if (!isReplaced) await this.#aside.clear(this.#folder, name, REASONS.earlier, from)
        if (!isInUse) this.#lateSaves.set(name, stampOf(stats))
        const [link, linkBack] = [linkTo(DATA, name), linkTo(tree.name, name)]
        moves.push({ from, to, link, linkBack, needsLink: true })
      }
    }
    for (const name of this.#data.names) {
      if (!(isInUse || tree.wasLinked(name)) || (await tree.survey.look(name)) === undefined)
        continue
      if (await this.#makeFoldersAbove(name, tree)) await plan(name)
    }
    for (const error of (await this.#mover.moveAll(moves)).values()) throw error
    for (const name of merged) await this.#replaceByLink(tree, name)
    return moves.length > 0
  }

  /** Puts aside the data files whose links are gone from the visible tree, because its program has deleted them. */
  async dropDeleted(tree: Tree): Promise<void> {
    const { store } = this.#home
    for (const name of this.#data.names) {
      if (!tree.wasLinked(name) || !(await tree.survey.isFolder(parentOf(name)))) continue
      if ((await store.look(tree.pathOf(name))) !== undefined) continue
      if ((await store.look(this.#pathOf(name)))?.kind !== 'file') continue
      await this.#aside.clear(this.#folder, name, REASONS.deleted)
    }
  }

  /** Moves a former data path to `aside`, except the parts that are still data, and removes its link from the visible tree. */
  async retire(name: string, visible: Tree): Promise<void> {
    const { store, disk } = this.#home
    if (this.#data.has(name)) return
    const own = visible.pathOf(name)
    if ((await targetAt(disk, own)) === linkTo(DATA, name)) {
      await changeFolder(disk, disk.path.dirname(own), () => disk.unlink(own))
      await disk.sync(disk.path.dirname(own))
    }
    if (this.#data.isAbove(name) && (await store.look(this.#pathOf(name)))?.kind === 'folder') {
      for (const one of await disk.readdir(this.#pathOf(name))) {
        await this.retire(`${name}/${one}`, visible)
      }
    } else await this.#aside.clear(this.#folder, name, REASONS.retired)
  }

  /** Adds symlinks (forwards) to the visible tree in the parent folders of the data, so that relative links in the data resolve. */
  async addForwards(visible: Tree, isWanted: (name: string) => boolean): Promise<void> {
    const { store, disk } = this.#home
    await this.removeForwards((name) => !isWanted(name))
    for (const folder of this.#data.above) {
      if ((await store.look(this.#pathOf(folder)))?.kind !== 'folder') continue
      for (const one of (await orAbsent(disk.readdir(visible.pathOf(folder)))) ?? []) {
        const name = `${folder}/${one}`
        if (!isWanted(name) || this.#data.has(name) || this.#data.isAbove(name)) continue
        if ((await store.look(this.#pathOf(name))) !== undefined) continue
        await disk.symlink(linkTo(CURRENT, name), this.#pathOf(name))
      }
    }
  }

  /** Removes links of addForwards(). */
  async removeForwards(isRemoved: (name: string) => boolean): Promise<void> {
    const { disk } = this.#home
    for (const folder of this.#data.above) {
      const path = this.#pathOf(folder)
      let isChanged = false
      for (const one of (await orAbsent(disk.readdir(path))) ?? []) {
        const name = `${folder}/${one}`
        const target = isRemoved(name) && (await targetAt(disk, this.#pathOf(name)))
        if (target !== linkTo(CURRENT, name)) continue
        await disk.unlink(this.#pathOf(name))
        isChanged = true
      }
      if (isChanged) await disk.sync(path)
    }
  }

  /** Copies the files that seed() will add, so that seed() needs no disk space for them. */
  async draftSeeds(left: Tree, originals: string, manifest: Manifest): Promise<void> {
    const { store, disk, mark } = this.#home
    const attributes = new AttributeWriter(store, this.#home.path, mark)
    const drafts: string[] = []
    for (const [name, seeds] of this.#seedsOf(manifest)) {
      if (await orUnreachable(disk.stat(left.pathOf(name)))) continue
      if (!left.wasLinked(name) && (await store.look(this.#pathOf(name)))) continue
      for (const { file, draft } of seeds) {
        await store.remove(draft)
        await copyFile(store, store.join(originals, file.name), draft)
        await attributes.set(draft, { mode: USUAL_MODES.file, ...file })
        drafts.push(draft)
      }
    }
    await store.syncAll(drafts)
  }

  /** Adds the entries that a version ships at data paths, and that are absent here. Call draftSeeds() first. */
  async seed(tree: Tree, manifest: Manifest): Promise<void> {
    const { store, disk } = this.#home
    const { dirname } = disk.path
    const isFree = async (name: string): Promise<boolean> =>
      this.#data.has(name) &&
      (await this.#makeFoldersAbove(name, tree)) &&
      (await store.look(this.#pathOf(name))) === undefined
    const changed = new Set<string>()
    for (const { name, mode = USUAL_MODES.folder } of manifest.folders) {
      if (await isFree(name)) await this.#makeFolder(name, mode)
    }
    for (const [name, seeds] of this.#seedsOf(manifest)) {
      const drafted: Seed[] = []
      for (const seed of seeds) if (await store.look(seed.draft)) drafted.push(seed)
      if (drafted.length === 0 || !(await isFree(name))) continue
      // If some drafts are gone, an interrupted call has already moved their sidecar files here, and those must stay.
      if (drafted.length === seeds.length)
        await this.#aside.clear(this.#folder, name, REASONS.earlier)
      for (const { file, draft } of drafted) {
        const path = this.#pathOf(file.name)
        await copyOwner(disk, draft, await disk.lstat(dirname(path)))
        // The running program may have made the file meanwhile.
        if ((await store.look(path)) === undefined) await disk.rename(draft, path)
        changed.add(dirname(path))
      }
    }
    for (const { name, target } of manifest.links) {
      if (!(await isFree(name))) continue
      await disk.symlink(target, this.#pathOf(name))
      changed.add(dirname(this.#pathOf(name)))
    }
    await store.syncAll([...changed])
  }

  /** Creates the symlinks from a tree to the data, and copies owner and mode from the tree to the parent folders of the data. */
  async link(tree: Tree): Promise<void> {
    const { store, disk } = this.#home
    const changed = new Set<string>()
    const above = new Set<string>()
    let isRecorded = true
    for (const path of this.#data.paths) {
      const name = bareName(path)
      const [own, target] = [tree.pathOf(name), linkTo(DATA, name)]
      const folders = foldersAbove(name)
      if (!(await tree.survey.isFolder(folders[0] ?? ''))) continue
      if (!(await makeFoldersAbove(disk, tree.folder, name, this.#folder))) continue
      if (!(await this.#makeFoldersAbove(name, tree))) continue
      for (const folder of folders) above.add(folder)
      if (path !== name && (await store.look(this.#pathOf(name))) === undefined) {
        await this.#makeFolder(name)
      }
      const parent = disk.path.dirname(own)
      if ((await store.look(own)) === undefined) {
        await changeFolder(disk, parent, () => disk.symlink(target, own))
      }
      changed.add(parent)
      isRecorded &&= tree.wasLinked(name)
      tree.record.expect({ name, kind: 'link', content: target })
    }
    for (const folder of above) {
      const stats = await disk.lstat(tree.pathOf(folder))
      await ifAllowed(copyRights(disk, this.#pathOf(folder), stats))
      changed.add(this.#pathOf(folder))
    }
    await store.syncAll([...changed])
    if (!isRecorded) await tree.record.save()
  }

  /** The files of a version at data paths, by name. Each database is grouped with its sidecar files, and comes after them. */
  #seedsOf({ files }: Manifest): Map<string, Seed[]> {
    const all = new Map<string, Seed>()
    for (const [index, file] of files.entries()) {
      if (this.#data.has(file.name))
        all.set(file.name, { file, draft: this.#home.at(`${index}.seed`) })
    }
    const names = [...all.keys()].filter((name) => !all.has(databaseOf(name) ?? ''))
    return new Map(
      names.map((name) => [
        name,
        [...COMPANIONS, ''].flatMap((ending) => all.get(name + ending) ?? []),
      ]),
    )
  }

  /** Replaces a regular file atomically, so that a program that starts meanwhile finds it. @returns false for other entries. */
  async #replaceFile(name: string, from: string, isInUse: boolean): Promise<boolean> {
    const { store, disk } = this.#home
    const [to, draft] = [this.#pathOf(name), this.#home.at(SAVE_DRAFT)]
    const [earlier, later] = [await disk.lstat(to), await disk.lstat(from)]
    if (!earlier.isFile() || !later.isFile() || earlier.ino === later.ino) return false
    for (const ending of COMPANIONS) {
      if ((await store.look(to + ending)) ?? (await store.look(from + ending))) return false
    }
    await store.remove(draft)
    await disk.link(from, draft)
    if (isInUse || this.#lateSaves.get(name) !== stampOf(earlier)) {
      await this.#aside.keep(this.#folder, name, REASONS.earlier)
    }
    await disk.rename(draft, to)
    return true
  }

  /** Replaces a folder by one symlink to the data, after all its entries have moved there. */
  async #replaceByLink(tree: Tree, name: string): Promise<void> {
    const { disk } = this.#home
    const path = tree.pathOf(name)
    await copyRights(disk, this.#pathOf(name), await disk.lstat(path))
    for (const one of await disk.readdir(path)) {
      const inner = `${name}/${one}`
      if (await tree.placeOf(inner, await disk.lstat(tree.pathOf(inner)))) {
        await changeFolder(disk, path, () => disk.unlink(tree.pathOf(inner)))
      } else await this.#aside.clear(tree.folder, inner, REASONS.earlier)
    }
    await changeFolder(disk, disk.path.dirname(path), async () => {
      await disk.rmdir(path)
      await disk.symlink(linkTo(DATA, name), path)
    })
    await disk.sync(disk.path.dirname(path))
  }

  /** The folder gets the owner of its parent, who would otherwise have created it. */
  async #makeFolder(name: string, mode?: number): Promise<void> {
    const { disk } = this.#home
    const path = this.#pathOf(name)
    const parent = await disk.lstat(disk.path.dirname(path))
    await disk.mkdir(path)
    await copyRights(disk, path, { ...parent, mode: mode ?? parent.mode })
    await disk.sync(path)
    await disk.sync(disk.path.dirname(path))
  }

  async #makeFoldersAbove(name: string, tree: Tree): Promise<boolean> {
    const { store, disk, path } = this.#home
    if ((await store.look(this.#folder))?.mode !== USUAL_MODES.folder) {
      await disk.mkdir(this.#folder, { recursive: true })
      await disk.chmod(this.#folder, USUAL_MODES.folder)
      await store.syncAll([this.#folder, path])
    }
    return await makeFoldersAbove(disk, this.#folder, name, tree.folder)
  }

  #pathOf(name: string): string {
    return this.#home.at(DATA, name)
  }
}

function stampOf({ ino, size, mtimeMs }: DiskStats): string {
  return `${ino} ${size} ${mtimeMs}`
}
