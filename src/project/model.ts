// An installation as its project file describes it, checked and with all defaults filled in.

import type { Right } from '../../protocol/devices/rights.ts'
import type { MachineSettings } from './machine-settings.ts'

/** Environment variables by name. */
export type Variables = ReadonlyMap<string, string>

/** The patterns for which a role has each right. */
export type Grants = ReadonlyMap<Right, readonly string[]>

export interface Project {
  /** The absolute path of the project file. */
  readonly file: string
  /** The absolute path of the folder that has the project file. */
  readonly root: string
  /** The name of the application. */
  readonly name: string
  /** The command that writes `app`, as in a script of package.json. */
  readonly build: string | undefined
  /** The absolute path of the folder that travels to the machines. */
  readonly app: string
  /** Paths relative to `root`, which are copied to the same paths in `app` after the build. */
  readonly include: readonly string[]
  /** The paths of `app` that stay behind, as in .gitignore. The defaults and mocks are included. */
  readonly exclude: readonly string[]
  /** The paths of `app` that all versions share. */
  readonly data: readonly string[]
  /** The group in which the machines get their updates. */
  readonly group: string
  readonly probationMs: number | undefined
  /** The settings that all nodes of the real network share, as variables such as `LYRE_PORT`. */
  readonly network: Variables
  /** The absolute path of the network key on this computer, if the file names one. */
  readonly keyFile: string | undefined
  readonly mocks: readonly Mock[]
  /** Parts of error messages, and codes of problems, that fail no simulated run. */
  readonly tolerate: readonly string[]
  readonly programs: readonly ProjectProgram[]
  readonly machines: readonly ProjectMachine[]
  /** The rights of roles that are no programs, such as `everyone` and `tab`. */
  readonly roles: ReadonlyMap<string, Grants>
}

/** A replacement for hardware in `lyre dev` and `lyre sim`. */
export interface Mock {
  readonly kind: 'package' | 'file'
  /** The name of the package, or the absolute path of the file. */
  readonly original: string
  /** The absolute path of the file that runs in its place. */
  readonly replacement: string
}

export interface ProjectProgram {
  readonly name: string
  /** Whether it is a file for Node.js, or a command of Lyre. */
  readonly kind: 'run' | 'lyre'
  /** The file, relative to `app`, or the subcommand. Its arguments follow. */
  readonly command: readonly string[]
  /** Its role in the list of devices. */
  readonly role: string
  readonly may: Grants
  /** The plain names that its nodes may have, beside `MACHINE/...`. */
  readonly nodes: readonly string[]
  /** Its own variables, which override those of its machine. */
  readonly env: Variables
  /** The names of the variables whose values are not in the file. */
  readonly secrets: readonly string[]
}

export interface ProjectMachine extends MachineSettings {
  /** Its name in the network. */
  readonly name: string
  /** Its destination for ssh. */
  readonly ssh: string
  readonly programs: readonly ProjectProgram[]
  /** The project's variables and its own, without those of `network`. */
  readonly env: Variables
  /** Its roles in the list of devices, beside those of its programs. */
  readonly roles: readonly string[]
}

/** Whether a machine creates a path of `data` as a folder. A name with a dot counts as a file. */
export function isDataFolder(path: string): boolean {
  return !/\.[^/]*$/.test(path)
}

/** The name of a node that its program does not name. */
export function nodeNameOf(machine: ProjectMachine, program: ProjectProgram): string {
  return `${machine.name}/${program.name}`
}
