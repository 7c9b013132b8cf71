// Finds out where the build of a TypeScript project puts its files.

import { readFileSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { parse } from 'jsonc-parser'

const NAMED_CONFIG = /\b(?:tsc|nest build)\b[^&|;]*? (?:-p|-b|--project|--build|--path) +([\w./-]+)/

/** Folders are relative to the project's root. */
export interface CompilerOptions {
  readonly outDir?: string
  readonly rootDir?: string
  readonly noEmit?: boolean
}

/**
 * Reads the configuration that the command `build` uses.
 * @returns undefined if there is none.
 */
export function readCompilerOptions(root: string, build: string): CompilerOptions | undefined {
  const usual = /\bnest build\b/.test(build) ? 'tsconfig.build.json' : 'tsconfig.json'
  const path = NAMED_CONFIG.exec(build)?.[1] ?? usual
  return readConfig(root, path) ?? readConfig(root, 'tsconfig.json')
}

/**
 * Follows `extends` to files, but not to packages.
 * @param visited ends a cycle.
 */
function readConfig(
  root: string,
  path: string,
  visited: readonly string[] = [],
): CompilerOptions | undefined {
  const file = [path, `${path}.json`, `${path}/tsconfig.json`].find((name) =>
    statSync(join(root, name), { throwIfNoEntry: false })?.isFile(),
  )
  if (file === undefined || visited.includes(file)) return undefined

  const config = Object(parse(readFileSync(join(root, file), 'utf8')))
  const fromRoot = (relative: string): string => posix.join(posix.dirname(file), relative, '.')
  const inherited = [config.extends ?? []]
    .flat()
    .map((base) => readConfig(root, fromRoot(String(base)), [...visited, file]))

  const { outDir, rootDir, noEmit } = Object(config.compilerOptions)
  return {
    ...Object.assign({}, ...inherited),
    ...(typeof outDir === 'string' && { outDir: fromRoot(outDir) }),
    ...(typeof rootDir === 'string' && { rootDir: fromRoot(rootDir) }),
    ...(typeof noEmit === 'boolean' && { noEmit }),
  }
}
