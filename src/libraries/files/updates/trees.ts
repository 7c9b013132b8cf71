// Builds, activates and removes the trees (release folders) of a home, in an order that keeps the visible version complete and its data
// reachable. Each method can be called again after a crash or an error.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import { decodeManifest, type Manifest, seriesOf } from '../../../../protocol/files/files.ts'
import {
  carriesAll,
  FOUND,
  isSame,
  leftIn,
  nameOf,
  type UpdateState,
  type Version,
  visibleIn,
} from '../../../../protocol/files/update-state.ts'
import { codeOf, UsageError } from '../../kit.ts'
import { inTheWay } from '../receiving/failures.ts'
import { recordName } from '../receiving/record.ts'
import { Aside, REASONS } from './aside.ts'
import { buildTree, restoreTree } from './building.ts'
import { DataPaths, SharedData } from './data.ts'
import { orAbsent, removeAll, USUAL_MODES } from './entries.ts'
import { FormerTrees } from './former-trees.ts'
import type { Home } from './home.ts'
import { type Carrying, LocalFiles } from './local-files.ts'
import { switchKindOf } from './local-rules.ts'
import { Mover } from './moves.ts'
import type { PutAside } from './options.ts'
import { pinOutwardLinks } from './outward-links.ts'
import { type Plan, planTree } from './plan.ts'
import { listPrograms, type Program } from './programs.ts'
import { findStaleProgram } from './stale-programs.ts'
import { Tree } from './tree.ts'
import type { Versions } from './versions.ts'

/** Matches the link, the originals and the manifest of a version. */
const BELONGING = /^([\da-f]{16}|found)\.(?:link|original|manifest)$/
/** Matches temporary files and folders, which only Lyre writes into. */
const DRAFT = /^(?:[\da-f]{16}|found|\d+)(?:\.\d+)?\.(?:draft|seed)$/

type Sides = Pick<Carrying, 'from' | 'to' | 'kind'>

/** What a switch needs of a plan. The rest grows with the number of files. */
export type Outline = Pick<Plan, 'moved' | 'before' | 'data' | 'shared' | 'carried'>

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

  /** The version that an operator has linked in place of the current one. Call it while no switch is pending. */
  async linkedByHand({ current }: UpdateState): Promise<Version | undefined> {
    const linked = await this.#versions.linked()
    if (current === undefined || linked === undefined || isSame(linked, current)) return undefined
    return (await this.has(linked)) ? linked : undefined
  }

  /** Moves to the shared data what the program of such a version has saved over its links. The next version needs that at its start. */
  async gatherLinkedByHand(state: UpdateState): Promise<void> {
    const linked = await this.linkedByHand(state)
    if (state.current === undefined || linked === undefined) return
    for (const version of [state.current, linked]) {
      const tree = await this.#treeOf(nameOf(version))
      await this.#sharedData(new DataPaths(state.data)).gather(tree, false)
    }
  }

  /** A process that runs a former version in place of this one. @param before the processes from before its trial. */
  findStale(visible: Version, before: readonly Program[]): Promise<Program | undefined> {
    return findStaleProgram(this.#home, this.#former, nameOf(visible), before)
  }

  /** Compares the visible tree with a version. */
  async plan(state: UpdateState, arrival: Arrival): Promise<Outline> {
    return outlineOf(await this.#plan(state, arrival, await this.#leftFor(state, arrival)))
  }

  /** Brings back the shipped entries that the visible tree lacks. @param announce called before that, if there are any. */
  async restore(
    state: UpdateState,
    arrival: Arrival,
    announce: () => Promise<void>,
  ): Promise<void> {
    const { version } = arrival
    const left = await this.#treeOf(nameOf(version))
    // Only the state says what is data here.
    const plan = await this.#plan(
      state,
      { ...arrival, version: { ...version, release: undefined } },
      left,
    )
    const originals = this.#versions.originals.folderOf(version)
    const materials = { plan, originals, left, leftOut: new Set<string>() }
    await restoreTree(this.#home, this.#aside, materials, announce)
  }

  /** Puts aside what has taken the place of our links in `TO`. */
  async evict(strangers: readonly { readonly name: string }[]): Promise<void> {
    for (const { name } of strangers) {
      await this.#versions.replaceByLink(name, () =>
        this.#aside.clear(this.#home.to, name, REASONS.inTheWay),
      )
    }
  }

  /** Removes our symlinks that occupy the new data paths in the folder `data`. Call it before these paths are saved in the state. */
  async admitData({ before, shared }: Outline): Promise<void> {
    await this.#sharedData(before).removeForwards(
      (name) => shared.has(name) || shared.isAbove(name),
    )
  }

  /** Puts aside what is no longer data. */
  async retire({ current, data, retired }: UpdateState): Promise<void> {
    if (current === undefined) return
    const shared = this.#sharedData(new DataPaths(data))
    const visible = await this.#treeOf(nameOf(current))
    for (const name of new DataPaths(retired).names) await shared.retire(name, visible)
  }

  /**
   * Runs the trial of a switch, and watches the outgoing tree. The program that the trial stops may save a file there by an atomic
   * rename, and its successor needs that file at once. If a move fails, tidy() repeats it.
   */
  async followSaves<Result>(state: UpdateState, trial: () => Promise<Result>): Promise<Result> {
    const [left, visible] = [leftIn(state), visibleIn(state)]
    const [data, carried] = [
      new DataPaths(state.pending?.data ?? state.data),
      new DataPaths(state.carried),
    ]
    const names = new Set([...data.names, ...carried.names])
    if (left === undefined || visible === undefined || names.size === 0) return await trial()
    const [from, to] = [await this.#treeOf(nameOf(left)), await this.#treeOf(nameOf(visible))]
    const shared = this.#sharedData(data)
    let work: Promise<void> = Promise.resolve()
    let isDue = false
    const collect = (): Promise<void> => {
      if (isDue) return work
      isDue = true
      work = work.then(async () => {
        isDue = false
        // Only the entries with known names are watched, as in a deploy.
        const collecting = this.#collect(state, shared, { from, to, kind: 'deploy' })
        // Uses the same task name as tidy(), so that a successful retry there clears the failure.
        await this.#home.chores.attempt(`clean up ${from.folder}`, collecting)
      })
      return work
    }
    const ends = [...new Set([...names].map(parentOf))].flatMap((folder) => {
      try {
        return this.#home.disk.watch(from.pathOf(folder), (one) => {
          if (one === undefined || names.has(`${folder}/${one}`)) void collect()
        })
      } catch {
        // The folder is absent, or the system has no more watchers. tidy() collects these files.
        return []
      }
    })
    try {
      await collect()
      return await trial()
    } finally {
      for (const end of ends) end()
      await work
    }
  }

  /** Makes a clean tree of a version, and changes nothing that is visible. @throws IncompleteFetchError if local entries are in the way. */
  async build(state: UpdateState, arrival: Arrival): Promise<Outline> {
    const home = this.#home
    const { version, manifest, overwrite } = arrival
    const left = await this.#leftFor(state, arrival)
    const plan = await this.#plan(state, arrival, left)
    if (plan.inTheWay.length > 0 && !overwrite) throw inTheWay(home.to, plan.inTheWay)
    await pinOutwardLinks(home, arrival.found)
    const name = nameOf(version)
    const draft = home.at(`${name}.draft`)
    const originals = this.#versions.originals.folderOf(version)
    const leftOut = new Set(manifest.leftOut.map((entry) => entry.name))
    try {
      await removeAll(home.disk, draft)
      const copies = await buildTree(home, draft, { plan, originals, left, leftOut })
      await this.#sharedData(plan.data).draftSeeds(left, originals, manifest)
      for (const same of plan.same) copies.set(same, await left.contentOf(same))
      const former = state.current ?? (arrival.found.length > 0 ? FOUND : undefined)
      if (former !== undefined && (copies.size > 0 || (await this.has(former)))) {
        await this.#makeFolderOf(former)
        await Tree.writeCopies(home.store, home.at(nameOf(former)), copies)
      }
      await this.#former.makeWay(await this.#treeOf(name), left, plan.shared)
      await home.disk.rename(draft, home.at(name))
      await home.disk.sync(home.path)
    } catch (error) {
      await this.removeDrafts()
      throw error
    }
    return outlineOf(plan)
  }

  /** Removes the temporary files of a build that no switch follows. It never rejects. */
  async removeDrafts(): Promise<void> {
    const home = this.#home
    const names = await home.chores.attempt(`list ${home.path}`, home.disk.readdir(home.path))
    for (const name of names ?? []) if (DRAFT.test(name)) await this.#remove(name)
  }

  /** Activates the version that the state names. Resolves when that would survive a power cut. */
  async show(state: UpdateState): Promise<void> {
    const versions = this.#versions
    const { chores } = this.#home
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
    const attempt = (task: string, act: Promise<unknown>): Promise<unknown> =>
      isReturn ? chores.attempt(task, act) : act
    await attempt('move the data', this.#shareData(state, from, to))
    if (isReturn && to !== undefined) {
      await attempt(`remove the links in ${to.folder}`, LocalFiles.removeForwards(this.#home, to))
    }
    const local = from && to && this.#localFiles(state, { from, to, kind: switchKindOf(state) })
    if (local !== undefined) await attempt('find the local files', local.find())
    if (left !== undefined && isSame(await versions.linked(), left)) {
      const noting = this.#former.noteUsers(nameOf(left), await versions.namesIn(left))
      await chores.attempt('note the programs of the previous version', noting)
    }
    await versions.switchTo(visible)
    if (local !== undefined) await attempt(`move the local files of ${from?.folder}`, local.move())
    await versions.finishSwitch(visible, left)
    if (to === undefined) return
    const [data, carried] = [new DataPaths(state.data), new DataPaths(state.carried)]
    // A full disk must not hold up the version for these steps.
    if (pending !== undefined) {
      await chores.attempt(
        'bring back local files',
        this.#aside.putBack(to, (name) => data.has(name)),
      )
    }
    const isWanted = (name: string): boolean => to.isShipped(name) || carried.has(name)
    await chores.attempt(
      'make the links beside the data',
      this.#sharedData(data).addForwards(to, isWanted),
    )
  }

  /**
   * Collects what programs have written into former trees, and removes what no version needs. It never rejects: what cannot be moved or
   * removed is a failed chore, and stays until the next call.
   * @param coming a version whose originals stay.
   */
  async tidy(state: UpdateState, coming?: Version): Promise<void> {
    await this.#home.chores.attempt(`clean up ${this.#home.path}`, this.#tidy(state, coming))
  }

  async #tidy(state: UpdateState, coming: Version | undefined): Promise<void> {
    const home = this.#home
    const { current, previous } = state
    const namesOf = (...versions: (Version | undefined)[]): string[] =>
      versions.flatMap((version) => (version === undefined ? [] : nameOf(version)))
    const shown = namesOf(current, await this.#versions.linked())
    const kept = [...shown, ...namesOf(previous, coming)]
    await this.removeDrafts()
    for (const name of await home.disk.readdir(home.path)) {
      const [, version] = BELONGING.exec(name) ?? []
      if (version !== undefined && !kept.includes(version)) await this.#remove(name)
    }
    const names = (await this.#former.list()).filter((name) => !shown.includes(name))
    const programs = names.every((name) => kept.includes(name)) ? [] : await listPrograms(home.disk)
    for (const name of names) {
      const removes = !kept.includes(name) && !(await this.#former.isInUse(name, programs))
      await home.chores.attempt(`clean up ${home.at(name)}`, this.#clean(state, name, removes))
    }
    await this.#former.limitForwards()
  }

  async #remove(name: string): Promise<void> {
    const { chores, disk } = this.#home
    const path = this.#home.at(name)
    await chores.attempt(`remove ${path}`, removeAll(disk, path))
  }

  async #clean(state: UpdateState, name: string, removes: boolean): Promise<void> {
    const { current } = state
    const data = new DataPaths(state.data)
    const from = await this.#treeOf(name)
    const isShown = current !== undefined && (await this.has(current))
    const to = isShown ? await this.#treeOf(nameOf(current)) : undefined
    const shared = this.#sharedData(data)
    if (to === undefined) await shared.gather(from, false)
    else await this.#collect(state, shared, { from, to, kind: switchKindOf(state) })
    await this.#former.clean(from, to, { data, carried: new DataPaths(state.carried) }, removes)
  }

  /** Gives the visible tree what a program has saved in a former one. */
  async #collect(state: UpdateState, shared: SharedData, sides: Sides): Promise<void> {
    // If both programs have saved a file, that of the visible version stays.
    if (await shared.gather(sides.from, false)) await shared.gather(sides.to, true)
    const local = this.#localFiles({ ...state, pending: undefined }, sides)
    await local.find()
    await this.#home.chores.attempt(`move the local files of ${sides.from.folder}`, local.move())
  }

  async #shareData(state: UpdateState, left?: Tree, visible?: Tree): Promise<void> {
    const versions = this.#versions
    const { pending } = state
    if (state.data === undefined) return
    const isReturn = pending?.kind === 'return'
    const ofLeft = this.#sharedData(new DataPaths(state.data))
    const ofVisible = this.#sharedData(new DataPaths((!isReturn && pending?.data) || state.data))
    if (!isReturn) {
      const linked = (await versions.linked())?.id
      if (left !== undefined && left.name === linked) await ofLeft.dropDeleted(left)
      if (visible !== undefined && visible.name === linked) await ofVisible.dropDeleted(visible)
    }
    if (left !== undefined) await ofLeft.gather(left, !isReturn)
    if (visible !== undefined) await ofVisible.gather(visible, true)
    const manifest = pending && !isReturn && (await versions.manifestOf(pending.version))
    if (visible !== undefined && manifest) await ofVisible.seed(visible, decodeManifest(manifest))
    if (left !== undefined && !isReturn) await ofLeft.link(left)
    if (visible !== undefined) await ofVisible.link(visible)
  }

  #sharedData(data: DataPaths): SharedData {
    return new SharedData(this.#home, this.#mover, this.#aside, data)
  }

  #localFiles(state: UpdateState, sides: Sides): LocalFiles {
    const [data, carried] = [new DataPaths(state.data), new DataPaths(state.carried)]
    const kept = new Set(state.pending?.leftOut)
    return new LocalFiles(this.#home, this.#mover, this.#aside, { ...sides, data, carried, kept })
  }

  #plan(state: UpdateState, arrival: Arrival, left: Tree): Promise<Plan> {
    const { data = [], carried = [] } = state
    const { release } = arrival.version
    return planTree(this.#home.store, {
      manifest: arrival.manifest,
      left,
      data,
      named: release?.data,
      notData: release?.notData,
      carried,
      inherits: release !== undefined && carriesAll(state),
    })
  }

  async #leftFor({ current }: UpdateState, { key, found }: Arrival): Promise<Tree> {
    const { store, to } = this.#home
    if (current === undefined || (current.id === FOUND.id && found.length > 0)) {
      return await Tree.of(store, to, seriesOf(key), found)
    }
    return await this.#treeOf(nameOf(current))
  }

  /** Moves entries in `TO` that block the new version into the outgoing tree, or to `aside` if that tree already has the name. */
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
        if ((await store.look(place)) !== undefined)
          return await this.#aside.clear(to, name, REASONS.inTheWay)
        if (!isLink)
          return await disk.rename(path, place).catch((error) => refuseFixed(path, error))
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

function outlineOf({ moved, before, data, shared, carried }: Plan): Outline {
  return { moved, before, data, shared, carried }
}

/** Throws the error of a rename, with its cause if the folder can never be renamed. */
function refuseFixed(path: string, cause: unknown): never {
  const reasons = new Map<unknown, string>([
    [
      'EXDEV',
      "it is in the lower layer of an overlay, such as a container's image: replace it by a copy of itself, or leave it out of the image",
    ],
    ['EBUSY', 'it is a mount point: mount the folder above it instead'],
  ])
  const reason = reasons.get(codeOf(cause))
  throw reason ? new UsageError(`${path} cannot be moved, because ${reason}`, { cause }) : cause
}
