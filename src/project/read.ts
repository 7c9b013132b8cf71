// Reads the project file into its model, and fills in the defaults. It runs nothing.

import { homedir } from 'node:os'
import { dirname, isAbsolute, parse, relative, resolve, sep } from 'node:path'
import { TEXT_OPTIONS } from '../node/options/flag-options.ts'
import { conflictsIn, defaultDestinationOf, roleOf } from './conflicts.ts'
import { PROJECT_FILE } from './find.ts'
import { type FileSettings, FORMAT } from './format.ts'
import { readMachineSettings } from './machine-settings.ts'
import {
  isDataFolder,
  type Mock,
  type Project,
  type ProjectMachine,
  type ProjectProgram,
  type Variables,
} from './model.ts'
import { DEFAULT_GROUP } from './setting-parsers.ts'
import { mistakeAt, readJsonc } from './syntax.ts'
import { parseInnerPath } from './values.ts'

const ALWAYS_EXCLUDED = ['.git', '.env*', '.lyre']
/** These work only on the computer that has made them. */
const PYTHON_FOLDERS = ['.venv', 'venv', '__pycache__']

/** @throws UsageError with the file and the line of the first mistake. */
export function readProject(file: string): Project {
  return readJsonc(file, (tree) => {
    const settings = FORMAT.read(tree)
    const [conflict] = conflictsIn(settings)
    if (conflict === undefined) return modelOf(resolve(file), settings)
    throw mistakeAt(tree, ...conflict)
  })
}

function modelOf(file: string, settings: FileSettings): Project {
  const root = dirname(file)
  const app = resolve(root, settings.app ?? '.')
  const { key, ...network } = settings.network ?? {}
  const keyFile = key && resolve(root, key.replaceAll('\\', '/').replace(/^~(?=\/)/, homedir))
  const mocks = mocksOf(settings, app)
  const programs = programsOf(settings)

  const exclude = [
    ...PYTHON_FOLDERS,
    ...dataPatternsFor(app, settings.data ?? []),
    ...(settings.exclude ?? []),
    // These come last, so that no pattern with ! lets a secret travel.
    ...ALWAYS_EXCLUDED,
    ...patternsFor(app, [file, ...mocks.map(({ replacement }) => replacement)]),
    // The device's key and list lie beside the network key, and begin with its name.
    ...patternsFor(app, keyFile ? [keyFile] : []).flatMap((name) => [name, `${name}[._]*`]),
  ]

  return {
    file,
    root,
    name: settings.name,
    build: settings.build,
    app,
    include: settings.include ?? [],
    exclude,
    data: settings.data ?? [],
    group: settings.group ?? defaultGroupOf(file),
    probationMs: settings.probation,
    network: variablesOf(network),
    keyFile,
    mocks,
    tolerate: settings.tolerate ?? [],
    programs,
    machines: machinesOf(settings, programs),
    roles: settings.roles ?? new Map(),
  }
}

/** A deploy reaches the whole group, so the file of a second site needs its own. */
function defaultGroupOf(file: string): string {
  // On macOS and Windows, the same file can be typed in either case.
  const { base, name } = parse(file.toLowerCase())
  return base === PROJECT_FILE ? DEFAULT_GROUP : `${DEFAULT_GROUP}-${name}`
}

/** A pattern as in .gitignore for each of the files that lies in the folder. */
function patternsFor(folder: string, files: readonly string[]): string[] {
  return files
    .map((file) => relative(folder, file).replaceAll(sep, '/'))
    .filter((path) => !path.startsWith('../') && !isAbsolute(path))
    .map((path) => `/${path.replaceAll(/[[\]*?]/g, '\\$&')}`)
}

/** What programs have written on this computer must not become the data of a machine. */
function dataPatternsFor(app: string, data: readonly string[]): string[] {
  return data.flatMap((path) => {
    // SQLite keeps these files beside a database.
    const suffixes = isDataFolder(path) ? [''] : ['', '-wal', '-shm', '-journal']
    return patternsFor(
      app,
      suffixes.map((suffix) => resolve(app, path + suffix)),
    )
  })
}

function variablesOf(network: object): Variables {
  const entries = Object.entries(network).map(([key, value]) => {
    const { variable } = TEXT_OPTIONS[key as keyof typeof TEXT_OPTIONS]
    return [variable, String(typeof value === 'boolean' ? Number(value) : value)] as const
  })
  return new Map(entries.filter(([, text]) => text !== ''))
}

function mocksOf({ mocks }: FileSettings, app: string): Mock[] {
  return [...(mocks ?? [])].map(([original, file]) => {
    const replacement = resolve(app, file)
    return original.startsWith('.')
      ? { kind: 'file', original: resolve(app, parseInnerPath(original)), replacement }
      : { kind: 'package', original, replacement }
  })
}

function programsOf(settings: FileSettings): ProjectProgram[] {
  return [...settings.programs].map(([name, program]) => ({
    name,
    kind: program.run ? 'run' : 'lyre',
    command: program.run ?? program.lyre ?? [],
    role: roleOf(settings.name, name),
    may: program.may ?? new Map(),
    nodes: program.nodes ?? [],
    env: program.env ?? new Map(),
    secrets: program.secrets ?? [],
  }))
}

function machinesOf(settings: FileSettings, programs: readonly ProjectProgram[]): ProjectMachine[] {
  return [...settings.machines].map(([name, machine]) => ({
    name,
    ssh: machine.ssh ?? defaultDestinationOf(name),
    programs: machine.programs.flatMap((wanted) => programs.filter((one) => one.name === wanted)),
    env: new Map([...(settings.env ?? []), ...(machine.env ?? [])]),
    roles: machine.roles ?? [],
    ...readMachineSettings({ ...settings, ...machine }),
  }))
}
