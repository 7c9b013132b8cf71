// Makes, shows and removes the trees of a home, in an order that keeps the visible version whole and its data in reach. Each method can
// be called again after a crash or an error.

import { decodeManifest, type Manifest, seriesOf } from '../../../../protocol/files/files.ts'
import { inTheWay } from '../target/failures.ts'
import { recordName } from '../target/record.ts'
import { Aside } from './aside.ts'
import { buildTree } from './building.ts'
import { DataPaths, SharedData } from './data.ts'
import { orAbsent, removeAll, USUAL_MODES } from './entries.ts'
import { FormerTrees } from './former-trees.ts'
import { type Home, nameOf } from './home.ts'
import { type Carrying, LocalFiles } from './local-files.ts'
import { Mover } from './moves.ts'
import type { PutAside } from './options.ts'
import { type Plan, planTree } from './plan.ts'
import { listPrograms } from './programs.ts'
import { FOUND, leftIn, type UpdateState, type Version, visibleIn } from './state.ts'
import { Tree } from './tree.ts'
import { isSame, type Versions } from './versions.ts'

/** What a version has in the home beside its tree. */
const BELONGING = /^([\da-f]{16}|found)\.(?:link|original|manifest)$/
/** Only Lyre writes into these. */
const DRAFT = /^(?:[\da-f]{16}|found|\d+)(?:\.\d+)?\.(?:draft|seed)$/

/** A version whose originals are here. */
export interface Arrival {
  readonly version: Version
  readonly manifest: Manifest
  /** The key of its offer. */
  readonly key: string
  /** The names in `TO` that are about to become the first tree. */
  readonly found: readonly string[]
  readonly overwrite: boolean
}

/** The trees of one home. Lock it first. */
export class Trees {
  readonly #versions: Versions
  readonly #home: Home
  readonly #mover: Mover
  readonly #aside: Aside
  readonly #former: FormerTrees

  constructor(versions: Versions, pause: (ms: number) => Promise<void>) {
    this.#versions = versions
    this.#home = versions.home
    this.#mover = new Mover(this.#home.store, pause)
    this.#aside = new Aside(this.#home, this.#mover)
    this.#former = new FormerTrees(this.#home, this.#aside)
  }

  /** What was put aside since the last call. */
  takeReport(): PutAside[] {
    return this.#aside.takeReport()
  }

  async has(version: Version): Promise<boolean> {
    return (await this.#home.store.look(this.#home.at(nameOf(version))))?.kind === 'folder'
  }

  /** Compares the visible tree with a version. */
  async plan(state: UpdateState, arrival: Arrival): Promise<Plan> {
    return await this.#plan(state, arrival, await this.#leftFor(state, arrival))
  }

  /** Makes a clean tree of a version, and changes nothing that is visible. @throws IncompleteFetchError if local entries are in the way. */
  async build(state: UpdateState, arrival: Arrival): Promise<Plan> {
    const home = this.#home
    const { version, manifest, overwrite } = arrival
    const left = await this.#leftFor(state, arrival)
    const plan = await this.#plan(state, arrival, left)
    if (plan.inTheWay.length > 0 && !overwrite) throw inTheWay(home.to, plan.inTheWay)
    const name = nameOf(version)
    const draft = home.at(`${name}.draft`)
    const originals = this.#versions.originals.folderOf(version)
    const leftOut = new Set(manifest.leftOut.map((entry) => entry.name))
    try {
      await removeAll(home.disk, draft)
      const copies = await buildTree(home, draft, { plan, originals, left, leftOut })
      for (const same of plan.same) copies.set(same, await left.contentOf(same))
      const former = state.current ?? (arrival.found.length > 0 ? FOUND : undefined)
      if (former !== undefined && (copies.size > 0 || (await this.has(former)))) {
        await this.#makeFolderOf(former)
        await (await this.#treeOf(nameOf(former))).writeCopies(copies)
      }
      await this.#former.makeWay(await this.#treeOf(name), left, plan.data)
      await home.disk.rename(draft, home.at(name))
      await home.disk.sync(home.path)
    } finally {
      await removeAll(home.disk, draft).catch(() => undefined)
    }
    return plan
  }

  /** Makes the disk show the version that the state names. Resolves when that would survive a power cut. */
  async show(state: UpdateState): Promise<void> {
    const versions = this.#versions
    const { pending } = state
    const [visible, left] = [visibleIn(state), leftIn(state)]
    const isReturn = pending?.kind === 'return'
    if (left !== undefined && !isReturn) {
      await this.#takeOver(state.key, left, await versions.namesIn(visible))
      await versions.prepareReturn(left)
    }
    const to = visible && (await this.#treeOf(nameOf(visible)))
    const from = left && (await this.has(left)) ? await this.#treeOf(nameOf(left)) : undefined
    // Nothing that the failed version has done may keep the previous one from starting.
    const attempt = (act: Promise<unknown>): Promise<unknown> =>
      isReturn ? act.catch(() => undefined) : act
    await attempt(this.#shareData(state, from, to))
    if (isReturn && to !== undefined) await attempt(LocalFiles.removeForwards(this.#home, to))
    const others = pending?.version.release ? 'none' : isReturn ? 'added' : 'all'
    const local = from && to && this.#localFiles(state, { from, to, others })
    if (local !== undefined) await attempt(local.find())
    if (left !== undefined && isSame(await versions.linked(), left)) {
      await this.#former
        .noteUsers(nameOf(left), await versions.namesIn(left))
        .catch(() => undefined)
    }
    await versions.switchTo(visible)
    if (local !== undefined) await attempt(local.move())
    await versions.finishSwitch(visible, left)
  }

  /**
   * Collects what programs have written into former trees, and removes what no version needs. It never rejects: what cannot be moved or
   * removed stays, until the next call.
   * @param coming a version whose originals stay.
   */
  async tidy(state: UpdateState, coming?: Version): Promise<void> {
    await this.#tidy(state, coming).catch(() => undefined)
  }

  async #tidy(state: UpdateState, coming: Version | undefined): Promise<void> {
    const home = this.#home
    const { current, previous } = state
    const namesOf = (...versions: (Version | undefined)[]): string[] =>
      versions.flatMap((version) => (version === undefined ? [] : nameOf(version)))
    const shown = namesOf(current, await this.#versions.linked())
    const kept = [...shown, ...namesOf(previous, coming)]
    for (const name of await home.disk.readdir(home.path)) {
      const [, version] = BELONGING.exec(name) ?? []
      if (version === undefined ? !DRAFT.test(name) : kept.includes(version)) continue
      await removeAll(home.disk, home.at(name)).catch(() => undefined)
    }
    const names = (await this.#former.list()).filter((name) => !shown.includes(name))
    const programs = names.every((name) => kept.includes(name)) ? [] : await listPrograms(home.disk)
    for (const name of names) {
      const removes = !kept.includes(name) && !(await this.#former.isInUse(name, programs))
      await this.#clean(state, name, removes).catch(() => undefined)
    }
    await this.#former.limitForwards()
  }

  async #clean(state: UpdateState, name: string, removes: boolean): Promise<void> {
    const { current } = state
    const data = new DataPaths(state.data)
    const from = await this.#treeOf(name)
    const isShown = current !== undefined && (await this.has(current))
    const to = isShown ? await this.#treeOf(nameOf(current)) : undefined
    await new SharedData(this.#home, this.#mover, this.#aside, data).gather(from, false)
    if (to !== undefined && current?.release === undefined) {
      const local = this.#localFiles(state, { from, to, others: 'added' })
      await local.find()
      await local.move().catch(() => undefined)
    }
    await this.#former.clean(from, to, data, removes)
  }

  async #shareData(state: UpdateState, left?: Tree, visible?: Tree): Promise<void> {
    const { originals } = this.#versions
    const data = new DataPaths(state.data)
    if (data.paths.length === 0) return
    const shared = new SharedData(this.#home, this.#mover, this.#aside, data)
    const isReturn = state.pending?.kind === 'return'
    if (left !== undefined) await shared.gather(left, !isReturn)
    if (visible !== undefined) await shared.gather(visible, true)
    const version = isReturn ? undefined : state.pending?.version
    const manifest = version && (await originals.manifestOf(version))
    if (visible !== undefined && version !== undefined && manifest !== undefined) {
      await shared.seed(visible, originals.folderOf(version), decodeManifest(manifest))
    }
    if (left !== undefined && !isReturn) await shared.link(left)
    if (visible !== undefined) await shared.link(visible)
  }

  #localFiles(state: UpdateState, sides: Pick<Carrying, 'from' | 'to' | 'others'>): LocalFiles {
    const [data, kept] = [new DataPaths(state.data), new Set(state.pending?.leftOut)]
    return new LocalFiles(this.#home, this.#mover, this.#aside, { ...sides, data, kept })
  }

  #plan({ current, data = [] }: UpdateState, arrival: Arrival, left: Tree): Promise<Plan> {
    const { release } = arrival.version
    return planTree(this.#home.store, {
      manifest: arrival.manifest,
      left,
      data: [...data, ...(release?.data ?? [])],
      inherits: release !== undefined && current?.release === undefined,
      wasWhole: current !== undefined && current.id !== FOUND.id,
    })
  }

  async #leftFor({ current }: UpdateState, { key, found }: Arrival): Promise<Tree> {
    const { store, to } = this.#home
    if (current === undefined || (current.id === FOUND.id && found.length > 0)) {
      return await Tree.of(store, to, seriesOf(key), found)
    }
    return await this.#treeOf(nameOf(current))
  }

  /** Makes what is in the way of a new version a part of the version before it, or puts it aside if that has the name. */
  async #takeOver(key: string, left: Version, names: readonly string[]): Promise<void> {
    const { disk, store, to, mark } = this.#home
    const { join, isAbsolute } = disk.path
    const versions = this.#versions
    const folder = this.#home.at(nameOf(left))
    const strangers = await versions.inTheWay(names)
    if (strangers.length === 0) return
    await this.#makeFolderOf(left)
    await versions.point(left)
    if (left.id === FOUND.id) {
      await orAbsent(
        disk.rename(join(to, recordName(seriesOf(key))), join(folder, recordName(mark))),
      )
    }
    for (const { name, isLink } of strangers) {
      const [path, place] = [join(to, name), join(folder, name)]
      await versions.replaceByLink(name, async () => {
        if ((await store.look(place)) !== undefined) return await this.#aside.clear(to, name)
        if (!isLink) return await disk.rename(path, place)
        const target = await disk.readlink(path)
        await disk.symlink(isAbsolute(target) ? target : `../../${target}`, place)
        await disk.sync(folder)
      })
    }
    await disk.sync(folder)
  }

  async #makeFolderOf(version: Version): Promise<void> {
    const { disk, store } = this.#home
    const folder = this.#home.at(nameOf(version))
    if (await this.has(version)) return
    await store.remove(folder)
    await disk.mkdir(folder)
    await disk.chmod(folder, USUAL_MODES.folder)
    await store.syncAll([folder, this.#home.path])
  }

  #treeOf(name: string): Promise<Tree> {
    return Tree.of(this.#home.store, this.#home.at(name), this.#home.mark)
  }
}
