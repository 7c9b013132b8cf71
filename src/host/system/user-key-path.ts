// Where the user of this process keeps the key of a sealed network.

import { userInfo } from 'node:os'
import { join } from 'node:path'

/** The variables of an environment. */
export type Variables = Readonly<Record<string, string | undefined>>

/** The variables of this process. */
export const userVariables: Variables = process.env

/**
 * The path at which `lyre secure` saves the key of a user. Undefined if the user has no home
 * folder.
 * @param variables the environment of the user. Default: that of this process.
 */
export function userKeyFile(variables: Variables = userVariables): string | undefined {
  const { XDG_CONFIG_HOME, APPDATA, HOME } = variables
  const home = HOME || (variables === userVariables ? homeOfAccount() : undefined)
  const folder = XDG_CONFIG_HOME || APPDATA || (home && join(home, '.config'))
  return folder ? join(folder, 'lyre', 'network.key') : undefined
}

/** Services often start without `HOME`. Users of containers may have no account. */
function homeOfAccount(): string | undefined {
  try {
    return userInfo().homedir
  } catch {
    return undefined
  }
}
