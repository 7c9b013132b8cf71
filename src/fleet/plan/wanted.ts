// The state that machines should have. Its source is a project file, or flags.

import type { VersionFacts } from '../../libraries/files/index.ts'
import type { Changes, Variable } from '../../project/installed-settings.ts'
import type { Project, ProjectMachine } from '../../project/model.ts'
import type { Described } from '../../project/project-settings.ts'
import { settingsOf } from '../../project/project-settings.ts'
import type { Rename } from './renames.ts'

/** One secret on one machine. */
export interface MachineSecret {
  readonly machine: string
  readonly name: string
}

/** What only the user can decide. A script answers with flags. */
export interface Answers {
  readonly replaceSecret?: readonly string[] | undefined
  readonly keepSecret?: readonly string[] | undefined
  /** Unlike `replaceSecret`, an answer at the terminal covers only the machines of its question. */
  readonly renewed?: readonly MachineSecret[] | undefined
  readonly renamed?: readonly Rename[] | undefined
  readonly newProgram?: readonly string[] | undefined
}

/** What the user asks of one run. No machine remembers it. */
export interface Order extends Answers {
  readonly dryRun?: true
  readonly remove?: true
  readonly local?: true
  readonly settingsOnly?: true
  readonly withoutNode?: true
  readonly replace?: true
  readonly yes?: true
  /** A deploy has warned of the running commit, and sends the code to the other machines. */
  readonly isPartOfDeploy?: true
  readonly prune?: true
  /** The path of an invitation for an image. */
  readonly invitation?: string
}

export interface WantedMachine {
  /** What messages call it: its name in the project file, or else its host. */
  readonly name: string
  /** Its destination for ssh. */
  readonly host: string
  /** A project file states all settings. Flags state some, and add them to the saved ones. */
  readonly stated: Changes
  /** Its entry in the project file. */
  readonly described?: Described
  /** The roles and node names that flags give its device. */
  readonly roles?: readonly string[] | undefined
  readonly nodes?: readonly string[] | undefined
}

export interface Wanted {
  readonly app: string
  /** The folder of the application on this computer. */
  readonly folder: string
  readonly project?: Project
  readonly machines: readonly WantedMachine[]
  /** The paths that all versions share, such as `./app/data/`. */
  readonly data: readonly string[] | undefined
  /** What the version of a project says beside the facts of its files. */
  readonly facts?: VersionFacts
  readonly probationMs: number
  /** How long the network may take to answer. */
  readonly waitMs: number
  /** The network flags of this command that the services get too, as variables. */
  readonly passedOn: readonly Variable[]
  /** Those that they do not get, although they may need them. */
  readonly withheld: readonly { readonly flag: string; readonly variable: string }[]
  readonly order: Order
}

export function wantedMachineOf(project: Project, machine: ProjectMachine): WantedMachine {
  const { name, ssh: host } = machine
  return { name, host, stated: settingsOf(project, machine), described: { project, machine } }
}

/** The entries of these machines in the project file. */
export function entriesOf(machines: readonly WantedMachine[]): ProjectMachine[] {
  return machines.flatMap(({ described }) => described?.machine ?? [])
}

/** The secrets for which a machine gets the value of this computer. */
export function replacedOn(
  machine: string,
  { replaceSecret = [], renewed = [] }: Answers,
): string[] {
  return [...replaceSecret, ...renewed.flatMap((one) => (one.machine === machine ? one.name : []))]
}

export function machineSecretsOf(machines: readonly ProjectMachine[]): MachineSecret[] {
  return machines.flatMap(({ name: machine, programs }) =>
    Array.from(new Set(programs.flatMap(({ secrets }) => secrets)), (name) => ({ machine, name })),
  )
}
