// Finds the user who has started this process with sudo.

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import type { Variables } from './user-key-path.ts'

const HOME_COLUMN = 5
const LOOKUP_MS = 10_000

/** Undefined unless this process runs as root under sudo, for a user who has a home folder. */
export function homeOfSudoUser({ SUDO_USER, SUDO_HOME }: Variables): string | undefined {
  if (!SUDO_USER || SUDO_USER === 'root' || process.geteuid?.() !== 0) return undefined
  // Only recent versions of sudo set SUDO_HOME, and only getent knows the accounts of LDAP.
  return (
    SUDO_HOME ||
    homeIn(() => readFileSync('/etc/passwd', 'utf8'), SUDO_USER) ||
    homeIn(() => askGetent(SUDO_USER), SUDO_USER)
  )
}

function askGetent(user: string): string {
  const options = { encoding: 'utf8', stdio: 'pipe', timeout: LOOKUP_MS } as const
  return execFileSync('getent', ['passwd', '--', user], options)
}

/** @throws under `node --permission`, because the user may well have a key. */
function homeIn(readAccounts: () => string, user: string): string | undefined {
  try {
    const accounts = readAccounts().split('\n')
    return accounts.find((line) => line.startsWith(`${user}:`))?.split(':')[HOME_COLUMN]
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ERR_ACCESS_DENIED') return undefined
    throw new Error(`cannot find the home folder of ${user} in /etc/passwd`, { cause })
  }
}
