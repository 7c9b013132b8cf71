// The environment of the command of `lyre leader run`.

import type { Environment } from '../../../src/node/options/flag-options.ts'
import { childVariablesOf } from '../../shared/child-environment.ts'

/**
 * The child's variables, with LYRE_LEADER and LYRE_TERM added.
 * @param leader `state` is the --state folder as it was typed.
 */
export function environmentOf(
  variables: Environment,
  leader: {
    readonly name: string
    readonly state: string | undefined
    readonly term: number | undefined
  },
): Environment {
  return {
    ...childVariablesOf(variables, leader.state),
    LYRE_LEADER: leader.name,
    LYRE_TERM: leader.term?.toString(),
  }
}
