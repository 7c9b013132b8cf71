// The imports that esbuild accepts and Node.js does not.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { resolve } from 'node:path'
import type * as Esbuild from 'esbuild'
import { createEntry, loadEntries } from '../lyre-entries.ts'
import type { Machine } from '../machine.ts'
import { isPath, nameOf, quote } from './names.ts'

/** The error that Node.js throws when it loads a module. */
export interface LoadError {
  readonly code: string
  readonly message: string
}

/** Why Node.js refuses an import in JavaScript, if it does. @param found the file that esbuild has found for it. */
export function errorOfImport(args: Esbuild.OnResolveArgs, found: string): LoadError | undefined {
  const { path, resolveDir } = args
  const lacksEnding = isPath(path)
    ? !statSync(resolve(resolveDir, path.replace(/[?#].*/, '')), {
        throwIfNoEntry: false,
      })?.isFile()
    : lacksEndingInPackage(path, found.replaceAll('\\', '/'))
  if (lacksEnding) {
    const message = `Cannot find module '${path}'. An import needs the whole name of the file, with its ending`
    return { code: 'ERR_MODULE_NOT_FOUND', message }
  }
  // Earlier versions of esbuild do not tell the attributes.
  const { type } = args.with ?? { type: 'json' }
  if (!found.endsWith('.json') || type === 'json') return undefined
  const message = `The import of '${path}' needs the attribute with { type: 'json' }`
  return { code: 'ERR_IMPORT_ATTRIBUTE_MISSING', message }
}

function lacksEndingInPackage(path: string, found: string): boolean {
  const [, name] = /^((?:@[^/]+\/)?[^@/][^/]*)\/./.exec(path) ?? []
  const ending = ['.js', '.json', '/index.js'].find((one) => found.endsWith(`/${path}${one}`))
  if (name === undefined || ending === undefined) return false
  const manifest = `${found.slice(0, -`${path}${ending}`.length)}${name}/package.json`
  return !existsSync(manifest) || JSON.parse(readFileSync(manifest, 'utf8')).exports === undefined
}

/**
 * Lets esbuild check the names that files import from Node.js and Lyre. The bundle gets these modules as CommonJS, which has any name.
 * @param modules the modules whose names count.
 * @throws Esbuild.BuildFailure if one lacks a name.
 */
export async function checkImportedNames(
  esbuild: typeof Esbuild,
  folder: string,
  files: readonly string[],
  modules: ReadonlySet<string>,
): Promise<void> {
  if (files.length === 0 || modules.size === 0) return
  const setup = (build: Esbuild.PluginBuild) => {
    build.onResolve({ filter: /./ }, async ({ path, kind }) => {
      if (kind === 'entry-point') return undefined
      const name = nameOf(path)
      const isChecked = kind === 'import-statement' && modules.has(name)
      const names = isChecked ? await exportsOf(name) : undefined
      if (names === undefined) return { path, external: true }
      return { path: name, namespace: 'names', pluginData: names }
    })
    build.onLoad({ filter: /./, namespace: 'names' }, ({ pluginData }) => {
      const names = [...new Set<string>(['default', ...pluginData])]
      return { contents: `let a; export { ${names.map((name) => `a as ${quote(name)}`).join()} }` }
    })
  }
  await esbuild.build({
    entryPoints: files.map((file, index) => ({ in: resolve(folder, file), out: `${index}` })),
    absWorkingDir: folder,
    outdir: 'names',
    plugins: [{ name: 'names', setup }],
    bundle: true,
    write: false,
    format: 'esm',
    logLevel: 'silent',
  })
}

async function exportsOf(name: string): Promise<readonly string[] | undefined> {
  if (!isBuiltin(name)) return exportsOfEntry(name)
  const names = Object.keys(createRequire(process.execPath)(name))
  // Only the main thread has all members of `process`.
  return name === 'node:process' ? undefined : names
}

/** @returns undefined for an entry that cannot be simulated. */
async function exportsOfEntry(name: string): Promise<readonly string[] | undefined> {
  await loadEntries([name])
  // Nothing of the entry is called, so it needs no process.
  const names = Object.keys(
    createEntry(name, {} as Machine, {} as Parameters<typeof createEntry>[2]),
  )
  return names.length > 0 ? names : undefined
}
