// Chooses the file of `lyre secure` that the nodes of this process read.

import { findAccount } from './host/system/accounts.ts'
import { systemHost } from './host/system/index.ts'
import { findOwnerKey } from './host/system/owner-key.ts'
import { homeOfSudoUser, sudoUser } from './host/system/sudo-user.ts'
import { userKeyFile, userVariables, type Variables } from './host/system/user-key-path.ts'
import { findDevicePath } from './node/devices/device-key.ts'
import { borrowedKeyFiles } from './node/security/borrowed-keys.ts'
import { readKeyFile } from './node/security/key-file.ts'

/** Like userKeyFile(), but root finds its key also if sudo has kept the home folder of the user. */
export function ownKeyFile(variables: Variables): string | undefined {
  const file = userKeyFile(variables)
  const { rootsFile = file } = sudoKeyFiles(variables) ?? {}
  return rootsFile !== file && !hasKey(file) && hasKey(rootsFile) ? rootsFile : file
}

/**
 * Like ownKeyFile(), but root without a key borrows that of the user who has run sudo.
 * @throws if a key file cannot be read.
 */
export function savedKeyFile(variables: Variables = userVariables): string | undefined {
  const { SUDO_USER } = variables
  const own = ownKeyFile(variables)
  if (!SUDO_USER || hasKey(own)) return own
  const other = userKeyFile({ HOME: homeOfSudoUser(variables) })
  if (other === undefined) return own

  // This comes first, because reading a file removes an expired key from it.
  borrowedKeyFiles.add(other)
  if (!hasKey(other)) {
    borrowedKeyFiles.delete(other)
    return own
  }
  borrowedKeyFiles.add(findDevicePath(systemHost.storage, other))
  return other
}

interface SudoKeyFiles {
  /** The user who has run sudo. */
  readonly user: string
  readonly usersFile: string | undefined
  readonly rootsFile: string | undefined
}

/** Where the programs of the user and those of root look for a key. Undefined without sudo. */
export function sudoKeyFiles(variables: Variables): SudoKeyFiles | undefined {
  const user = sudoUser(variables)
  if (user === undefined) return undefined

  const own = userKeyFile(variables)
  const home = homeOfSudoUser(variables)
  // `sudo -E` and the sudo of macOS keep the home folder of the user.
  const isUsers = home !== undefined && own?.startsWith(`${home}/`)
  const rootsFile = isUsers ? userKeyFile({ HOME: findAccount(0)?.home }) : own
  return { user, usersFile: userKeyFile({ HOME: home }), rootsFile }
}

/**
 * Like sudoKeyFiles(), for a root shell. It names no user, but the program's owner may have a key.
 */
export function ownerKeyFiles(variables: Variables): SudoKeyFiles | undefined {
  const found = findOwnerKey()
  return found && { user: found.owner, usersFile: found.file, rootsFile: ownKeyFile(variables) }
}

function hasKey(file: string | undefined): boolean {
  return file !== undefined && readKeyFile(systemHost, file) !== undefined
}
