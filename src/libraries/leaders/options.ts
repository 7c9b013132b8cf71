// Checks the arguments of `lyre/leaders`.

import {
  type ElectionConfig,
  LEASE_MS,
  ROLE_BYTES_MAX,
  VOTERS_MAX,
} from '../../../protocol/leaders/leaders.ts'
import { fits, TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import { checkInteger, checkSignal, type Lyre, refuseUnknownOptions, UsageError } from '../kit.ts'
import { intendedVoterOf } from './eligibility.ts'
import type { LeaderOptions } from './types.ts'

const DEFAULT_LEASE_MS = 5_000

/** @throws UsageError if it is not the name of a role. */
export function checkRole(role: string): void {
  if (typeof role === 'string' && /^[^\p{Cc}\p{Cs}]+$/u.test(role) && fits(role, ROLE_BYTES_MAX)) {
    return
  }
  throw new UsageError(
    `a role is a string of 1 to ${ROLE_BYTES_MAX} bytes without control characters`,
  )
}

/** @throws UsageError if an option is wrong, or if the node is a voter without a state folder. */
export function configOf(
  lyre: Lyre,
  call: string,
  options: LeaderOptions | undefined,
): ElectionConfig {
  refuseUnknownOptions(call, options ?? {}, { voters: true, leaseMs: true, signal: true })
  const { voters, leaseMs = DEFAULT_LEASE_MS, signal } = options ?? {}
  checkInteger('leaseMs', leaseMs, LEASE_MS)
  checkSignal(signal)
  if (voters === 'none') return { voters: [], leaseMs }
  checkVoters(voters)
  if (intendedVoterOf(lyre, voters) !== undefined && lyre.stableId === undefined) {
    throw new UsageError(
      `${lyre.name} is a voter and has to remember its votes: set the option state (--state)`,
    )
  }
  return { voters: [...voters].sort(), leaseMs }
}

function checkVoters(voters: unknown): asserts voters is readonly string[] {
  if (!Array.isArray(voters)) {
    const hint = typeof voters === 'string' ? `, not the text "${voters}": split it first` : ''
    throw new UsageError(
      `voters has to be a list of node names, such as ['pi-1', 'pi-2', 'nas'], or 'none'${hint}`,
    )
  }
  if (voters.length === 0 || voters.length > VOTERS_MAX) {
    throw new UsageError(`voters has to name 1 to ${VOTERS_MAX} nodes, not ${voters.length}`)
  }
  for (const [index, name] of voters.entries()) {
    if (typeof name !== 'string' || name === '' || !fits(name, TEXT_BYTES_MAX)) {
      throw new UsageError(
        `voter ${index + 1} has to be the name of a node: a string of 1 to ${TEXT_BYTES_MAX} bytes`,
      )
    }
    if (name !== name.trim()) throw new UsageError(`remove the spaces around the voter "${name}"`)
    if (voters.indexOf(name) < index) throw new UsageError(`voters names ${name} twice`)
  }
  if (voters.length === 1 && voters[0] === 'none') {
    throw new UsageError(`for a role without voters, write voters: 'none', not ['none']`)
  }
}
