// Keeps sudo from giving root a key that the programs of the user would not find.

import { existsSync } from 'node:fs'
import { ownCommand, typedWord } from '../../../src/fleet/common/typed-commands.ts'
import { UsageError } from '../../../src/index.ts'
import { ownerKeyFiles, ownKeyFile, sudoKeyFiles } from '../../../src/saved-key-file.ts'
import type { KeySettings } from '../../shared/key-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'

/**
 * Call it before a subcommand may save a first key.
 * @throws UsageError under sudo or in a root shell, unless the key exists or its file was named.
 */
export function refuseFirstKeyUnderSudo({ key }: KeySettings, io: ProcessIo): void {
  const { variables, args = [] } = io
  if (key !== undefined || existsSync(ownKeyFile(variables) ?? '')) return
  const sudo = sudoKeyFiles(variables) ?? ownerKeyFiles(variables)
  if (sudo === undefined) return

  const { user, usersFile = '', rootsFile = 'FILE' } = sudo
  const command = [ownCommand(), ...args.map(typedWord)].join(' ')
  const forRoot = existsSync(usersFile)
    ? `set LYRE_KEY_FILE=${typedWord(usersFile)}, which is the key of ${user}`
    : `sudo ${command} --key ${typedWord(rootsFile)}`
  throw new UsageError(
    [
      `no key was saved, because it would belong to root, and the programs of ${user} could not use it.`,
      `  For the programs of ${user}, without sudo: ${command}`,
      `  For programs that run as root: ${forRoot}`,
    ].join('\n'),
  )
}
