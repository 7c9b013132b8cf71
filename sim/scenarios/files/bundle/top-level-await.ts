// In a bundle, a top-level await blocks all later modules. In Node.js, it blocks only the importers of its module. esbuild makes a
// function of each module that an import() names, and these functions can run concurrently.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type * as Esbuild from 'esbuild'
import { isTypeScript } from './module-names.ts'

const FUNCTION_OF_MODULE = /(?<=^var )[\w$]+(?= = __esm\d*\()/gm
const CALL = /^( {4})?(await )?([\w$]+)\(\);$/
const OTHER_IMPORT = /^ *((var )?[\w$]+ = __toESM\d*\(require_|__reExport\d*\()/

/**
 * The files that have a top-level await, and those that import them. They have to become functions.
 * @param files the paths among `inputs` to look at.
 * @param main the program's file. Nothing comes after it, so it is left out.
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
  const file = existsSync(path) ? path : path.replace(/[?#][^\\/]*$/, '')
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

/**
 * Lets each module start all its imports before it waits for them. Lines stay where they are.
 * @param files the paths of all files. esbuild prints each in a comment before its code.
 */
export function awaitImportsTogether(code: string, files: readonly string[], main: string): string {
  const functions = new Set(code.match(FUNCTION_OF_MODULE))
  const lines = code.split('\n')
  const isImport = (line = '') =>
    functions.has(CALL.exec(line)?.[3] as string) || OTHER_IMPORT.test(line)
  const waitAfter = (at: number, calls: readonly string[]) => {
    let last = at
    while (isImport(lines[last + 1])) last++
    const kept = (lines[last] as string).replace(/^\/\/.*/, '')
    const all = `[${calls.join()}]`
    // An import that closes a cycle returns nothing, and must not delay its module.
    lines[last] = `${kept} if (${all}.some((one) => one)) await Promise.all(${all});`
  }
  const ofMain: string[] = []
  let ofFunction: string[] = []
  let mainAt = 0
  const headings = new Set(files.map((path) => `// ${path}`))
  for (const [at, line] of lines.entries()) {
    if (headings.has(line)) mainAt = line === `// ${main}` ? at : lines.length - 1
    const [, indent, awaits, name = ''] = CALL.exec(line) ?? []
    if (awaits !== undefined && functions.has(name)) {
      lines[at] = line.replace('await ', '')
      if (indent === undefined) mainAt = Math.max(mainAt, at)
      ;(indent === undefined ? ofMain : ofFunction).push(`${name}()`)
    }
    if (ofFunction.length > 0 && !isImport(lines[at + 1])) {
      waitAfter(at, ofFunction)
      ofFunction = []
    }
  }
  if (ofMain.length > 0) waitAfter(mainAt, ofMain)
  return lines.join('\n')
}
