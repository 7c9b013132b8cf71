// The environment variables that a user's command inherits when a subcommand runs it as a child
// process.

import { resolve } from 'node:path'
import { type Environment, readVariable } from '../../src/node/options/flag-options.ts'

/**
 * The variables that name a folder or port which only one process can use. LYRE_NAME is not listed,
 * because nodes may share a name.
 */
const PER_NODE_VARIABLES = [
  'LYRE_STATE',
  'LYRE_REMEMBER',
  'LYRE_MAILBOX_PORT',
  'LYRE_ADVERTISE',
  'LYRE_GOSSIP_BIND',
  'LYRE_METRICS',
]

/**
 * The child may start a node of its own, so it inherits the network settings, but not the folders
 * and ports of the parent's node.
 * @param stateFolder the state folder of the parent's node, as it was typed.
 */
export function childVariablesOf(
  variables: Environment,
  stateFolder: string | undefined,
): Environment {
  const taken = new Set(PER_NODE_VARIABLES)
  // If --state gave the parent's node a different folder, LYRE_STATE is meant for the child.
  const state = readVariable(variables, 'LYRE_STATE')
  if (state !== undefined && resolve(state) !== resolve(stateFolder ?? state))
    taken.delete('LYRE_STATE')
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !taken.has(name)))
}
