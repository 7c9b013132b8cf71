// The order in which `install` and `deploy` give machines a version.

import type { ProjectMachine } from '../../project/model.ts'
import type { Move } from './moves.ts'

/** What other machines may need of one. */
interface Duties {
  readonly isServer: boolean
  /** The programs that it takes over. A rollout has none, because they move over ssh before it. */
  readonly moves?: readonly Move[]
}

/** Lower ranks go first: moved programs and services, which other programs may need to start. */
export function rankOf({ isServer, moves = [] }: Duties): number {
  if (moves.length > 0) return 0
  return isServer ? 1 : 2
}

export function mayServe(machine: ProjectMachine | undefined): boolean {
  return machine?.programs.some(({ may }) => may.has('serve')) ?? false
}
