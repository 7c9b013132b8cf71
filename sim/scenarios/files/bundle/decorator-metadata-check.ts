// esbuild does not know types, so it ignores the option `emitDecoratorMetadata` of TypeScript.

import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { runInNewContext } from 'node:vm'
import { isTypeScript } from './module-names.ts'

interface Config {
  readonly extends?: string | readonly string[]
  readonly compilerOptions?: { readonly emitDecoratorMetadata?: boolean }
}

/**
 * Finds a tsconfig.json that enables `emitDecoratorMetadata`, if the bundle has decorators.
 * @param files real paths.
 */
export function findMetadataRequest(code: string, files: readonly string[]): string | undefined {
  if (!code.includes('__decorateClass(')) return undefined
  const configs = new Set(files.filter(isTypeScript).map((file) => configIn(dirname(file))))
  return [...configs].find((config) => config !== undefined && asksForMetadata(config, []))
}

function configIn(folder: string): string | undefined {
  const path = join(folder, 'tsconfig.json')
  if (existsSync(path)) return path
  return dirname(folder) === folder ? undefined : configIn(dirname(folder))
}

/**
 * Whether a tsconfig enables `emitDecoratorMetadata`.
 * @param extenders the configs that extend it, to detect cycles.
 */
function asksForMetadata(path: string, extenders: readonly string[]): boolean | undefined {
  if (extenders.includes(path)) return undefined
  // esbuild has accepted the file as JSON. It may have comments and trailing commas, as JavaScript
  // may.
  const [config = {}]: Config[] = runInNewContext(`[${readFileSync(path, 'utf8')}\n]`)
  const inherited = [config.extends ?? []]
    .flat()
    .flatMap((name) => findBase(name, path) ?? [])
    .map((base) => asksForMetadata(base, [...extenders, path]))
  return [...inherited, config.compilerOptions?.emitDecoratorMetadata].findLast(
    (value) => value !== undefined,
  )
}

function findBase(name: string, from: string): string | undefined {
  for (const ending of ['', '.json', '/tsconfig.json']) {
    try {
      const path = createRequire(from).resolve(name + ending)
      if (path.endsWith('.json')) return path
    } catch {
      // Try the next extension.
    }
  }
  return undefined
}
