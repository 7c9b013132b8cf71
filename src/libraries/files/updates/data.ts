// The data of the application. It exists once, in the folder `data` of the home, and each tree has links to it. SQLite follows a link
// before it names the companions of a database, so these are beside the real file.

import type { Manifest } from '../../../../protocol/files/files.ts'
import { AttributeWriter } from '../target/attributes.ts'
import { isWithin } from '../target/names.ts'
import type { Aside } from './aside.ts'
import {
  COMPANIONS,
  changeFolder,
  copyFile,
  copyOwner,
  copyRights,
  databaseOf,
  foldersAbove,
  leadsTo,
  makeFoldersAbove,
  orAbsent,
  USUAL_MODES,
} from './entries.ts'
import { DATA, type Home, linkTo } from './home.ts'
import type { Move, Mover } from './moves.ts'
import type { Tree } from './tree.ts'

/** A set of data paths. A folder may end with `/`. */
export class DataPaths {
  /** Without those that others include. */
  readonly paths: readonly string[]
  /** The same without `/` at their ends. */
  readonly names: ReadonlySet<string>
  readonly #above: ReadonlySet<string>

  constructor(paths: readonly string[] = []) {
    const all = new Map(paths.map((path) => [path.replace(/\/$/, ''), path]))
    const isIncluded = (name: string): boolean =>
      foldersAbove(name).some((folder) => all.has(folder)) || all.has(databaseOf(name) ?? '')
    const names = [...all.keys()].filter((name) => !isIncluded(name))
    this.paths = names.map((name) => all.get(name) ?? name)
    this.names = new Set(names)
    this.#above = new Set(names.flatMap(foldersAbove))
  }

  has(name: string): boolean {
    return isWithin(name, this.names) || this.names.has(databaseOf(name) ?? '')
  }

  isAbove(name: string): boolean {
    return this.#above.has(name)
  }
}

/** The folder `data` of a home. Each method can be called again after a crash. */
export class SharedData {
  readonly #home: Home
  readonly #mover: Mover
  readonly #aside: Aside
  readonly #data: DataPaths
  readonly #folder: string

  constructor(home: Home, mover: Mover, aside: Aside, data: DataPaths) {
    this.#home = home
    this.#mover = mover
    this.#aside = aside
    this.#data = data
    this.#folder = home.at(DATA)
  }

  /**
   * Moves here what a tree has at the data paths.
   * @param isInUse false for a tree that was left. It has newer data only where its program has replaced a link.
   */
  async gather(tree: Tree, isInUse: boolean): Promise<void> {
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
      if (isMerged && !wasLinked(tree, name)) {
        const inside = await disk.readdir(from)
        for (const one of inside) {
          if (!inside.includes(databaseOf(one) ?? '')) await plan(`${name}/${one}`)
        }
        merged.push(name)
      } else {
        await this.#aside.clear(this.#folder, name, from)
        const [link, linkBack] = [linkTo(DATA, name), linkTo(tree.name, name)]
        moves.push({ from, to, link, linkBack, needsLink: true })
      }
    }
    for (const name of this.#data.names) {
      if (!(isInUse || wasLinked(tree, name)) || (await tree.survey.look(name)) === undefined)
        continue
      if (await this.#makeFoldersAbove(name, tree)) await plan(name)
    }
    for (const error of (await this.#mover.moveAll(moves)).values()) throw error
    for (const name of merged) await this.#replaceByLink(tree, name)
  }

  /** Adds the entries that a version ships at data paths, and that are absent here. */
  async seed(tree: Tree, originals: string, manifest: Manifest): Promise<void> {
    const { store, disk, mark } = this.#home
    const { dirname } = disk.path
    const attributes = new AttributeWriter(store, this.#home.path, mark)
    const isFree = async (name: string): Promise<boolean> =>
      this.#data.has(name) &&
      (await this.#makeFoldersAbove(name, tree)) &&
      (await store.look(this.#pathOf(name))) === undefined
    const changed = new Set<string>()
    for (const { name, mode = USUAL_MODES.folder } of manifest.folders) {
      if (await isFree(name)) await this.#makeFolder(name, mode)
    }
    const files = new Map(manifest.files.map((file) => [file.name, file]))
    const drafts = new Map<string, string>()
    for (const { name } of manifest.files) {
      if (files.has(databaseOf(name) ?? '') || !(await isFree(name))) continue
      await this.#aside.clear(this.#folder, name)
      for (const file of [...COMPANIONS, ''].flatMap((ending) => files.get(name + ending) ?? [])) {
        const [draft, path] = [this.#home.at(`${drafts.size}.seed`), this.#pathOf(file.name)]
        await store.remove(draft)
        await copyFile(store, store.join(originals, file.name), draft)
        await copyOwner(disk, draft, await disk.lstat(dirname(path)))
        await attributes.set(draft, { mode: USUAL_MODES.file, ...file })
        drafts.set(draft, path)
      }
    }
    await store.syncAll([...drafts.keys()])
    for (const [draft, path] of drafts) {
      // The running program may have made the file meanwhile.
      if ((await store.look(path)) === undefined) await disk.rename(draft, path)
      changed.add(dirname(path))
    }
    for (const { name, target } of manifest.links) {
      if (!(await isFree(name))) continue
      await disk.symlink(target, this.#pathOf(name))
      changed.add(dirname(this.#pathOf(name)))
    }
    await store.syncAll([...changed])
  }

  /** Gives a tree its links, and the folders above the data the rights that they have in the tree. */
  async link(tree: Tree): Promise<void> {
    const { store, disk } = this.#home
    const changed = new Set<string>()
    const above = new Set<string>()
    let isRecorded = true
    for (const path of this.#data.paths) {
      const name = path.replace(/\/$/, '')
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
      isRecorded &&= wasLinked(tree, name)
      tree.record.expect({ name, kind: 'link', content: target })
    }
    for (const folder of above) {
      // Only its owner can change a folder.
      const stats = await disk.lstat(tree.pathOf(folder))
      await copyRights(disk, this.#pathOf(folder), stats).catch(() => undefined)
      changed.add(this.#pathOf(folder))
    }
    await store.syncAll([...changed])
    if (!isRecorded) await tree.record.save()
  }

  /** All entries of the folder have moved, and left links. */
  async #replaceByLink(tree: Tree, name: string): Promise<void> {
    const { disk } = this.#home
    const path = tree.pathOf(name)
    await copyRights(disk, this.#pathOf(name), await disk.lstat(path))
    for (const one of await disk.readdir(path)) {
      const inner = `${name}/${one}`
      if (await tree.placeOf(inner, await disk.lstat(tree.pathOf(inner)))) {
        await changeFolder(disk, path, () => disk.unlink(tree.pathOf(inner)))
      } else await this.#aside.clear(tree.folder, inner)
    }
    await changeFolder(disk, disk.path.dirname(path), async () => {
      await disk.rmdir(path)
      await disk.symlink(linkTo(DATA, name), path)
    })
    await disk.sync(disk.path.dirname(path))
  }

  /** It belongs to the owner of its parent, who would have made it. */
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

function wasLinked({ record }: Tree, name: string): boolean {
  return record.statesOf(name, 'link').some(({ content }) => content === linkTo(DATA, name))
}
