// Makes top-level await block only a module's importers, as in Node.js. In a plain bundle it blocks
// all later modules. The fix: esbuild wraps each target of an import() in a function, and these
// functions can run concurrently.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type * as Esbuild from 'esbuild'
import type { Edits } from './edits.ts'
import type { MappedText } from './mapped-text.ts'
import { isTypeScript, withoutQuery } from './module-names.ts'

const FUNCTION_OF_MODULE = /^var ([\w$]+) = __esm\d*\(/gm
const CALL = /^( {4})?(await )?([\w$]+)\(\);$/
const OTHER_IMPORT = /^ *((var )?[\w$]+ = __toESM\d*\(require_|__reExport\d*\()/

/**
 * Finds the files that esbuild has to wrap in functions: those with a top-level await, and their
 * importers.
 * @param files the paths among `inputs` to look at.
 * @param main the program's file. It is excluded, because it runs last and blocks nothing.
 */
export async function findWaiting(
  esbuild: typeof Esbuild,
  folder: string,
  inputs: Esbuild.Metafile['inputs'],
  files: readonly string[],
  main: string,
): Promise<string[]> {
  const others = files.filter((path) => path !== main)
  const waiting = new Set<string>()
  for (const path of others) if (await hasAwait(esbuild, join(folder, path))) waiting.add(path)
  for (const awaited of waiting) {
    const imports = (path: string) =>
      inputs[path]?.imports.some((one) => one.path === awaited && one.kind === 'import-statement')
    for (const path of others.filter(imports)) waiting.add(path)
  }
  return [...waiting].map((path) => join(folder, path))
}

/** @param path may end with the query of its import. */
async function hasAwait(esbuild: typeof Esbuild, path: string): Promise<boolean> {
  const file = withoutQuery(path)
  const text = readFileSync(file, 'utf8')
  if (!/\bawait\b/.test(text)) return false
  const loader = isTypeScript(file) ? 'ts' : 'js'
  return esbuild
    .transform(text, { loader, supported: { 'top-level-await': false }, logLevel: 'silent' })
    .then(
      () => false,
      ({ errors }: Esbuild.TransformFailure) => errors.some(({ text }) => /await/.test(text)),
    )
}

/** The names of the functions that run the modules which esbuild has wrapped. */
export function moduleFunctionsIn(text: string): Set<string> {
  return new Set(Array.from(text.matchAll(FUNCTION_OF_MODULE), ([, name = '']) => name))
}

/**
 * Rewrites a bundle so that each module starts all its imports before it awaits them.
 * @param files the paths of all files. esbuild prints each in a comment before its code.
 */
export function awaitImportsTogether(
  bundle: MappedText,
  edits: Edits,
  files: readonly string[],
  main: string,
): void {
  const functions = moduleFunctionsIn(bundle.text)
  const lines = bundle.text.split('\n')
  const isImport = (line = '') =>
    functions.has(CALL.exec(line)?.[3] as string) || OTHER_IMPORT.test(line)

  const waitAfter = (at: number, calls: readonly string[]) => {
    let last = at
    while (isImport(lines[last + 1])) last++
    const kept = (lines[last] as string).replace(/^\/\/.*/, '')
    const all = `[${calls.join()}]`
    // Await only if an import returned a promise. A cyclic import returns nothing, and must not
    // delay the importing module.
    const wait = ` if (${all}.some((one) => one)) await Promise.all(${all});`
    edits.insert(bundle.startOf(last) + kept.length, wait)
  }

  const ofMain: string[] = []
  let ofFunction: string[] = []
  let mainAt = 0
  const headings = new Set(files.map((path) => `// ${path}`))

  for (const [at, line] of lines.entries()) {
    if (headings.has(line)) mainAt = line === `// ${main}` ? at : lines.length - 1
    const [, indent, awaits, name = ''] = CALL.exec(line) ?? []
    if (awaits !== undefined && functions.has(name)) {
      edits.replace(bundle.startOf(at) + line.indexOf(awaits), awaits.length, '')
      if (indent === undefined) mainAt = Math.max(mainAt, at)
      ;(indent === undefined ? ofMain : ofFunction).push(`${name}()`)
    }
    if (ofFunction.length > 0 && !isImport(lines[at + 1])) {
      waitAfter(at, ofFunction)
      ofFunction = []
    }
  }

  if (ofMain.length > 0) waitAfter(mainAt, ofMain)
}
