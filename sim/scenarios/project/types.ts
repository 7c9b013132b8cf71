// What the author of a scenario writes and reads for the machines of a project file.

import type { ProgramFileOptions, ProgramFiles } from '../files/types.ts'

/**
 * The options that a scenario adds to a program of the project. `env` adds to the variables of
 * the project file, `args` replaces its arguments, and `modules` overrides its mocks.
 */
export type ProjectProgramOptions = Omit<
  ProgramFileOptions,
  'count' | 'machine' | 'roles' | 'nodes'
>

/** The options of project(). */
export interface ProjectOptions {
  /**
   * The project file, as a URL or an absolute path. `--project` overrides it. Default: the nearest
   * lyre.jsonc from the folder of the scenario, or else from the working folder.
   */
  readonly file?: string | { readonly href: string } | undefined
  /** Further options for programs, by their names in the project file. */
  readonly programs?: Readonly<Record<string, ProjectProgramOptions>> | undefined
  /** The codes of problems, and parts of the messages of caught errors, that fail no run. */
  readonly tolerate?: readonly string[] | undefined
}

/** The result of project(). */
export interface SimulatedProject {
  /**
   * The copies of a program, one for each machine that runs it. Their names are `MACHINE/PROGRAM`.
   * @throws UsageError if no such program is simulated.
   */
  program<Exports = Readonly<Record<string, unknown>>>(name: string): ProgramFiles<Exports>
}
