// Takes one version through fetch, switch and trial, and owns the stored state. The updater chooses the version.

import { codeOf, isOn, onAbort, pause, type Scope, TimeoutError, UsageError } from '../../kit.ts'
import { internalsOf, type Offer } from '../offer.ts'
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
import { isDiskFull, isSame, type Versions } from './versions.ts'

const TRIAL_MS = 60_000
/** A version that takes the machine down each time has to fail, too. */
const ATTEMPTS_MAX = 10
const FULL_MS = 5_000
const REASON_LENGTH_MAX = 300
/** Waiting does not help if a file belongs to another user, or is a mount point. */
const REFUSALS: readonly unknown[] = ['EACCES', 'EPERM', 'EBUSY', 'EXDEV', 'ENOTEMPTY']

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
  readonly #signal: AbortSignal
  #state: UpdateState

  constructor(context: InstallerContext, versions: Versions, state: UpdateState) {
    this.#context = context
    this.#versions = versions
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

  /** The version is here already. The fetch checks it, and lets this node serve it. */
  async keep(offer: Offer): Promise<void> {
    const version = versionOf(internalsOf(offer).version)
    const { names } = await this.#begin(offer)
    this.#refuse(await this.#versions.inTheWay(names))
    await this.#fetch(offer, version, undefined)
    const { key } = internalsOf(offer)
    if (version.at > (this.#state.current?.at ?? 0)) {
      await this.amend({ key, name: offer.name, from: offer.from, current: version })
    }
    await this.#insist(() => this.#versions.show(this.#state))
    this.#context.report('done')
  }

  /** @param confirm called before the switch. It throws if the version is no longer wanted. */
  async replace(offer: Offer, confirm: () => void): Promise<void> {
    const version = versionOf(internalsOf(offer).version)
    const versions = this.#versions
    const { to, overwrite } = this.#context.options
    const { current, previous } = this.#state
    const { names, leftOut } = await this.#begin(offer)
    // A file that cannot move stays where it is.
    await versions.collectPrevious(this.#state).catch(() => undefined)
    await versions.keepOnly([current, previous, version])
    await this.#insist(() => versions.checkLinks())
    const found = await versions.inTheWay(names)
    // Before the first update, the fetch judges what is there, as it would without versions.
    const isJudged = current === undefined && found.every(({ isLink }) => !isLink)
    if (!isJudged && !isOn(overwrite)) this.#refuse(found)
    await versions.revive(version)
    const like = current === undefined ? (isJudged ? to : undefined) : versions.folderOf(current)
    await this.#fetch(offer, version, like)
    const known = new Set(found.map(({ name }) => name))
    this.#refuse((await versions.inTheWay(names)).filter(({ name }) => !known.has(name)))
    confirm()
    const { key } = internalsOf(offer)
    await this.#save({
      ...this.#state,
      ...{ key, name: offer.name, from: offer.from },
      current: current ?? (found.length > 0 ? FOUND : undefined),
      pending: { kind: 'trial', version, attempts: 1, leftOut },
    })
    await this.#settle(version)
  }

  /** @returns the names at the top of the offer, and those that it leaves out. */
  async #begin(offer: Offer): Promise<{ names: Set<string>; leftOut: string[] }> {
    const { files, folders, links, leftOut } = await internalsOf(offer).manifest(this.#signal)
    const entries = [...files, ...folders, ...links]
    return {
      names: new Set(entries.map(({ name }) => name.split('/', 1)[0] ?? name)),
      leftOut: leftOut.map(({ name }) => name),
    }
  }

  async #fetch(offer: Offer, version: Version, like: string | undefined): Promise<void> {
    const [{ options }, signal] = [this.#context, this.#signal]
    const { overwrite, bytesMax, onProgress } = options
    await internalsOf(offer).fetch({
      ...{ to: this.#versions.folderOf(version), like, signal, overwrite, bytesMax },
      onProgress: (progress) => signal.aborted || onProgress?.(progress, offer),
    })
  }

  #refuse([first]: readonly { readonly name: string }[]): void {
    if (first === undefined) return
    throw new UsageError(
      `${first.name} in ${this.#context.options.to} is not from this offer: choose one publisher (--from), move it away, or set overwrite (--overwrite)`,
    )
  }

  /** Shows and tries versions until no switch is pending. */
  async #settle({ id }: Version): Promise<void> {
    const versions = this.#versions
    const { name } = this.#state
    const errorNow = () => {
      const failure = failureOf(this.#state, id)
      return failure === undefined ? undefined : new Error(`${name} has failed: ${failure}`)
    }
    for (let { pending } = this.#state; pending !== undefined; { pending } = this.#state) {
      if (pending.kind === 'return') this.#context.report('returning', errorNow())
      const state = afterTrial(this.#state, await this.#showAndTry(pending))
      await this.#save({ ...state, pending: state.pending && { ...state.pending, attempts: 1 } })
    }
    const { current, previous } = this.#state
    // The next update tries again, and reports the error.
    await versions.keepOnly([current, previous]).catch(() => undefined)
    const error = errorNow()
    this.#context.report(error === undefined ? 'done' : 'failed', error)
  }

  /** @returns why the visible version fails, if it does. */
  async #showAndTry(pending: Pending): Promise<string | undefined> {
    const state = this.#state
    const version = visibleIn(state)
    try {
      await this.#insist(() => this.#versions.show(state))
    } catch (error) {
      if (!REFUSALS.includes(codeOf(error))) throw error
      if (pending.kind === 'trial') return `it cannot become visible: ${(error as Error).message}`
      // A file that the failed version has written must not keep the previous one from starting.
      if (version === undefined || !isSame(await this.#versions.linked(), version)) throw error
    }
    if (this.#context.options.trial === undefined || version === undefined) return undefined
    if (pending.attempts > ATTEMPTS_MAX) return `its trial was interrupted ${ATTEMPTS_MAX} times`
    if (pending.kind === 'trial') this.#context.report('trying')
    const failure = await this.#try(version, pending)
    // The version has passed, whatever happens here. A file that cannot move stays where it is.
    if (failure === undefined) await this.#versions.collect(state).catch(() => undefined)
    return failure?.slice(0, REASON_LENGTH_MAX)
  }

  /** @throws the reason of the signal, because an interrupted trial has not failed. */
  async #try(version: Version, { kind, attempts }: Pending): Promise<string | undefined> {
    const { scope, options } = this.#context
    const { trial, trialMs = TRIAL_MS, to: folder } = options
    const { name, from } = this.#state
    const { signal } = scope
    signal.throwIfAborted()
    // A scope would also abort the signal of a trial that has passed, and so end a program that was started with it.
    const ending = new AbortController()
    const forget = onAbort(signal, () => ending.abort(signal.reason))
    const cancel = scope.after(trialMs, () =>
      ending.abort(new TimeoutError(`its trial took longer than ${trialMs / 1_000} s`)),
    )
    const facts = { id: idOf(version), name, from, folder, isReturn: kind === 'return' }
    try {
      const result = await new Promise((resolve, reject) => {
        ending.signal.addEventListener('abort', () => reject(ending.signal.reason))
        const running = trial?.({ ...facts, attempt: attempts, signal: ending.signal })
        Promise.resolve(running).then(resolve, reject)
      })
      return result === false ? 'its trial returned false' : undefined
    } catch (error) {
      signal.throwIfAborted()
      return error instanceof Error ? error.message : String(error)
    } finally {
      cancel()
      forget()
    }
  }

  async #save(state: UpdateState): Promise<void> {
    await this.#insist(() => this.#versions.save(state))
    this.#state = state
  }

  /** Repeats an act until the disk has room for it. */
  async #insist(act: () => Promise<void>): Promise<void> {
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
