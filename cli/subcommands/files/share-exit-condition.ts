// Decides when `lyre share` ends, and with which code.

import { isExpectedAs, isProgramOf } from '../../../src/base/peer-words.ts'
import { sorted } from '../../../src/base/sort-order.ts'
import type { FleetMember } from '../../../src/libraries/files/index.ts'

/** The flags that say when to end. */
export interface Goal {
  /** How many machines have to be done. */
  readonly count?: number | undefined
  /** The names or uuids of machines that have to be done. */
  readonly expect?: readonly string[] | undefined
  /** The time limit in milliseconds. */
  readonly wait?: number | undefined
}

/** How far the fleet is from the goal. */
export interface GoalStatus {
  /** Whether all machines that the goal asks for are done. */
  readonly isReached: boolean
  /** Whether the goal is out of reach, and no machine is still at work. */
  readonly isLost: boolean
  /** Whether the command ends with 0 if it ends now. */
  readonly isSuccess: boolean
  /** The names in --expect that match no known machine. */
  readonly missing: readonly string[]
}

/** Compares the fleet with the goal. */
export function goalStatusOf(fleet: readonly FleetMember[], goal: Goal): GoalStatus {
  const { count = 0, expect = [], wait } = goal
  // Without --wait and --expect, keep waiting for a failed machine, because its user may fix the
  // cause and fetch again.
  const isPatient = wait === undefined && expect.length === 0
  const isDone = ({ state }: FleetMember) => state === 'done'
  const isOver = (member: FleetMember) =>
    isDone(member) || (member.failure !== undefined && (member.failure.isFinal || !isPatient))

  const hasNumber = count > 0 || expect.length > 0
  const named = expect.map((name) => membersCalled(name, fleet))
  const isMet = (test: (member: FleetMember) => boolean) =>
    hasNumber &&
    fleet.filter(test).length >= count &&
    named.every((members) => members.length > 0 && members.every(test))

  const isBusy = fleet.some(
    ({ state, isHere }) => isHere && (state === 'fetching' || state === 'trying'),
  )
  const isReached = isMet(isDone)
  const isWell = isPatient
    ? fleet.every(({ state }) => state !== 'failed')
    : !hasNumber && fleet.length > 0 && fleet.every(isDone)

  return {
    isReached,
    isSuccess: isReached || isWell,
    isLost: !isReached && isMet(isOver) && !isBusy,
    missing: sorted(expect.filter((_, index) => named[index]?.length === 0)),
  }
}

/** Whether a name of --expect means programs, of which the search may still find more. */
export function expectsPrograms(fleet: readonly FleetMember[], { expect = [] }: Goal): boolean {
  return expect.some((name) => fleet.some(({ peer }) => isProgramOf(peer, machineOf(name))))
}

function machineOf(name: string): string {
  return name.replace(/\.local$/, '')
}

/**
 * The members that match a name, including clones and the programs of a machine. Skips the stale
 * members that a machine without a status of its own leaves behind when it restarts.
 */
function membersCalled(name: string, fleet: readonly FleetMember[]): FleetMember[] {
  const machine = machineOf(name)
  const all = fleet.filter(({ peer }) => isExpectedAs(peer, name) || isProgramOf(peer, machine))
  const isCurrent = ({ isHere, state }: FleetMember): boolean =>
    isHere || state === 'done' || state === 'failed'
  // One program of a machine does not stand in for another that has left unfinished.
  const programOf = ({ peer }: FleetMember): string => (isProgramOf(peer, machine) ? peer.name : '')
  const current = new Set(all.filter(isCurrent).map(programOf))
  return all.filter((member) => isCurrent(member) || !current.has(programOf(member)))
}
