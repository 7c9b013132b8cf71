// Implements updates(): keeps a folder at the latest version of the offers in a group, and switches
// versions atomically.

import { RecentMap } from '../../../../protocol/base/recent-map.ts'
import {
  groupOfOffer,
  newestOf,
  type OfferValue,
  seriesOf,
} from '../../../../protocol/files/files.ts'
import { placeOf } from '../../../../protocol/files/fleet.ts'
import { packagesKey } from '../../../../protocol/files/machine-status.ts'
import { PROBATION_MS_MAX } from '../../../../protocol/files/releases.ts'
import { installationKey, readInstallation } from '../../../../protocol/updates/facts.ts'
import type { UpdateState } from '../../../../protocol/updates/update-state.ts'
import { type FilesHub, filesOf } from '../../files/hub.ts'
import { checkBytesMax, internalsOfOffer, type Offer } from '../../files/offer.ts'
import { watchOffers } from '../../files/offer-watcher.ts'
import { emitOfferWarning, warnOfOffer } from '../../files/warnings.ts'
import {
  awaitAnswers,
  checkInteger,
  checkNumber,
  checkType,
  copyOptions,
  doubtOf,
  isOn,
  type Lyre,
  onAbort,
  refuseUnknownOptions,
  Scope,
  SerialQueue,
  TimeoutError,
  UsageError,
} from '../../kit.ts'
import { orAbsent, targetAt } from './fs-helpers.ts'
import type { KeptFacts } from './kept-version-facts.ts'
import { readKeptFacts } from './kept-version-facts.ts'
import { UPDATE_OPTIONS, type Update, type UpdateOptions } from './options.ts'
import { checkSealed } from './sealed-network.ts'
import { UpdatesStatus } from './status.ts'
import { Updater } from './updater.ts'
import { rootNameOf, rootNamesIn, VersionStore, type VersionsDisk } from './version-store.ts'

/**
 * The most series that one updates() call follows, because peers can create any number of offers,
 * and each needs an install root.
 */
const SERIES_MAX = 64
const ACCEPTED_MAX = 1_024
/** The longest delay that setTimeout() accepts. */
const TRIAL_MS_MAX = 2 ** 31 - 1

/** The state of updates() from one start of the node until its stop. */
interface Run {
  readonly scope: Scope
  readonly status: UpdatesStatus
  /** The updaters, by the name of their install root. */
  readonly updaters: Map<string, Updater>
  /** The install roots whose stored offer the program's `accept` now rejects, by offer name. */
  readonly dormant: Map<string, { readonly rootName: string; readonly state: UpdateState }>
  /** The names of the offers that the program has accepted. */
  readonly accepted: RecentMap<string, true>
  /**
   * The pending results of `accept`, by offer key. Only the result for the latest version is used.
   */
  readonly choices: Map<string, Promise<unknown>>
  /** Resolves when the previous run has ended, and interrupted trials have been restarted. */
  readonly ready: Promise<void>
}

const announcers = new WeakMap<Updates, () => void>()

/** Reads the option `installation` again, and tells the peers. */
export function announceInstallation(updates: Updates): void {
  announcers.get(updates)?.()
}

/** The updates of one folder. */
export class Updates {
  readonly #scope: Scope
  readonly #tools: VersionsDisk
  readonly #hub: FilesHub
  readonly #group: string
  readonly #options: UpdateOptions
  /** Serializes the runs, so that one begins only when the previous one has unlocked the folder. */
  readonly #jobs = new SerialQueue()
  #run: Run | undefined
  #keptFacts: KeptFacts = {}

  /** Use updates(). */
  constructor(tools: VersionsDisk, lyre: Lyre, group: string, options: UpdateOptions) {
    check(lyre, options)
    this.#scope = Scope.overRestarts(lyre)
    this.#tools = tools
    this.#hub = filesOf(lyre)
    this.#group = group
    const to = tools.store.disk.path.resolve(options.to)
    this.#options = { ...copyOptions(options, UPDATE_OPTIONS), to }
    this.#askForPackages()
    this.#announceInstallation(true)
    announcers.set(this, () => this.#announceInstallation(!this.#scope.isClosed))
    this.#scope.own(() => this.#announceInstallation(false))
    this.#begin()
    this.#scope.on(lyre, 'start', () => this.#begin())
    this.#scope.on(lyre, 'stop', () => this.#end())
    this.#scope.own(() => this.#end())
  }

  /**
   * Resolves when all members of the group have answered, and each version that they offer is
   * installed or has failed. This includes trials that a crash has interrupted. The warning
   * `list-incomplete` names the members that have not answered.
   */
  async settled(): Promise<void> {
    const run = this.#run
    if (run !== undefined) await this.#search(run)
    await run?.ready
    for (;;) {
      const works = [...(run?.updaters.values() ?? [])].flatMap(({ work }) => work ?? [])
      const choices = [...(run?.choices.values() ?? [])]
      if (works.length + choices.length === 0) return
      await Promise.all([...works, Promise.allSettled(choices)])
    }
  }

  /**
   * Stops updating and calling handlers, and resolves when the folder is unlocked. An interrupted
   * trial is repeated by the next call of updates().
   */
  async close(): Promise<void> {
    this.#scope.close()
    await this.#jobs.idle()
  }

  /** Calls close() at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  async #search({ scope }: Run): Promise<void> {
    if (scope.lyre.state === 'stopped') return
    const synced = await awaitAnswers(scope.lyre, this.#group, scope.signal)
    const doubt = synced && doubtOf(synced)
    if (doubt === undefined) return
    const text = `settled() may have missed a version for ${this.#group}, because ${doubt}: call it again later`
    scope.emitWarning('list-incomplete', text)
  }

  #askForPackages(): void {
    const { lyre } = this.#hub
    const { to, packages } = this.#options
    const group = this.#group
    if (!packages) return
    const key = packagesKey(placeOf(`${to} ${packages}`), group)
    lyre.set(key, packages, { group })
    this.#scope.own(() => lyre.set(key, undefined))
  }

  #announceInstallation(isOpen: boolean): void {
    const { lyre } = this.#hub
    const facts = readInstallation(this.#options.installation)
    if (facts === undefined) return
    const key = installationKey(placeOf(`${this.#options.to} ${facts.name}`), this.#group)
    if (isOpen) lyre.set(key, { ...facts, ...this.#keptFacts }, { group: this.#group })
    else lyre.set(key, undefined)
  }

  /** Adds the kept versions to the facts, if this is the installed application. */
  async #announceContent(run: Run, updater: Updater, versions: VersionStore): Promise<void> {
    const { name, current } = updater.state
    const { installation } = this.#options
    if (current === undefined || name !== installation?.name) return

    // Without these facts, peers compare the ids of versions.
    const facts = await readKeptFacts(
      versions,
      updater.state,
      this.#hub.lyre.name,
      installation,
    ).catch(() => ({}))
    if (run.scope.isClosed || updater.state.current?.id !== current.id) return
    this.#keptFacts = facts
    this.#announceInstallation(true)
  }

  #begin(): void {
    if (this.#run !== undefined) return
    const { lyre } = this.#hub
    const scope = Scope.overRestarts(lyre)

    const offers = watchOffers(
      this.#tools.store,
      lyre,
      this.#group,
      (offer) => this.#choose(run, offer),
      (key) => this.#pick(key),
    )
    const handleHolders = (key: string) => {
      for (const updater of run.updaters.values()) updater.handleHolders(key)
    }
    scope.own(offers.close)
    scope.own(lyre.reportVolatile(this.#options.to))
    scope.own(this.#hub.watch(handleHolders))

    const run: Run = {
      scope,
      status: new UpdatesStatus(scope),
      updaters: new Map(),
      dormant: new Map(),
      accepted: new RecentMap(ACCEPTED_MAX),
      choices: new Map(),
      ready: this.#jobs.take(() => this.#resume(run)),
    }
    this.#run = run

    const { rights } = this.#hub.signatures
    if (!rights.hasDevices) return
    const installs = (group: string, name: string): boolean =>
      group === this.#group && (run.accepted.has(name) || updaterNamed(run, name) !== undefined)
    const handleList = (): void => {
      for (const updater of run.updaters.values()) updater.handleList()
    }
    scope.own(this.#hub.addInstaller(installs))
    scope.own(rights.watch(handleList))
  }

  #end(): void {
    if (this.#run === undefined) return
    const { scope, updaters } = this.#run
    this.#run = undefined
    void this.#jobs.take(() => Promise.all([...updaters.values()].map((one) => one.close())))
    scope.close(new TimeoutError('the updates have ended'))
  }

  async #resume(run: Run): Promise<void> {
    const { to } = this.#options
    const states = new Map<string, UpdateState>()
    // Only warn of a read error, because the first offer makes the updater read the versions again.
    const warn = (error: Error): undefined =>
      void warnOfOffer(this.#scope, `cannot read the versions in ${to}: ${error.message}`)

    for (const rootName of (await rootNamesIn(this.#tools.store.disk, to).catch(warn)) ?? []) {
      const state = await new VersionStore(this.#tools, to, rootName).load().catch(warn)
      if (state !== undefined && groupOfOffer(state.key) === this.#group)
        states.set(rootName, state)
    }

    const finding = orAbsent(this.#tools.store.list(to)).then((names = []) =>
      this.#rootNamesBehind(names),
    )
    const shown = (await finding.catch(warn)) ?? []
    for (const [rootName, state] of states) {
      if (run.scope.isClosed) return
      // Skip an install root if another series has taken over its application, because a machine
      // has only one version of each.
      const isLeft =
        !shown.includes(rootName) && shown.some((one) => states.get(one)?.name === state.name)
      if (isLeft && state.pending === undefined) continue

      const { name, from } = state
      const isAccepted = await this.#accepts(run, { name, from }).catch((error: unknown) =>
        warnOfOffer(this.#scope, `${name}: ${error instanceof Error ? error.message : error}`),
      )
      if (run.scope.isClosed) return
      if (isAccepted) this.#add(run, rootName, state).start()
      else run.dormant.set(name, { rootName, state })
    }

    // Report dormant folders only if there is no updater. Otherwise they belong to another fetcher,
    // and their status would go stale.
    if (run.updaters.size === 0) {
      for (const { rootName, state } of run.dormant.values()) run.status.of(rootName, state)
    }
    this.#hub.reconsider()
  }

  /**
   * Picks the version to follow. A staged release with a connected publisher is picked even before
   * this machine's turn, so that the machine can ask for a turn. A stopped release is the last
   * resort, so that a new machine can report why it has no version.
   */
  #pick(key: string): OfferValue | undefined {
    const isLive = ({ source, release }: OfferValue): boolean =>
      source && release?.stage === 'staged'
    const offered = this.#hub.versions(key)
    // Prefer offers with the right `update`, so that a device that may only share cannot hide an
    // update of the same name.
    const isUpdate = (one: OfferValue): boolean => this.#hub.signatures.allows(key, one, 'update')
    const all = offered.filter(isUpdate)
    if (all.length === 0) return newestOf(offered)
    const fallback = this.#hub.own(key) === undefined ? all : []
    const admitted = this.#hub.admitted(key).filter(isUpdate)
    return newestOf([...admitted, ...all.filter(isLive)]) ?? newestOf(fallback)
  }

  async #choose(run: Run, offer: Offer): Promise<void> {
    const { key } = internalsOfOffer(offer)
    const choice = Promise.all([this.#accepts(run, offer), run.ready]).then(
      async ([isAccepted]) => ({
        isAccepted,
        updater: await this.#updaterOf(run, offer, isAccepted),
      }),
    )
    run.choices.set(key, choice)
    try {
      const { isAccepted, updater } = await choice
      if (run.choices.get(key) !== choice) return
      if (isAccepted) this.#handleOffer(run, offer, updater)
      else updater?.refuse(offer)
    } finally {
      if (run.choices.get(key) === choice) run.choices.delete(key)
    }
  }

  /**
   * Finds the updater that owns an offer's folder. An application keeps its folder, and so its
   * data, even if its series changes.
   */
  async #updaterOf(run: Run, offer: Offer, isAccepted: boolean): Promise<Updater | undefined> {
    // Match only by name: the right to update is granted per name, so an offer must never take over
    // another offer's folder.
    if (this.#hub.signatures.isEnforced) return updaterNamed(run, offer.name)
    const { version, manifest } = internalsOfOffer(offer)
    const mayTakeOver =
      isAccepted && (isOn(this.#options.overwrite) || version.release !== undefined)
    if (!mayTakeOver || run.updaters.size === 0 || followerOf(run, offer))
      return followerOf(run, offer)
    // Ignore a failure here, because the updater of the series reports why the manifest is
    // unavailable.
    const { files = [] } = (await manifest(run.scope.signal).catch(() => undefined)) ?? {}
    const rootNames = await this.#rootNamesBehind([
      ...new Set(files.map(({ name }) => name.split('/', 1)[0] ?? name)),
    ])
    return rootNames.map((rootName) => run.updaters.get(rootName)).find(Boolean)
  }

  /** The names of the install roots that these symlinks in `to` point into. */
  async #rootNamesBehind(names: readonly string[]): Promise<string[]> {
    const { disk, join } = this.#tools.store
    const rootNames = []
    for (const name of names) {
      const [rootName] = (await targetAt(disk, join(this.#options.to, name)))?.split('/', 1) ?? []
      if (rootName) rootNames.push(rootName)
    }
    return rootNames
  }

  /**
   * Calls the program's `accept`. Resolves to false when the run ends, so that close() does not
   * wait for the program.
   */
  async #accepts({ scope }: Run, offer: Pick<Offer, 'name' | 'from'>): Promise<boolean> {
    const { accept } = this.#options
    if (accept === undefined) return true
    const given = accept(offer)
    const answer = await new Promise((resolve, reject) => {
      const forget = onAbort(scope.signal, () => resolve(false))
      Promise.resolve(given).then(resolve, reject).finally(forget)
    })
    if (answer === undefined) {
      const text = `${offer.name} is not taken, because accept returned undefined: return true or false`
      warnOfOffer(this.#scope, text)
    }
    return Boolean(answer)
  }

  #handleOffer(run: Run, offer: Offer, owner: Updater | undefined): void {
    if (run.scope.isClosed) return
    const { id, name, from } = offer
    const { key, version } = internalsOfOffer(offer)
    const { signatures } = this.#hub
    const { isEnforced } = signatures
    const refuse = (text: string): void =>
      this.#report({
        state: 'failed',
        id,
        name,
        from,
        has: undefined,
        offer,
        error: new UsageError(text),
      })

    if (signatures.rights.hasDevices && !run.accepted.has(name)) {
      run.accepted.set(name, true)
      run.scope.defer(() => this.#hub.reconsider())
    }

    const refusal = signatures.refusal(key, version, 'update')
    if (refusal !== undefined) {
      refuse(refusal)
      return
    }

    const sameName = run.dormant.get(name)
    // Reuse the install root of a locally installed version, which is dormant only because it has
    // no publisher to accept.
    const dormant = isEnforced || sameName?.state.current?.isLocal ? sameName : undefined
    const { rootName, state } = dormant ?? {
      rootName: rootNameOf(seriesOf(key)),
      state: { key, name, from, failed: [] },
    }

    // Look for an updater again, because another offer may have created one meanwhile.
    const known =
      owner ??
      (isEnforced
        ? updaterNamed(run, name)
        : (followerOf(run, offer) ?? run.updaters.get(rootName)))
    if (known !== undefined) known.start(offer)
    else if (run.updaters.has(rootName))
      refuse(
        `${name} is refused, because another offer has its folder ${rootName}: give it another name`,
      )
    else if (run.updaters.size < SERIES_MAX) this.#add(run, rootName, state).start(offer)
    else
      refuse(
        `${name} is refused, because a folder takes the updates of ${SERIES_MAX} offers: choose offers by their name`,
      )
  }

  #add(run: Run, rootName: string, state: UpdateState): Updater {
    const options = this.#options
    const { store } = this.#tools
    const versions = new VersionStore(this.#tools, options.to, rootName)
    const context = {
      hub: this.#hub,
      options,
      scope: run.scope,
      store,
      hasCheck: options.check !== undefined,
      hasTrial: options.trial !== undefined,
      path: store.join(options.to, rootName),
      status: run.status.of(rootName, state),
      report: (update: Update): void => {
        this.#report(update)
        if (update.state === 'done' || update.state === 'failed')
          void this.#announceContent(run, updater, versions)
      },
    }
    const updater = new Updater(context, versions, state)
    run.updaters.set(rootName, updater)
    void this.#announceContent(run, updater, versions)
    return updater
  }

  #report(update: Update): void {
    if (update.state === 'done' || update.state === 'failed')
      this.#announceInstallation(!this.#scope.isClosed)
    const onUpdate = this.#scope.isClosed ? undefined : this.#options.onUpdate
    try {
      if (onUpdate !== undefined) onUpdate(update)
      else if (update.state === 'failed') emitOfferWarning(this.#scope, `${update.error?.message}`)
    } catch (error) {
      // Rethrow outside this call, so that the error is uncaught, as with other handlers, and the
      // update goes on.
      this.#hub.lyre.clock.defer(() => {
        throw error
      })
    }
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Updates'
  }
}

function updaterNamed({ updaters }: Run, name: string): Updater | undefined {
  return [...updaters.values()].find(({ state }) => state.name === name)
}

/**
 * The updater that follows an offer's series. For a deployed or locally installed application, a
 * matching name is enough.
 */
function followerOf({ updaters }: Run, offer: Offer): Updater | undefined {
  const { key, version } = internalsOfOffer(offer)
  const hasSameName = ({ state }: Updater): boolean =>
    state.name === offer.name &&
    (version.release ?? state.current?.release ?? state.current?.isLocal) !== undefined
  const all = [...updaters.values()]
  return all.find(({ state }) => state.key === key) ?? all.find(hasSameName)
}

function check(lyre: Lyre, options: UpdateOptions | undefined): void {
  refuseUnknownOptions('updates()', options ?? {}, UPDATE_OPTIONS)
  const { to, trialMs = 1, probationMs = 0 } = options ?? {}
  if (typeof to !== 'string' || to === '') {
    throw new UsageError('updates() needs the option to, a folder')
  }
  for (const name of ['trial', 'check', 'accept', 'onUpdate', 'onProgress'] as const) {
    checkType(name, options?.[name], 'function')
  }
  checkBytesMax(options?.bytesMax)
  if (!Array.isArray(options?.packages)) checkType('packages', options?.packages, 'boolean')
  if (options?.installation !== undefined && !readInstallation(options.installation)) {
    throw new UsageError('installation needs the name of the application')
  }
  checkType('sharePackages', options?.sharePackages, 'boolean')
  checkInteger('programGid', options?.programGid ?? 0, { min: 0, max: 2 ** 32 - 2 })
  checkNumber('trialMs', trialMs, { min: 1, max: TRIAL_MS_MAX })
  checkNumber('probationMs', probationMs, { min: 0, max: PROBATION_MS_MAX })
  checkSealed(lyre, options as UpdateOptions)
}
