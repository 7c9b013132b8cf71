// Follows the imports of a program through its own files and its linked packages. It reads only
// imports that always run, because a guess must not stop a program that works.

import { readFileSync, realpathSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { findPackage, isInstalled } from './linked-packages.ts'

const SCRIPT = /\.[cm]?[jt]sx?$/
const READ_BYTES_MAX = 2 ** 21
const STRING_OR_COMMENT =
  /(['"])(?:\\.|(?!\1)[^\\\n])*\1|`(?:\\[\s\S]|[^\\`])*`|\/\/.*|\/\*[\s\S]*?\*\//g
const IMPORT = /^(?:import\s*|(?:import|export)\b(?!\s+type\b)[\w$\s{},*]*?\bfrom\s*)['"]([^'"]+)/gm
const CALL = /^(?:(?:const|let|var)\b[\w$\s{},:]*=\s*)?(require|await import)\(['"]([^'"]+)/gm
const PACKAGE_PATH = /^((?:@[^/]+\/)?[^/]+)(.*)$/

export interface ImportedFile {
  /** Its real path. */
  readonly path: string
  /** Undefined for a file of the application. */
  readonly packageName: string | undefined
  /** Its text without comments and template strings. It is empty in an installed package. */
  readonly code: string
}

type Place = Omit<ImportedFile, 'code'>

/** The main file and the scripts that it loads. Files that cannot be found are left out. */
export function importedFilesOf(main: string): ImportedFile[] {
  const files = new Map<string, ImportedFile>()
  const add = (place: Place | undefined): void => {
    const path = place && findFile(place.path)
    if (path === undefined || files.has(path) || !SCRIPT.test(path)) return
    files.set(path, { path, packageName: place?.packageName, code: readCode(path) })
  }

  add({ path: main, packageName: undefined })
  for (const file of files.values()) {
    for (const [, name = ''] of file.code.matchAll(IMPORT)) add(locate(file, name, 'import'))
    for (const [, call, name = ''] of file.code.matchAll(CALL))
      add(locate(file, name, call === 'require' ? call : 'import'))
  }
  return [...files.values()]
}

function locate(from: Place, specifier: string, condition: string): Place | undefined {
  if (specifier.startsWith('.')) return { ...from, path: join(dirname(from.path), specifier) }

  const [, packageName = '', rest = ''] = PACKAGE_PATH.exec(specifier) ?? []
  const folder = packageName === 'lyre' ? undefined : findPackage(dirname(from.path), packageName)
  if (folder === undefined) return undefined

  return unlessUnreadable(() => {
    const { exports, main = 'index.js' } = JSON.parse(
      readFileSync(join(folder, 'package.json'), 'utf8'),
    )
    const target = exports ? exportedFile(exports, `.${rest}`, condition) : rest || main
    return target === undefined ? undefined : { path: join(folder, target), packageName }
  })
}

/** Looks up a subpath in `exports`. require.resolve() would not know the condition `import`. */
function exportedFile(exports: unknown, subpath: string, condition: string): string | undefined {
  if (typeof exports === 'string') return exports

  const entries = new Map(Object.entries(Object(exports)))
  if (entries.has(subpath)) return exportedFile(entries.get(subpath), subpath, condition)
  const patterns = [...entries.keys()].filter((key) => key.includes('*'))
  for (const pattern of patterns.sort((one, other) => other.length - one.length)) {
    const [start = '', end = ''] = pattern.split('*')
    if (!subpath.startsWith(start) || !subpath.endsWith(end)) continue
    const part = subpath.slice(start.length, subpath.length - end.length)
    return exportedFile(entries.get(pattern), subpath, condition)?.replaceAll('*', part)
  }

  return [...entries]
    .filter(([key]) => [condition, 'node', 'module-sync', 'default'].includes(key))
    .map(([, value]) => exportedFile(value, subpath, condition))
    .find((file) => file !== undefined)
}

function findFile(path: string): string | undefined {
  const candidates = [path, `${path}.js`, join(path, 'index.js')]
  const found = candidates.find((one) => unlessUnreadable(() => statSync(one).isFile()))
  return found && realpathSync(found)
}

function readCode(path: string): string {
  if (isInstalled(path) || statSync(path).size > READ_BYTES_MAX) return ''
  const text = unlessUnreadable(() => new TextDecoder().decode(readFileSync(path))) ?? ''
  return text.replace(STRING_OR_COMMENT, (token, quote) => (quote === undefined ? '' : token))
}

/** The command reports a file that it cannot read when it sends the folder. */
function unlessUnreadable<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
