// Looks up the users of this machine.

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

const LOOKUP_MS = 10_000

export interface Account {
  readonly name: string
  readonly home: string
}

/**
 * @param user a name or a uid.
 * @throws under `node --permission`, because the account may well exist.
 */
export function findAccount(user: string | number): Account | undefined {
  // Only getent knows the accounts of LDAP.
  return (
    accountIn(() => readFileSync('/etc/passwd', 'utf8'), user) ??
    accountIn(() => askGetent(user), user)
  )
}

function askGetent(user: string | number): string {
  const options = { encoding: 'utf8', stdio: 'pipe', timeout: LOOKUP_MS } as const
  return execFileSync('getent', ['passwd', '--', String(user)], options)
}

function accountIn(readAccounts: () => string, user: string | number): Account | undefined {
  try {
    for (const line of readAccounts().split('\n')) {
      const [name = '', , uid, , , home] = line.split(':')
      const isWanted = typeof user === 'string' ? name === user : uid === String(user)
      if (isWanted && home) return { name, home }
    }
    return undefined
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ERR_ACCESS_DENIED') return undefined
    throw new Error(`cannot find the home folder of ${user} in /etc/passwd`, { cause })
  }
}
