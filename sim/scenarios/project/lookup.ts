// Finds and reads the project file for the scenario of this thread.

import { dirname } from 'node:path'
import { UsageError } from '../../../src/errors.ts'
import { findProjectFile } from '../../../src/project/find.ts'
import type { Project } from '../../../src/project/model.ts'
import { readProject } from '../../../src/project/read.ts'
import { fileOf } from '../files/options.ts'
import type { ProjectOptions } from './types.ts'

/** What a thread knows about projects. All paths are absolute. */
export interface ProjectLookup {
  readonly scenario?: string | undefined
  /** The file of `--project`. */
  readonly project?: string | undefined
  /** The project files that were built before the thread began. Undefined if none will be. */
  readonly built?: readonly string[] | undefined
}

/** Asks the main thread to build a project, and to play the run in a new thread. */
export class BuildNeeded extends Error {
  readonly file: string

  constructor(file: string) {
    super(`${file} is not built yet`)
    this.file = file
  }
}

let lookup: ProjectLookup = {}
const projects = new Map<string, Project>()

export function setProjectLookup(given: ProjectLookup): void {
  lookup = given
}

/** @throws BuildNeeded, or UsageError if the file is missing or wrong. */
export function loadProject(given: ProjectOptions['file']): Project {
  const file =
    lookup.project ?? (given === undefined ? projectFileNear(lookup.scenario) : fileOf(given))
  if (file === undefined) {
    throw new UsageError(
      "project() found no project file: write one with `lyre init`, or pass { file: new URL('./lyre.jsonc', import.meta.url) }",
    )
  }
  if (lookup.built?.includes(file) === false) throw new BuildNeeded(file)

  const project = projects.get(file) ?? readProject(file)
  projects.set(file, project)
  return project
}

/** The project file of a scenario that names none. */
export function projectFileNear(scenario: string | undefined): string | undefined {
  return (scenario && findProjectFile(dirname(scenario))) ?? findProjectFile(process.cwd())
}
