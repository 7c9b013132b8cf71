// The variables that a command of the user inherits from a subcommand.

import { resolve } from 'node:path'
import { type Environment, readVariable } from '../../src/node/text-options.ts'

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
 * The command may start a node of its own. It keeps the variables of the network, and gets none that the subcommand's node has taken.
 * @param stateFolder of that node, as it was typed.
 */
export function childVariablesOf(
  variables: Environment,
  stateFolder: string | undefined,
): Environment {
  const taken = new Set(OF_ONE_NODE)
  // If a flag has given the node another value, the variable is meant for the command.
  const state = readVariable(variables, 'LYRE_STATE')
  if (state !== undefined && resolve(state) !== resolve(stateFolder ?? state))
    taken.delete('LYRE_STATE')
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !taken.has(name)))
}
