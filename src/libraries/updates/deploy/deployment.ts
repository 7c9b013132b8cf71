// Runs a staged rollout: offers one release, and advances it from stage to stage.
// Spec: releases.md.

import { groupOfChannel } from '../../../../protocol/channels/channels.ts'
import { FILES_CHANNEL, type OfferValue } from '../../../../protocol/files/files.ts'
import { PieceSet } from '../../../../protocol/files/piece-set.ts'
import {
  type Release,
  ROLLBACK_PREFIX,
  readReason,
  type Stage,
} from '../../../../protocol/files/releases.ts'
import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import type { Synced } from '../../../../protocol/peers/sync/member-sync.ts'
import { shortId } from '../../files/display-names.ts'
import { FleetView } from '../../files/fleet-view.ts'
import type { FilesHub } from '../../files/hub.ts'
import type { Holding } from '../../files/served-version.ts'
import { VersionOrder } from '../../files/version-order.ts'
import { awaitAnswers, type Lyre, type ResettableTimer, type Scope } from '../../kit.ts'
import { DeployHistory } from './deploy-history.ts'
import { type Installation, installationsOf, trustedAmong } from './installations.ts'
import { type Rollout, RolloutError, type RolloutMachine, type RolloutOptions } from './options.ts'
import { RolloutCrashes } from './rollout-crashes.ts'
import { isCalled, isOpen, RolloutTable } from './rollout-table.ts'

const BATCH = 5
/** The usual time limit of a trial, during which a machine shows no progress. */
const TRIAL_MS = 60_000
/** How long to wait while no machine makes progress. */
export const WAIT_MS = 600_000
/**
 * How long to wait for machines to read their disks and answer an offer. Limited, because members
 * that are not machines never answer. A slower machine still gets its turn, or takes the version
 * from its peers.
 */
const DISK_MS = 2_000
/** Changes that come within this time are handled together. */
const STEP_MS = 50
/** The problems with which an updater reports a program that is down. */
const DOWN: readonly string[] = ['monitor-failed', 'program-blocked']

/** What is deployed. */
export interface Content extends Pick<Holding, 'key' | 'manifest' | 'release'> {
  readonly group: string
  readonly value: OfferValue & { readonly release: Release }
  /** Reads a piece. Undefined in a rollback, where only the machines have the files. */
  readonly read: Holding['read'] | undefined
  readonly isUnchanged: boolean
}

export interface DeploymentOptions extends RolloutOptions {
  /** Lower ranks get a version first, and give it up last in a rollback. */
  readonly rankOf?: ((peer: Peer) => number) | undefined
  /** Lower ranks go first also in a rollback, and have to pass before higher ones begin. */
  readonly waitsForRanks?: boolean | undefined
  /** The names of the only machines that may take the version. The rollout stops after them. */
  readonly only?: readonly string[] | undefined
}

interface Search {
  readonly stage: Stage
  /** Undefined until the wait has ended. */
  result?: Synced & { readonly at: number }
}

/** One rollout. */
export class Deployment {
  readonly #scope: Scope
  readonly #hub: FilesHub
  readonly #options: DeploymentOptions
  readonly #group: string
  readonly #rolloutTable: RolloutTable
  /** Undefined in a rollback, which nothing may hold up. */
  readonly #crashes: RolloutCrashes | undefined
  readonly #isUnchanged: boolean
  readonly #fleet: FleetView
  readonly #versionOrder: VersionOrder
  readonly #statuses: ReturnType<Lyre['watchStatus']>
  readonly #timer: ResettableTimer
  #holding: Holding & Pick<Content, 'value'>
  /**
   * The JSON of the last rollout passed to `onRollout`. #changedAt is the time of its last change.
   */
  #shown = ''
  #changedAt = 0
  /** Tracks the wait until all members have received the offer in its current stage. */
  #search: Search | undefined
  /**
   * When the first wait for members in this stage ended. `waitMs` counts from then, because no
   * machine can make progress earlier.
   */
  #searchedAt = Number.POSITIVE_INFINITY
  /** Why the rollout cannot continue, if the cause is not the failure of a machine. */
  #obstacle: string | undefined
  /** Why a machine has failed, in full. The announced release carries only a truncated copy. */
  #failure: string | undefined
  #end = (_error: unknown): void => {}

  constructor(scope: Scope, hub: FilesHub, content: Content, options: DeploymentOptions) {
    const { key, group, value, manifest, read, release } = content
    const { id, name } = value
    this.#scope = scope
    this.#hub = hub
    this.#options = options
    this.#group = group

    const { isEnforced } = hub.signatures
    const { expect = [], batch = BATCH, rankOf = () => 0, waitsForRanks } = options
    const isExpected = (peer: Peer): boolean => expect.some((one) => this.#isCalled(peer, one))
    const isTrusted = isEnforced && expect.length > 0 ? isExpected : undefined
    const isBack = value.release.mark.startsWith(ROLLBACK_PREFIX)
    const programsOf = ({ uuid }: Peer): string[] =>
      this.#installations(name)
        .filter(({ peer }) => peer.uuid === uuid)
        .flatMap(({ services = [] }) => services.map((service) => service.name))
    this.#crashes = isBack ? undefined : new RolloutCrashes(id, this.#installations(name))
    this.#isUnchanged = content.isUnchanged
    this.#rolloutTable = new RolloutTable({
      id,
      name,
      mark: value.release.mark,
      batch,
      isEnforced,
      isTrusted,
      programsOf: isBack ? undefined : programsOf,
      rankOf: isBack && !waitsForRanks ? (peer) => -rankOf(peer) : rankOf,
      waitsForRanks,
    })

    this.#versionOrder = new VersionOrder(hub)
    this.#statuses = scope.lyre.watchStatus()
    scope.own(() => this.#statuses.close())
    this.#timer = scope.timer(() => this.#step())

    this.#fleet = new FleetView(hub, () => ({
      key,
      id,
      name,
      group,
      holders: hub.progressOf(key, id),
    }))
    this.#holding = {
      key,
      manifest,
      value,
      release,
      held: read ? PieceSet.full(value.pieces) : new PieceSet(value.pieces),
      read: async (piece) => read && this.#watchRead(read(piece)),
    }
  }

  /** @throws RolloutError; the reason of the scope's signal. */
  run(): Promise<Rollout> {
    const scope = this.#scope
    return new Promise((resolve, reject) => {
      this.#end = (error) => {
        this.#timer.close()
        if (error === undefined) resolve(this.#rollout)
        else reject(error)
      }
      scope.signal.addEventListener('abort', () =>
        this.#end(scope.signal.reason ?? new Error('the deploy has ended')),
      )
      scope.own(() => this.#hub.remove(this.#holding))
      this.#hub.add(this.#holding)
      this.#fleet.open(scope)
      const soon = (): void => this.#timer.within(STEP_MS)
      scope.on(scope.lyre, 'value', soon)
      scope.on(scope.lyre, 'exit', soon)
      this.#step()
    })
  }

  get #release(): Release {
    const { key, value } = this.#holding
    return this.#hub.catalog.complete(key, value).release
  }

  get #rollout(): Rollout {
    const { id, name, files, bytes } = this.#holding.value
    const { data, stage } = this.#release
    const { machines } = this.#rolloutTable
    const expected = this.#options.expect ?? []
    const unanswered = (this.#search?.result?.missing ?? []).filter(
      (member) =>
        !machines.some(({ peer }) => peer.uuid === member.uuid || peer.name === member.name) &&
        !expected.some((one) => this.#isCalled(member, one)),
    )
    const missing = [...new Set([...this.#absent, ...unanswered.map((member) => member.name)])]
    const rollout = { id, name, files, bytes, data, stage, machines, missing }
    return this.#isUnchanged ? { ...rollout, isUnchanged: true } : rollout
  }

  #installations(name: string): Installation[] {
    const { lyre } = this.#scope
    return trustedAmong(lyre, installationsOf(lyre, this.#group, name), this.#options.expect)
  }

  /** The names in `expect` that match no known machine. */
  get #absent(): string[] {
    const { machines } = this.#rolloutTable
    return (this.#options.expect ?? []).filter(
      (one) => !machines.some(({ peer }) => this.#isCalled(peer, one)),
    )
  }

  /** The uuids of the machines whose programs are down. */
  get #broken(): Set<string> {
    const broken = this.#statuses
      .list()
      .filter(({ problems }) => problems.some(({ code }) => DOWN.includes(code)))
    return new Set(broken.map(({ peer }) => peer.uuid))
  }

  #step(): void {
    const now = this.#scope.lyre.clock.now()
    const records = this.#hub.machines.list().filter(({ group }) => group === this.#group)
    const isMeant = ({ peer }: { readonly peer: Peer }): boolean =>
      this.#options.only?.includes(peer.name) ?? true
    this.#rolloutTable.update(records.filter(isMeant), this.#fleet.list().filter(isMeant))
    this.#advance(now)
    if (this.#search?.stage !== this.#release.stage) {
      this.#searchedAt = Number.POSITIVE_INFINITY
      void this.#ask()
    }

    const rollout = this.#rollout
    const shown = JSON.stringify(rollout, (key, value) => (key === 'peer' ? value.uuid : value))
    if (shown !== this.#shown) this.#changedAt = now
    try {
      if (shown !== this.#shown) this.#options.onRollout?.(rollout)
    } catch (error) {
      this.#end(error)
      return
    }
    this.#shown = shown

    const isTrying = rollout.machines.some(
      ({ isHere, state, reason }) => isHere && state === 'trying' && !reason,
    )
    const trialMs = isTrying ? TRIAL_MS + this.#release.probationMs : 0
    const lateAt =
      Math.max(this.#changedAt, this.#searchedAt) + trialMs + (this.#options.waitMs ?? WAIT_MS)
    const isOver = this.#isOver(rollout, now)
    if (isOver || now >= lateAt) this.#end(this.#errorOf(rollout, !isOver))
    else this.#timer.by(Math.min(lateAt, now + DISK_MS / 4))
  }

  async #ask(): Promise<void> {
    const { lyre, signal } = this.#scope
    const search: Search = { stage: this.#release.stage }
    this.#search = search
    const members = await awaitAnswers(lyre, this.#group, signal)
    const fetchers = members?.missing.length
      ? await awaitAnswers(lyre, groupOfChannel(FILES_CHANNEL), signal)
      : members
    if (members === undefined || fetchers === undefined) return
    // Ignore silent members that are not in the files channel, such as `lyre watch`, because they
    // are not part of the fleet.
    const missing = members.missing.filter(({ uuid }) =>
      fetchers.missing.some((peer) => peer.uuid === uuid),
    )
    const isComplete = members.isComplete || (members.missing.length > 0 && missing.length === 0)
    search.result = { isComplete, missing, at: lyre.clock.now() }
    if (search === this.#search) this.#searchedAt = Math.min(this.#searchedAt, search.result.at)
    this.#timer.within(0)
  }

  /**
   * Whether the members have got the offer in its present stage, and have had the time to read
   * their disks.
   */
  #hasWaited(now: number): boolean {
    return now >= (this.#search?.result?.at ?? now) + DISK_MS
  }

  /** Whether each member is a known machine, or has had the time to answer. */
  #knowsMachines(now: number): boolean {
    if (this.#search?.result === undefined) return false
    const known = new Set(this.#rolloutTable.machines.map(({ peer }) => peer.uuid))
    const members = this.#scope.lyre.peersInGroup(this.#group)
    return members.every(({ uuid }) => known.has(uuid)) || this.#hasWaited(now)
  }

  /**
   * Whether no machine of the fleet supports staged rollouts. Such machines get the version only in
   * the last stage.
   */
  #isUnstaged(now: number): boolean {
    const { machines } = this.#rolloutTable
    if (!machines.some(({ isHere }) => isHere) || machines.some(({ isStaged }) => isStaged))
      return false
    if (this.#absent.length > 0 || !this.#hasWaited(now)) return false
    const isComplete = this.#search?.result?.isComplete === true
    if (!isComplete) void this.#ask()
    return isComplete
  }

  /** Chooses the machines that may update next, and changes the stage. */
  #advance(now: number): void {
    const rolloutTable = this.#rolloutTable
    const former = this.#holding
    const { keys } = new DeployHistory(this.#hub, this.#group, former.value.name)
    const named = this.#versionOrder.renew(former.value, keys) ?? former.value
    const { successor } = this.#versionOrder
    if (successor !== undefined) {
      this.#obstacle ??= `version ${shortId(successor.id)} of ${successor.from} has replaced it`
    }
    this.#obstacle ??= this.#refusal()

    let release = this.#release
    // Before the stage `open`, ignore failures of unstaged machines, which may stem from an earlier
    // deploy of the same files.
    const failed = rolloutTable.machines.find(
      ({ peer, state, isStaged }) =>
        state === 'failed' &&
        (isStaged || release.stage === 'open') &&
        rolloutTable.canStopRollout(peer),
    )
    const reason = failed
      ? `it has failed on ${failed.peer.name}: ${failed.reason}`
      : this.#crashes?.find(this.#installations(former.value.name))

    const enter = (stage: Stage, why?: string): void => {
      release = { ...release, stage, ...(why && { reason: readReason(why) }) }
    }
    this.#failure = reason ?? this.#failure
    if (release.stage !== 'stopped' && reason !== undefined) enter('stopped', reason)

    const goesOn = release.stage !== 'stopped' && this.#obstacle === undefined
    const hasAnswers =
      this.#hasWaited(now) || (this.#knowsMachines(now) && !rolloutTable.awaitsAnswers)
    if (goesOn && (hasAnswers || (rolloutTable.hasPassed && !rolloutTable.awaitsAnswers)))
      rolloutTable.advance(this.#broken)
    const isDue = goesOn && release.stage === 'staged' && rolloutTable.isFinished
    if (isDue && (rolloutTable.hasPassed || this.#isUnstaged(now))) {
      if (this.#options.only === undefined) enter('open')
      else enter('stopped', 'it has only undone a failed rollback')
    }

    const value = { ...named, release, turn: goesOn ? rolloutTable.turn : [] }
    if (JSON.stringify(value) === JSON.stringify(former.value)) return
    this.#holding = { ...former, value }
    this.#hub.add(this.#holding)
  }

  /** Why this node may no longer deploy. The list of devices may change during a rollout. */
  #refusal(): string | undefined {
    const { signatures } = this.#hub
    const { key, value } = this.#holding
    const hasMoved = signatures.presentKey(key, value.name) !== key
    if (hasMoved) return 'the list of devices is enforced now: deploy again'
    return signatures.ownRefusal('update', value.name)
  }

  #isCalled(peer: Peer, name: string): boolean {
    return isCalled(peer, name, this.#hub.signatures.isEnforced)
  }

  #isOver({ stage, machines }: Rollout, now: number): boolean {
    if (this.#obstacle !== undefined) return true
    if (stage === 'stopped') {
      const isTrying = machines.some(({ isHere, state }) => isHere && state === 'trying')
      return !isTrying && this.#rolloutTable.hasStored(stage)
    }
    const { expect = [] } = this.#options
    const isAwaited = (machine: RolloutMachine): boolean =>
      isOpen(machine.state) &&
      (machine.isHere || expect.some((name) => this.#isCalled(machine.peer, name)))
    if (machines.length === 0 || this.#absent.length > 0 || machines.some(isAwaited)) return false
    return (
      this.#rolloutTable.isFinished &&
      this.#rolloutTable.hasStored(stage) &&
      this.#knowsMachines(now)
    )
  }

  #errorOf(rollout: Rollout, isLate: boolean): RolloutError | undefined {
    const { id, name, machines, missing, stage } = rollout
    const lacking = machines.filter(({ state }) => state !== 'done')
    const isWhole = stage === 'open' && machines.length > 0 && lacking.length + missing.length === 0
    if (isWhole && this.#obstacle === undefined) return undefined
    const namesOf = (some: readonly RolloutMachine[]): string =>
      some.map(({ peer }) => peer.name).join(', ')
    const parts = [
      this.#obstacle ??
        (stage === 'stopped' &&
          `the rollout has stopped, because ${this.#failure ?? this.#release.reason}`),
      isLate && 'no machine has made progress in time (--wait)',
      machines.length === 0 &&
        `no machine of ${this.#group} follows ${name}: start lyre fetch --atomic there, or use the name that they follow (--as)`,
      lacking.length > 0 && `without it: ${namesOf(lacking)}`,
      missing.length > 0 && `missing: ${missing.join(', ')}`,
      stage === 'open' &&
        machines.length > lacking.length &&
        'machines that come later get it from the others, unless lyre status then shows a conflict',
    ]
    const count = `${machines.length - lacking.length} of ${machines.length + missing.length}`
    const start = `version ${shortId(id)} of ${name} has reached ${count} machines`
    return new RolloutError([start, ...parts.filter(Boolean)].join('; '), rollout)
  }

  /**
   * Ends the rollout if a piece has changed on the disk or is unreadable, unless a connected
   * machine has the whole version.
   */
  async #watchRead(reading: Promise<Uint8Array | undefined>): Promise<Uint8Array | undefined> {
    const content = await reading.catch(() => undefined)
    if (
      content !== undefined ||
      this.#rolloutTable.machines.some(({ isHere, progress }) => isHere && progress === 1)
    )
      return content
    this.#obstacle ??= 'a file has changed or cannot be read, and no machine has it: deploy again'
    this.#timer.within(0)
    return undefined
  }
}
