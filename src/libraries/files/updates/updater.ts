// Takes the versions of one offer through fetch, switch and trial, one after the other.

import { UNFINISHED } from '../../../../protocol/files/changes.ts'
import type { OfferId } from '../../../../protocol/files/files.ts'
import {
  type Alarm,
  codeOf,
  isOn,
  onAbort,
  pause,
  type Scope,
  TimeoutError,
  UsageError,
} from '../../kit.ts'
import { IncompleteFetchError, OfferEndedError } from '../errors.ts'
import { fleetOf } from '../fleet.ts'
import type { FilesHub } from '../hub.ts'
import { internalsOf, type Offer } from '../offer.ts'
import { explain } from '../problems.ts'
import { listOf } from '../title.ts'
import type { Update, UpdateOptions } from './options.ts'
import {
  afterTrial,
  FOUND,
  failureOf,
  type Pending,
  type UpdateState,
  type Version,
  visibleIn,
} from './state.ts'
import { isDiskFull, isSame, type Versions } from './versions.ts'

const TRIAL_MS = 60_000
/** A version that takes the machine down each time has to fail, too. */
const ATTEMPTS_MAX = 10
const FULL_MS = 5_000
const WAIT_MS = 500
/** The pause after an error doubles each time. */
const RETRY_MS = [30_000, 3_600_000] as const
const REASON_LENGTH_MAX = 300
/** Waiting does not help if a file belongs to another user, or is a mount point. */
const REFUSALS: readonly unknown[] = ['EACCES', 'EPERM', 'EBUSY', 'EXDEV', 'ENOTEMPTY']

/** The version that the events are about. */
type Subject = Pick<Update, 'id' | 'name' | 'from' | 'offer'>

/** What all updaters of one call of updates() share. */
export interface UpdaterContext {
  readonly hub: FilesHub
  /** `to` is absolute. */
  readonly options: UpdateOptions
  /** Its closing ends all work. */
  readonly scope: Scope
  report(update: Update): void
}

/** The updates of one series in one folder. */
export class Updater {
  readonly #context: UpdaterContext
  readonly #versions: Versions
  readonly #signal: AbortSignal
  readonly #retry: Alarm
  #state: UpdateState
  #subject: Subject
  /** The latest offer, until it is done or has failed its trial. */
  #wanted: Offer | undefined
  /** Whether that is older than the current version, and its publisher is not here to confirm it. */
  #isDoubted = false
  #isDue = false
  #work: Promise<void> | undefined
  #retryMs: number = RETRY_MS[0]

  constructor(context: UpdaterContext, versions: Versions, state: UpdateState) {
    this.#context = context
    this.#versions = versions
    this.#signal = context.scope.signal
    this.#retry = context.scope.alarm(() => this.start())
    this.#state = state
    const { name, from, pending } = state
    this.#subject = { id: pending?.version.id ?? '', name, from, offer: undefined }
  }

  /** What it is doing, if anything. It never rejects. */
  get work(): Promise<void> | undefined {
    return this.#work
  }

  /** Finishes a pending switch, and then turns to the offer. */
  start(offer: Offer | undefined = this.#wanted): void {
    this.#wanted = offer
    this.#isDoubted = false
    this.#isDue = true
    this.#retry.clear()
    this.#work ??= this.#run()
  }

  /** The holders of an offer have changed. */
  handleHolders(): void {
    if (this.#isDoubted && this.#wanted !== undefined && this.#hasPublisher(this.#wanted)) {
      this.start()
    }
  }

  /** Call it after the scope has closed. */
  async close(): Promise<void> {
    await this.#work
    this.#versions.unlock()
    // A node is not told about a version that it serves, and the next updater has to finish this one.
    this.#wanted?.close()
  }

  async #run(): Promise<void> {
    const { scope, options } = this.#context
    // Events may call start(), which has to see that this runs.
    await undefined
    while (this.#isDue && !scope.isClosed) {
      this.#isDue = false
      try {
        await this.#step()
        this.#retryMs = RETRY_MS[0]
      } catch (error) {
        if (scope.isClosed || error instanceof TimeoutError) break
        if (error instanceof OfferEndedError) this.#report('outdated', error)
        else {
          const cause = explain(error, { name: this.#subject.name, to: options.to })
          this.#report('failed', cause instanceof Error ? cause : new Error(String(cause)))
          if (this.#isDue) continue
          this.#retry.within(this.#retryMs)
          this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS[1])
        }
      }
    }
    this.#work = undefined
  }

  async #step(): Promise<void> {
    const offer = this.#wanted
    const versions = this.#versions
    if (offer !== undefined) this.#subject = subjectOf(offer)
    await this.#insist(() => versions.lock())
    // Another program may have had the lock, and a write may have failed after it took effect.
    const stored = await versions.load()
    const { key, name, from } = this.#state
    this.#state = stored ?? { key, name, from, current: await versions.linked(), failed: [] }
    const { pending } = this.#state
    if (pending !== undefined) {
      const { id } = pending.version
      this.#subject = { id, name, from, offer: undefined }
      await this.#save({ ...this.#state, pending: { ...pending, attempts: pending.attempts + 1 } })
      await this.#settle()
    }
    if (offer === undefined || offer !== this.#wanted) return
    this.#subject = subjectOf(offer)
    await this.#install(offer)
    if (offer === this.#wanted && !this.#isDoubted) this.#wanted = undefined
  }

  async #install(offer: Offer): Promise<void> {
    const { id, plain, at } = internalsOf(offer).version
    const version = { id, plainId: plain?.id, at }
    const { current } = this.#state
    const failure = failureOf(this.#state, id)
    if (failure !== undefined) {
      const advice = 'It is not tried again: publish a changed version'
      this.#report('failed', new Error(`${offer.name} has failed before: ${failure}. ${advice}`))
    } else if (isSame(current, version)) await this.#keep(offer, version)
    // A peer that was switched off may come back with an old version.
    else if (id === current?.plainId || (at < (current?.at ?? 0) && !this.#hasPublisher(offer))) {
      this.#isDoubted = offer === this.#wanted && id !== current?.plainId
      this.#report('outdated')
    } else await this.#replace(offer, version)
  }

  /** The version is here already. The fetch checks it, and lets this node serve it. */
  async #keep(offer: Offer, version: Version): Promise<void> {
    const { names } = await this.#begin(offer)
    this.#refuse(await this.#versions.inTheWay(names))
    await this.#fetch(offer, version, undefined)
    const { current } = this.#state
    if (version.at > (current?.at ?? 0)) await this.#save({ ...this.#state, current: version })
    await this.#insist(() => this.#versions.show(this.#state))
    this.#report('done')
  }

  async #replace(offer: Offer, version: Version): Promise<void> {
    const versions = this.#versions
    const { to, overwrite } = this.#context.options
    const { current, previous } = this.#state
    const { names, leftOut } = await this.#begin(offer)
    await this.#waitUntilWhole(offer)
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
    const { key } = internalsOf(offer)
    await this.#save({
      ...this.#state,
      ...{ key, name: offer.name, from: offer.from },
      current: current ?? (found.length > 0 ? FOUND : undefined),
      pending: { kind: 'trial', version, attempts: 1, leftOut },
    })
    await this.#settle()
  }

  /** @returns the names at the top of the offer, and those that it leaves out. */
  async #begin(offer: Offer): Promise<{ names: Set<string>; leftOut: string[] }> {
    this.#report('fetching')
    const { files, folders, links, leftOut } = await internalsOf(offer).manifest(this.#signal)
    const entries = [...files, ...folders, ...links]
    return {
      names: new Set(entries.map(({ name }) => name.split('/', 1)[0] ?? name)),
      leftOut: leftOut.map(({ name }) => name),
    }
  }

  /** @throws OfferEndedError if another version comes meanwhile; the reason of the signal. */
  async #waitUntilWhole(offer: Offer): Promise<void> {
    const lack = this.#lackOf(offer)
    if (lack === undefined) return
    this.#report('waiting', new Error(lack))
    do {
      await this.#pause(WAIT_MS)
      this.#signal.throwIfAborted()
      if (offer !== this.#wanted) {
        throw new OfferEndedError(`there is a newer version of ${offer.name}`)
      }
    } while (this.#lackOf(offer) !== undefined)
    this.#report('fetching')
  }

  /** Why an offer may be only a part of a version, if it may. */
  #lackOf(offer: Offer): string | undefined {
    const unfinished = offer.leftOut.filter(({ reason }) => reason === UNFINISHED)
    if (unfinished.length > 0) {
      return `${offer.name} waits for ${listOf(unfinished)}: if that is no part of it, exclude it at the publisher (--exclude)`
    }
    const { current } = this.#state
    // Peers cannot pass on less than a publisher with an earlier Lyre offers.
    const hasPlain = current !== undefined && idOf(current) !== undefined && !current.plainId
    const isWhole = hasPlain || internalsOf(offer).version.plain !== undefined
    if (isWhole || this.#hasPublisher(offer)) return undefined
    return `${offer.name} waits for its publisher, because the peers have it without links and permissions: start it, or update Lyre on them`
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
  async #settle(): Promise<void> {
    const versions = this.#versions
    const { id, name, offer } = this.#subject
    const errorNow = () => {
      const failure = failureOf(this.#state, id)
      return failure === undefined ? undefined : new Error(`${name} has failed: ${failure}`)
    }
    for (let { pending } = this.#state; pending !== undefined; { pending } = this.#state) {
      if (pending.kind === 'return') {
        offer?.close()
        this.#report('returning', errorNow())
      }
      const state = afterTrial(this.#state, await this.#showAndTry(pending))
      await this.#save({ ...state, pending: state.pending && { ...state.pending, attempts: 1 } })
    }
    const { current, previous } = this.#state
    // The next update tries again, and reports the error.
    await versions.keepOnly([current, previous]).catch(() => undefined)
    const error = errorNow()
    this.#report(error === undefined ? 'done' : 'failed', error)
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
    if (pending.kind === 'trial') this.#report('trying')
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
      if (isFirst) this.#report('full')
      await this.#pause(FULL_MS)
    }
  }

  /** Ends early if the signal is aborted meanwhile. */
  #pause(ms: number): Promise<void> {
    this.#signal.throwIfAborted()
    return pause(this.#context.hub.lyre.clock, ms, this.#signal)
  }

  #hasPublisher(offer: Offer): boolean {
    return this.#context.hub.hasPublisher(internalsOf(offer).key, offer.id)
  }

  /** Tells the program and the publisher. */
  #report(state: Update['state'], error?: Error): void {
    const { hub, options, report } = this.#context
    const { key, current, pending } = this.#state
    const { id } = this.#subject
    const has = current && idOf(current)
    if (state !== 'outdated') {
      const isEnd = state === 'done' || state === 'failed'
      fleetOf(hub.lyre).say(key, {
        ...{ state: isEnd ? state : pending ? 'trying' : 'fetching', id, has },
        to: options.to,
        isFinal: failureOf(this.#state, id) !== undefined,
        reason: error?.message,
        entries: error instanceof IncompleteFetchError ? error.entries : undefined,
      })
    }
    report({ ...this.#subject, state, has, error })
  }
}

function subjectOf(offer: Offer): Subject {
  return { id: offer.id, name: offer.name, from: offer.from, offer }
}

/** Only a version that came with an offer has a whole id. */
function idOf({ id }: Version): OfferId | undefined {
  return id.length === 64 ? id : undefined
}
