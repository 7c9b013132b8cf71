/** Copies of the projects in examples/, which use the packages of this checkout. */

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
import { join } from 'node:path'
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
