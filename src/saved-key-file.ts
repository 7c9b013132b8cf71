// Chooses the file of `lyre secure` that the nodes of this process read.

import { systemHost } from './host/system/index.ts'
import { homeOfSudoUser } from './host/system/sudo-user.ts'
import { userKeyFile, userVariables, type Variables } from './host/system/user-key-path.ts'
import { findDevicePath } from './node/devices/device-key.ts'
import { borrowedKeyFiles } from './node/security/borrowed-keys.ts'
import { readKeyFile } from './node/security/key-file.ts'

/**
 * Like userKeyFile(), but root without a key borrows that of the user who has run sudo.
 * @throws if a key file cannot be read.
 */
export function savedKeyFile(variables: Variables = userVariables): string | undefined {
  const { SUDO_USER } = variables
  const own = userKeyFile(variables)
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

function hasKey(file: string | undefined): boolean {
  return file !== undefined && readKeyFile(systemHost, file) !== undefined
}
