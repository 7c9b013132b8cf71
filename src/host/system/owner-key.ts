// Finds the key of the user whose program root runs. `sudo su -`, doas and root's crontab name no
// user, so the owner of the main file is the only sign that this machine is sealed.

import { statSync } from 'node:fs'
import { findAccount } from './accounts.ts'
import { userKeyFile, userVariables } from './user-key-path.ts'

interface OwnerKey {
  readonly owner: string
  /** The main file of the program. */
  readonly main: string
  readonly file: string
}

/** Undefined unless this process runs as root, and also if any step of the look-up fails. */
export function findOwnerKey(): OwnerKey | undefined {
  // pm2 starts a wrapper of its own.
  const { pm_exec_path: script } = userVariables
  const main = script || process.argv[1]
  if (process.geteuid?.() !== 0 || main === undefined) return undefined

  try {
    // `node lamp` runs lamp.js.
    const { uid } = statSync(main, { throwIfNoEntry: false }) ?? statSync(`${main}.js`)
    const owner = uid === 0 ? undefined : findAccount(uid)
    const file = owner && userKeyFile({ HOME: owner.home })
    return owner && file && statSync(file).isFile() ? { owner: owner.name, main, file } : undefined
  } catch {
    return undefined
  }
}
