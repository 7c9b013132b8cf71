// The flags of a sealed network, and where the command finds its key.

import type { Command } from 'commander'
import { looksLikeKey, readNetworkKey, UsageError } from '../../src/index.ts'
import {
  type Environment,
  refuseStrayKey,
  TEXT_OPTIONS,
} from '../../src/node/options/flag-options.ts'
import { savedKeyFile } from '../../src/saved-key-file.ts'
import { type ProjectSettings, withProject } from './project.ts'
import { NodeFlag, SharedFlag, type Subcommand } from './subcommand.ts'

/** The flags of a sealed network. */
export interface KeySettings extends ProjectSettings {
  /** The path of the key file. LYRE_KEY_FILE may also hold the contents of the file. */
  readonly key?: string
  readonly open?: boolean
}

/** The help text of --key for subcommands that change the key file. */
export const KEY_FLAG = 'file of the key; by default in your configuration folder'

/** Adds --key, and --project because the project file can name the key. */
export function withKeyFile(command: Command, what?: string): Command {
  withProject(command).addOption(new NodeFlag(TEXT_OPTIONS.key, what))
  return beforeAction(command, refuseKeysAsPaths)
}

/**
 * Adds --key and --open. Without them, the subcommand uses the user's key file, and prints a notice
 * about that.
 */
export function withKey(command: Command): Command {
  withKeyFile(command)
  command.addOption(new SharedFlag('--open', 'talk in the clear, even if there is a key'))
  return beforeAction(beforeAction(command, refuseKeysAsNames), findKey)
}

function beforeAction(command: Command, act: (subcommand: Subcommand) => void): Command {
  return command.hook('preAction', (_, acting) =>
    acting === command ? act(acting as Subcommand) : undefined,
  )
}

/**
 * Rejects a key given in place of a path: other users could read it in the process list, or in the
 * name of the created file.
 */
function refuseKeysAsPaths(subcommand: Subcommand): void {
  for (const option of subcommand.options.filter(({ flags }) =>
    /<(file|folder|path)>$/.test(flags),
  )) {
    const name = option.attributeName()
    const path = String(subcommand.getOptionValue(name) ?? '')
    if (name !== 'key') {
      if (looksLikeKey(path))
        subcommand.error(`error: ${option.long} has to be a path, but looks like a key.`)
    } else if (
      subcommand.getOptionValueSource(name) === 'cli' &&
      (path.includes('\n') || looksLikeKey(path))
    ) {
      subcommand.error(
        'error: --key has to be the path of a file, because others can see flags. The variable LYRE_KEY_FILE also takes the text of the file.',
      )
    }
  }
}

/** Rejects a key given as a name or a group, because these are sent to peers unchanged. */
function refuseKeysAsNames(subcommand: Subcommand): void {
  for (const option of subcommand.options.filter(({ flags }) => /<(name|group)>$/.test(flags))) {
    if (!looksLikeKey(String(subcommand.getOptionValue(option.attributeName()) ?? ''))) continue
    const source = `${option.long} or ${subcommand.variableFor(option)}`
    subcommand.error(`error: ${source} looks like a key. Put keys into LYRE_KEY_FILE.`)
  }
}

function findKey(subcommand: Subcommand): void {
  const { key, open } = subcommand.opts<KeySettings>()
  const isTyped = (flag: string): boolean => subcommand.getOptionValueSource(flag) === 'cli'
  if (isTyped('key') && isTyped('open'))
    subcommand.error('error: --key and --open exclude each other.')
  if (open && !isTyped('key')) subcommand.setOptionValue('key', undefined)
  if (open || key !== undefined) return
  const { variables, errors } = subcommand.io
  const file = fileWithKey(variables)
  if (file === undefined) {
    try {
      refuseStrayKey(variables)
    } catch (error) {
      subcommand.error(`error: ${(error as Error).message}.`)
    }
    return
  }
  subcommand.setOptionValue('key', file)
  errors.write(`lyre: this network is sealed, with the key in ${file}; --open runs without it\n`)
}

function fileWithKey(variables: Environment): string | undefined {
  try {
    const file = savedKeyFile(variables)
    return file !== undefined && readNetworkKey(file) !== undefined ? file : undefined
  } catch (error) {
    const { message } = error as Error
    throw new UsageError(`${message}. Repair this key file, or talk in the clear with --open`)
  }
}
