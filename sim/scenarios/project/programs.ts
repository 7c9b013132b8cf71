// Turns a program of a project into a program file that starts as it does on its real machine.

import { existsSync, realpathSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { UsageError } from '../../../src/errors.ts'
import { APPS } from '../../../src/project/machine-paths.ts'
import { isDataFolder, type Project, type ProjectProgram } from '../../../src/project/model.ts'
import type { ProgramDescription } from '../../../src/project/program-description.ts'
import { variablesOffSite } from '../../../src/project/program-description.ts'
import type { InstalledApp } from '../files/installed-app.ts'
import { envOf, filesOf } from '../files/options.ts'
import type { ProgramFileOptions } from '../files/types.ts'
import { asFallback } from '../http/simulated-http.ts'
import type { FetchHandler } from '../program-types.ts'
import type { ProjectProgramOptions } from './types.ts'

/** @throws UsageError if a file is missing. */
export function installedAppOf({ name, app, data, exclude, mocks }: Project): InstalledApp {
  return {
    folder: builtPath(app),
    root: posix.join(APPS, name),
    data: data.map((path) => dataPathOf(app, path)),
    exclude,
    mocks: mocks.map(({ kind, original, replacement }) => [
      kind === 'file' && existsSync(original) ? realpathSync(original) : original,
      builtPath(replacement),
    ]),
  }
}

/**
 * The real path of a program's file, or of its mock.
 * @throws UsageError if it is missing.
 */
export function mainFileOf(
  { folder, mocks }: InstalledApp,
  { command }: ProgramDescription,
): string {
  const file = builtPath(join(folder, command[0] as string))
  return new Map(mocks).get(file) ?? file
}

/** The options of a copy: those of the project file, and those that the scenario adds. */
export function optionsOf(
  program: ProjectProgram,
  description: ProgramDescription,
  added: ProjectProgramOptions,
  warn: (text: string) => void,
): ProgramFileOptions {
  const secrets = Object.fromEntries(program.secrets.map((name) => [name, placeholderOf(name)]))
  const folders = [description.home, ...description.writable.filter((path) => path !== APPS)]

  return {
    ...added,
    node: added.node ?? false,
    args: added.args ?? description.command.slice(1),
    env: (copy) => ({ ...variablesOffSite(description), ...secrets, ...envOf(added, copy) }),
    files: (copy) =>
      Object.fromEntries([...folders.map((path) => [`${path}/`, '']), ...filesOf(added, copy)]),
    fetch: added.fetch ?? asFallback(acceptingServer(program, warn)),
  }
}

/** A path of `data`, which ends with `/` if a machine creates it as a folder. */
function dataPathOf(app: string, path: string): string {
  const isFile =
    statSync(join(app, path), { throwIfNoEntry: false })?.isFile() ?? !isDataFolder(path)
  return posix.join(path, isFile ? '' : '/')
}

/** A URL also serves as a token or password, while the secret of a webhook has to be a URL. */
function placeholderOf(secret: string): string {
  return `https://placeholder.invalid/${secret}`
}

function acceptingServer({ name }: ProjectProgram, warn: (text: string) => void): FetchHandler {
  return ({ url }) => {
    warn(
      `${name} uses fetch() for ${new URL(url).origin}, which the simulator answers with status 200 and {}. ` +
        `For other answers, write a scenario with project({ programs: { '${name}': { fetch } } })`,
    )
    return Response.json({})
  }
}

function builtPath(path: string): string {
  if (existsSync(path)) return realpathSync(path)
  throw new UsageError(`there is no ${path}: build the project first`)
}
