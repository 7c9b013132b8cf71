// Updates one folder from the offers of one series: runs the steps that `UpdateMachine` chooses,
// and reports them.

import { UNFINISHED } from '../../../../protocol/files/debounce.ts'
import {
  type Choice,
  failureIn,
  floorAt,
  isUnauthorized,
  metadataOf,
  type Verdict,
} from '../../../../protocol/updates/update-choice.ts'
import { failureOf, idOf, type UpdateState } from '../../../../protocol/updates/update-state.ts'
import {
  type Delay,
  type Step,
  type StepFailure,
  UpdateMachine,
} from '../../../../protocol/updates/updater.ts'
import { listOf, shortId } from '../../files/display-names.ts'
import { IncompleteFetchError, OfferEndedError } from '../../files/errors.ts'
import { explain } from '../../files/fetch-error-messages.ts'
import { fleetOf } from '../../files/fleet-status-publisher.ts'
import { internalsOfOffer, type Offer } from '../../files/offer.ts'
import { isOn, pause, type ResettableTimer, Scope, TimeoutError, UsageError } from '../../kit.ts'
import { VersionInstaller } from './installer.ts'
import { type AnnouncerContext, MachineAnnouncer } from './machine-announcer.ts'
import { ManualChangeWatcher } from './manual-change-watcher.ts'
import { checkSettings } from './needed-settings.ts'
import type { Update, UpdateOptions } from './options.ts'
import { RolloutStatus } from './rollout-status.ts'
import type { FolderStatus } from './status.ts'
import { versionSourceOf } from './version-source.ts'
import type { VersionStore } from './version-store.ts'

/** The release was stopped, or its publisher has left, while the machine fetched it. */
class RolloutHaltedError extends Error {}

/** The version that the reported `Update` events refer to. */
type Subject = Pick<Update, 'id' | 'name' | 'from' | 'offer'>

/** The optional fields of a report. */
interface Details extends Partial<Pick<Update, 'error' | 'putAside'>> {
  /** Why an offer waits or is outdated. */
  readonly verdict?: Verdict | undefined
}

/** What an updater needs from its updates() call. Closing the scope ends all work. */
export interface UpdaterContext extends AnnouncerContext {
  /** The options of updates(), with `to` as an absolute path. */
  readonly options: UpdateOptions
  /** The path of the install root. */
  readonly path: string
  readonly status: FolderStatus
  report(update: Update): void
}

/** The updates of one series in one folder. */
export class Updater {
  readonly #context: UpdaterContext
  readonly #versions: VersionStore
  readonly #signal: AbortSignal
  readonly #retry: ResettableTimer
  readonly #installer: VersionInstaller
  readonly #announcer: MachineAnnouncer
  readonly #rolloutStatus: RolloutStatus
  readonly #manualChanges: ManualChangeWatcher
  readonly #machine: UpdateMachine<Offer>
  readonly #claiming: Promise<void> | undefined
  #subject: Subject
  /** Ends the wait for a manifest, if its offer is no longer wanted. */
  #checkListing = (): void => {}
  #work: Promise<void> | undefined

  constructor(context: UpdaterContext, versions: VersionStore, state: UpdateState) {
    this.#context = context
    this.#versions = versions
    this.#signal = context.scope.signal
    this.#retry = context.scope.timer(() => {
      this.#machine.handleTimeout(context.hub.lyre.clock.now())
      this.#retry.set(this.#machine.pollTimeout())
    })

    this.#machine = new UpdateMachine({
      known: context.hub,
      overwrite: isOn(context.options.overwrite),
      state: () => this.state,
      describe: (offer) => ({
        key: internalsOfOffer(offer).key,
        value: internalsOfOffer(offer).version,
      }),
      hasPeers: (offer) => offer.peers.length > 0,
      isUnfinished: (offer) => unfinishedOf(offer).length > 0,
      onRelease: (mark) => this.#rolloutStatus.handleOffer(mark),
      onDue: () => this.#wake(),
    })

    this.#installer = new VersionInstaller(
      {
        options: context.options,
        signal: this.#signal,
        trials: context,
        pause: (ms) => pause(context.hub.lyre.clock, ms, this.#signal),
        report: (state, error, putAside) => this.#report(state, { error, putAside }),
        floorAt: (state) => floorAt(context.hub, state),
        checkFacts: (facts) => {
          const { installation } = context.options
          if (installation?.name === this.state.name)
            checkSettings(facts, context.hub.lyre.name, installation)
        },
      },
      versions,
      state,
    )

    this.#announcer = new MachineAnnouncer(context, versions, context.path)
    this.#manualChanges = new ManualChangeWatcher(
      context.scope,
      versions,
      () => this.state,
      (change) => context.status.handleManualChange(this.state, change),
    )

    const { name, from, pending, current } = state
    this.#subject = { id: pending?.version.id ?? '', name, from, offer: undefined }
    this.#rolloutStatus = new RolloutStatus(state)

    // Take the lock now, to keep installVersion() out. If that fails, the next update retries, and
    // reports the error.
    this.#claiming = current && versions.lock().catch(() => undefined)
    const { key } = this.state
    if (current !== undefined) context.hub.catalog.learn(key, metadataOf(context.hub, key, current))
  }

  /** The running work, if any. It never rejects. */
  get work(): Promise<void> | undefined {
    return this.#work
  }

  /** The stored state, with the current key of the offer. */
  get state(): UpdateState {
    const { state } = this.#installer
    const key = this.#context.hub.signatures.presentKey(state.key, state.name)
    return key === state.key ? state : { ...state, key }
  }

  /** Finishes any pending switch, and then handles `offer`. */
  start(offer?: Offer): void {
    this.#machine.handleOffer(offer)
  }

  /** Tells the publisher of a release that the program's `accept` has rejected it. */
  refuse(offer: Offer): void {
    const { release } = internalsOfOffer(offer).version
    if (release === undefined) return
    this.#rolloutStatus.refuse(release.mark, offer.from)
    this.#announce()
  }

  /** The holders of an offer have changed. */
  handleHolders(key: string): void {
    if (!this.#machine.follows(key)) return
    this.#reportRelease()
    this.#machine.handleHolders()
  }

  /** The list of devices has changed. */
  handleList(): void {
    this.#reportRelease()
    this.#machine.handleList()
  }

  /** Waits for the running work, and unlocks the folder. Call it after the scope has closed. */
  async close(): Promise<void> {
    await this.#work
    this.#versions.unlock()
    // Stop serving the unfinished version, so that the next updater gets it: no handler is called
    // for a version that the node serves.
    this.#machine.wanted?.close()
  }

  #wake(): void {
    this.#checkListing()
    this.#retry.set(this.#machine.pollTimeout())
    this.#announce()
    this.#work ??= this.#run()
  }

  async #run(): Promise<void> {
    const { scope } = this.#context
    const machine = this.#machine
    // Yield first, so that #work is set before an event handler can call start().
    await this.#claiming
    while (machine.isDue && !scope.isClosed) {
      try {
        for (let step = machine.pollStep(); step; step = machine.pollStep()) await this.#take(step)
      } catch (error) {
        const isEnd = scope.isClosed || error instanceof TimeoutError
        machine.handleFailure(
          isEnd ? 'superseded' : this.#reportError(error),
          scope.lyre.clock.now(),
        )
        if (isEnd) break
        this.#retry.set(machine.pollTimeout())
      }
      await this.#publish()
    }
    this.#work = undefined
  }

  #take(step: Step<Offer>): Promise<void> | void {
    const installer = this.#installer
    switch (step.kind) {
      case 'publish':
        return this.#publish()
      case 'open':
        if (step.offer !== undefined) this.#subject = subjectOf(step.offer)
        return installer.open()

      case 'resume': {
        const { name, from } = this.state
        this.#subject = { id: step.pending.version.id, name, from, offer: undefined }
        return installer.resume(step.pending)
      }
      case 'amend':
        return installer.amend(step.change)
      case 'begin':
        this.#subject = subjectOf(step.offer)
        return

      case 'waiting': {
        const error = new Error(describeDelay(step.offer, step.delay))
        return this.#report('waiting', { error, verdict: this.#machine.choose(step.offer).verdict })
      }
      case 'pause':
        return this.#pause(step.ms)
      case 'chosen':
        return this.#reportChoice(step.offer, step.choice)
      case 'declined':
        return this.#decline(step.offer, step.choice)
      case 'fetching':
        return this.#report('fetching')
      case 'list':
        return this.#list(step.offer)

      case 'repair':
      case 'replace': {
        const source = versionSourceOf(step.offer, this.#context.scope, this.#context.options)
        return installer[step.kind](source, () => this.#confirm(step.offer))
      }
      case 'superseded':
        throw endOf(step.offer)
    }
  }

  #reportError(error: unknown): StepFailure {
    const { name, offer } = this.#subject
    if (error instanceof OfferEndedError || error instanceof RolloutHaltedError) {
      this.#report('outdated', { error, verdict: offer && this.#machine.choose(offer).verdict })
      return error instanceof RolloutHaltedError ? 'halted' : 'superseded'
    }
    const cause = explain(error, { name, to: this.#context.options.to })
    this.#report('failed', { error: cause instanceof Error ? cause : new Error(String(cause)) })
    return 'error'
  }

  #reportChoice(offer: Offer, { verdict, rival }: Choice): void {
    const { version } = internalsOfOffer(offer).renew()
    const { status } = this.#context
    status.handleConflict(rival && { name: offer.name, ids: [offer.id, rival.id] })
    status.handleNoVersion(
      verdict === 'held' && this.state.current === undefined ? version : undefined,
    )
  }

  /**
   * Reports why an offer is not installed.
   * @throws UsageError if the user has to step in.
   */
  #decline(offer: Offer, { verdict, rival }: Choice): void {
    const { name, from } = offer
    const report = (state: Update['state'], text?: string): void =>
      this.#report(state, { error: text === undefined ? undefined : new Error(text), verdict })
    if (verdict === 'foreign') {
      throw new UsageError(
        `${name} in ${this.#context.options.to} was deployed, and ${from} shares it in another series: use lyre deploy there, or set overwrite (--overwrite)`,
      )
    }
    if (verdict === 'failed') {
      const failure = failureIn(this.state, internalsOfOffer(offer).version)
      report(
        'failed',
        `${name} has failed before: ${failure}. It is not tried again: publish a changed version`,
      )
    } else if (rival !== undefined) {
      const both = `${shortId(offer.id)} nor ${shortId(rival.id)}`
      report(
        'waiting',
        `neither version ${both} of ${name} replaces the other: deploy the right one again`,
      )
    } else report('outdated', this.#haltOf(offer, verdict))
  }

  /** @throws if the offer is refused, stopped or superseded, so that the installer has to abort. */
  #confirm(offer: Offer): void {
    const halt = this.#haltOf(offer, this.#machine.choose(offer).verdict)
    if (halt !== undefined) throw new RolloutHaltedError(halt)
    if (offer !== this.#machine.wanted) throw endOf(offer)
  }

  /** Why the installation of an offer has to stop, if the verdict is `refused` or `held`. */
  #haltOf(offer: Offer, verdict: Verdict): string | undefined {
    const { key, version } = internalsOfOffer(offer)
    if (verdict === 'refused') return this.#context.hub.signatures.refusal(key, version, 'update')
    return verdict === 'held' ? `the rollout of ${offer.name} has stopped` : undefined
  }

  /**
   * Fetches the manifest. Any other offer cancels the wait, because no publisher knows yet which
   * version this machine is waiting for.
   */
  async #list(offer: Offer): Promise<void> {
    const internals = internalsOfOffer(offer)
    const stored = await this.#versions.manifestOf(internals.version)
    if (stored !== undefined) internals.setManifest(stored)
    const scope = Scope.overRestarts(this.#context.hub.lyre, this.#signal)
    this.#checkListing = () => offer === this.#machine.wanted || scope.end(endOf(offer))
    this.#checkListing()
    await scope.run(() => internals.manifest(scope.signal))
  }

  /** @throws the reason of the signal. */
  async #pause(ms: number): Promise<void> {
    await pause(this.#context.hub.lyre.clock, ms, this.#signal)
    this.#signal.throwIfAborted()
  }

  #reportRelease(): void {
    const { state } = this
    const { hub, status } = this.#context
    status.handleRelease(state, hub.hasPublisher(state.key, state.current?.id ?? ''))
  }

  async #publish(): Promise<void> {
    await this.#announcer.serve(this.state)
    const { state } = this
    this.#context.status.handleSigner(
      state,
      isUnauthorized(this.#context.hub, state, state.current),
    )
    this.#manualChanges.renew()
    this.#context.status.handleFailedSteps(state.name, this.#versions.root.bestEffort.failures)
    this.#reportRelease()
    this.#announce()
  }

  #announce(): void {
    const { state } = this
    this.#announcer.announce(
      { ...state, offered: this.#machine.offered },
      this.#rolloutStatus.answerIn(state),
    )
  }

  /** Reports a step to the program and to the publisher. */
  #report(state: Update['state'], { error, putAside, verdict }: Details = {}): void {
    const { hub, options, report, status } = this.#context
    const { current, pending } = this.state
    const { id, offer } = this.#subject
    const { key = this.state.key, version } = (offer && internalsOfOffer(offer)) ?? {}
    const has = current && idOf(current)
    const isEnd = state === 'done' || state === 'failed'
    const isIdle = state === 'outdated' || (state === 'waiting' && verdict !== 'take')

    if (state === 'returning') offer?.close()
    if (!isIdle) {
      fleetOf(hub.lyre).announce(key, {
        state: isEnd ? state : pending ? 'trying' : 'fetching',
        id,
        has,
        to: options.to,
        isFinal: failureOf(this.state, id) !== undefined,
        reason: error?.message,
        entries: error instanceof IncompleteFetchError ? error.entries : undefined,
      })
    }

    const mark = version?.release?.mark ?? pending?.version.release?.mark
    // Waiting for its turn is normal, so the answer gives no reason.
    const shown = verdict === 'held' ? undefined : error
    if (mark !== undefined)
      this.#rolloutStatus.handleUpdate(mark, { state, error: shown, putAside }, isIdle)
    this.#announce()

    const update = { ...this.#subject, state, has, error, ...(putAside?.length && { putAside }) }
    status.handleUpdate(update, { stored: this.state, isIdle })
    report(update)
  }
}

function subjectOf(offer: Offer): Subject {
  return { id: offer.id, name: offer.name, from: offer.from, offer }
}

function endOf({ name }: Offer): OfferEndedError {
  return new OfferEndedError(`there is a newer version of ${name}`)
}

function unfinishedOf({ leftOut }: Offer): Offer['leftOut'] {
  return leftOut.filter(({ reason }) => reason === UNFINISHED)
}

function describeDelay(offer: Offer, delay: Delay): string {
  if (delay === 'turn') return `${offer.name} waits for its turn`
  return `${offer.name} waits for ${listOf(unfinishedOf(offer))}: if that is no part of it, exclude it at the publisher (--exclude)`
}
