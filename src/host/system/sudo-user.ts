// Finds the user who has started this process with sudo.

import { findAccount } from './accounts.ts'
import type { Variables } from './user-key-path.ts'

/** Undefined unless this process runs as root under sudo, for another user. */
export function sudoUser({ SUDO_USER }: Variables): string | undefined {
  return SUDO_USER && SUDO_USER !== 'root' && process.geteuid?.() === 0 ? SUDO_USER : undefined
}

/**
 * Undefined without a sudoUser() who has a home folder.
 * @throws under `node --permission`, because the user may well have a key.
 */
export function homeOfSudoUser(variables: Variables): string | undefined {
  const user = sudoUser(variables)
  // Only recent versions of sudo set it.
  const { SUDO_HOME } = variables
  return user && (SUDO_HOME || findAccount(user)?.home)
}
