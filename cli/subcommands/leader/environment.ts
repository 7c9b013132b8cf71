// The environment of the command of `lyre leader run`.

import type { Environment } from '../../../src/node/flag-options.ts'
import { childVariablesOf } from '../../shared/child-environment.ts'

/** @param leader `state` is the folder as it was typed. */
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
