// The flags of `lyre install`.

import type { Command } from 'commander'
import type { Answers, Order } from '../../../src/fleet/plan/wanted.ts'
import type { Program, Variable } from '../../../src/project/installed-settings.ts'
import {
  DEFAULT_GROUP,
  parseCapability,
  parseLine,
  parseMemoryMax,
  parseRestartBlocked,
} from '../../../src/project/setting-parsers.ts'
import {
  listed,
  type NodeSettings,
  parsePath,
  parseText,
  parseTimeoutMs,
  withJson,
  withNetwork,
} from '../../shared/flags.ts'
import { commaSeparated, repeated, type Subcommand, withChoice } from '../../shared/subcommand.ts'
import { type DescriptionSettings, withDescription } from '../device-list/flags.ts'
import { YES_HELP } from '../devices/project-rules.ts'
import { type DecisionSettings, withDecision } from '../map/unauthorized-entries.ts'
import { parseCommand, parsePrograms, parseRename, parseVariable } from './flag-parsers.ts'

/** The flags of `lyre install`. */
export interface InstallFlags
  extends Omit<NodeSettings, 'group'>,
    Order,
    DescriptionSettings,
    DecisionSettings {
  readonly app?: string
  readonly main?: readonly string[]
  /** One list of programs for each --program. */
  readonly program?: readonly (readonly Program[])[]
  readonly env?: readonly Variable[]
  readonly exclude?: readonly string[]
  readonly capability?: readonly (readonly string[])[]
  readonly root?: true
  readonly withoutRoot?: true
  /** Milliseconds. */
  readonly restartBlocked?: number
  /** Bytes. */
  readonly memoryMax?: number
  readonly data?: readonly string[]
  /** Milliseconds. */
  readonly probation?: number
  readonly group?: string
  readonly as?: string
  /** Milliseconds. */
  readonly wait?: number
}

export function withInstallFlags(subcommand: Subcommand): void {
  const parseName = (text: string): string => parseLine(parseText(text))
  subcommand
    .argument('[host...]', 'the machines, as for ssh: pi-1.local, owner@10.0.0.7')
    .option('--app <folder>', 'the folder of the application', parsePath)
    .option(
      '--main <command>',
      'its file, with arguments (default main.js, main of package.json, or index.js)',
      parseCommand,
    )
    .option(
      '--program <programs>',
      'run several: NAME,NAME passes each name to the main file, and NAME="FILE ARGUMENTS" runs another file',
      repeated(parsePrograms),
    )
    .option(
      '--env <name=value>',
      'a variable for the programs and updates; NAME= removes it',
      repeated(parseVariable),
    )
    .option(
      '--exclude <pattern>',
      'leave what matches to the machine, also in deploys; as in .gitignore, or --exclude= for none',
      listed,
    )
    .option(
      '--capability <names>',
      'capabilities of Linux for the programs, such as CAP_NET_RAW; none removes them',
      commaSeparated(parseCapability),
    )
    .option('--root', 'run the programs as root, as pigpio needs')
    .option('--without-root', 'run them as their own user again')
    .option('--data <path>', 'a file or folder in it that all versions share', listed)
    .option('--group <group>', `the group for lyre deploy (default ${DEFAULT_GROUP})`, parseName)
    .option(
      '--as <name>',
      'the name of the machine in the network (default its host name)',
      parseName,
    )

  withHealthFlags(subcommand)
  withListFlags(subcommand)
    .option(
      '--replace',
      'replace the key of another network, the broken device with this name, or the application of another package',
    )
    .option('--settings-only', 'change the settings, and keep the code that the machine has')
    .option(
      '--probation <duration>',
      'how long replaced programs have to run on each machine (default 30s)',
      parseTimeoutMs,
    )
    .option('--dry-run', 'only show what would be done')
    .option('--remove', 'remove the services; the application, its data and the keys stay')
    .option('--local', 'install on this machine, or in the chroot of an image')
    .option(
      '--invitation <file>',
      'with --local: each copy of the image joins as a device',
      parsePath,
    )
    .option(
      '--wait <duration>',
      'how long a machine that has started may take to be ok (default 60s)',
      parseTimeoutMs,
    )

  withAnswerFlags(subcommand)
  withChoice(subcommand, ['root'], ['withoutRoot'])
  withNetwork(withJson(subcommand))
}

/** The flags with which a script answers the questions of `install` and `deploy`. */
export function withAnswerFlags(subcommand: Subcommand): void {
  subcommand
    .option(
      '--replace-secret <names>',
      'send these secrets of the project file, although a machine has them',
      commaSeparated(parseText),
    )
    .option(
      '--keep-secret <names>',
      'let the machines keep these, although yours have changed',
      commaSeparated(parseText),
    )
    .option(
      '--renamed <old=new>',
      'a program has a new name, and keeps its state',
      commaSeparated(parseRename),
    )
    .option(
      '--new-program <names>',
      'these are not renamed, and start without state',
      commaSeparated(parseText),
    )
}

/** The answers of a script, as it has typed them. */
export function answerFlagsOf({
  replaceSecret,
  keepSecret,
  renamed,
  newProgram,
}: Answers): string[] {
  const values = {
    '--replace-secret': replaceSecret,
    '--keep-secret': keepSecret,
    '--renamed': renamed?.map(({ from, to }) => `${from}=${to}`),
    '--new-program': newProgram,
  }
  return Object.entries(values).flatMap(([flag, names = []]) =>
    names.flatMap((name) => [flag, name]),
  )
}

function withHealthFlags(subcommand: Subcommand): void {
  subcommand
    .option(
      '--restart-blocked <duration>',
      'restart a program whose event loop stands still this long; off ends that',
      parseRestartBlocked,
    )
    .option(
      '--memory-max <size>',
      'restart a program that uses more, such as 200M; off ends that',
      parseMemoryMax,
    )
    .option('--without-node', 'accept a program that no longer keeps a node')
}

function withListFlags(subcommand: Subcommand): Command {
  withDescription(subcommand)
    .option('--yes', YES_HELP)
    .option('--prune', 'with a project file: remove the rules and roles that it no longer has')
  return withDecision(subcommand)
}
