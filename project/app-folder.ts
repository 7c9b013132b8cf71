// Completes and checks the folder of the application after its build.

import { cpSync, existsSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { suggestName } from '../src/base/nearest-name.ts'
import { UsageError } from '../src/errors.ts'
import type { Project } from './model.ts'

/** @throws UsageError if a path of `include` does not exist. */
export function copyIncluded(project: Project): void {
  const { root, app, include } = project
  for (const path of include) {
    const source = join(root, path)
    if (!existsSync(source)) throw missing(project, 'include', source)
    if (app === root) continue
    cpSync(source, join(app, path), {
      recursive: true,
      dereference: true,
      preserveTimestamps: true,
    })
  }
}

/** @throws UsageError if the folder or the file of a program does not exist. */
export function checkApp(project: Project): void {
  const { app, programs } = project
  if (!isFolder(app)) throw missing(project, 'app', app)
  for (const { name, kind, command } of programs) {
    const file = join(app, command[0] ?? '')
    if (kind === 'run' && !existsSync(file)) throw missing(project, `programs.${name}.run`, file)
  }
}

function missing({ file, root }: Project, setting: string, path: string): UsageError {
  const names = isFolder(dirname(path)) ? readdirSync(dirname(path)) : []
  const advice = names.length === 0 ? '' : `; ${suggestName(basename(path), names, 'file')}`
  return new UsageError(
    `${basename(file)}: ${setting}: ${relative(root, path)} does not exist${advice}`,
  )
}

function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory()
}
