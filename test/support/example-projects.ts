/** Copies of the projects in examples/, which use the packages of this checkout. */

import { execFileSync } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { transformSync } from 'esbuild'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** @returns the project file of the copy. */
export function copyExample(name: 'greenhouse' | 'starter', folder: string): string {
  const filter = (path: string): boolean => !/(dist|\.lyre)$/.test(path)
  cpSync(join(ROOT, 'examples', name), folder, { recursive: true, filter })
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')

  const modules = join(folder, 'node_modules')
  mkdirSync(modules)
  symlinkSync(ROOT, join(modules, 'lyre'), 'junction')
  for (const linked of ['.bin', '@types', 'esbuild', 'tsx', 'typescript', 'zod']) {
    symlinkSync(join(ROOT, 'node_modules', linked), join(modules, linked), 'junction')
  }
  return join(folder, 'lyre.jsonc')
}

/**
 * Saves the files of docs/guide/recipes.md in a new project, as that page says.
 * @returns its project file.
 */
export function copyColdStore(folder: string): string {
  const file = copyExample('starter', folder)
  for (const path of ['src/heater.ts', 'test']) rmSync(join(folder, path), { recursive: true })
  const page = readFileSync(join(ROOT, 'docs/guide/recipes.md'), 'utf8')
  for (const [, code, path] of page.matchAll(/^```(?:typescript|jsonc)\n(\/\/ (\S+)\n.*?)^```$/gms))
    writeFileSync(join(folder, path), code)
  return file
}

/** Builds a copy with tsc, and keeps each command from compiling the same files again. */
export function buildOnce(file: string): string {
  const options = { cwd: dirname(file), stdio: 'inherit' } as const
  execFileSync(process.execPath, ['node_modules/typescript/bin/tsc'], options)
  writeFileSync(file, readFileSync(file, 'utf8').replace('"build": "tsc",', ''))
  return file
}

/**
 * Builds a copy without tsc, which takes seconds.
 * @returns its project file.
 */
export function compileExample(example: 'greenhouse' | 'starter'): string {
  const folder = mkdtempSync(join(tmpdir(), `lyre-${example}-`))
  process.once('exit', () => rmSync(folder, { recursive: true }))
  const file = copyExample(example, folder)

  const sources = example === 'starter' ? join(folder, 'src') : folder
  mkdirSync(join(folder, 'dist'))
  for (const name of readdirSync(sources).filter((name) => name.endsWith('.ts'))) {
    const source = readFileSync(join(sources, name), 'utf8').replaceAll(".ts'", ".js'")
    const { code } = transformSync(source, { loader: 'ts' })
    writeFileSync(join(folder, 'dist', name.replace(/ts$/, 'js')), code)
  }
  return file
}
