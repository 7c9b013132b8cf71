// Lets any node watch and list the leaders of roles without taking part in elections.
// Spec: leaders.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import {
  commonConfig,
  leaderAmong,
  type Member,
  takeCensus,
} from '../../../protocol/leaders/members.ts'
import {
  checkNode,
  type FindOptions,
  type Found,
  type List,
  type Lyre,
  listsOf,
  Scope,
  type Subscription,
  subscription,
  UsageError,
  VALUES_CHANNEL,
} from '../kit.ts'
import { memberTableOf } from './member-table.ts'
import { checkRole } from './options.ts'
import type { Leader, RoleStatus } from './types.ts'

/**
 * Calls back with the leader of a role, if it has one, and then with each change. The news may be
 * some seconds old: only the leader's own isLeader() is exact. This also works before start().
 * @throws UsageError if an argument is wrong.
 */
export function watchLeader(
  lyre: Lyre,
  role: string,
  listener: (leader: Leader | undefined) => void,
): Subscription {
  checkNode(lyre, 'watchLeader()')
  checkRole(role)
  if (typeof listener !== 'function') throw new UsageError('watchLeader() takes a function')

  const memberTable = memberTableOf(lyre)
  const scope = Scope.overRestarts(lyre)
  /**
   * The superseded term of each node. Ignored, because a leader that has lost power still appears
   * to claim its term.
   */
  let ended = new Map<Uuid, number>()
  let reported: Member | undefined

  const check = () => {
    const claimants = memberTable.members(role).filter(({ leads }) => leads > 0)
    const leader = leaderAmong(claimants.filter(({ uuid, leads }) => ended.get(uuid) !== leads))
    const former = claimants.filter((member) => member !== leader && member.voters.length > 0)
    ended = new Map(former.map(({ uuid, leads }) => [uuid, leads]))
    if (leader?.uuid === reported?.uuid && leader?.leads === reported?.leads) return
    reported = leader
    listener(leader && leaderOf(leader))
  }

  scope.own(memberTable.watch(role, () => scope.defer(check)))
  scope.defer(check)
  return subscription(() => scope.close())
}

/**
 * All roles that this node or a peer votes or contends for, sorted by name. The roles of peers
 * arrive a moment after the first call. Use findRoles() to wait for them.
 */
export function listRoles(lyre: Lyre): RoleStatus[] {
  checkNode(lyre, 'listRoles()')
  return listsOf(lyre).snapshot(roleList(lyre))
}

/**
 * Like listRoles(), but waits until all nodes have answered. The result names those that have not.
 * @throws as `lyre.synced()` does.
 */
export function findRoles(lyre: Lyre, options: FindOptions = {}): Promise<Found<RoleStatus>> {
  checkNode(lyre, 'findRoles()')
  return listsOf(lyre).find(roleList(lyre), options)
}

function roleList(lyre: Lyre): List<RoleStatus> {
  return {
    snapshotName: 'listRoles()',
    findName: 'findRoles()',
    channel: VALUES_CHANNEL,
    read: () => knownRoles(lyre),
  }
}

function knownRoles(lyre: Lyre): RoleStatus[] {
  const memberTable = memberTableOf(lyre)
  return memberTable.roles().flatMap((role) => {
    const members = memberTable.members(role)
    if (members.length === 0) return []
    const config = commonConfig(members)
    const { missing, doubled, mismatched } = takeCensus(config, members)
    const leader = leaderAmong(members)
    return {
      role,
      leader: leader && leaderOf(leader),
      voters: config.voters.length === 0 ? ('none' as const) : [...config.voters],
      leaseMs: config.leaseMs,
      missing: [...missing, ...doubled].sort(),
      contenders: members.filter(({ contends }) => contends).map(({ name }) => name),
      disagreeing: mismatched.map(({ name }) => name),
    }
  })
}

function leaderOf({ name, uuid, voters, leads }: Member): Leader {
  return { name, uuid, term: voters.length === 0 ? undefined : leads }
}
