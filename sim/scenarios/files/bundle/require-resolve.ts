// Looks for modules at run time, as for require.resolve(), in the real files of a project.

import { createRequire } from 'node:module'
import { isAbsolute, join, posix } from 'node:path'
import { currentExecutionContext, type ExecutionContext, outside } from '../../execution-context.ts'
import { callingFile } from '../../stack-traces.ts'
import type { Project } from '../project-paths.ts'

const PACKAGE_NAME = /^@?\w[^:]*$/

const projects = new WeakMap<ExecutionContext, Project>()

/** Sets the project in which require.resolve() searches for the current process. */
export function resolveIn(project: Project): void {
  projects.set(currentExecutionContext() as ExecutionContext, project)
}

/**
 * The path that a process sees for a module.
 * @param folder as the process sees it.
 * @returns undefined if there is no such module.
 */
export function findModule(
  executionContext: ExecutionContext,
  name: string,
  folder: string,
): string | undefined {
  const project = projects.get(executionContext) as Project
  const realOf = (path: string) =>
    project.realPathOf(path) ?? join(project.folder, posix.relative(project.root, path))
  return outside(() => {
    const { resolve } = createRequire(join(realOf(folder), 'index.js'))
    try {
      return project.simulatedPathOf(resolve(posix.isAbsolute(name) ? realOf(name) : name))
    } catch {
      return undefined
    }
  })
}

/** Whether Node.js would find no such package for the file whose code runs now. */
export function isAbsentPackage(name: string): boolean {
  const file = callingFile()
  if (!PACKAGE_NAME.test(name) || file === undefined || !isAbsolute(file)) return false
  return outside(() => {
    try {
      createRequire(file).resolve(name)
      return false
    } catch (error) {
      return Object(error).code === 'MODULE_NOT_FOUND'
    }
  })
}
