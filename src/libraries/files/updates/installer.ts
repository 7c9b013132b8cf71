// Takes one version through fetch, switch and trial, and owns the stored state. The updater chooses the version.

import type { Manifest } from '../../../../protocol/files/files.ts'
import { isOn, pause, type Scope, UsageError } from '../../kit.ts'
import { internalsOf, type Offer } from '../offer.ts'
import { nameOf } from './home.ts'
import type { Update, UpdateOptions } from './options.ts'
import {
  afterTrial,
  FOUND,
  failureOf,
  idOf,
  type Pending,
  type UpdateState,
  type Version,
  versionOf,
  visibleIn,
} from './state.ts'
import { type Arrival, Trees } from './trees.ts'
import { triesVersions, tryVersion } from './trial.ts'
import { isDiskFull, isSame, type Versions } from './versions.ts'

/** A version that takes the machine down each time has to fail, too. */
const ATTEMPTS_MAX = 10
const FULL_MS = 5_000
const REASON_LENGTH_MAX = 300

/** What an installer needs from its updater. */
export interface InstallerContext {
  /** `to` is absolute. */
  readonly options: UpdateOptions
  /** Its closing ends all work. */
  readonly scope: Scope
  /** A step of the version that is being installed. */
  report(state: Update['state'], error?: Error, putAside?: Update['putAside']): void
}

/** The versions of one series in one folder. Only one of its methods runs at a time. */
export class Installer {
  readonly #context: InstallerContext
  readonly #versions: Versions
  readonly #trees: Trees
  readonly #signal: AbortSignal
  #state: UpdateState

  constructor(context: InstallerContext, versions: Versions, state: UpdateState) {
    this.#context = context
    this.#versions = versions
    this.#trees = new Trees(versions, (ms) => this.#pause(ms))
    this.#signal = context.scope.signal
    this.#state = state
  }

  get state(): UpdateState {
    return this.#state
  }

  /** Locks the folder, and reads its state. Call it before each other method. */
  async open(): Promise<void> {
    const versions = this.#versions
    await this.#insist(() => versions.lock())
    // Another program may have had the lock, and a write may have failed after it took effect.
    const stored = await versions.load()
    const { key, name, from } = this.#state
    this.#state = stored ?? { key, name, from, current: await versions.linked(), failed: [] }
  }

  /** Stores other facts about the versions that are here. */
  amend(change: Partial<UpdateState>): Promise<void> {
    return this.#save({ ...this.#state, ...change })
  }

  /** Finishes a switch that was interrupted. */
  async resume(pending: Pending): Promise<void> {
    await this.amend({ pending: { ...pending, attempts: pending.attempts + 1 } })
    await this.#settle(pending.version)
  }

  /** The version is here already. The fetch checks its originals, and lets this node serve it. */
  async keep(offer: Offer): Promise<void> {
    const { key } = internalsOf(offer)
    const trees = this.#trees
    const version = versionOf(internalsOf(offer).version)
    const manifest = await this.#manifestOf(offer, version)
    this.#refuse(await this.#versions.inTheWay(topsOf(manifest)))
    await this.#fetch(offer, version, manifest, [])
    const arrival = { version, manifest, key, found: [], overwrite: false }
    const { current, data = [] } = this.#state
    if (!(await trees.has(version))) {
      await this.#insist(() => trees.build({ ...this.#state, current: undefined }, arrival))
    }
    const { release } = version
    if (release && (!current?.release || release.data.some((path) => !data.includes(path)))) {
      await this.amend({ data: (await trees.plan(this.#state, arrival)).data.paths })
    }
    if (version.at > (current?.at ?? 0)) {
      await this.amend({ key, name: offer.name, from: offer.from, current: version })
    }
    await this.#insist(() => trees.show(this.#state))
    this.#end(undefined)
  }

  /** @param confirm called before the switch. It throws if the version is no longer wanted. */
  async replace(offer: Offer, confirm: () => void): Promise<void> {
    const { key } = internalsOf(offer)
    const version = versionOf(internalsOf(offer).version)
    const versions = this.#versions
    const overwrite = isOn(this.#context.options.overwrite)
    const before = this.#state
    const { current } = before
    if (isSame(current, version)) return await this.keep(offer)
    const manifest = await this.#manifestOf(offer, version)
    await this.#trees.tidy(before, version)
    await this.#insist(() => versions.checkLinks())
    const strangers = await versions.inTheWay(topsOf(manifest))
    const found = strangers.map(({ name }) => name)
    // Before the first update, each entry is judged as it would be without versions.
    const isFirst = current === undefined || current.id === FOUND.id
    const isJudged = isFirst && strangers.every(({ isLink }) => !isLink)
    if (!isJudged && !overwrite) this.#refuse(strangers)
    await this.#fetch(offer, version, manifest, found)
    this.#refuse(
      (await versions.inTheWay(topsOf(manifest))).filter(({ name }) => !found.includes(name)),
    )
    const arrival: Arrival = { version, manifest, key, found, overwrite }
    const { data, moved } = await this.#insist(() => {
      confirm()
      return this.#trees.build(before, arrival)
    })
    confirm()
    const leftOut = [...manifest.leftOut.map(({ name }) => name), ...moved]
    await this.#save({
      ...this.#state,
      ...{ key, name: offer.name, from: offer.from },
      current: current ?? (found.length > 0 ? FOUND : undefined),
      data: data.paths.length > 0 ? data.paths : undefined,
      pending: { kind: 'trial', version, attempts: 1, leftOut },
    })
    await this.#settle(version, before)
  }

  /** No peer is asked for the manifest of a version that is here. */
  async #manifestOf(offer: Offer, version: Version): Promise<Manifest> {
    const stored = await this.#versions.manifestOf(version)
    if (stored !== undefined) internalsOf(offer).setManifest(stored)
    return await internalsOf(offer).manifest(this.#signal)
  }

  /** Completes the originals of a version. @param found the names in `to` that were there before. */
  async #fetch(
    offer: Offer,
    version: Version,
    manifest: Manifest,
    found: readonly string[],
  ): Promise<void> {
    const [{ options }, signal] = [this.#context, this.#signal]
    const { bytesMax, onProgress } = options
    const { home, originals } = this.#versions
    const { current } = this.#state
    const isOther = current !== undefined && !isSame(current, version)
    const like = isOther && (await originals.has(current)) ? originals.folderOf(current) : undefined
    // Trees of an earlier Lyre and folders of plain fetches have no originals.
    const trees = (await this.#trees.has(version)) ? [home.at(nameOf(version))] : []
    if (isOther && like === undefined) trees.push(home.at(nameOf(current)))
    if (found.length > 0 && like === undefined) trees.push(home.to)
    await this.#insist(() => originals.begin(version, manifest, trees))
    await internalsOf(offer).fetch({
      ...{ to: originals.folderOf(version), like, series: home.mark, signal, bytesMax },
      overwrite: true,
      onProgress: (progress) => signal.aborted || onProgress?.(progress, offer),
    })
    const encoded = await internalsOf(offer).encodedManifest(signal)
    await this.#insist(() => originals.saveManifest(version, encoded))
  }

  #refuse([first]: readonly { readonly name: string }[]): void {
    if (first === undefined) return
    throw new UsageError(
      `${first.name} in ${this.#context.options.to} is not from this offer: choose one publisher (--from), move it away, or set overwrite (--overwrite)`,
    )
  }

  /**
   * Shows and tries versions until no switch is pending.
   * @param before has the names that count again if the version cannot become visible. @throws in that case.
   */
  async #settle({ id }: Version, before: UpdateState = this.#state): Promise<void> {
    const { name } = this.#state
    const errorNow = (): Error | undefined => {
      const failure = failureOf(this.#state, id)
      return failure === undefined ? undefined : new Error(`${name} has failed: ${failure}`)
    }
    for (let { pending } = this.#state; pending !== undefined; { pending } = this.#state) {
      if (pending.isUntried) await this.#withdraw(before, new Error('its switch was interrupted'))
      if (pending.kind === 'return') this.#context.report('returning', errorNow())
      try {
        await this.#insist(() => this.#trees.show(this.#state))
      } catch (error) {
        if (pending.kind === 'return' || this.#signal.aborted) throw error
        // After an earlier attempt the version may be running, so only a trial can take it away.
        if (pending.attempts > 1 && isSame(await this.#versions.linked(), pending.version)) {
          await this.amend({ pending: { ...pending, attempts: pending.attempts - 1 } })
          throw error
        }
        await this.amend({ pending: { ...pending, kind: 'return', isUntried: true } })
        await this.#withdraw(before, error as Error)
      }
      const state = afterTrial(this.#state, await this.#try(pending))
      await this.#save({ ...state, pending: state.pending && { ...state.pending, attempts: 1 } })
    }
    await this.#trees.tidy(this.#state)
    this.#end(errorNow())
  }

  /** Takes back the switch to a version that was never tried. */
  async #withdraw({ key, name, from }: UpdateState, cause: Error): Promise<never> {
    const message = `${this.#state.name} cannot become visible: ${cause.message}`
    await this.#insist(() => this.#trees.show(this.#state))
    await this.amend({ key, name, from, pending: undefined })
    throw new UsageError(message)
  }

  /** @returns why the visible version fails, if it does. */
  async #try({ kind, attempts }: Pending): Promise<string | undefined> {
    const { options } = this.#context
    const { name, from } = this.#state
    const version = visibleIn(this.#state)
    if (!triesVersions(options) || version === undefined) return undefined
    if (attempts > ATTEMPTS_MAX) return `its trial was interrupted ${ATTEMPTS_MAX} times`
    if (kind === 'trial') this.#context.report('trying')
    const facts = { id: idOf(version), name, from, folder: options.to }
    const trial = { ...facts, isReturn: kind === 'return', attempt: attempts }
    const failure = await tryVersion(this.#context, trial, version.release?.probationMs)
    return failure?.slice(0, REASON_LENGTH_MAX)
  }

  #end(error: Error | undefined): void {
    const putAside = this.#trees.takeReport()
    const state = error === undefined ? 'done' : 'failed'
    this.#context.report(state, error, putAside.length > 0 ? putAside : undefined)
  }

  async #save(state: UpdateState): Promise<void> {
    await this.#insist(() => this.#versions.save(state))
    this.#state = state
  }

  /** Repeats an act until the disk has room for it. */
  async #insist<Result>(act: () => Promise<Result>): Promise<Result> {
    for (let isFirst = true; ; isFirst = false) {
      try {
        return await act()
      } catch (error) {
        if (!isDiskFull(error)) throw error
      }
      if (isFirst) this.#context.report('full')
      await this.#pause(FULL_MS)
    }
  }

  /** Ends early if the signal is aborted meanwhile. */
  #pause(ms: number): Promise<void> {
    this.#signal.throwIfAborted()
    return pause(this.#context.scope.lyre.clock, ms, this.#signal)
  }
}

/** The names at the top of a version. */
function topsOf({ files, folders, links }: Manifest): Set<string> {
  return new Set([...files, ...folders, ...links].map(({ name }) => name.split('/', 1)[0] ?? name))
}
