/**
 * One node at a time holds a role.
 * @module lyre/leaders
 */

export { fence, openFence, TermError } from './fence.ts'
export type {
  FenceOptions,
  Leader,
  LeaderOptions,
  Leadership,
  Lease,
  RoleStatus,
  VotedLeadership,
  VoteOptions,
} from './types.ts'
export { findRoles, listRoles, watchLeader } from './watch.ts'
export { vote, whileLeader } from './while-leader-and-vote.ts'
