// The saved settings of an installation, and how the flags of a later run are merged into them.

import { BEACON_PORT } from '../../protocol/discovery/beacon.ts'
import type { InstallationFacts } from '../../protocol/updates/facts.ts'
import type { MachineSettings } from './machine-settings.ts'
import { DEFAULT_GROUP } from './setting-parsers.ts'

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
  /** The name of its state folder, if that is not its own. A renamed program keeps its folder. */
  readonly state?: string
}

/** The installation of one application on one machine. */
export interface Settings extends MachineSettings {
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
  /** By the name of a secret, the random id of its value. Peers may know it. */
  readonly secretIds?: Readonly<Record<string, string>> | undefined
  /** The paths that belong to the machine, as in .gitignore. */
  readonly exclude: readonly string[]
}

export type Variable = readonly [name: string, value: string]

/** The settings that were given as flags. A variable with an empty value is removed. */
export type Changes = { readonly [Key in keyof Settings]?: Settings[Key] | undefined }

export const TOKEN_VARIABLE = 'LYRE_WEB_TOKEN'

/** Merges layers of settings. Later layers win, and variables are merged by name. */
export function merge(...layers: readonly Changes[]): Settings {
  const given = layers.flatMap(Object.entries).filter(([, value]) => value !== undefined)
  const last: Changes = Object.fromEntries(given)
  const { group = DEFAULT_GROUP, main = [], programs = [{ name: '' }], exclude = [] } = last
  const variables = new Map(layers.flatMap((layer) => layer.variables ?? []))

  return {
    ...last,
    group,
    main,
    programs: [...new Map(programs.map((one) => [one.name, one])).values()],
    variables: [...variables].filter(([, value]) => value !== ''),
    exclude,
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

export function beaconPortOf({ variables }: Changes): number {
  return Number(new Map(variables).get('LYRE_PORT') || BEACON_PORT)
}
