// The environment of the command of `lyre leader run`.

import { resolve } from 'node:path'
import { type Environment, readVariable } from '../../../src/node/text-options.ts'

/** These belong to a folder or port that only one process can have. Several nodes may have one name. */
const OF_ONE_NODE = [
  'LYRE_STATE',
  'LYRE_REMEMBER',
  'LYRE_MAILBOX_PORT',
  'LYRE_ADVERTISE',
  'LYRE_GOSSIP_BIND',
  'LYRE_METRICS',
]

/**
 * The command may start a node of its own. It keeps the variables of the network, and gets none that the leader's node has taken.
 * @param leader `state` is the folder as it was typed.
 */
export function environmentOf(
  variables: Environment,
  leader: {
    readonly name: string
    readonly state: string | undefined
    readonly term: number | undefined
  },
): Environment {
  const taken = new Set(OF_ONE_NODE)
  // If a flag has given the leader another value, the variable is meant for the command.
  const state = readVariable(variables, 'LYRE_STATE')
  if (state !== undefined && resolve(state) !== resolve(leader.state ?? state))
    taken.delete('LYRE_STATE')
  const kept = Object.entries(variables).filter(([name]) => !taken.has(name))
  return {
    ...Object.fromEntries(kept),
    LYRE_LEADER: leader.name,
    LYRE_TERM: leader.term?.toString(),
  }
}
