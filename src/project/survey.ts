// Guesses the programs and the build of a project that has no project file yet. It runs nothing.

import { readdirSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { listInputs, readCompilerOptions, rootDirOf } from './compiler-options.ts'

const SOURCE = /\.([cm]?[jt]s|py)$/
const TYPESCRIPT = /\.([cm]?)ts$/
const NO_PROGRAM = /\.(d|config|test|spec|scenario|mock)\.\w+$/
const NO_SOURCES = /^(\..*|node_modules|venv|coverage|tests?|__\w+__|mocks|public)$/
const OUTPUT_FOLDERS = ['dist', 'build', 'out']
const HAS_NODE = /\b(startLyre|createLyre)\b/
const IS_SCENARIO = /['"]lyre\/sim['"]/
const OWN_IMPORT = /\b(?:from|import|require)\s*\(?\s*['"](\.\.?\/[^'"]+)['"]/g
const PYTHON_IMPORT = /^[ \t]*(?:from +([\w.]+) +)?import +(\([^)]*|[^#;\n]*)/gm

/** What a project has. Paths are relative to its root, with `/` as separator. */
export interface Survey {
  /** The command of the compiler, if the programs are in TypeScript. */
  readonly compile: string | undefined
  readonly app: string
  /** The files that run, relative to `app`. */
  readonly programs: readonly string[]
  /** The arguments of each program. */
  readonly args?: readonly string[]
  /** Paths of `app` that no machine needs. */
  readonly exclude?: readonly string[]
}

/** The sources of such a site are no programs, because the server of Next.js loads them. */
const NEXT_SITE: Survey = {
  compile: undefined,
  app: '.',
  programs: ['node_modules/next/dist/bin/next'],
  args: ['start'],
  exclude: ['.next/cache', '.next/dev'],
}

/**
 * @param build the script `build` of package.json.
 * @returns undefined if the folder has no code.
 */
export function surveyProject(root: string, build = ''): Survey | undefined {
  if (/\bnext build\b/.test(build)) return NEXT_SITE

  const options = readCompilerOptions(root, build)
  const outputs = [...OUTPUT_FOLDERS, options?.outDir]
  const all = sourcesIn(root, '.')
  if (all.length === 0) return undefined

  const written = all.filter((file) => !outputs.some((folder) => file.startsWith(`${folder}/`)))
  const sources = written.length > 0 ? written : all
  const entries = findEntries(root, sources)
  const typed = entries.filter((file) => TYPESCRIPT.test(file))
  if (typed.length === 0 || options === undefined) {
    return { compile: undefined, app: '.', programs: entries }
  }

  const { outDir, noEmit } = options
  const inputs = listInputs(root, options)
  const selected = typed.filter((file) => inputs.includes(file))
  const programs = selected.length > 0 ? selected : typed
  // Without output of its own, the project gets a command that names this folder.
  const stated = noEmit ? options.rootDir : rootDirOf(root, options)
  const rootDir = stated ?? commonFolder([...withImports(root, [...programs, ...inputs], sources)])

  const app = outDir ?? (noEmit ? 'dist' : '.')
  const emitting = `--noEmit false --rewriteRelativeImportExtensions --rootDir ${rootDir} --outDir ${app}`
  const outputOf = (file: string): string =>
    posix.relative(app === '.' ? '.' : rootDir, file).replace(TYPESCRIPT, '.$1js')
  return { compile: noEmit ? `tsc ${emitting}` : 'tsc', app, programs: programs.map(outputOf) }
}

function sourcesIn(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => !NO_SOURCES.test(name))
    .flatMap((entry) => {
      const path = posix.join(folder, entry.name)
      if (entry.isDirectory()) return sourcesIn(root, path)
      return entry.isFile() && SOURCE.test(path) && !NO_PROGRAM.test(path) ? [path] : []
    })
    .sort()
}

/** The files that no other imports. If some of them lead to a node, the others are left out. */
function findEntries(root: string, sources: readonly string[]): readonly string[] {
  const texts = new Map(sources.map((file) => [file, readFileSync(join(root, file), 'utf8')]))
  const textOf = (file: string): string => texts.get(file) ?? ''
  const files = sources.filter((file) => !IS_SCENARIO.test(textOf(file)))
  const imports = new Map(files.map((file) => [file, importsOf(file, textOf(file), files)]))

  function leadsToNode(entry: string): boolean {
    const reached = new Set([entry])
    for (const file of reached) for (const next of imports.get(file) ?? []) reached.add(next)
    return [...reached].some((file) => HAS_NODE.test(textOf(file)))
  }

  const imported = new Set([...imports.values()].flat())
  const entries = files.filter((file) => !imported.has(file) && !file.endsWith('__init__.py'))
  return [entries.filter(leadsToNode), entries].find(({ length }) => length > 0) ?? sources
}

/** The files, and those in TypeScript that they import, also through others. */
function withImports(root: string, files: readonly string[], all: readonly string[]): Set<string> {
  const typed = all.filter((file) => TYPESCRIPT.test(file))
  const reached = new Set(files)
  for (const file of reached) {
    const text = readFileSync(join(root, file), 'utf8')
    for (const next of importsOf(file, text, typed)) reached.add(next)
  }
  return reached
}

/** Endings are ignored, because TypeScript imports `a.ts` as `a.js`. */
function importsOf(file: string, text: string, files: readonly string[]): string[] {
  if (file.endsWith('.py')) return pythonImportsOf(file, text, files)

  const stemOf = (path: string): string => path.replace(SOURCE, '').replace(/\/index$/, '')
  const stems = Array.from(text.matchAll(OWN_IMPORT), ([, path = '']) =>
    stemOf(posix.join(posix.dirname(file), path)),
  )
  return files.filter((other) => stems.includes(stemOf(other)))
}

/** Python looks for a module beside the program, which may be in any folder above the file. */
function pythonImportsOf(file: string, text: string, files: readonly string[]): string[] {
  const paths = [...text.matchAll(PYTHON_IMPORT)].flatMap(([, from = '', list = '']) => {
    const names = list.split(',').map((item) => /[\w.]+/.exec(item)?.[0] ?? '')
    const modules = [from, ...names.map((name) => `${from}.${name}`)]
    return modules.map((name) => `${name.replaceAll('.', '/')}.py`)
  })
  const folders = file.split('/').map((_, count, steps) => steps.slice(0, count).join('/'))
  const candidates = folders.flatMap((folder) => paths.map((path) => posix.join('.', folder, path)))
  return files.filter((other) => other !== file && candidates.includes(other))
}

function commonFolder(files: readonly string[]): string {
  let folder = posix.dirname(files[0] ?? '.')
  while (folder !== '.' && !files.every((file) => file.startsWith(`${folder}/`))) {
    folder = posix.dirname(folder)
  }
  return folder
}
