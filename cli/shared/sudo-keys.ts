// Keeps sudo from giving root a key that the programs of the user would not find.

import { existsSync } from 'node:fs'
import { ownCommand, typedWord } from '../../src/fleet/common/typed-commands.ts'
import { findAccount } from '../../src/host/system/accounts.ts'
import { homeOfSudoUser, sudoUser } from '../../src/host/system/sudo-user.ts'
import { UsageError, userKeyFile } from '../../src/index.ts'
import type { KeySettings } from './key-flags.ts'
import type { ProcessIo } from './process-io.ts'

type Variables = ProcessIo['variables']

/**
 * Call it before a subcommand may save a first key.
 * @throws UsageError under sudo, unless the key exists or its file was named.
 */
export function refuseFirstKeyUnderSudo({ key }: KeySettings, io: ProcessIo): void {
  const { variables, args = [] } = io
  const user = sudoUser(variables)
  if (key !== undefined || user === undefined || existsSync(userKeyFile(variables) ?? '')) return

  const command = [ownCommand(), ...args.map(typedWord)].join(' ')
  const usersFile = keyFileOfSudoUser(variables) ?? ''
  const forRoot = existsSync(usersFile)
    ? `set LYRE_KEY_FILE=${typedWord(usersFile)}, which is the key of ${user}`
    : `sudo ${command} --key ${typedWord(keyFileOfRoot(variables) ?? 'FILE')}`
  throw new UsageError(
    [
      `no key was saved, because under sudo it would belong to root, and the programs of ${user} could not use it.`,
      `  For the programs of ${user}, without sudo: ${command}`,
      `  For programs that run as root: ${forRoot}`,
    ].join('\n'),
  )
}

/** Whether this process runs under sudo, and only the programs of root look for this file. */
export function isOnlyForRoot(file: string, { variables }: ProcessIo): boolean {
  return sudoUser(variables) !== undefined && file === keyFileOfRoot(variables)
}

function keyFileOfSudoUser(variables: Variables): string | undefined {
  return userKeyFile({ HOME: homeOfSudoUser(variables) })
}

function keyFileOfRoot(variables: Variables): string | undefined {
  const file = userKeyFile(variables)
  const home = homeOfSudoUser(variables)
  // `sudo -E` and the sudo of macOS keep the home folder of the user.
  const isUsers = home !== undefined && file?.startsWith(`${home}/`)
  return isUsers ? userKeyFile({ HOME: findAccount(0)?.home }) : file
}
