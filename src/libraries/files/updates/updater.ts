// Follows the offers of one series for one folder: chooses a version, lets the installer bring it, and reports each step.

import { UNFINISHED } from '../../../../protocol/files/changes.ts'
import { type Alarm, isOn, pause, Scope, TimeoutError, UsageError } from '../../kit.ts'
import { IncompleteFetchError, OfferEndedError } from '../errors.ts'
import { fleetOf } from '../fleet.ts'
import { internalsOf, type Offer } from '../offer.ts'
import { explain } from '../problems.ts'
import { listOf, shortId } from '../title.ts'
import { Answers } from './answers.ts'
import { type Choice, choose, editionOf, failureIn, floorAt, hasLapsed } from './choice.ts'
import { Installer } from './installer.ts'
import type { Update, UpdateOptions } from './options.ts'
import { Presence, type PresenceContext } from './presence.ts'
import { failureOf, idOf, type UpdateState, type Version, versionOf } from './state.ts'
import type { FolderStatus } from './status.ts'
import type { Versions } from './versions.ts'

const WAIT_MS = 500
/** A publisher that has just met this machine names its version within this time. If it takes longer, the update follows later. */
const NAMING_MS = 10_000
/** The pause after an error doubles each time. */
const RETRY_MS = [30_000, 3_600_000] as const

/** The release was stopped, or its publisher has left, while the machine fetched it. */
class TurnEndedError extends Error {}

/** The version that the events are about. */
type Subject = Pick<Update, 'id' | 'name' | 'from' | 'offer'>

/** What an updater needs from its call of updates(). The closing of the scope ends all work. */
export interface UpdaterContext extends PresenceContext {
  /** `to` is absolute. */
  readonly options: UpdateOptions
  /** Of the folder with the versions. */
  readonly path: string
  readonly status: FolderStatus
  report(update: Update): void
}

/** The updates of one series in one folder. */
export class Updater {
  readonly #context: UpdaterContext
  readonly #versions: Versions
  readonly #signal: AbortSignal
  readonly #retry: Alarm
  readonly #installer: Installer
  readonly #presence: Presence
  readonly #answers: Answers
  #subject: Subject
  /** The latest offer, until it is done or has failed its trial. */
  #wanted: Offer | undefined
  /** Why that is not taken for now. News of peers can change this. */
  #doubt: Choice['verdict'] | undefined
  /** The highest `at` of the offers that were installed or have failed since the start. */
  #handledAt = -1
  /** The last release that a deploy has offered since the start. */
  #offered: Version | undefined
  #endListing = (): void => {}
  #isDue = false
  #work: Promise<void> | undefined
  #retryMs: number = RETRY_MS[0]

  constructor(context: UpdaterContext, versions: Versions, state: UpdateState) {
    this.#context = context
    this.#versions = versions
    this.#signal = context.scope.signal
    this.#retry = context.scope.alarm(() => this.start())
    this.#installer = new Installer(
      {
        ...context,
        report: this.#report.bind(this),
        floorAt: (state) => floorAt(context.hub, state),
      },
      versions,
      state,
    )
    this.#presence = new Presence(context, versions, context.path)
    const { name, from, pending, current } = state
    this.#subject = { id: pending?.version.id ?? '', name, from, offer: undefined }
    this.#answers = new Answers(state)
    const { key } = this.state
    if (current !== undefined) context.hub.editions.learn(key, editionOf(context.hub, key, current))
  }

  /** What it is doing, if anything. It never rejects. */
  get work(): Promise<void> | undefined {
    return this.#work
  }

  /** With the key that the offer has now. */
  get state(): UpdateState {
    const { state } = this.#installer
    const key = this.#context.hub.signatures.presentKey(state.key, state.name)
    return key === state.key ? state : { ...state, key }
  }

  /** Finishes a pending switch, and then turns to the offer. */
  start(offer: Offer | undefined = this.#wanted): void {
    if (offer !== undefined && this.#prefersWanted(offer)) return
    const version = offer && internalsOf(offer).renew().version
    // Peers offer an earlier release again when a later one has stopped, whose publisher still waits for the answer.
    const isAwaited = this.#context.hub
      .keys()
      .some((key) => this.#context.hub.hasPublisher(key, this.#offered?.id ?? ''))
    if (version?.release !== undefined && (!isAwaited || this.#hasPublisher(offer))) {
      this.#answers.handleOffer(version.release.mark)
      if (
        this.#hasPublisher(offer) ||
        version.at > ((this.#offered ?? this.state.offered)?.at ?? 0)
      ) {
        this.#offered = { ...versionOf(version), replaces: undefined, release: undefined }
      }
    }
    if (offer !== this.#wanted) this.#endListing()
    this.#wanted = offer
    this.#doubt = undefined
    this.#retry.clear()
    this.#wake()
  }

  /** The program does not accept this version. */
  refuse(offer: Offer): void {
    const { release } = internalsOf(offer).version
    if (release === undefined) return
    this.#answers.refuse(release.mark, offer.from)
    this.#tellPeers()
  }

  /** The holders of an offer have changed. */
  handleHolders(key: string): void {
    const wanted = this.#wanted
    if (key !== this.state.key && key !== (wanted && internalsOf(wanted).key)) return
    this.#context.status.handleRelease(this.state, this.#hasPublisher())
    if (wanted !== undefined && this.#doubt !== undefined) {
      if (wanted.peers.length + Number(this.#hasPublisher(wanted)) === 0) return
      if (this.#choose(wanted).verdict !== this.#doubt) this.start()
    }
    // A retry has its own time.
    if (this.#retryMs === RETRY_MS[0] && this.#news() !== undefined) this.#wake()
  }

  /** The list of devices has changed. */
  handleList(): void {
    // A version whose signer has lost its right says nothing about later ones.
    this.#handledAt = -1
    this.handleHolders(this.state.key)
    this.#wake()
  }

  /** Call it after the scope has closed. */
  async close(): Promise<void> {
    await this.#work
    this.#versions.unlock()
    // A node is not told about a version that it serves, and the next updater has to finish this one.
    this.#wanted?.close()
  }

  /** Peers may offer the application in several series, whose offers come in any order. */
  #prefersWanted(offer: Offer): boolean {
    const wanted = this.#wanted
    if (wanted === undefined || this.#hasPublisher(offer)) return false
    const [own, other] = [internalsOf(wanted).renew(), internalsOf(offer)]
    if (own.key === other.key || own.version.release?.stage === 'stopped') return false
    return (
      this.#hasPublisher(wanted) || (wanted.peers.length > 0 && own.version.at > other.version.at)
    )
  }

  #wake(): void {
    this.#isDue = true
    this.#tellPeers()
    this.#work ??= this.#run()
  }

  async #run(): Promise<void> {
    const { scope } = this.#context
    // Events may call start(), which has to see that this runs.
    await undefined
    while (this.#isDue && !scope.isClosed) {
      this.#isDue = false
      try {
        await this.#step()
        this.#retryMs = RETRY_MS[0]
      } catch (error) {
        if (scope.isClosed || error instanceof TimeoutError) break
        this.#handleError(error)
      }
      await this.#show()
    }
    this.#work = undefined
  }

  #handleError(error: unknown): void {
    if (error instanceof OfferEndedError) {
      this.#report('outdated', error)
      return
    }
    const cause = explain(error, { name: this.#subject.name, to: this.#context.options.to })
    this.#report('failed', cause instanceof Error ? cause : new Error(String(cause)))
    if (this.#isDue) return
    this.#retry.within(this.#retryMs)
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS[1])
  }

  async #step(): Promise<void> {
    const installer = this.#installer
    const offer = this.#doubt === undefined ? this.#wanted : undefined
    if (this.state.pending === undefined) await this.#show()
    // A machine that only serves its version needs no lock, and may have a card that cannot be written.
    if ((offer ?? this.state.pending ?? this.#news()) === undefined) return
    if (offer !== undefined) this.#subject = subjectOf(offer)
    await installer.open()
    const { pending, name, from } = this.state
    if (pending !== undefined) {
      this.#subject = { id: pending.version.id, name, from, offer: undefined }
      await installer.resume(pending)
    }
    const news = this.#news()
    if (news !== undefined) await installer.amend(news)
    if (offer === undefined || offer !== this.#wanted) return
    this.#subject = subjectOf(offer)
    const doubt = await this.#install(offer)
    if (offer !== this.#wanted) return
    this.#doubt = doubt
    if (doubt === undefined) this.#wanted = undefined
    // News may have come while it decided.
    else this.handleHolders(internalsOf(offer).key)
  }

  /** What peers have said, and the state lacks. A folder without a version has nothing to remember. */
  #news(): Pick<UpdateState, 'current' | 'offered'> | undefined {
    const { key, current, offered: stored } = this.state
    if (current === undefined) return undefined
    const { at, replaces, release, signed } = editionOf(this.#context.hub, key, current)
    const offered = this.#offered ?? stored
    const known = JSON.stringify([current.at, current.replaces, current.release, stored?.at])
    const isKnown = JSON.stringify([at, replaces, release, offered?.at]) === known
    if (isKnown && signed?.signature === current.signed?.signature) return undefined
    return { current: { ...current, at, replaces, release, ...(signed && { signed }) }, offered }
  }

  /** @returns why the offer is not taken for now. */
  async #install(offer: Offer): Promise<Choice['verdict'] | undefined> {
    const { verdict, rival } = await this.#awaitPublisher(offer)
    const { version } = internalsOf(offer).renew()
    const { name, from } = offer
    const { status, options } = this.#context
    status.handleConflict(rival && { name, ids: [offer.id, rival.id] })
    status.handleVoid(verdict === 'held' && this.state.current === undefined ? version : undefined)
    if (verdict === 'take' || verdict === 'same') {
      // Peers offer the current version again when a later one has failed.
      if (verdict === 'same' && version.at <= this.#handledAt) return undefined
      try {
        await this.#bring(offer, verdict)
      } catch (error) {
        if (!(error instanceof TurnEndedError)) throw error
        this.#report('outdated', error)
        return 'held'
      }
      this.#handledAt = Math.max(this.#handledAt, version.at)
      return undefined
    }
    if (verdict === 'foreign') {
      throw new UsageError(
        `${name} in ${options.to} was deployed, and ${from} shares it in another series: use lyre deploy there, or set overwrite (--overwrite)`,
      )
    }
    if (verdict === 'failed') {
      const advice = 'It is not tried again: publish a changed version'
      const failure = failureIn(this.state, version)
      this.#handledAt = Math.max(this.#handledAt, version.at)
      this.#report('failed', new Error(`${name} has failed before: ${failure}. ${advice}`))
      return undefined
    }
    if (verdict === 'refused') this.#report('outdated', new Error(this.#refusalOf(offer)))
    else if (verdict === 'outdated') this.#report('outdated')
    else if (rival === undefined)
      this.#report('outdated', new Error(`the rollout of ${name} has stopped`))
    else {
      const both = `${shortId(offer.id)} nor ${shortId(rival.id)}`
      this.#report(
        'waiting',
        new Error(
          `neither version ${both} of ${name} replaces the other: deploy the right one again`,
        ),
      )
    }
    return verdict
  }

  /** A publisher that is here soon gives this machine its turn, or names its version. */
  async #awaitPublisher(offer: Offer): Promise<Choice> {
    for (let waitedMs = 0; ; waitedMs += WAIT_MS) {
      const choice = this.#choose(offer)
      const { verdict } = choice
      const isUnnamed = (verdict === 'conflict' || verdict === 'outdated') && waitedMs < NAMING_MS
      const isInLine =
        verdict === 'held' && internalsOf(offer).renew().version.release?.stage !== 'stopped'
      if (!(isUnnamed || isInLine) || offer !== this.#wanted || !this.#hasPublisher(offer))
        return choice
      if (isInLine && waitedMs === 0)
        this.#report('waiting', new Error(`${offer.name} waits for its turn`))
      await this.#pause()
    }
  }

  async #bring(offer: Offer, verdict: 'take' | 'same'): Promise<void> {
    const installer = this.#installer
    const internals = internalsOf(offer)
    this.#report('fetching')
    const stored = await this.#versions.manifestOf(internals.version).catch(() => undefined)
    if (stored !== undefined) internals.setManifest(stored)
    await this.#list(offer)
    const confirm = (): void => {
      const { verdict } = this.#choose(offer)
      if (verdict === 'refused') throw new TurnEndedError(this.#refusalOf(offer))
      if (verdict === 'held') {
        throw new TurnEndedError(`the rollout of ${offer.name} has stopped`)
      }
      this.#refuseEnded(offer)
    }
    if (verdict === 'same') return await installer.keep(offer, confirm)
    await this.#waitUntilWhole(offer)
    const { state } = this
    const failed = state.failed.filter(
      (one) =>
        ![one.id, one.plainId].includes(offer.id) && !hasLapsed(this.#context.hub, state, one),
    )
    if (failed.length < state.failed.length) await installer.amend({ failed })
    await installer.replace(offer, confirm)
  }

  /** @throws OfferEndedError if another version comes meanwhile; the reason of the signal. */
  async #waitUntilWhole(offer: Offer): Promise<void> {
    const lack = this.#lackOf(offer)
    if (lack === undefined) return
    this.#report('waiting', new Error(lack))
    do {
      await this.#pause()
      this.#refuseEnded(offer)
    } while (this.#lackOf(offer) !== undefined)
    this.#report('fetching')
  }

  /** Until a machine has the manifest, no publisher knows what it waits for. So any other offer ends this wait. */
  async #list(offer: Offer): Promise<void> {
    const scope = Scope.overRestarts(this.#context.hub.lyre, this.#signal)
    this.#endListing = () =>
      scope.end(new OfferEndedError(`there is a newer version of ${offer.name}`))
    if (offer !== this.#wanted) this.#endListing()
    await scope.run(() => internalsOf(offer).manifest(scope.signal))
  }

  #refuseEnded(offer: Offer): void {
    if (offer === this.#wanted) return
    throw new OfferEndedError(`there is a newer version of ${offer.name}`)
  }

  /** Why an offer may be only a part of a version, if it may. */
  #lackOf(offer: Offer): string | undefined {
    const unfinished = offer.leftOut.filter(({ reason }) => reason === UNFINISHED)
    if (unfinished.length > 0) {
      return `${offer.name} waits for ${listOf(unfinished)}: if that is no part of it, exclude it at the publisher (--exclude)`
    }
    const { current } = this.state
    // Peers cannot pass on less than a publisher with an earlier Lyre offers.
    const hasPlain = current !== undefined && idOf(current) !== undefined && !current.plainId
    const isWhole = hasPlain || internalsOf(offer).version.plain !== undefined
    if (isWhole || this.#hasPublisher(offer)) return undefined
    return `${offer.name} waits for its publisher, because the peers have it without links and permissions: start it, or update Lyre on them`
  }

  /** @throws the reason of the signal. */
  async #pause(): Promise<void> {
    await pause(this.#context.hub.lyre.clock, WAIT_MS, this.#signal)
    this.#signal.throwIfAborted()
  }

  #refusalOf(offer: Offer): string | undefined {
    const { key, version } = internalsOf(offer)
    return this.#context.hub.signatures.refusal(key, version, 'update')
  }

  #choose(offer: Offer): Choice {
    const { key, version: value } = internalsOf(offer)
    const { hub, options } = this.#context
    return choose(hub, this.state, { key, value }, isOn(options.overwrite))
  }

  /** Without an offer: of the current version. */
  #hasPublisher(offer?: Offer): boolean {
    const { key, current } = this.state
    const { hub } = this.#context
    return offer
      ? hub.hasPublisher(internalsOf(offer).key, offer.id)
      : hub.hasPublisher(key, current?.id ?? '')
  }

  async #show(): Promise<void> {
    await this.#presence.serve(this.state)
    const { state } = this
    this.#context.status.handleSigner(state, hasLapsed(this.#context.hub, state, state.current))
    this.#context.status.handleRelease(this.state, this.#hasPublisher())
    this.#tellPeers()
  }

  #tellPeers(): void {
    const { state } = this
    this.#presence.say(
      { ...state, offered: this.#offered ?? state.offered },
      this.#answers.answerIn(state),
    )
  }

  /** Tells the program and the publisher. */
  #report(state: Update['state'], error?: Error, putAside?: Update['putAside']): void {
    const { hub, options, report, status } = this.#context
    const { current, pending } = this.state
    const { id, offer } = this.#subject
    const { key = this.state.key, version } = (offer && internalsOf(offer)) ?? {}
    const has = current && idOf(current)
    const isEnd = state === 'done' || state === 'failed'
    const isIdle =
      state === 'outdated' ||
      (state === 'waiting' && offer && this.#choose(offer).verdict !== 'take')
    if (state === 'returning') offer?.close()
    if (!isIdle) {
      fleetOf(hub.lyre).say(key, {
        ...{ state: isEnd ? state : pending ? 'trying' : 'fetching', id, has },
        to: options.to,
        isFinal: failureOf(this.state, id) !== undefined,
        reason: error?.message,
        entries: error instanceof IncompleteFetchError ? error.entries : undefined,
      })
    }
    const mark = version?.release?.mark ?? pending?.version.release?.mark
    // That a machine waits for its turn is no reason to show.
    const isHeld = isIdle && offer && this.#choose(offer).verdict === 'held'
    if (mark !== undefined)
      this.#answers.handleUpdate(
        mark,
        { state, error: isHeld ? undefined : error, putAside },
        isIdle === true,
      )
    this.#tellPeers()
    const update = { ...this.#subject, state, has, error, ...(putAside?.length && { putAside }) }
    status.handleUpdate(update, { stored: this.state, isIdle: isIdle === true })
    report(update)
  }
}

function subjectOf(offer: Offer): Subject {
  return { id: offer.id, name: offer.name, from: offer.from, offer }
}
