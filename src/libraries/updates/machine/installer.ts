// Takes one version through fetch, switch and trial, and owns the stored state. The updater chooses
// the version.

import { joinFailures, type TrialFailure } from '../../../../protocol/base/trial-failure.ts'
import type { Manifest } from '../../../../protocol/files/files.ts'
import { ROLLBACK_PREFIX } from '../../../../protocol/files/releases.ts'
import { shorten } from '../../../../protocol/files/shortened-text.ts'
import type { VersionFacts } from '../../../../protocol/updates/facts.ts'
import {
  afterTrial,
  carriesAll,
  FOUND,
  failureOf,
  idOf,
  isSame,
  nameOf,
  type Pending,
  ROLLBACK,
  type UpdateState,
  unlessEmpty,
  type Version,
  visibleIn,
  withData,
  withProofs,
} from '../../../../protocol/updates/update-state.ts'
import { isOn, UsageError } from '../../kit.ts'
import { CURRENT } from './install-root.ts'
import { isRepetition } from './kept-version-facts.ts'
import { checkAddons } from './native-addon-check.ts'
import type { Update, UpdateOptions } from './options.ts'
import { factsIn } from './pristine-copies.ts'
import { listPrograms, type Program } from './process-list.ts'
import { type IncomingVersion, ReleaseFolders } from './release-folder-manager.ts'
import { type TrialContext, triesVersions, tryOnce, tryVersion } from './trial-and-health-check.ts'
import type { Confirm, VersionSource } from './version-source.ts'
import { isDiskFull, type VersionStore } from './version-store.ts'

/**
 * How often a trial may be interrupted, so that a version that crashes the machine each time
 * eventually counts as failed.
 */
const ATTEMPTS_MAX = 10
const FULL_MS = 5_000
/** The program of the previous version has this many seconds to exit after the probation. */
const EXIT_SECONDS = 10
/** Holds the last lines of a failed command, and still fits into the text of a problem. */
const REASON_LENGTH_MAX = 900
const FLAGS = { trial: '--then', check: '--check' } as const

/** What an installer needs from its updater. */
export interface VersionInstallerContext {
  /** The options of updates(), with `to` as an absolute path. */
  readonly options: UpdateOptions
  /** Aborting it cancels all work. */
  readonly signal: AbortSignal
  /** Absent for installVersion(), which has no node and runs no trials. */
  readonly trials?: TrialContext
  /** Waits for `ms`, or until the signal is aborted. */
  pause(ms: number): Promise<void>
  /** The `at` that a new version has to exceed. Undefined means the `at` of the current version. */
  floorAt?(state: UpdateState): number | undefined
  /** @throws if the machine must not switch to a version with these facts. */
  checkFacts?(facts: VersionFacts): void
  /** Reports a step of the running installation. */
  report(state: Update['state'], error?: Error, putAside?: Update['putAside']): void
}

/** Installs the versions of one series in one folder. Calls of its methods must not overlap. */
export class VersionInstaller {
  readonly #context: VersionInstallerContext
  readonly #versions: VersionStore
  readonly #releaseFolders: ReleaseFolders
  readonly #signal: AbortSignal
  #state: UpdateState

  constructor(context: VersionInstallerContext, versions: VersionStore, state: UpdateState) {
    this.#context = context
    this.#versions = versions
    this.#releaseFolders = new ReleaseFolders(versions, (ms) => this.#pause(ms), context.options)
    this.#signal = context.signal
    this.#state = state
  }

  get state(): UpdateState {
    return this.#state
  }

  /** Locks the folder, and reads its state. Call it before each other method. */
  async open(): Promise<void> {
    const versions = this.#versions
    await this.#retryWhileFull(() => versions.lock())
    // Reload the state, because another program may have changed it, or a write that reported an
    // error may have taken effect.
    const stored = await versions.load()
    const { key, name, from } = this.#state
    this.#state = stored ?? { key, name, from, current: await versions.linked(), failed: [] }
  }

  /** Saves a partial change of the state. */
  amend(change: Partial<UpdateState>): Promise<void> {
    const state = { ...this.#state, ...change }
    // Set `inherits` so that local files are still carried if an earlier Lyre installed the version
    // without knowing of its release.
    const inherits = carriesAll(this.#state) && !carriesAll(state)
    return this.#save(inherits ? { ...state, inherits } : state)
  }

  /**
   * Finishes an interrupted switch.
   * @throws UsageError if the switch needs a trial or check that the options lack.
   */
  async resume(pending: Pending): Promise<void> {
    const { options } = this.#context
    const lacking = (pending.needs ?? []).filter((step) => options[step] === undefined)
    if (lacking.length > 0 && !pending.isUntried) {
      const steps = lacking.map((step) => `a ${step} (${FLAGS[step]})`).join(' and ')
      throw new UsageError(
        `the update of ${this.#state.name} in ${options.to} was interrupted, and only ${steps} can finish it: start again with ${lacking.length > 1 ? 'both' : 'that'}`,
      )
    }
    await this.amend({ pending: { ...pending, attempts: pending.attempts + 1 } })
    await this.#settle(pending.version)
  }

  /**
   * Ends an interrupted switch. If that would need a trial, it rolls back, without marking the new
   * version as failed.
   */
  async resumeWithoutTrial(): Promise<void> {
    const { pending } = this.#state
    if (pending === undefined) return
    const { version, leftOut, needs, isUntried } = pending
    await this.resume(
      needs || isUntried ? { kind: ROLLBACK, version, leftOut, attempts: 0 } : pending,
    )
  }

  /**
   * Repairs the version that is installed already: the fetch verifies its originals, and missing
   * files are restored.
   * @param confirm as in replace().
   * @throws if a new deploy finds that the version does not work, or if it is merely re-offered
   *   after an operator's manual switch.
   */
  async repair(source: VersionSource, confirm: Confirm): Promise<void> {
    const { key, name, from, version } = source
    const releaseFolders = this.#releaseFolders
    const { current, data = [] } = this.#state
    const { release } = version
    const isLater = version.at > (this.#context.floorAt?.(this.#state) ?? current?.at ?? 0)
    const isNewDeploy = isLater && release !== undefined && release.mark !== current?.release?.mark

    // Only a new deploy or a local install may undo what an operator has done by hand, because
    // peers offer the version again after each start.
    const isRequested = isNewDeploy || source.isLocal === true
    const byHand = await releaseFolders.linkedByHand(this.#state)
    if (byHand !== undefined && !isRequested) throw this.#manualSwitchError(source, byHand)
    const hadFailedSteps = isRequested && this.#versions.root.bestEffort.reset()
    const manifest = await source.manifest(await this.#versions.manifestOf(version))
    const conflicts = await this.#versions.inTheWay(topsOf(manifest))
    if (!isRequested || !isOn(this.#context.options.overwrite)) this.#refuse(conflicts)

    const incoming: IncomingVersion = {
      version,
      manifest,
      key,
      found: [],
      overwrite: false,
      data: source.data,
    }
    await this.#fetch(source, manifest, [], confirm)
    await this.#rebuildIfMissing(incoming, confirm)
    await this.#retire(confirm)
    if (byHand !== undefined) await this.#gatherAfterManualSwitch(confirm)
    await this.#applyDataPaths(incoming, { formerData: data, isNewDeploy }, confirm)
    await this.#restoreEntries(incoming, conflicts, confirm)

    await this.#retryWhileFull(() => releaseFolders.activate(this.#state), confirm)
    if (byHand !== undefined || hadFailedSteps) await releaseFolders.tidy(this.#state)
    if (isNewDeploy) await this.#checkAgain(source)
    if (isLater) {
      const needsStart = isNewDeploy ? undefined : this.#state.needsStart
      await this.#save({ ...this.#state, key, name, from, current: version, needsStart }, confirm)
    }
    this.#end(undefined)
  }

  /**
   * Fetches a version, switches to it, and runs its trial.
   * @param confirm called during the fetch, before the switch, and while the disk is full. It
   *   throws if the version is no longer wanted.
   */
  async replace(source: VersionSource, confirm: Confirm): Promise<void> {
    const { key, name, from, version } = source
    const versions = this.#versions
    const { options } = this.#context
    const overwrite = isOn(options.overwrite)

    await this.#retire(confirm)
    const before = this.#state
    const { current } = before
    if (isSame(current, version)) return await this.repair(source, confirm)

    const manifest = await source.manifest(await this.#versions.manifestOf(version))
    versions.root.bestEffort.reset()
    await this.#releaseFolders.tidy(before, version)
    await this.#retryWhileFull(() => versions.checkLinks(), confirm)

    const conflicts = await versions.inTheWay(topsOf(manifest))
    const found = conflicts.map(({ name }) => name)
    // Before the first update, existing entries are checked for conflicts one by one, as in a plain
    // fetch.
    const isFirst = current === undefined || current.id === FOUND.id
    const isCheckedPerEntry = isFirst && conflicts.every(({ isLink }) => !isLink)
    if (!isCheckedPerEntry && !overwrite) this.#refuse(conflicts)

    await this.#fetch(source, manifest, found, confirm)
    this.#refuse(
      (await versions.inTheWay(topsOf(manifest))).filter(({ name }) => !found.includes(name)),
    )
    // Check native addons only for deploys and local installs, because a share may be a mirror of
    // packages for other machines.
    if (version.release || source.isLocal) {
      const originals = versions.pristineCopies.folderOf(version)
      await checkAddons(versions.root, originals, manifest, versions.platform)
      if (!version.release?.mark.startsWith(ROLLBACK_PREFIX))
        this.#context.checkFacts?.(await factsIn(versions.root.store, originals, manifest))
    }

    const incoming: IncomingVersion = {
      version,
      manifest,
      key,
      found,
      overwrite,
      data: source.data,
    }
    confirm()
    await this.#retryWhileFull(() => this.#releaseFolders.gatherLinkedByHand(before), confirm)
    const plan = await this.#retryWhileFull(
      () => this.#releaseFolders.build(before, incoming),
      confirm,
    )

    const leftOut = [...manifest.leftOut.map(({ name }) => name), ...plan.moved]
    const steps = { trial: source.trial ?? options.trial, check: options.check }
    const needs = unlessEmpty((['trial', 'check'] as const).filter((step) => steps[step]))
    const data = plan.shared.paths.every((path) => plan.data.paths.includes(path))
      ? undefined
      : plan.data.paths

    try {
      confirm()
      await this.#releaseFolders.admitData(plan)
      const state: UpdateState = {
        ...this.#state,
        key,
        name,
        from,
        current: current ?? (found.length > 0 ? FOUND : undefined),
        data: unlessEmpty(plan.shared.paths),
        carried: unlessEmpty(plan.carried.paths),
        exclude: unlessEmpty(plan.excluded.patterns),
        inherits: version.release ? undefined : before.inherits,
        pending: { kind: 'trial', version, attempts: 1, leftOut, data, needs },
      }
      await this.#save(state, confirm)
    } catch (error) {
      // Check the stored state before cleaning up, because the failed write may have taken effect
      // anyway.
      if ((await versions.load())?.pending === undefined)
        await this.#releaseFolders.removeTempFiles()
      throw error
    }

    await this.#settle(version, before, confirm, source.trial)
  }

  #manualSwitchError({ name, version }: VersionSource, linked: Version): UsageError {
    const installed = this.#state.current ?? version
    return new UsageError(
      `${this.#versions.root.at(CURRENT)} leads to ${nameOf(linked)}, but the installed version of ${name} is ${nameOf(installed)}: deploy the version that should run (lyre deploy, or lyre deploy --back), or restore the link and restart the application`,
    )
  }

  /** Call it before a repair changes the program's files, so that a power cut loses no restart. */
  #requireRestart(confirm: Confirm): Promise<void> {
    return this.#save({ ...this.#state, needsStart: true }, confirm)
  }

  async #rebuildIfMissing(incoming: IncomingVersion, confirm: Confirm): Promise<void> {
    const releaseFolders = this.#releaseFolders
    if (await releaseFolders.has(incoming.version)) return

    await this.#requireRestart(confirm)
    await this.#retryWhileFull(
      () => releaseFolders.build({ ...this.#state, current: undefined }, incoming),
      confirm,
    )
    await releaseFolders.removeTempFiles()
  }

  async #gatherAfterManualSwitch(confirm: Confirm): Promise<void> {
    await this.#requireRestart(confirm)
    await this.#retryWhileFull(() => this.#releaseFolders.gatherLinkedByHand(this.#state), confirm)
  }

  /** Stores the data paths of a release whose files are installed already. */
  async #applyDataPaths(
    incoming: IncomingVersion,
    { formerData, isNewDeploy }: { formerData: readonly string[]; isNewDeploy: boolean },
    confirm: Confirm,
  ): Promise<void> {
    const named = incoming.data ?? incoming.version.release?.data
    if (named === undefined) return
    const hasNewPaths = named.some((path) => !formerData.includes(path))
    if (!isNewDeploy && !hasNewPaths && !carriesAll(this.#state)) return

    const plan = await this.#releaseFolders.plan(this.#state, incoming)
    // The start command may have to prepare the first data paths, as that of `lyre install` does.
    if (isNewDeploy && formerData.length === 0 && plan.shared.paths.length > 0) {
      await this.#requireRestart(confirm)
    }
    await this.#releaseFolders.admitData(plan)

    const state = {
      ...this.#state,
      data: unlessEmpty(plan.shared.paths),
      carried: unlessEmpty(plan.carried.paths),
      inherits: undefined,
    }
    await this.#save(withData(state, isNewDeploy ? plan.data.paths : undefined), confirm)
    await this.#retire(confirm)
  }

  /** Restores missing files, and the links in `to` that other entries have replaced. */
  async #restoreEntries(
    incoming: IncomingVersion,
    conflicts: readonly { readonly name: string }[],
    confirm: Confirm,
  ): Promise<void> {
    const releaseFolders = this.#releaseFolders
    await this.#retryWhileFull(
      () => releaseFolders.restore(this.#state, incoming, () => this.#requireRestart(confirm)),
      confirm,
    )
    if (conflicts.length === 0) return

    await this.#requireRestart(confirm)
    await this.#retryWhileFull(() => releaseFolders.evict(conflicts), confirm)
  }

  /** Moves the content of former data paths to the backup folder. */
  async #retire(confirm?: Confirm): Promise<void> {
    if (this.#state.retired === undefined) return
    await this.#retryWhileFull(() => this.#releaseFolders.retire(this.#state), confirm)
    await this.#save({ ...this.#state, retired: undefined }, confirm)
  }

  /**
   * Retests the already installed version for a new deploy.
   * @throws if it does not work.
   */
  async #checkAgain({ version, name, from }: VersionSource): Promise<void> {
    const { needsStart } = this.#state
    const { options, trials } = this.#context
    const facts = {
      id: version.id,
      name,
      from,
      folder: options.to,
      isReturn: false,
      attempt: 1,
      ...this.#direction(version),
    }
    if (trials === undefined || !triesVersions(options)) return
    const before = await listPrograms(this.#versions.root.disk)
    let failure: string | undefined
    for (const step of needsStart ? (['trial', 'check'] as const) : (['check'] as const)) {
      failure ??= options[step] && (await tryOnce(trials, step, facts))?.reason
    }
    failure ??= await this.#findStale(version, before)
    if (failure === undefined) return
    throw new Error(
      `${name} is here already, but does not work: ${shorten(failure, REASON_LENGTH_MAX)}`,
    )
  }

  /**
   * Fetches what the pristine copy of a version lacks.
   * @param found the names that already existed in `to`.
   */
  async #fetch(
    source: VersionSource,
    manifest: Manifest,
    found: readonly string[],
    confirm: Confirm,
  ): Promise<void> {
    const { version } = source
    const { root, pristineCopies } = this.#versions
    const { current } = this.#state
    const isOther = current !== undefined && !isSame(current, version)
    const like =
      isOther && (await pristineCopies.has(current)) ? pristineCopies.folderOf(current) : undefined
    // Collect folders to seed the fetch from, because release folders of an earlier Lyre and plain
    // fetches have no pristine copies.
    const releaseFolders = (await this.#releaseFolders.has(version))
      ? [root.at(nameOf(version))]
      : []
    if (isOther && like === undefined) releaseFolders.push(root.at(nameOf(current)))
    if (found.length > 0 && like === undefined) releaseFolders.push(root.to)
    await this.#retryWhileFull(
      () => pristineCopies.begin(version, manifest, releaseFolders),
      confirm,
    )
    const to = pristineCopies.folderOf(version)
    const place = { to, like, series: root.seriesPrefix, omitsDates: true } as const
    const encoded = await source.fill(place, confirm)
    await this.#retryWhileFull(() => pristineCopies.saveManifest(version, encoded), confirm)
  }

  #refuse([first]: readonly { readonly name: string }[]): void {
    if (first === undefined) return
    throw new UsageError(
      `${first.name} in ${this.#context.options.to} is not from this offer: move it away, or set overwrite (--overwrite). Another publisher can continue it with lyre deploy`,
    )
  }

  /**
   * Activates and tests versions until no switch is pending.
   * @param before the state whose key, name and publisher are restored if the version cannot become
   *   visible.
   * @throws in that case.
   * @param confirm absent after a restart.
   */
  async #settle(
    { id }: Version,
    before: UpdateState = this.#state,
    confirm?: Confirm,
    localTrial?: VersionSource['trial'],
  ): Promise<void> {
    const { name } = this.#state
    const errorNow = (): Error | undefined => {
      const failure = failureOf(this.#state, id)
      return failure === undefined ? undefined : new Error(`${name} has failed: ${failure}`)
    }

    for (let { pending } = this.#state; pending !== undefined; { pending } = this.#state) {
      // The version never ran, so it does not count as failed. If the cause persists, the next
      // attempt reports it.
      if (pending.isUntried) return this.#withdraw(before)
      if (pending.kind === ROLLBACK) this.#context.report('returning', errorNow())

      // After a restart there is no `confirm` to cancel a wait for disk space, so an inactive
      // version does not wait.
      const mayWait =
        confirm !== undefined ||
        pending.kind === ROLLBACK ||
        isSame(await this.#versions.linked(), pending.version)
      const activate = (): Promise<void> => this.#releaseFolders.activate(this.#state)
      try {
        await (mayWait
          ? this.#retryWhileFull(activate, pending.kind === 'trial' ? confirm : undefined)
          : activate())
      } catch (error) {
        if (pending.kind === ROLLBACK || this.#signal.aborted) throw error
        // Do not withdraw a version that may be running from an earlier attempt. Only a failed
        // trial may roll it back.
        if (pending.attempts > 1 && isSame(await this.#versions.linked(), pending.version)) {
          await this.amend({ pending: { ...pending, attempts: pending.attempts - 1 } })
          throw error
        }
        await this.amend({ pending: { ...pending, kind: ROLLBACK, isUntried: true } })
        await this.#withdraw(before)
        confirm?.()
        throw new UsageError(`${name} cannot become visible: ${(error as Error).message}`)
      }

      const failure = await this.#releaseFolders.followSaves<TrialFailure | string | undefined>(
        this.#state,
        (pending.kind === 'trial' && localTrial) || this.#try.bind(this, pending),
      )
      const state = await this.#withWayBack(afterTrial(this.#state, failure))
      await this.#save({ ...state, pending: state.pending && { ...state.pending, attempts: 1 } })
    }

    // A failure here does not fail the version, and the next update retries the step.
    const retiring = this.#retire(confirm).then(() => true)
    const isRetired = await this.#versions.root.bestEffort.attempt(
      'put aside former data',
      retiring,
    )
    if (!isRetired) this.#signal.throwIfAborted()
    await this.#releaseFolders.tidy(this.#state)
    this.#end(errorNow())
  }

  /** The same files with other dates or facts must not push out the previous version. */
  async #withWayBack(next: UpdateState): Promise<UpdateState> {
    const { current, previous } = this.#state
    const { current: passed } = next
    if (!current || !previous || !passed || isSame(current, passed) || isSame(previous, passed))
      return next
    const isRepeated = await isRepetition(this.#versions, passed, current).catch(() => false)
    return isRepeated ? { ...next, previous } : next
  }

  /** Undoes the switch to a version that was never tried. */
  async #withdraw({ key, name, from }: UpdateState): Promise<void> {
    await this.#retryWhileFull(() => this.#releaseFolders.activate(this.#state))
    await this.amend({ key, name, from, pending: undefined })
    await this.#releaseFolders.removeTempFiles()
  }

  /**
   * Runs the trial and probation of the visible version.
   * @returns why it failed, or undefined if it passed.
   */
  async #try({ kind, attempts }: Pending): Promise<TrialFailure | undefined> {
    const { options, trials } = this.#context
    const { name, from } = this.#state
    const version = visibleIn(this.#state)
    if (trials === undefined || !triesVersions(options) || version === undefined) return undefined
    if (attempts > ATTEMPTS_MAX)
      return { reason: `its trial was interrupted ${ATTEMPTS_MAX} times` }
    if (kind === 'trial') this.#context.report('trying')
    const facts = { id: idOf(version), name, from, folder: options.to }
    const trial = {
      ...facts,
      isReturn: kind === ROLLBACK,
      attempt: attempts,
      ...this.#direction(version),
    }
    const isDeploy = kind === 'trial' && version.release !== undefined
    const before = isDeploy ? await listPrograms(this.#versions.root.disk) : undefined
    const failure =
      (await tryVersion(trials, trial, version.release?.probationMs)) ??
      (before && (await this.#findStale(version, before)))
    if (failure === undefined) return undefined

    const whole = joinFailures(failure)
    return { ...whole, reason: shorten(whole.reason, REASON_LENGTH_MAX) }
  }

  /**
   * A rollback that an earlier release has stored is not marked, so the previous version counts
   * too.
   */
  #direction(version: Version): { readonly isBack?: true } {
    const mark = version.release?.mark
    if (mark === undefined) return {}
    const isBack = mark.startsWith(ROLLBACK_PREFIX) || isSame(this.#state.previous, version)
    return isBack ? { isBack } : {}
  }

  /**
   * Waits for programs of former versions to exit.
   * @returns a failure message if one keeps running.
   */
  async #findStale(version: Version, before: readonly Program[]): Promise<string | undefined> {
    const { bestEffort, to } = this.#versions.root
    for (let seconds = 0; ; seconds++) {
      const stale = await bestEffort.attempt(
        'look for programs of former versions',
        this.#releaseFolders.findStale(version, before),
      )
      if (stale === undefined) return undefined
      if (seconds === EXIT_SECONDS) {
        return `the old version still runs, as process ${stale.pid}: let the trial (--then) end it, and start the program by its path in ${to}. With pm2, use delete and start, because restart keeps the old folder`
      }
      await this.#pause(1_000)
      this.#signal.throwIfAborted()
    }
  }

  #end(error: Error | undefined): void {
    const putAside = this.#releaseFolders.takeReport()
    const state = error === undefined ? 'done' : 'failed'
    this.#context.report(state, error, putAside.length > 0 ? putAside : undefined)
  }

  async #save(given: UpdateState, confirm?: Confirm): Promise<void> {
    const state = withProofs(given)
    await this.#retryWhileFull(() => this.#versions.save(state), confirm)
    this.#state = state
  }

  /** Retries an operation while the disk is full. */
  async #retryWhileFull<Result>(act: () => Promise<Result>, confirm?: Confirm): Promise<Result> {
    for (let isFirst = true; ; isFirst = false) {
      try {
        return await act()
      } catch (error) {
        if (!isDiskFull(error)) throw error
      }
      if (isFirst) this.#context.report('full')
      await this.#pause(FULL_MS)
      confirm?.()
    }
  }

  #pause(ms: number): Promise<void> {
    this.#signal.throwIfAborted()
    return this.#context.pause(ms)
  }
}

/** The top-level names in a manifest. */
function topsOf({ files, folders, links }: Manifest): Set<string> {
  return new Set([...files, ...folders, ...links].map(({ name }) => name.split('/', 1)[0] ?? name))
}
