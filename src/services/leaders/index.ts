// The entry `lyre/leaders`: one node at a time holds a role.

export type {
  Leader,
  LeaderOptions,
  Leadership,
  Lease,
  RoleStatus,
  VoteOptions,
} from './types.ts'
