// Takes the versions of one offer through fetch, switch and trial, one after the other.

import { UNFINISHED } from '../../../../protocol/files/changes.ts'
import { type Alarm, pause, type Scope, TimeoutError } from '../../kit.ts'
import { IncompleteFetchError, OfferEndedError } from '../errors.ts'
import { fleetOf } from '../fleet.ts'
import type { FilesHub } from '../hub.ts'
import { internalsOf, type Offer } from '../offer.ts'
import { explain } from '../problems.ts'
import { listOf } from '../title.ts'
import { Installer } from './installer.ts'
import type { Update, UpdateOptions } from './options.ts'
import { failureOf, idOf, type UpdateState } from './state.ts'
import { isSame, type Versions } from './versions.ts'

const WAIT_MS = 500
/** The pause after an error doubles each time. */
const RETRY_MS = [30_000, 3_600_000] as const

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
  readonly #installer: Installer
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
    this.#installer = new Installer(
      { ...context, report: this.#report.bind(this) },
      versions,
      state,
    )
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
    if (offer !== undefined) this.#subject = subjectOf(offer)
    await this.#installer.open()
    const { pending, name, from } = this.#installer.state
    if (pending !== undefined) {
      const { id } = pending.version
      this.#subject = { id, name, from, offer: undefined }
      await this.#installer.resume(pending)
    }
    if (offer === undefined || offer !== this.#wanted) return
    this.#subject = subjectOf(offer)
    await this.#install(offer)
    if (offer === this.#wanted && !this.#isDoubted) this.#wanted = undefined
  }

  async #install(offer: Offer): Promise<void> {
    const { id, plain, at } = internalsOf(offer).version
    const version = { id, plainId: plain?.id, at }
    const { current } = this.#installer.state
    const failure = failureOf(this.#installer.state, id)
    if (failure !== undefined) {
      const advice = 'It is not tried again: publish a changed version'
      this.#report('failed', new Error(`${offer.name} has failed before: ${failure}. ${advice}`))
    } else if (isSame(current, version)) {
      this.#report('fetching')
      await this.#installer.keep(offer)
    }
    // A peer that was switched off may come back with an old version.
    else if (id === current?.plainId || (at < (current?.at ?? 0) && !this.#hasPublisher(offer))) {
      this.#isDoubted = offer === this.#wanted && id !== current?.plainId
      this.#report('outdated')
    } else {
      this.#report('fetching')
      await internalsOf(offer).manifest(this.#signal)
      await this.#waitUntilWhole(offer)
      await this.#installer.replace(offer, () => {})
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
    const { current } = this.#installer.state
    // Peers cannot pass on less than a publisher with an earlier Lyre offers.
    const hasPlain = current !== undefined && idOf(current) !== undefined && !current.plainId
    const isWhole = hasPlain || internalsOf(offer).version.plain !== undefined
    if (isWhole || this.#hasPublisher(offer)) return undefined
    return `${offer.name} waits for its publisher, because the peers have it without links and permissions: start it, or update Lyre on them`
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
    const { key, current, pending } = this.#installer.state
    const { id } = this.#subject
    const has = current && idOf(current)
    if (state === 'returning') this.#subject.offer?.close()
    if (state !== 'outdated') {
      const isEnd = state === 'done' || state === 'failed'
      fleetOf(hub.lyre).say(key, {
        ...{ state: isEnd ? state : pending ? 'trying' : 'fetching', id, has },
        to: options.to,
        isFinal: failureOf(this.#installer.state, id) !== undefined,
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
