// The state machine for the updates of one folder. Its caller performs each step, and then asks for
// the next one.
// Spec: updater.md.

import { NEVER } from '../base/time.ts'
import {
  type Candidate,
  type Choice,
  choose,
  isUnauthorized,
  type KnownOffers,
  metadataOf,
  type Verdict,
} from './update-choice.ts'
import { type Pending, type UpdateState, type Version, versionOf } from './update-state.ts'

const WAIT_MS = 500
/**
 * How long to wait for a new publisher to add this machine's version to its ancestry. If it takes
 * longer, the update follows later.
 */
const ANCESTRY_WAIT_MS = 10_000
const RETRY_MS_MIN = 30_000
const RETRY_MS_MAX = 3_600_000

/** Why an offer is delayed. `unfinished`: the publisher's files are still changing. */
export type Delay = 'turn' | 'unfinished'

/**
 * How a step has failed. `halted`: the offer may no longer be taken. `superseded`: another offer
 * has come.
 */
export type StepFailure = 'halted' | 'superseded' | 'error'

/** A step that the caller has to perform. updater.md explains each kind. */
export type Step<Offer> =
  | { readonly kind: 'publish' | 'fetching' }
  | { readonly kind: 'open'; readonly offer: Offer | undefined }
  | { readonly kind: 'resume'; readonly pending: Pending }
  | { readonly kind: 'amend'; readonly change: Partial<UpdateState> }
  | { readonly kind: 'pause'; readonly ms: number }
  | { readonly kind: 'waiting'; readonly offer: Offer; readonly delay: Delay }
  | { readonly kind: 'chosen' | 'declined'; readonly offer: Offer; readonly choice: Choice }
  | { readonly kind: 'begin' | 'list' | 'repair' | 'replace' | 'superseded'; readonly offer: Offer }

type Steps<Offer, Result = void> = Generator<Step<Offer>, Result, void>

/** The queries and callbacks of the state machine. All are synchronous. */
export interface UpdateContext<Offer> {
  readonly known: KnownOffers
  /** Whether the user lets other publishers replace the folder. */
  readonly overwrite: boolean
  /** The stored state, after all steps so far. */
  state(): UpdateState
  describe(offer: Offer): Candidate
  /** Whether a peer has pieces of the offer. */
  hasPeers(offer: Offer): boolean
  /** Whether its manifest names files that are still being written. */
  isUnfinished(offer: Offer): boolean
  /** Called when a deploy expects an answer to its release. */
  onRelease(deployId: string): void
  /** Called when pollStep() may have a new step. */
  onDue(): void
}

/**
 * The state machine of one updater. It works in rounds. Each round updates the folder as far as is
 * currently possible.
 */
export class UpdateMachine<Offer> {
  readonly #context: UpdateContext<Offer>
  /** The latest offer, until it is done or has failed its trial. */
  #wanted: Offer | undefined
  /** Why `#wanted` is not taken for now. Updates from peers can change this. */
  #deferral: Verdict | undefined
  /** The highest `at` of the offers that were installed or have failed since the start. */
  #handledAt = -1
  /** The last release that a deploy has offered since the start. */
  #offered: Version | undefined
  #round: Steps<Offer> | undefined
  /** The offer that the current round installs. */
  #taken: Offer | undefined
  #isDue = false
  #retryAt = NEVER
  #retryMs = RETRY_MS_MIN

  constructor(context: UpdateContext<Offer>) {
    this.#context = context
  }

  get wanted(): Offer | undefined {
    return this.#wanted
  }

  /** The last release that a deploy has offered, also if it is not stored yet. */
  get offered(): Version | undefined {
    return this.#offered ?? this.#context.state().offered
  }

  /** Whether pollStep() would begin another round. */
  get isDue(): boolean {
    return this.#isDue
  }

  /**
   * Call it when the program has accepted an offer. Without an argument, it rechecks the stored
   * state and the last offer.
   */
  handleOffer(offer: Offer | undefined = this.#wanted): void {
    if (offer !== undefined && this.#prefersWanted(offer)) return
    this.#wanted = offer
    this.#deferral = undefined
    this.#retryAt = NEVER
    if (offer !== undefined) this.#noteRelease(offer)
    this.#wake()
  }

  /** Whether the updater follows the offers with this key. */
  follows(key: string): boolean {
    const { state, describe } = this.#context
    return key === state().key || key === (this.#wanted && describe(this.#wanted).key)
  }

  /** Call it when the holders of a followed offer have changed. */
  handleHolders(): void {
    const wanted = this.#wanted
    if (wanted !== undefined && this.#deferral !== undefined) {
      if (!this.#context.hasPeers(wanted) && !this.#hasPublisher(wanted)) return
      if (this.choose(wanted).verdict !== this.#deferral) this.handleOffer()
    }
    // During a backoff, leave the next round to the retry timer.
    if (this.#retryMs === RETRY_MS_MIN && this.#unsavedMetadata() !== undefined) this.#wake()
  }

  /** The list of devices has changed. */
  handleList(): void {
    // Reset the highest handled `at`, so that a version whose signer has lost its right cannot
    // block later versions.
    this.#handledAt = -1
    this.handleHolders()
    this.#wake()
  }

  /** The last step has failed, which ends the round (updater.md 3.1 and 3.2). */
  handleFailure(failure: StepFailure, now: number): void {
    this.#round = undefined
    if (failure === 'halted') {
      this.#conclude('held')
      this.#retryMs = RETRY_MS_MIN
    } else if (failure === 'error' && !this.#isDue) {
      this.#retryAt = Math.min(this.#retryAt, now + this.#retryMs)
      this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX)
    }
  }

  handleTimeout(now: number): void {
    if (now < this.#retryAt) return
    this.#retryAt = NEVER
    this.handleOffer()
  }

  pollTimeout(): number {
    return this.#retryAt
  }

  /**
   * Call it when the last step is done.
   * @returns undefined at the end of a round.
   */
  pollStep(): Step<Offer> | undefined {
    if (this.#round === undefined && this.#isDue) {
      this.#isDue = false
      this.#round = this.#steps()
    }
    const step = this.#round?.next().value ?? undefined
    if (step === undefined) this.#round = undefined
    return step
  }

  /** The verdict on an offer at this moment. */
  choose(offer: Offer): Choice {
    const { known, state, describe, overwrite } = this.#context
    return choose(known, state(), describe(offer), overwrite)
  }

  *#steps(): Steps<Offer> {
    const { state } = this.#context
    const offer = this.#deferral === undefined ? this.#wanted : undefined
    if (state().pending === undefined) yield { kind: 'publish' }
    // Skip `open` if there is nothing to write: a machine that only serves its version may have a
    // read-only SD card.
    if ((offer ?? state().pending ?? this.#unsavedMetadata()) !== undefined) {
      yield { kind: 'open', offer }
      const { pending } = state()
      if (pending !== undefined) yield { kind: 'resume', pending }
      const change = this.#unsavedMetadata()
      if (change !== undefined) yield { kind: 'amend', change }
      this.#taken = offer
      if (offer !== undefined && offer === this.#wanted) this.#conclude(yield* this.#install(offer))

      // News of a version wakes nobody while that version is on trial, because it is not current.
      const late = this.#unsavedMetadata()
      if (late !== undefined) yield { kind: 'amend', change: late }
    }
    this.#retryMs = RETRY_MS_MIN
  }

  /** @param deferral why the offer of the round is not taken for now. */
  #conclude(deferral: Verdict | undefined): void {
    if (this.#taken !== this.#wanted) return
    this.#deferral = deferral
    if (deferral === undefined) this.#wanted = undefined
    // The holders may have changed during the round.
    else this.handleHolders()
  }

  /** @returns why the offer is not taken for now. */
  *#install(offer: Offer): Steps<Offer, Verdict | undefined> {
    yield { kind: 'begin', offer }
    const choice = yield* this.#awaitPublisher(offer)
    const { verdict } = choice
    const { at } = this.#valueOf(offer)
    yield { kind: 'chosen', offer, choice }
    if (verdict === 'take' || verdict === 'same') {
      // Ignore a repeated offer of the current version. Peers offer it again when a later version
      // has failed.
      if (verdict === 'same' && at <= this.#handledAt) return undefined
      yield { kind: 'fetching' }
      yield { kind: 'list', offer }
      if (verdict === 'same') yield { kind: 'repair', offer }
      else yield* this.#replace(offer)
    } else {
      yield { kind: 'declined', offer, choice }
      if (verdict !== 'failed') return verdict
    }
    this.#handledAt = Math.max(this.#handledAt, at)
    return undefined
  }

  /**
   * Waits for a connected publisher to give this machine its turn, or to add the machine's version
   * to its ancestry (updater.md 2.2).
   */
  *#awaitPublisher(offer: Offer): Steps<Offer, Choice> {
    for (let waitedMs = 0; ; waitedMs += WAIT_MS) {
      const choice = this.choose(offer)
      const { verdict } = choice
      const awaitsAncestry =
        (verdict === 'conflict' || verdict === 'outdated') && waitedMs < ANCESTRY_WAIT_MS
      const isInLine = verdict === 'held' && this.#valueOf(offer).release?.stage !== 'stopped'
      if (!(awaitsAncestry || isInLine) || offer !== this.#wanted || !this.#hasPublisher(offer))
        return choice
      if (isInLine && waitedMs === 0) yield { kind: 'waiting', offer, delay: 'turn' }
      yield { kind: 'pause', ms: WAIT_MS }
    }
  }

  *#replace(offer: Offer): Steps<Offer> {
    const { known, describe } = this.#context
    const delay = this.#delayOf(offer)
    if (delay !== undefined) {
      yield { kind: 'waiting', offer, delay }
      do {
        yield { kind: 'pause', ms: WAIT_MS }
        if (offer !== this.#wanted) yield { kind: 'superseded', offer }
      } while (this.#delayOf(offer) !== undefined)
      yield { kind: 'fetching' }
    }
    const state = this.#context.state()
    const { id } = describe(offer).value
    const failed = state.failed.filter(
      (one) => ![one.id, one.plainId].includes(id) && !isUnauthorized(known, state, one),
    )
    if (failed.length < state.failed.length) yield { kind: 'amend', change: { failed } }
    yield { kind: 'replace', offer }
  }

  /**
   * Why an offer may be incomplete and has to wait. Undefined if it is complete (updater.md 2.3).
   */
  #delayOf(offer: Offer): Delay | undefined {
    return this.#context.isUnfinished(offer) ? 'unfinished' : undefined
  }

  /**
   * The metadata from peers that the stored state lacks. A folder without a version has nothing to
   * store.
   */
  #unsavedMetadata(): Pick<UpdateState, 'current' | 'offered'> | undefined {
    const { key, current, offered: stored } = this.#context.state()
    if (current === undefined) return undefined
    const { at, replaces, release, signed } = metadataOf(this.#context.known, key, current)
    const { offered } = this
    const before = JSON.stringify([current.at, current.replaces, current.release, stored?.at])
    const isKnown = JSON.stringify([at, replaces, release, offered?.at]) === before
    if (isKnown && signed?.signature === current.signed?.signature) return undefined
    return { current: { ...current, at, replaces, release, ...(signed && { signed }) }, offered }
  }

  #noteRelease(offer: Offer): void {
    const { known, onRelease } = this.#context
    const value = this.#valueOf(offer)
    const hasPublisher = this.#hasPublisher(offer)
    // When a rollout is stopped, peers offer the previous release again. Ignore those offers while
    // the publisher of the latest release still waits for our answer.
    const isAwaited = known.keys().some((key) => known.hasPublisher(key, this.#offered?.id ?? ''))
    if (value.release === undefined || (isAwaited && !hasPublisher)) return
    if (hasPublisher || value.at > (this.offered?.at ?? 0)) {
      this.#offered = { ...versionOf(value), replaces: undefined, release: undefined }
    }
    onRelease(value.release.mark)
  }

  /**
   * Whether to keep `#wanted` and ignore `offer`. An application's offers in different series can
   * arrive in any order (updater.md 2.1).
   */
  #prefersWanted(offer: Offer): boolean {
    const { describe, hasPeers } = this.#context
    const wanted = this.#wanted
    if (wanted === undefined || this.#hasPublisher(offer)) return false
    const own = this.#valueOf(wanted)
    const other = describe(offer)
    if (describe(wanted).key === other.key || own.release?.stage === 'stopped') return false
    return this.#hasPublisher(wanted) || (hasPeers(wanted) && own.at > other.value.at)
  }

  #wake(): void {
    this.#isDue = true
    this.#context.onDue()
  }

  /** The offer, with all metadata that peers have announced since it was made. */
  #valueOf(offer: Offer): Candidate['value'] {
    const { key, value } = this.#context.describe(offer)
    return this.#context.known.catalog.complete(key, value)
  }

  #hasPublisher(offer: Offer): boolean {
    const { key, value } = this.#context.describe(offer)
    return this.#context.known.hasPublisher(key, value.id)
  }
}
