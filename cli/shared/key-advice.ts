// Locates the key file that `lyre secure` and `lyre pair` write, and builds the advice on how to
// use that key in a program.

import { resolve } from 'node:path'
import { hideSecrets, looksLikeKey, UsageError } from '../../src/index.ts'
import { readVariable } from '../../src/node/options/flag-options.ts'
import { ownKeyFile, savedKeyFile, sudoKeyFiles } from '../../src/saved-key-file.ts'
import type { KeySettings } from './key-flags.ts'
import type { ProcessIo } from './process-io.ts'

/**
 * The file in which a subcommand saves a key.
 * @throws UsageError if neither --key nor the home folder provides a path.
 */
export function keyFileOf({ key }: KeySettings, { variables }: ProcessIo): string {
  const file = key ?? ownKeyFile(variables)
  if (file === undefined)
    throw new UsageError('this user has no home folder: choose a file with --key')
  if (!looksLikeKey(file)) return file
  throw new UsageError('LYRE_KEY_FILE has a key, but this needs a file: choose one with --key')
}

/**
 * The error for a key file that does not exist. Under sudo, `advice` would give root a second key,
 * and its programs would leave the network of the user.
 */
export function missingKeyError(
  file: string,
  advice: string,
  { variables }: ProcessIo,
): UsageError {
  const { SUDO_USER } = variables
  const used = file === ownKeyFile(variables) ? savedKeyFile(variables) : file
  return new UsageError(
    used === file
      ? `there is no key in ${file}. ${advice}`
      : `the key in ${used} belongs to ${SUDO_USER}: run this command without sudo`,
  )
}

/**
 * The createLyre() call for this key, as source text to show to the user.
 * @param key the value of --key or its variable, or the key file of the user.
 */
export function sealingCall(key: string, { variables }: ProcessIo): string {
  const named = readVariable(variables, 'LYRE_KEY_FILE')
  const isSaved = looksLikeKey(key) || (key === ownKeyFile(variables) && named === undefined)
  const path = key.startsWith('~') ? key : resolve(key)
  const value = isSaved ? 'savedNetworkKey()' : JSON.stringify(hideSecrets(path))
  return `createLyre({ networkKey: ${value} })`
}

/** sealingCall() with a line of explanation before it. */
export function sealingAdvice(key: string, io: ProcessIo): string {
  return `${whoFinds(key, io)}:\n  ${sealingCall(key, io)}`
}

function whoFinds(key: string, { variables }: ProcessIo): string {
  const sudo = sudoKeyFiles(variables)
  const strictly = 'To make one fail without it, write'
  if (sudo?.rootsFile === key)
    return `Programs that run as root find this key when they start, and those of ${sudo.user} do not. ${strictly}`
  return key === (readVariable(variables, 'LYRE_KEY_FILE') ?? ownKeyFile(variables))
    ? `Your programs find this key when they start. ${strictly}`
    : 'Your own programs stay open until you give them the key'
}
