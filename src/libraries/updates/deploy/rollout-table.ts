// Tracks the machines of one rollout, including those that have left, and decides whose turn it is
// to update.
// Spec: releases.md.

import { parseEndpoint } from '../../../../protocol/base/endpoints.ts'
import { RecentMap } from '../../../../protocol/base/recent-map.ts'
import type { OfferId } from '../../../../protocol/files/files.ts'
import { type Stage, TURN_MAX } from '../../../../protocol/files/releases.ts'
import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import type { FleetMember } from '../../files/fleet-view.ts'
import type { MachineRecord } from '../../files/machine-registry.ts'
import { isExpectedAs } from '../../kit.ts'
import { awaitsCanary } from './canaries.ts'
import type { RolloutMachine } from './options.ts'

const MACHINES_MAX = 4_096
const DISK_FULL = 'its disk is full'

/** The release of a rollout. */
export interface RolloutTableSubject {
  readonly id: OfferId
  readonly mark: string
  readonly name: string
  readonly batch: number
  /** Whether the list of devices is enforced. */
  readonly isEnforced?: boolean
  /**
   * Selects the trusted machines. They update first, and no other machine can speed up or stop
   * their updates.
   */
  readonly isTrusted?: ((peer: Peer) => boolean) | undefined
  /** The names of the programs of a machine. One copy of each updates before the others. */
  readonly programsOf?: ((peer: Peer) => readonly string[]) | undefined
  /** Among machines that are otherwise equal, lower ranks go first. */
  readonly rankOf?: ((peer: Peer) => number) | undefined
  /** Whether all machines of a lower rank have to pass before one of a higher rank begins. */
  readonly waitsForRanks?: boolean | undefined
}

interface Row extends RolloutMachine {
  /** The machine's sequence number, in order of discovery. */
  readonly number: number
  /** Whether the machine has reported its status for this release. */
  readonly hasAnswered: boolean
  /** The rollout stage that the machine has saved to its disk. */
  readonly stage: Stage | undefined
  /**
   * How thoroughly the machine tests a version: the sum of 1 for a trial and 2 for a health check.
   */
  readonly testStrength: number
  /** Whether the machine already has the deployed files, as its previous version. */
  readonly hasFiles: boolean
  /**
   * `given`: the rollout has let it update. `free`: it already ran the version, so its success
   * proves nothing.
   */
  turn: 'given' | 'free' | undefined
  /**
   * The machine count when this one got its turn, or else was found. Only a later `number` can be
   * this machine after a restart.
   */
  countAtTurn: number
}

/** The progress of each machine. */
export class RolloutTable {
  readonly #subject: RolloutTableSubject
  /** Keyed by name, address and folder, because those survive a restart of the machine. */
  readonly #rows = new RecentMap<string, Row>(MACHINES_MAX)
  /**
   * Each name and address that a machine in `#rows` has had, so that it is not also listed in
   * `#others`.
   */
  readonly #places = new RecentMap<string, true>(MACHINES_MAX)
  /** The machines that do not support staged rollouts. */
  #others: RolloutMachine[] = []
  #count = 0

  constructor(subject: RolloutTableSubject) {
    this.#subject = subject
  }

  /** Sorted by name. */
  get machines(): RolloutMachine[] {
    const rows = [...this.#rows.values()].map(
      ({ number, countAtTurn, hasAnswered, stage, testStrength, hasFiles, turn, ...row }) => row,
    )
    return [...rows, ...this.#others].sort(byName)
  }

  /** The uuids of the machines that may take the version now. */
  get turn(): string[] {
    return this.#busy.flatMap(({ isHere, peer }) => (isHere ? peer.uuid : [])).slice(0, TURN_MAX)
  }

  /** Whether every connected machine with support for staged rollouts has had its turn. */
  get isFinished(): boolean {
    return (
      this.#busy.length === 0 &&
      !this.#all.some(({ isHere, state }) => isHere && state === 'waiting')
    )
  }

  /** Whether any machine has passed its trial of the version, or was already running it. */
  get hasPassed(): boolean {
    return this.#eligible.some(({ state }) => state === 'done')
  }

  /** Whether a connected machine has not answered the offer yet. */
  get awaitsAnswers(): boolean {
    return this.#eligible.some(({ isHere, hasAnswered }) => isHere && !hasAnswered)
  }

  /** Whether the failure of a machine can stop the rollout now. */
  canStopRollout(peer: Peer): boolean {
    return !this.#awaitsTrusted || this.#subject.isTrusted?.(peer) === true
  }

  /** Whether all connected machines that run the version have saved this stage to their disks. */
  hasStored(stage: Stage): boolean {
    return this.#all.every((row) => !row.isHere || row.state !== 'done' || row.stage === stage)
  }

  /** @param fleet all peers that fetch the series, with or without --atomic. */
  update(all: readonly MachineRecord[], fleet: readonly FleetMember[]): void {
    const { id, mark, name } = this.#subject
    const members = new Map(fleet.map((member) => [member.peer.uuid, member]))
    // Prefer a node's record that answers this release: it may have a second folder of that name,
    // from a series it no longer follows.
    const answered = new Set(
      all.flatMap(({ peer, value }) => (value.answer?.mark === mark ? peer.uuid : [])),
    )
    const records = all.filter(
      ({ peer, value }) =>
        value.answer?.mark === mark || (value.name === name && !answered.has(peer.uuid)),
    )

    for (const [place, row] of [...this.#rows]) {
      if (!row.hasAnswered && answered.has(row.peer.uuid) && row.turn !== 'given')
        this.#rows.delete(place)
    }
    const here = new Set(records.map(({ peer, key }) => placeOf(peer) + key))
    for (const [place, row] of [...this.#rows])
      this.#rows.set(place, { ...row, isHere: here.has(place) })

    for (const { peer, key, value } of records) {
      const answer = value.answer?.mark === mark ? value.answer : undefined
      const place = placeOf(peer) + key
      const former = this.#rows.get(place)
      const state = answer?.state ?? (former?.state === 'failed' ? 'failed' : 'waiting')
      const isWhole = state === 'trying' || state === 'done'
      const transfer = state === 'fetching' ? members.get(peer.uuid) : undefined

      this.#rows.set(place, {
        peer,
        state,
        isHere: true,
        isStaged: true,
        hasCheck: value.hasCheck,
        version: value.current?.id,
        reason: answer?.reason ?? (transfer?.isDiskFull ? DISK_FULL : undefined),
        ...(answer?.reasonParts && { reasonParts: answer.reasonParts }),
        stage: answer?.stage,
        progress: isWhole ? 1 : (transfer?.progress ?? 0),
        putAside: answer?.aside ?? former?.putAside,
        number: former?.number ?? ++this.#count,
        countAtTurn: former?.countAtTurn ?? this.#count,
        hasAnswered: answer !== undefined,
        testStrength: 2 * Number(value.hasCheck) + Number(value.hasTrial),
        hasFiles: value.previous?.id === id,
        turn: former?.turn ?? (value.current?.id === id ? 'free' : undefined),
      })
    }

    for (const { peer } of this.#all) this.#places.set(placeOf(peer), true)
    this.#mergeReturned()
    this.#others = fleet.filter(({ peer }) => !this.#places.has(placeOf(peer))).map(otherOf)
  }

  /**
   * Begins the next batch if the last one has passed. The first batch is one machine, the canary.
   * @param broken the uuids of the machines whose programs are down already.
   */
  advance(broken: ReadonlySet<string>): void {
    if (this.#busy.some(({ turn }) => turn === 'given')) return
    const candidates = this.#eligible.filter(
      (row) => row.isHere && row.hasAnswered && row.state === 'waiting' && !row.turn,
    )
    const waiting = this.#postponeBroken(this.#postponeHigherRanks(candidates), broken)

    // Success on a machine with weaker tests (no trial or check) proves nothing for machines with
    // stronger ones.
    const needed = waiting.reduce((most, { testStrength }) => Math.max(most, testStrength), 0)
    const isProven = this.#all.some(
      (row) => row.turn === 'given' && row.state === 'done' && row.testStrength >= needed,
    )
    // Prefer a machine that has the files, because it can serve the others, and then one with
    // stronger tests, which find more faults.
    const meritOf = (row: Row): number => 4 * Number(row.hasFiles) + row.testStrength
    waiting.sort(
      (one, other) =>
        meritOf(other) - meritOf(one) ||
        this.#rankOf(one) - this.#rankOf(other) ||
        byName(one, other),
    )
    for (const row of this.#chooseBatch(waiting, isProven ? this.#subject.batch : 1)) {
      row.turn = 'given'
      row.countAtTurn = this.#count
    }
  }

  #chooseBatch(waiting: readonly Row[], size: number): Row[] {
    if (waiting.length === 0) return []
    const programsOf = ({ peer }: Row): readonly string[] => this.#subject.programsOf?.(peer) ?? []
    const passed = this.#all
      .filter(({ turn, state }) => turn === 'given' && state === 'done')
      .flatMap(programsOf)

    const batch: Row[] = []
    for (const row of waiting) {
      if (batch.length === size) break
      if (!awaitsCanary(programsOf(row), passed, batch.flatMap(programsOf))) batch.push(row)
    }
    return batch
  }

  #rankOf({ peer }: Row): number {
    return this.#subject.rankOf?.(peer) ?? 0
  }

  #postponeHigherRanks(waiting: Row[]): Row[] {
    if (!this.#subject.waitsForRanks) return waiting
    const lowest = Math.min(...waiting.map((row) => this.#rankOf(row)))
    const first = waiting.filter((row) => this.#rankOf(row) === lowest)
    // In a rollback, only a machine of a higher rank may have the files for the others.
    return this.hasPassed || first.some(({ hasFiles }) => hasFiles) ? first : waiting
  }

  /** A broken machine may fail with any version, which would stop the rollout for all others. */
  #postponeBroken(waiting: Row[], broken: ReadonlySet<string>): Row[] {
    const healthy = waiting.filter(({ peer }) => !broken.has(peer.uuid))
    const hasFiles = (row: Row): boolean => row.hasFiles
    // In a rollback, only a broken machine may have the files for the others.
    const lacksSource = !this.hasPassed && waiting.some(hasFiles) && !healthy.some(hasFiles)
    return healthy.length === 0 || lacksSource ? waiting : healthy
  }

  /**
   * Merges the rows of a machine that came back with a new address or name, recognized by its name
   * or by progress without a turn.
   */
  #mergeReturned(): void {
    for (const [place, gone] of [...this.#rows]) {
      if (gone.isHere || !isOpen(gone.state)) continue
      const successor = this.#all.find(({ isHere, peer, state, turn, number }) => {
        const hasBegun =
          gone.turn === 'given' && turn !== 'given' && state !== 'waiting' && state !== 'refused'
        // A machine in a trial would resume it, so a waiting machine with the same name is a
        // different one.
        const hasSameName = peer.name === gone.peer.name && gone.state !== 'trying'
        const isSameDevice = !this.#subject.isEnforced || peer.device?.id === gone.peer.device?.id
        return isHere && isSameDevice && number > gone.countAtTurn && (hasBegun || hasSameName)
      })
      if (successor === undefined) continue
      if (gone.turn === 'given') successor.turn = 'given'
      this.#rows.delete(place)
    }
  }

  get #all(): Row[] {
    return [...this.#rows.values()]
  }

  /** Whether the machines that the user has named still have to go first. */
  get #awaitsTrusted(): boolean {
    const { isTrusted } = this.#subject
    if (isTrusted === undefined) return false
    const named = this.#all.filter(({ peer }) => isTrusted(peer))
    const isAwaited = ({ isHere, state, turn }: Row): boolean =>
      isOpen(state) && (isHere || turn === 'given')
    return !named.some(({ state }) => state === 'done') || named.some(isAwaited)
  }

  /** The machines that can get a turn now. */
  get #eligible(): Row[] {
    return this.#awaitsTrusted
      ? this.#all.filter(({ peer }) => this.#subject.isTrusted?.(peer))
      : this.#all
  }

  /**
   * The machines whose turn is not over. One that disconnects in its turn stays busy, because the
   * version may have crashed it.
   */
  get #busy(): Row[] {
    return this.#eligible.filter(
      ({ turn, state, isHere }) =>
        turn !== undefined && isOpen(state) && (isHere || turn === 'given'),
    )
  }
}

/** Whether a machine in this state may still get the version. */
export function isOpen(state: RolloutMachine['state']): boolean {
  return state === 'waiting' || state === 'fetching' || state === 'trying'
}

/** Whether a word of `expect` means this updater, or the listed device on which it runs. */
export function isCalled(peer: Peer, word: string, isEnforced: boolean): boolean {
  const { device } = peer
  const isOnDevice = isEnforced && device?.name === word && device.via === undefined
  return isOnDevice || isExpectedAs(peer, word, isEnforced)
}

function otherOf({
  peer,
  isHere,
  state,
  version,
  progress,
  failure,
  isDiskFull,
}: FleetMember): RolloutMachine {
  return {
    peer,
    isHere,
    version,
    progress,
    isStaged: false,
    hasCheck: false,
    putAside: undefined,
    state: state === 'behind' ? 'waiting' : state,
    reason: isDiskFull ? DISK_FULL : failure?.reason,
  }
}

function placeOf({ name, endpoint }: Peer): string {
  return JSON.stringify([name, parseEndpoint(endpoint)?.host])
}

function byName({ peer: one }: RolloutMachine, { peer: other }: RolloutMachine): number {
  return one.name === other.name ? 0 : one.name < other.name ? -1 : 1
}
