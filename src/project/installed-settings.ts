// The saved settings of an installation, and how the flags of a later run are merged into them.

import { sep } from 'node:path'
import type { InstallationFacts } from '../../protocol/updates/facts.ts'
import { UsageError } from '../errors.ts'
import {
  DEFAULT_GROUP,
  PLAIN_NAME,
  PLAIN_NAME_RULE,
  parseLine,
  RESERVED_VARIABLES,
  splitWords,
} from './setting-parsers.ts'

/** One service of an application. */
export interface Program {
  /** Empty if the application has a single, unnamed program. */
  readonly name: string
  /** Its file and arguments. Default: the main file, with the name as its last argument. */
  readonly command?: readonly string[]
  /** Only a program of the project file has a kind. With `lyre`, `command` is a subcommand. */
  readonly kind?: 'run' | 'lyre'
  /** Its own variables, which override those of the machine. */
  readonly variables?: readonly Variable[]
  /** The names of the machine's secrets that it gets. */
  readonly secrets?: readonly string[]
  /** The secret in the link of a dashboard, unless the user has chosen one. */
  readonly token?: string
  /** Whether it keeps the unit and the state folder that it had as the unnamed program. */
  readonly wasUnnamed?: boolean
}

/** The installation of one application on one machine. */
export interface Settings {
  /** The name of the machine in the network. Default: its host name at each boot. */
  readonly name?: string | undefined
  readonly group: string
  /** The name in the project's package.json, which tells two folders called `dist` apart. */
  readonly packageName?: string | undefined
  /** The main file and its arguments. */
  readonly main: readonly string[]
  /** The project's main file when `main` was chosen, to notice a change. Empty if it had none. */
  readonly defaultMain?: string | undefined
  readonly programs: readonly Program[]
  readonly variables: readonly Variable[]
  /** The variables as the project file has stated them. Any other value may be a secret. */
  readonly publicVariables?: readonly Variable[] | undefined
  /** The variables that reach only the programs that name them. */
  readonly secrets?: readonly Variable[] | undefined
  /** The paths that belong to the machine, as in .gitignore. */
  readonly exclude: readonly string[]
  /** Further capabilities of Linux for the programs, such as `CAP_NET_RAW`. */
  readonly capabilities?: readonly string[] | undefined
  /** The updater restarts a program that is blocked for longer than this. 0: never. */
  readonly restartBlockedMs?: number | undefined
  /** The updater restarts a program that uses more memory than this. 0: no limit. */
  readonly memoryBytesMax?: number | 'auto' | undefined
  /** Whether the programs run as root. */
  readonly isRoot?: boolean | undefined
}

export type Variable = readonly [name: string, value: string]

/** The settings that were given as flags. A variable with an empty value is removed. */
export type Changes = { readonly [Key in keyof Settings]?: Settings[Key] | undefined }

export const TOKEN_VARIABLE = 'LYRE_WEB_TOKEN'

/** Merges layers of settings. Later layers win, and variables are merged by name. */
export function merge(...layers: readonly Changes[]): Settings {
  const last = <Key extends keyof Settings>(key: Key): Changes[Key] =>
    layers.findLast((layer) => layer[key] !== undefined)?.[key]
  const variables = new Map(layers.flatMap((layer) => layer.variables ?? []))
  return {
    name: last('name'),
    capabilities: last('capabilities'),
    restartBlockedMs: last('restartBlockedMs'),
    memoryBytesMax: last('memoryBytesMax'),
    isRoot: last('isRoot'),
    group: last('group') ?? DEFAULT_GROUP,
    packageName: last('packageName'),
    main: last('main') ?? [],
    defaultMain: last('defaultMain'),
    programs: [
      ...new Map(last('programs')?.map((one) => [one.name, one]) ?? [['', { name: '' }]]).values(),
    ],
    variables: [...variables].filter(([, value]) => value !== ''),
    publicVariables: last('publicVariables'),
    secrets: last('secrets'),
    exclude: last('exclude') ?? [],
  }
}

/** The file and the arguments of a program. Empty if it needs a main file, and there is none. */
export function commandOf({ name, command }: Program, { main }: Settings): readonly string[] {
  return command ?? (name === '' || main.length === 0 ? main : [...main, name])
}

/** The files that the programs run. */
export function filesOf(settings: Settings): string[] {
  return settings.programs
    .filter(({ kind }) => kind !== 'lyre')
    .flatMap((one) => commandOf(one, settings).slice(0, 1))
}

/** The variables that only this program gets. Later ones win. */
export function ownVariablesOf(program: Program, { secrets = [] }: Settings): Variable[] {
  const { variables = [], token } = program
  return [
    ...variables,
    ...secrets.filter(([name]) => program.secrets?.includes(name)),
    ...(token === undefined ? [] : [[TOKEN_VARIABLE, token] as const]),
  ]
}

export function isDashboard({ kind, command }: Program): boolean {
  return kind === 'lyre' && command?.[0] === 'web'
}

/** Whether a variable of the machine is known to be no secret. */
export function isPublic([name, value]: Variable, { publicVariables }: Changes): boolean {
  return new Map(publicVariables).get(name) === value
}

/** The facts of an installation that describe its programs. */
export function programFactsOf(
  settings: Settings,
): Pick<InstallationFacts, 'programs' | 'defaultMain'> {
  const { main, defaultMain = main[0] } = settings
  const usesMain = settings.programs.some(({ command }) => command === undefined)
  return { programs: [...new Set(filesOf(settings))], ...(usesMain && { defaultMain }) }
}

/**
 * Parses --program: either `NAME=FILE ARGUMENTS`, or comma-separated names.
 * @throws UsageError
 */
export function parsePrograms(text: string): Program[] {
  const [, name, command] = /^([^=]*)=(.*)$/s.exec(text) ?? []
  const programs =
    name === undefined || command === undefined
      ? text.split(',').map((one) => ({ name: one.trim() }))
      : [{ name, command: parseCommand(command) }]
  if (programs.every((one) => PLAIN_NAME.test(one.name))) return programs
  throw new UsageError(`The name of a program has ${PLAIN_NAME_RULE}.`)
}

/**
 * Reads a file and its arguments. Quotes keep spaces in a word, and nothing else is special.
 * @throws UsageError
 */
export function parseCommand(text: string): string[] {
  const [file, ...args] = splitWords(parseLine(text))
  if (file) return [file.replaceAll(sep, '/').replace(/^\.\//, ''), ...args]
  throw new UsageError('It has to be a file of the application, and may have arguments.')
}

/** @throws UsageError */
export function parseVariable(text: string): Variable {
  const [, name, value = ''] = /^([A-Za-z_]\w*)=(.*)$/.exec(parseLine(text)) ?? []
  if (name === undefined) throw new UsageError('It has to be NAME=VALUE, or NAME= to remove one.')
  if (RESERVED_VARIABLES.includes(name)) throw new UsageError(`lyre install sets ${name} itself.`)
  return [name, value]
}
