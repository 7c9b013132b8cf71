// Finds what works on this computer, but will be missing on the machines.

import { existsSync, readdirSync } from 'node:fs'
import { join, posix, resolve, sep } from 'node:path'
import ignore from 'ignore'
import { isFolder, refuse, SCRIPT } from './app-folder.ts'
import { readCompilerOptions } from './compiler-options.ts'
import { readEnvFile, unreadValueWarnings } from './env-file.ts'
import { isDataFolder, type Project } from './model.ts'
import { listFiles } from './own-files.ts'
import { readPackageJson } from './package-json.ts'

/** Frameworks read these folders at run time, and compilers do not copy them. */
const ASSET_FOLDERS = ['public', 'static', 'views', 'templates', 'config', 'locales']
const ONLY_TSC = /^(npx )?(\S*\/)?tsc( [^&|;]*)?$/

/** @throws UsageError if a program's source is gone. tsc then leaves its old output in place. */
export function checkSourcesExist(project: Project): void {
  const { root, app, build = '', programs } = project
  const script = /^(?:npm|pnpm|yarn|bun) (?:run )?(\S+)$/.exec(build)?.[1]
  const { scripts = {} } = readPackageJson(root) ?? {}
  const steps = ['pre', '', 'post'].flatMap((prefix) => scripts[prefix + script] ?? [])
  const command = script ? steps.join(' && ') : build
  const outDir = ONLY_TSC.test(command) ? readCompilerOptions(root, command)?.outDir : undefined
  if (outDir === undefined || resolve(root, outDir) === root) return

  const output = resolve(root, outDir)
  const stemOf = (path: string): string => path.replace(/\.\w+$/, '')
  const stems = listFiles(root, [output]).map(stemOf)
  for (const {
    name,
    kind,
    command: [file = ''],
  } of programs) {
    const isOutput =
      kind === 'run' && join(app, file).startsWith(output + sep) && !file.includes('node_modules/')
    const ending = stemOf(join(app, file).slice(output.length))
    if (isOutput && !stems.some((stem) => stem.endsWith(ending)))
      refuse(
        project,
        ['programs', name, kind],
        `${file} is left from an earlier build, and has no source: name the new file`,
      )
  }
}

/** @throws UsageError if the executable or a script of a command does not travel. */
export function checkCommandsTravel(project: Project): void {
  for (const { name, kind, command } of project.machines.flatMap(({ programs }) => programs)) {
    if (kind !== 'lyre' || !command.includes('--')) continue
    const [executable = '', ...words] = command.slice(command.indexOf('--') + 1)
    const files = [
      ...(executable.includes('/') ? [executable] : []),
      ...words.filter((word) => SCRIPT.test(word) && existsSync(join(project.app, word))),
    ]
    const file = files
      .map((path) => posix.normalize(path))
      .filter((path) => !path.startsWith('/') && !path.startsWith('node_modules/'))
      .find((path) => !travels(project, path))
    if (file === undefined) continue

    const advice = /(^|\/)\.?v?env\//.test(file)
      ? 'write python3, and install its packages on the machines. For lyre dev, activate the virtual environment'
      : 'check "include" and "exclude", or write its absolute path on the machines'
    refuse(project, ['programs', name, kind], `${file} does not travel to the machines: ${advice}`)
  }
}

/** Names the data, the folders and the variables of `.env` that no machine gets. */
export function leftBehindWarnings(project: Project): string[] {
  const warnings = project.data
    .filter((path) => existsSync(join(project.app, path)) && !travels(project, path))
    // `lyre dev` creates these folders, and so does each machine.
    .filter((path) => !isDataFolder(path) || !hasOnlyFolders(join(project.app, path)))
    .map((path) => describeLocalData(project, path))

  for (const name of ASSET_FOLDERS) {
    if (isFolder(join(project.root, name)) && !existsSync(join(project.app, name)))
      warnings.push(
        `${name}/ stays on this computer, because it is outside "app": if a program reads it, add it to "include"`,
      )
  }

  const given = new Set([
    ...project.network.keys(),
    ...project.machines.flatMap(({ env }) => [...env.keys()]),
    ...project.programs.flatMap(({ env, secrets }) => [...env.keys(), ...secrets]),
  ])
  // A line of an unquoted key can parse as a name, so only the usual form of names is printed.
  const unused = Object.entries(readEnvFile(project, '.env'))
    .filter(([name, value]) => /^\w+$/.test(name) && /[^=]/.test(value ?? '') && !given.has(name))
    .map(([name]) => name)
  if (unused.length > 0) {
    warnings.push(
      `no program gets ${unused.join(', ')} from .env, which stays on this computer: add what a program needs to its "secrets" or "env"`,
    )
  }
  return [...warnings, ...unreadValueWarnings(project, '.env')]
}

function hasOnlyFolders(path: string): boolean {
  try {
    return readdirSync(path, { withFileTypes: true }).every(
      (entry) => entry.isDirectory() && hasOnlyFolders(join(path, entry.name)),
    )
  } catch {
    // It is a file, or an unreadable folder that may have files.
    return false
  }
}

function describeLocalData({ app }: Project, path: string): string {
  const text = `${path} stays on this computer, because each machine has its own data. To send it as initial data, add "!${path}" to "exclude"`
  if (isDataFolder(path) === isFolder(join(app, path))) return text
  return isDataFolder(path)
    ? `${text}. Otherwise give it an extension, or a new machine creates a folder there`
    : `${text}. Otherwise write ${path}/ in "data", or a new machine takes it for a file`
}

function travels({ app, exclude }: Project, path: string): boolean {
  if (!ignore.isPathValid(path) || !existsSync(join(app, path))) return false
  const patterns = exclude.map((pattern) => pattern.replace(/^(!?)\.\//, '$1/'))
  return !ignore({ ignoreCase: false })
    .add(patterns)
    .ignores(isFolder(join(app, path)) ? posix.join(path, '/') : path)
}
