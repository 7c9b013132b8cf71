// The status that each node of a role publishes as a live value, and what is derived from it:
// leader, term and missing voters.
// Spec: leaders.md.

import type { Uuid } from '../base/bytes.ts'
import { type ElectionConfig, isSameConfig, isTerm, majorityOf, VOTERS_MAX } from './leaders.ts'

/**
 * The highest term that voters can vouch for. It leaves headroom for a million steps of
 * TERM_STEP_MAX.
 */
const VOUCHED_TERM_MAX = 2 ** 52

/** Who has sent a message. */
export interface Sender {
  readonly uuid: Uuid
  readonly name: string
}

/** The live value of a node that votes or contends. */
export interface MemberStatus extends ElectionConfig {
  /** Whether it is a voter whose disk works. */
  readonly votes: boolean
  readonly contends: boolean
  /** The term that it holds, or 0. */
  readonly leads: number
}

/** A node of a role. */
export interface Member extends Sender, MemberStatus {
  /** The highest term that it names. */
  readonly term: number
}

/** The differences between an election configuration and the members that are present. */
export interface Census {
  /** Configured voters that have no voting node. */
  readonly missing: readonly string[]
  /** Configured voters whose name several voting nodes use. */
  readonly doubled: readonly string[]
  /** Members with another election configuration. */
  readonly mismatched: readonly Member[]
}

/** @returns undefined if the value is malformed. */
export function readMemberStatus(value: unknown): MemberStatus | undefined {
  const { voters, leaseMs, votes, contends, leads } = Object(value)
  const isList =
    Array.isArray(voters) &&
    voters.length <= VOTERS_MAX &&
    voters.every((name) => typeof name === 'string')
  if (!isList || !Number.isSafeInteger(leaseMs) || !isTerm(leads)) return undefined
  return { voters, leaseMs, votes: votes === true, contends: contends === true, leads }
}

/**
 * The highest term that a live value names, or 0. The terms of a role without voters do not count.
 */
export function termIn(value: unknown): number {
  const { term } = Object(value)
  const status = readMemberStatus(value)
  return Math.max(isTerm(term) ? term : 0, status?.voters.length ? status.leads : 0)
}

/**
 * The highest term reached by more than half of the voters that have a term, or 0. A node that is
 * far behind jumps to this term. Requires a majority of the voters to be connected, so that the
 * first voter to connect does not decide alone.
 */
export function vouchedTerm(config: ElectionConfig, members: readonly Member[]): number {
  const voters = config.voters.flatMap((voter) => {
    const namesakes = members.filter(
      (member) => member.name === voter && member.votes && isSameConfig(config, member),
    )
    return namesakes.length === 1 ? namesakes : []
  })
  if (voters.length < majorityOf(config)) return 0
  const terms = voters.map(({ term }) => term).filter((term) => term > 0)
  const term = terms.sort((a, b) => b - a)[Math.floor(terms.length / 2)] ?? 0
  return term <= VOUCHED_TERM_MAX ? term : 0
}

/** The member that leads with the highest term, and then with the lowest uuid. */
export function leaderAmong(members: readonly Member[]): Member | undefined {
  return members
    .filter(({ leads }) => leads > 0)
    .sort((one, other) => other.leads - one.leads || (one.uuid < other.uuid ? -1 : 1))[0]
}

/**
 * The election configuration that most members have.
 * @param members at least one.
 */
export function commonConfig(members: readonly Member[]): ElectionConfig {
  const countOf = (one: Member) => members.filter((other) => isSameConfig(one, other)).length
  const counts = members.map(countOf)
  return members[counts.indexOf(Math.max(...counts))] as Member
}

/** Compares the members with an election configuration. */
export function takeCensus(config: ElectionConfig, members: readonly Member[]): Census {
  const voting = members.filter((member) => member.votes && isSameConfig(config, member))
  const countOf = (voter: string) => voting.filter(({ name }) => name === voter).length
  return {
    missing: config.voters.filter((voter) => countOf(voter) === 0),
    doubled: config.voters.filter((voter) => countOf(voter) > 1),
    mismatched: members.filter((member) => !isSameConfig(config, member)),
  }
}
