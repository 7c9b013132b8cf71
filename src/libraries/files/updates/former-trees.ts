// The trees (release folders) that are no longer active. Their local entries move to `aside`. A tree stays while a program runs from it.

import { UsageError } from '../../kit.ts'
import { type Aside, REASONS } from './aside.ts'
import type { DataPaths } from './data.ts'
import { changeFolder, databaseOf, foldersAbove, leadsTo, readList, removeAll } from './entries.ts'
import { CURRENT, DATA, type Home, OWN_START } from './home.ts'
import { leadsInto, listPrograms, type Program } from './programs.ts'
import type { Contents, Tree } from './tree.ts'

/** Matches the folder name of a tree. A tree with a numeric suffix was renamed to make way for a clean one of the same version. */
const TREE = /^(?:[\da-f]{16}|found)(?:\.\d+)?$/
/** The file that lists the processes that were started while a tree was visible. */
const USERS = `${OWN_START}users`
/** How many removed trees have a link in their place, for programs that /proc does not show. */
const FORWARDS_MAX = 8

/** The trees of a home, apart from the visible one. */
export class FormerTrees {
  readonly #home: Home
  readonly #aside: Aside

  constructor(home: Home, aside: Aside) {
    this.#home = home
    this.#aside = aside
  }

  /** The names of all trees. */
  async list(): Promise<string[]> {
    return (await this.#entries('folder')).map(({ name }) => name)
  }

  /** Call it before a switch away from a tree. Records the programs started through the symlinks in `TO`, which then lead elsewhere. */
  async noteUsers(tree: string, tops: readonly string[]): Promise<void> {
    const home = this.#home
    const { disk } = home
    const programs = await listPrograms(disk)
    if (programs.length === 0) return
    const roots = [home.to, await disk.realpath(home.to), home.at(CURRENT)]
    const paths = roots.flatMap((root) => tops.map((top) => disk.path.join(root, top)))
    const others = (await this.list()).filter((name) => name !== tree)
    const earlier = (await Promise.all(others.map((name) => this.usersOf(name)))).flat()
    const ids = programs
      .filter((program) => paths.some((path) => leadsInto(program.arguments, path)))
      .map(({ id }) => id)
      .filter((id) => !earlier.includes(id))
    // No program outlives a power cut, so this needs no sync.
    if (ids.length > 0) await disk.writeFile(home.at(tree, USERS), JSON.stringify(ids))
  }

  async isInUse(tree: string, programs: readonly Program[]): Promise<boolean> {
    const folder = await this.#home.disk.realpath(this.#home.at(tree))
    const users = await this.usersOf(tree)
    return programs.some(
      (program) =>
        users.includes(program.id) || leadsInto([...program.paths, ...program.arguments], folder),
    )
  }

  /** Moves the local entries of a tree to `aside`. With `removes`, deletes the rest. An entry that cannot move stays. */
  async clean(
    tree: Tree,
    visible: Tree | undefined,
    { data, carried }: { readonly data: DataPaths; readonly carried: DataPaths },
    removes: boolean,
  ): Promise<void> {
    const home = this.#home
    const { locals, strays, anchored } = await this.#scan(tree, visible, data, !removes)
    const copies = await tree.readCopies()
    const names = removes ? [...strays] : []
    for (const { name, hasCompanions } of locals) {
      const isCopy = copies.has(name) && copies.get(name) === (await tree.contentOf(name))
      if (!anchored.includes(name) && (hasCompanions || !isCopy)) names.push(name)
    }
    const reasonOf = (name: string): string => {
      if (data.has(name)) return REASONS.earlier
      if (tree.isShipped(name)) return REASONS.changed
      return visible?.isShipped(name) ? REASONS.inTheWay : REASONS.leftOver
    }
    const isDisplaced = (name: string): boolean =>
      carried.has(name) && reasonOf(name) === REASONS.inTheWay
    const unmoved = await this.#aside.takeFrom(tree.name, names, reasonOf, isDisplaced)
    for (const name of unmoved) this.#aside.reportStuck(name, tree.pathOf(name))
    const stuck = [...anchored, ...unmoved]
    if (!removes) return
    if (stuck.length > 0) return await this.#removeExcept(tree, new Set(stuck), '')
    // Rename it first: in a half-deleted tree without its record, all files would look like local ones.
    const trash = home.at(`${tree.name}.draft`)
    await removeAll(home.disk, trash)
    await home.disk.rename(tree.folder, trash)
    if (!tree.name.includes('.')) {
      await home.chores.attempt(
        `make the link ${tree.folder}`,
        home.disk.symlink(CURRENT, tree.folder),
      )
    }
    await home.disk.sync(home.path)
    await removeAll(home.disk, trash)
  }

  /**
   * Renames a tree to free its name. A program that runs in it keeps its working folder and its open files.
   * @throws UsageError if links of the visible tree need that name.
   */
  async makeWay(former: Tree, visible: Tree, data: DataPaths): Promise<void> {
    const home = this.#home
    const tree = former.name
    const there = await home.store.look(former.folder)
    if (there?.kind !== 'folder') return await home.store.remove(former.folder)
    const [name] = (await this.#scan(former, visible, data, true)).anchored
    if (name !== undefined) {
      throw new UsageError(
        `this user cannot move ${former.pathOf(name)}: move it to the place of its link`,
      )
    }
    const taken = await home.disk.readdir(home.path)
    let count = 1
    while (taken.includes(`${tree}.${count}`)) count++
    await home.disk.rename(home.at(tree), home.at(`${tree}.${count}`))
  }

  /** Removes the oldest of the links in place of trees. */
  async limitForwards(): Promise<void> {
    const links = (await this.#entries('link')).sort((one, other) => other.at - one.at)
    for (const { name } of links.slice(FORWARDS_MAX))
      await this.#home.disk.unlink(this.#home.at(name))
  }

  /** `anchored` are the entries that could not move, and that the visible version uses through a link. */
  async #scan(
    tree: Tree,
    visible: Tree | undefined,
    data: DataPaths,
    isQuick: boolean,
  ): Promise<Contents & { readonly anchored: readonly string[] }> {
    const home = this.#home
    const isAnchored = async (name: string): Promise<boolean> => {
      const path = data.has(name) ? home.at(DATA, name) : visible?.pathOf(name)
      return path !== undefined && (await leadsTo(home.disk, path, tree.pathOf(name)))
    }
    const aboveData = tree.foldersAboveData()
    const contents = await tree.scan({
      enters: async (name) =>
        data.isAbove(name) ||
        (aboveData.has(name) && !(await isAnchored(name))) ||
        ((await visible?.survey.isFolder(name)) === true && !(await tree.isCache(name))),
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
    const home = this.#home
    const entries = []
    for (const name of await home.disk.readdir(home.path)) {
      const entry = TREE.test(name) ? await home.store.look(home.at(name)) : undefined
      if (entry?.kind === kind) entries.push({ name, at: entry.modifiedAt })
    }
    return entries
  }

  /** The ids of the processes that noteUsers() has found. */
  usersOf(tree: string): Promise<string[]> {
    return readList(this.#home.disk, this.#home.at(tree, USERS))
  }

  async #removeExcept(tree: Tree, stuck: ReadonlySet<string>, prefix: string): Promise<void> {
    const { disk } = this.#home
    const above = new Set([...stuck].flatMap(foldersAbove))
    const folder = tree.pathOf(prefix)
    for (const name of (await disk.readdir(folder)).map((one) => prefix + one)) {
      if (name.startsWith(OWN_START) || stuck.has(name) || stuck.has(databaseOf(name) ?? ''))
        continue
      if (above.has(name)) await this.#removeExcept(tree, stuck, `${name}/`)
      else await changeFolder(disk, folder, () => removeAll(disk, tree.pathOf(name)))
    }
  }
}
