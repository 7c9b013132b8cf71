// What a program gets on its machine. The units, `lyre dev` and `lyre sim` only render this.

import { TEXT_OPTIONS } from '../node/options/flag-options.ts'
import type { Program, Settings, Variable } from './installed-settings.ts'
import { commandOf, ownVariablesOf } from './installed-settings.ts'
import { APPS, stateFolderOf } from './machine-paths.ts'
import { effectiveSettingsOf } from './machine-settings.ts'
import type { ProjectProgram } from './model.ts'
import type { Described } from './project-settings.ts'
import { settingsOf } from './project-settings.ts'

/** The folders of one program. Only `lyre dev` has others than a machine. */
export interface Folders {
  /** The folder of the application, in which the program starts. */
  readonly folder: string
  /** Its state folder, which it owns. */
  readonly home: string
}

export interface ProgramDescription extends Folders {
  /** Whether `command` begins with a file for Node.js, or with a subcommand of Lyre. */
  readonly kind: 'run' | 'lyre'
  readonly command: readonly string[]
  /** Later layers win. A unit keeps them apart, because only root may read the last two. */
  readonly variables: Readonly<Record<'defaults' | 'machine' | 'own', readonly Variable[]>>
  /** The folders beside its home and /tmp that are not read-only. Their owners still count. */
  readonly writable: readonly string[]
  readonly isRoot: boolean
  readonly capabilities: readonly string[]
}

/** The settings that the updater enforces. Each other one has to reach the description. */
type Supervised = 'restartBlockedMs' | 'memoryBytesMax'

/** These variables name interfaces, addresses and keys that only the real site has. */
const SITE_VARIABLES: ReadonlySet<string> = new Set(
  Object.values(TEXT_OPTIONS)
    .map(({ variable }) => variable)
    .filter((name) => !/^LYRE_(NAME|LOG_LEVEL|BEACON_INTERVAL)$/.test(name)),
)

export function describeProgram(
  app: string,
  settings: Settings,
  program: Program,
  { folder, home }: Folders = { folder: `${APPS}/${app}`, home: stateFolderOf(app, program) },
): ProgramDescription {
  const { isRoot, capabilities, writable, ...others } = effectiveSettingsOf(settings)
  others satisfies Record<Exclude<keyof typeof others, Supervised>, never>

  return {
    kind: program.kind ?? 'run',
    command: commandOf(program, settings),
    folder,
    home,
    variables: {
      defaults: [
        ['LYRE_STATE', home],
        ['HOME', home],
        // Python holds its lines back unless it prints to a terminal.
        ['PYTHONUNBUFFERED', '1'],
      ],
      machine: settings.variables,
      own: ownVariablesOf(program, settings),
    },
    // pigpio does not start without its lock file in /run.
    writable: [APPS, ...(isRoot ? ['/run'] : []), ...writable],
    isRoot,
    capabilities: ['CAP_NET_BIND_SERVICE', ...capabilities],
  }
}

/** Describes a program of a project as its machine would, but without the values of secrets. */
export function describeInProject(
  { project, machine }: Described,
  { name }: ProjectProgram,
  folders?: Folders,
): ProgramDescription {
  const settings = settingsOf(project, machine)
  const program = settings.programs.find((one) => one.name === name) as Program
  return describeProgram(project.name, settings, program, folders)
}

/** The variables for a run in another network than that of the site. */
export function variablesOffSite({ variables }: ProgramDescription): Record<string, string> {
  const { defaults, machine, own } = variables
  const stated = [...machine, ...own].filter(([name]) => !SITE_VARIABLES.has(name))
  return Object.fromEntries([...defaults, ...stated])
}
