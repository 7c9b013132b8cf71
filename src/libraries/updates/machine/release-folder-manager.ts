// Builds, activates and removes the release folders of an install root, in an order that keeps the
// visible version complete and its data reachable. Each method can be called again after a crash or
// an error.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import { decodeManifest, type Manifest, seriesOf } from '../../../../protocol/files/files.ts'
import { ROLLBACK_PREFIX } from '../../../../protocol/files/releases.ts'
import { isEnvFile } from '../../../../protocol/updates/project-files.ts'
import {
  carriesAll,
  FOUND,
  isSame,
  nameOf,
  outgoingIn,
  ROLLBACK,
  type UpdateState,
  type Version,
  visibleIn,
} from '../../../../protocol/updates/update-state.ts'
import { inTheWay } from '../../files/receiving/entry-failures.ts'
import { recordName } from '../../files/receiving/write-record.ts'
import { codeOf, UsageError } from '../../kit.ts'
import { ExcludedPaths } from '../excluded-paths.ts'
import { Backups, REASONS } from './backups.ts'
import { pinOutwardLinks } from './external-symlinks.ts'
import { Mover } from './file-mover.ts'
import { FormerReleaseFolders } from './former-release-folders.ts'
import { orAbsent, removeAll, USUAL_MODES } from './fs-helpers.ts'
import type { InstallRoot } from './install-root.ts'
import { LocalFiles, type Migration } from './local-file-migration.ts'
import { switchKindOf } from './local-file-rules.ts'
import { findBuilds } from './native-builds.ts'
import type { PutAside, UpdateOptions } from './options.ts'
import { factsIn } from './pristine-copies.ts'
import { PrivateFiles } from './private-files.ts'
import { listPrograms, type Program } from './process-list.ts'
import { ReleaseFolder } from './release-folder.ts'
import { buildReleaseFolder, restoreReleaseFolder } from './release-folder-builder.ts'
import { DataPaths, SharedData } from './shared-data.ts'
import { undoSharedChanges } from './shared-packages.ts'
import { findStaleProgram } from './stale-processes.ts'
import { type Plan, planReleaseFolder } from './update-plan.ts'
import type { VersionStore } from './version-store.ts'

/** Matches the link, the originals, the manifest and the list of backups of a version. */
const VERSION_FILE = /^([\da-f]{16}|found)\.(?:link|original|manifest|backups)$/
/** Matches temporary files and folders, which only Lyre writes into. */
const TEMP_NAME = /^(?:[\da-f]{16}|found|\d+)(?:\.\d+)?\.(?:draft|seed)$/

type Sides = Pick<Migration, 'from' | 'to' | 'kind'>

/**
 * The fields of a plan that a switch needs. The others are dropped, because they grow with the
 * number of files.
 */
export type PlanSummary = Pick<
  Plan,
  'moved' | 'before' | 'data' | 'shared' | 'carried' | 'excluded'
>

/** A new version whose originals have been fetched. */
export interface IncomingVersion {
  readonly version: Version
  readonly manifest: Manifest
  /** The key of its offer. */
  readonly key: string
  /** The names in `TO` that are about to become the first release folder. */
  readonly found: readonly string[]
  readonly overwrite: boolean
  /** The data paths of a local version. */
  readonly data?: readonly string[] | undefined
}

/** Manages the release folders of one install root. The install root must be locked first. */
export class ReleaseFolders {
  readonly #versions: VersionStore
  readonly #root: InstallRoot
  readonly #mover: Mover
  readonly #backups: Backups
  readonly #former: FormerReleaseFolders
  readonly #options: UpdateOptions

  constructor(
    versions: VersionStore,
    pause: (ms: number) => Promise<void>,
    options: UpdateOptions,
  ) {
    this.#options = options
    this.#versions = versions
    this.#root = versions.root
    this.#mover = new Mover(this.#root.store, pause)
    this.#backups = new Backups(this.#root, this.#mover)
    this.#former = new FormerReleaseFolders(this.#root, this.#backups)
  }

  /** The entries that were backed up since the last call. */
  takeReport(): PutAside[] {
    return this.#backups.takeReport()
  }

  async has(version: Version): Promise<boolean> {
    return (await this.#root.store.stat(this.#root.at(nameOf(version))))?.kind === 'folder'
  }

  /**
   * The version that an operator has linked in place of the current one. Call it while no switch is
   * pending.
   */
  async linkedByHand({ current }: UpdateState): Promise<Version | undefined> {
    const linked = await this.#versions.linked()
    if (current === undefined || linked === undefined || isSame(linked, current)) return undefined
    return (await this.has(linked)) ? linked : undefined
  }

  /**
   * After an operator's manual switch, moves files that were saved over data symlinks into the
   * shared data, for the next version.
   */
  async gatherLinkedByHand(state: UpdateState): Promise<void> {
    const linked = await this.linkedByHand(state)
    if (state.current === undefined || linked === undefined) return
    for (const version of [state.current, linked]) {
      const releaseFolder = await this.#releaseFolderOf(nameOf(version))
      await this.#sharedData(new DataPaths(state.data)).gather(releaseFolder, false)
    }
  }

  /**
   * Finds a process that runs a former version instead of `visible`.
   * @param before the processes from before the trial.
   */
  findStale(visible: Version, before: readonly Program[]): Promise<Program | undefined> {
    return findStaleProgram(this.#root, this.#former, nameOf(visible), before)
  }

  /** Compares the visible release folder with a version. */
  async plan(state: UpdateState, incoming: IncomingVersion): Promise<PlanSummary> {
    return summaryOf(await this.#plan(state, incoming, await this.#outgoingFor(state, incoming)))
  }

  /**
   * Restores shipped entries that are missing from the visible release folder.
   * @param announce called first, if there are any.
   */
  async restore(
    state: UpdateState,
    incoming: IncomingVersion,
    announce: () => Promise<void>,
  ): Promise<void> {
    const { version } = incoming
    const outgoing = await this.#releaseFolderOf(nameOf(version))
    // Ignore the data paths of the release, because only those in the state apply here.
    const plan = await this.#plan(
      state,
      { ...incoming, data: undefined, version: { ...version, release: undefined } },
      outgoing,
    )
    const originals = this.#versions.pristineCopies.folderOf(version)
    const input = { plan, originals, outgoing, leftOut: new Set<string>() }
    await restoreReleaseFolder(this.#root, this.#backups, input, announce)
  }

  /** Backs up the entries that have replaced our symlinks in `TO`, and restores the symlinks. */
  async evict(conflicts: readonly { readonly name: string }[]): Promise<void> {
    for (const { name } of conflicts) {
      await this.#versions.replaceByLink(name, () =>
        this.#backups.clear(this.#root.to, name, REASONS.inTheWay),
      )
    }
  }

  /**
   * Removes our symlinks that occupy the new data paths in the folder `data`. Call it before these
   * paths are saved in the state.
   */
  async admitData({ before, shared }: PlanSummary): Promise<void> {
    await this.#sharedData(before).removeLinksToCurrent(
      (name) => shared.has(name) || shared.isAbove(name),
    )
  }

  /** Moves the content of former data paths to the backup folder. */
  async retire({ current, data, retired }: UpdateState): Promise<void> {
    if (current === undefined) return
    const shared = this.#sharedData(new DataPaths(data))
    const visible = await this.#releaseFolderOf(nameOf(current))
    for (const name of new DataPaths(retired).names) await shared.retire(name, visible)
  }

  /**
   * Runs the trial of a switch while watching the outgoing release folder for saved files. The old
   * program may save one by atomic rename as it stops, and the new program needs it at once. If a
   * move fails, tidy() retries it.
   */
  async followSaves<Result>(state: UpdateState, trial: () => Promise<Result>): Promise<Result> {
    const outgoing = outgoingIn(state)
    const visible = visibleIn(state)
    const data = new DataPaths(state.pending?.data ?? state.data)
    const carried = new DataPaths(state.carried)
    const names = new Set([...data.names, ...carried.names])
    if (outgoing === undefined || visible === undefined || names.size === 0) return await trial()

    const from = await this.#releaseFolderOf(nameOf(outgoing))
    const to = await this.#releaseFolderOf(nameOf(visible))
    const shared = this.#sharedData(data)

    let work: Promise<void> = Promise.resolve()
    let isDue = false
    const collect = (): Promise<void> => {
      if (isDue) return work
      isDue = true
      work = work.then(async () => {
        isDue = false
        // Use the rules for a deploy, because only the data paths and carried entries are watched.
        const collecting = this.#collect(state, shared, { from, to, kind: 'deploy' })
        // Uses the same task name as tidy(), so that a successful retry there clears the failure.
        await this.#root.bestEffort.attempt(`clean up ${from.folder}`, collecting)
      })
      return work
    }

    const ends = [...new Set([...names].map(parentOf))].flatMap((folder) => {
      try {
        return this.#root.disk.watch(from.pathOf(folder), (one) => {
          if (one === undefined || names.has(`${folder}/${one}`)) void collect()
        })
      } catch {
        // Ignore a missing folder or a lack of watchers, because tidy() collects these files later.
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

  /**
   * Builds a clean release folder for a version, without changing anything visible.
   * @throws IncompleteFetchError if local entries are in the way.
   */
  async build(state: UpdateState, incoming: IncomingVersion): Promise<PlanSummary> {
    const root = this.#root
    const { version, manifest, overwrite } = incoming
    const outgoing = await this.#outgoingFor(state, incoming)
    const plan = await this.#plan(state, incoming, outgoing)
    if (plan.inTheWay.length > 0 && !overwrite) throw inTheWay(root.to, plan.inTheWay)

    await pinOutwardLinks(root, incoming.found)
    const name = nameOf(version)
    const tempPath = root.at(`${name}.draft`)
    const originals = this.#versions.pristineCopies.folderOf(version)
    const leftOut = new Set(manifest.leftOut.map((entry) => entry.name))

    try {
      await removeAll(root.disk, tempPath)
      const copies = await buildReleaseFolder(root, tempPath, {
        plan,
        originals,
        outgoing,
        leftOut,
        sharePackages: this.#options.sharePackages,
      })
      await this.#sharedData(plan.data).prepareInitialData(
        outgoing,
        originals,
        plan.privateFiles.withModes(manifest),
      )

      // The outgoing version stays on the disk, and may have the same secrets with open modes.
      // So may a .env that it leaves to the machine, of which the new version says nothing.
      const left = plan.moved.filter(isEnvFile).map((file) => ({ name: file, mode: 0o640 }))
      await plan.privateFiles.protect(root.disk, outgoing, [...plan.shipped, ...left])

      for (const same of plan.same) copies.set(same, await outgoing.contentOf(same))
      const former = state.current ?? (incoming.found.length > 0 ? FOUND : undefined)
      if (former !== undefined && (copies.size > 0 || (await this.has(former)))) {
        await this.#makeFolderOf(former)
        await ReleaseFolder.writeCopies(root.store, root.at(nameOf(former)), copies)
      }
      if (state.current) await this.#backups.expect(nameOf(state.current), plan.locals)

      await this.#former.makeWay(await this.#releaseFolderOf(name), outgoing, plan.shared)
      await root.disk.rename(tempPath, root.at(name))
      await root.disk.sync(root.path)
    } catch (error) {
      await this.removeTempFiles()
      throw error
    }
    return summaryOf(plan)
  }

  /** Removes the temporary files of an abandoned build. It never rejects. */
  async removeTempFiles(): Promise<void> {
    const root = this.#root
    const names = await root.bestEffort.attempt(`list ${root.path}`, root.disk.readdir(root.path))
    for (const name of names ?? []) if (TEMP_NAME.test(name)) await this.#remove(name)
  }

  /** Activates the version that the state names. Resolves when that would survive a power cut. */
  async activate(state: UpdateState): Promise<void> {
    const versions = this.#versions
    const { bestEffort } = this.#root
    const { pending } = state
    const visible = visibleIn(state)
    const outgoing = outgoingIn(state)
    const isRollback = pending?.kind === ROLLBACK

    if (outgoing !== undefined && !isRollback) {
      await this.#takeOver(state.key, outgoing, await versions.namesIn(visible))
      await versions.prepareRollback(outgoing)
    }

    const to = visible && (await this.#releaseFolderOf(nameOf(visible)))
    const from =
      outgoing && (await this.has(outgoing))
        ? await this.#releaseFolderOf(nameOf(outgoing))
        : undefined

    if (isRollback && visible !== undefined && to !== undefined && from !== undefined)
      await undoSharedChanges(this.#root, to, from, versions.pristineCopies.folderOf(visible))

    // In a rollback, the next steps are best-effort, so that nothing the failed version did keeps
    // the previous one from starting.
    const attempt = (task: string, act: Promise<unknown>): Promise<unknown> =>
      isRollback ? bestEffort.attempt(task, act) : act
    await attempt('move the data', this.#shareData(state, from, to))
    if (isRollback && to !== undefined) {
      await attempt(
        `remove the links in ${to.folder}`,
        LocalFiles.removeLinksToCurrent(this.#root, to),
      )
    }

    const local = from && to && this.#localFiles(state, { from, to, kind: switchKindOf(state) })
    if (local !== undefined) await attempt('find the local files', local.find())
    if (outgoing !== undefined && isSame(await versions.linked(), outgoing)) {
      const noting = this.#former.noteUsers(nameOf(outgoing), await versions.namesIn(outgoing))
      await bestEffort.attempt('note the programs of the previous version', noting)
    }

    await versions.switchTo(visible)
    if (local !== undefined) await attempt(`move the local files of ${from?.folder}`, local.move())
    await versions.finishSwitch(visible, outgoing)
    if (to === undefined) return

    const data = new DataPaths(state.data)
    const carried = new DataPaths(state.carried)
    // The remaining steps are best-effort, so that a full disk does not block the version.
    if (pending !== undefined) {
      await bestEffort.attempt(
        'bring back local files',
        this.#backups.putBack(to, (name) => data.has(name)),
      )
    }

    const excluded = new ExcludedPaths(state.exclude)
    const isWanted = (name: string): boolean =>
      to.isShipped(name) || carried.has(name) || excluded.has(name, true)
    await bestEffort.attempt(
      'make the links beside the data',
      this.#sharedData(data).addLinksToCurrent(to, isWanted),
    )
  }

  /**
   * Collects files that programs have written into former release folders, and removes what no
   * version needs. It never rejects: anything that cannot be moved or removed is reported as a
   * failed step, and stays until the next call.
   * @param coming a version that is about to be installed, whose originals are kept.
   */
  async tidy(state: UpdateState, coming?: Version): Promise<void> {
    await this.#root.bestEffort.attempt(`clean up ${this.#root.path}`, this.#tidy(state, coming))
  }

  async #tidy(state: UpdateState, coming: Version | undefined): Promise<void> {
    const root = this.#root
    const { current, previous } = state
    const namesOf = (...versions: (Version | undefined)[]): string[] =>
      versions.flatMap((version) => (version === undefined ? [] : nameOf(version)))
    const active = namesOf(current, await this.#versions.linked())
    const kept = [...active, ...namesOf(previous, coming)]
    await this.removeTempFiles()
    for (const name of await root.disk.readdir(root.path)) {
      const [, version] = VERSION_FILE.exec(name) ?? []
      if (version !== undefined && !kept.includes(version)) await this.#remove(name)
    }
    const names = (await this.#former.list()).filter((name) => !active.includes(name))
    const programs = names.every((name) => kept.includes(name)) ? [] : await listPrograms(root.disk)
    for (const name of names) {
      const removes = !kept.includes(name) && !(await this.#former.isInUse(name, programs))
      await root.bestEffort.attempt(`clean up ${root.at(name)}`, this.#clean(state, name, removes))
    }
    await this.#former.limitRedirects()
  }

  async #remove(name: string): Promise<void> {
    const { bestEffort, disk } = this.#root
    const path = this.#root.at(name)
    await bestEffort.attempt(`remove ${path}`, removeAll(disk, path))
  }

  async #clean(state: UpdateState, name: string, removes: boolean): Promise<void> {
    const { current } = state
    const data = new DataPaths(state.data)
    const from = await this.#releaseFolderOf(name)
    const isActive = current !== undefined && (await this.has(current))
    const to = isActive ? await this.#releaseFolderOf(nameOf(current)) : undefined
    const shared = this.#sharedData(data)
    if (to === undefined) await shared.gather(from, false)
    else await this.#collect(state, shared, { from, to, kind: switchKindOf(state) })
    await this.#former.clean(from, to, { data, carried: new DataPaths(state.carried) }, removes)
  }

  /** Moves files that a program has saved in a former release folder to the visible one. */
  async #collect(state: UpdateState, shared: SharedData, sides: Sides): Promise<void> {
    // Gather the visible folder last, so that its copy wins if the programs of both versions have
    // saved a file.
    if (await shared.gather(sides.from, false)) await shared.gather(sides.to, true)
    const local = this.#localFiles({ ...state, pending: undefined }, sides)
    await local.find()
    await this.#root.bestEffort.attempt(
      `move the local files of ${sides.from.folder}`,
      local.move(),
    )
  }

  async #shareData(
    state: UpdateState,
    outgoing?: ReleaseFolder,
    visible?: ReleaseFolder,
  ): Promise<void> {
    const versions = this.#versions
    const { pending } = state
    if (state.data === undefined) return
    const isRollback = pending?.kind === ROLLBACK
    const ofOutgoing = this.#sharedData(new DataPaths(state.data))
    const ofVisible = this.#sharedData(new DataPaths((!isRollback && pending?.data) || state.data))
    if (!isRollback) {
      const linked = (await versions.linked())?.id
      if (outgoing !== undefined && outgoing.name === linked) await ofOutgoing.dropDeleted(outgoing)
      if (visible !== undefined && visible.name === linked) await ofVisible.dropDeleted(visible)
    }
    if (outgoing !== undefined) await ofOutgoing.gather(outgoing, !isRollback)
    if (visible !== undefined) await ofVisible.gather(visible, true)
    const manifest = pending && !isRollback && (await versions.manifestOf(pending.version))
    if (visible !== undefined && manifest)
      await ofVisible.addInitialData(visible, decodeManifest(manifest))
    if (outgoing !== undefined && !isRollback) await ofOutgoing.link(outgoing)
    if (visible !== undefined) await ofVisible.link(visible)
  }

  #sharedData(data: DataPaths): SharedData {
    return new SharedData(this.#root, this.#mover, this.#backups, data)
  }

  #localFiles(state: UpdateState, sides: Sides): LocalFiles {
    const data = new DataPaths(state.data)
    const carried = new DataPaths(state.carried)
    const kept = new Set(state.pending?.leftOut)
    const excluded = new ExcludedPaths(state.exclude)
    return new LocalFiles(this.#root, this.#mover, this.#backups, {
      ...sides,
      data,
      carried,
      kept,
      excluded,
    })
  }

  async #plan(
    state: UpdateState,
    incoming: IncomingVersion,
    outgoing: ReleaseFolder,
  ): Promise<Plan> {
    const { data = [], carried = [] } = state
    const { release } = incoming.version
    const originals = this.#versions.pristineCopies.folderOf(incoming.version)
    const { installation, programGid } = this.#options
    const facts = await factsIn(this.#root.store, originals, incoming.manifest)
    // The machine's own patterns also count, because the publisher may not have heard of them.
    const own = installation?.name === state.name ? installation.exclude : undefined
    const isBack = release?.mark.startsWith(ROLLBACK_PREFIX) && (await this.has(incoming.version))

    return await planReleaseFolder(this.#root.store, {
      manifest: incoming.manifest,
      builds: await findBuilds(this.#root, originals, incoming.manifest),
      outgoing,
      earlier: isBack ? await this.#releaseFolderOf(nameOf(incoming.version)) : undefined,
      ignored: await this.#versions.pristineCopies.ignoredIn(state.current),
      data,
      named: incoming.data ?? release?.data,
      notData: release?.notData,
      carried,
      inherits: release !== undefined && carriesAll(state),
      isShared: release === undefined && !incoming.version.isLocal,
      excluded: new ExcludedPaths([...(facts.exclude ?? []), ...(own ?? [])]),
      privateFiles: new PrivateFiles(facts.private, programGid),
    })
  }

  async #outgoingFor(
    { current }: UpdateState,
    { key, found }: IncomingVersion,
  ): Promise<ReleaseFolder> {
    const { store, to } = this.#root
    if (current === undefined || (current.id === FOUND.id && found.length > 0)) {
      return await ReleaseFolder.of(store, to, seriesOf(key), found)
    }
    return await this.#releaseFolderOf(nameOf(current))
  }

  /**
   * Moves entries in `TO` that block the new version into the outgoing release folder. An entry
   * whose name is taken there goes to `aside` instead.
   */
  async #takeOver(key: string, outgoing: Version, names: readonly string[]): Promise<void> {
    const { disk, store, to, seriesPrefix } = this.#root
    const { join, isAbsolute } = disk.path
    const versions = this.#versions
    const folder = this.#root.at(nameOf(outgoing))
    const conflicts = await versions.inTheWay(names)
    if (conflicts.length === 0) return

    await this.#makeFolderOf(outgoing)
    await versions.point(outgoing)
    if (outgoing.id === FOUND.id) {
      await orAbsent(
        disk.rename(join(to, recordName(seriesOf(key))), join(folder, recordName(seriesPrefix))),
      )
    }

    for (const { name, isLink } of conflicts) {
      const path = join(to, name)
      const place = join(folder, name)
      await versions.replaceByLink(name, async () => {
        if ((await store.stat(place)) !== undefined)
          return await this.#backups.clear(to, name, REASONS.inTheWay)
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
    const { disk, store } = this.#root
    const folder = this.#root.at(nameOf(version))
    if (await this.has(version)) return
    await store.remove(folder)
    await disk.mkdir(folder)
    await disk.chmod(folder, USUAL_MODES.folder)
    await store.syncAll([folder, this.#root.path])
  }

  #releaseFolderOf(name: string): Promise<ReleaseFolder> {
    return ReleaseFolder.of(this.#root.store, this.#root.at(name), this.#root.seriesPrefix)
  }
}

function summaryOf({ moved, before, data, shared, carried, excluded }: Plan): PlanSummary {
  return { moved, before, data, shared, carried, excluded }
}

/**
 * Rethrows the error of a rename, as a UsageError with advice if the folder can never be renamed.
 */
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
