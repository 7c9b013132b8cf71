// Completes and checks the folder of the application after its build.

import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { suggestName } from '../base/nearest-name.ts'
import { updateCopies } from './included-copies.ts'
import type { Project } from './model.ts'
import { mistakeAt, readJsonc, type SettingPath } from './syntax.ts'

export const SCRIPT = /\.(py|sh|rb|[cm]?js)$/

/** @throws UsageError if a path of `include` does not exist. */
export function copyIncluded(project: Project): void {
  const { root, include } = project
  for (const [index, path] of include.entries()) {
    checkExists(project, ['include', index], join(root, path))
  }
  updateCopies(project)
}

/** @throws UsageError if the folder lacks the file of a program or of a mock. */
export function checkApp(project: Project): void {
  const { root, app, programs, mocks } = project
  checkExists(project, ['app'], app)
  if (!isFolder(app)) refuse(project, ['app'], 'it has to be a folder')

  for (const { name, kind, command } of programs) {
    const setting = ['programs', name, kind]
    if (kind === 'run') checkExists(project, setting, join(app, command[0] ?? ''))

    // Only the command knows which words are files, but a script that stays behind is a mistake.
    const script = command.find(
      (word) => SCRIPT.test(word) && existsSync(join(root, word)) && !existsSync(join(app, word)),
    )
    if (script) refuse(project, setting, `${script} is not in "app": add it to "include"`)
  }

  for (const [index, { kind, original, replacement }] of mocks.entries()) {
    const setting = ['mocks', index]
    const file = join(app, original)
    checkExists(project, setting, replacement)
    if (kind === 'file') checkExists(project, setting, original)
    else if (existsSync(file) && !isFolder(file)) {
      refuse(project, setting, `this names a package: write ./${original} for the file`)
    }
  }
}

function checkExists(project: Project, setting: SettingPath, path: string): void {
  if (existsSync(path)) return
  const { root, app } = project
  const problem = `${relative(root, path)} does not exist`

  const inner = relative(app, path)
  const source = join(root, inner)
  if (inner !== '' && !inner.startsWith('..') && existsSync(source)) {
    const advice = relative(app, source).startsWith('..')
      ? `name the file that the build writes, or add ${inner} to "include"`
      : 'write the path relative to "app"'
    refuse(project, setting, `${problem}; ${advice}`)
  }

  const names = isFolder(dirname(path)) ? readdirSync(dirname(path)) : []
  const advice = names.length === 0 ? '' : `; ${suggestName(basename(path), names, 'file')}`
  refuse(project, setting, problem + advice)
}

/** The model has no positions, so this reads the file again to name the line. */
export function refuse({ file }: Project, setting: SettingPath, message: string): never {
  return readJsonc(file, (tree) => {
    throw mistakeAt(tree, setting, message)
  })
}

export function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory()
}
