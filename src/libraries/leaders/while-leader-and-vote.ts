// The calls with which a node takes part in a role. Each lasts from the start of the node until its
// signal or the node's stop.

import type { ElectionConfig } from '../../../protocol/leaders/leaders.ts'
import { checkNode, type Lyre, noteStandby, onAbort, Scope, UsageError } from '../kit.ts'
import { Campaign } from './campaign.ts'
import { intendedVoterOf } from './eligibility.ts'
import { checkRole, configOf } from './options.ts'
import { Role } from './role.ts'
import type { LeaderOptions, Leadership, VotedLeadership, VoteOptions } from './types.ts'

/**
 * Contends for a role, and runs `work` in each term that this node wins, never twice at a time. A
 * node that `voters` names also votes, until `options.signal` is aborted or it stops, and needs the
 * option `state`. You can call this before start().
 *
 * If `work` ends while it leads and its signal is not aborted, the node resigns, and the promise
 * settles as `work` did. If `options.signal` is aborted or the node stops, the node keeps the role
 * until `work` has ended, and the promise resolves to undefined.
 * @throws UsageError if an argument is wrong, or if start() is not called within 10 seconds.
 */
export function whileLeader<Result>(
  lyre: Lyre,
  role: string,
  work: (leadership: VotedLeadership) => Result | PromiseLike<Result>,
  options: VoteOptions,
): Promise<Result | undefined>
/** The same for `voters` that may be `'none'`. Then `term` is undefined. */
export function whileLeader<Result>(
  lyre: Lyre,
  role: string,
  work: (leadership: Leadership) => Result | PromiseLike<Result>,
  options: LeaderOptions,
): Promise<Result | undefined>
export async function whileLeader<Result>(
  lyre: Lyre,
  role: string,
  work: (leadership: VotedLeadership) => Result | PromiseLike<Result>,
  options: LeaderOptions,
): Promise<Result | undefined> {
  checkNode(lyre, 'whileLeader()')
  checkRole(role)
  if (typeof work !== 'function') {
    throw new UsageError('whileLeader() takes the node, the role, a function and the options')
  }
  const config = configOf(lyre, 'whileLeader()', options)
  const scope = new Scope(lyre, options.signal)
  return await takePart(scope, role, config, async (entered) => {
    try {
      return await new Campaign(scope, entered).run((term) => work(term as VotedLeadership))
    } finally {
      if (!scope.signal.aborted) entered.linger(options.signal)
    }
  })
}

/**
 * Votes for the leaders of a role, and never leads. `voters` has to name this node, which needs the
 * option `state`. You can call this before start(). Resolves when `options.signal` is aborted or
 * the node stops.
 * @throws UsageError if an argument is wrong, or if start() is not called within 10 seconds.
 */
export async function vote(lyre: Lyre, role: string, options: VoteOptions): Promise<void> {
  checkNode(lyre, 'vote()')
  checkRole(role)
  const config = configOf(lyre, 'vote()', options)
  if (config.voters.length === 0) throw new UsageError(`a role with voters 'none' needs no votes`)
  if (intendedVoterOf(lyre, config.voters) === undefined) {
    throw new UsageError(
      `this node has the name ${lyre.name}, but the voters are ${config.voters.join(', ')}: set the option name (--name)`,
    )
  }
  const scope = new Scope(lyre, options.signal)
  await takePart(scope, role, config, () => new Promise<void>((end) => onAbort(scope.signal, end)))
}

function takePart<Result>(
  scope: Scope,
  name: string,
  config: ElectionConfig,
  act: (role: Role) => Promise<Result>,
): Promise<Result | undefined> {
  noteStandby()
  return scope.run(async () => {
    // Only a started node has locked its state folder.
    if (scope.lyre.state !== 'started') await scope.started('this node can have no role')
    return scope.signal.aborted ? undefined : await act(Role.enter(scope, name, config))
  })
}
