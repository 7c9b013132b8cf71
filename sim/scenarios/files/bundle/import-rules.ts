// The imports that esbuild accepts and Node.js does not.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { resolve } from 'node:path'
import type * as Esbuild from 'esbuild'
import { createEntry, loadEntries } from '../lyre-entry-points.ts'
import type { Machine } from '../process-interface.ts'
import { isPath, nameOf, quote } from './module-names.ts'

/** The error that Node.js throws when it loads a module. */
export interface LoadError {
  readonly code: string
  readonly message: string
}

/**
 * Why Node.js refuses an import in JavaScript, if it does.
 * @param found the file that esbuild has found for it.
 */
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
  return errorOfAttribute(args, found)
}

/** The error of an import of JSON without its attribute. */
export function errorOfAttribute(
  args: Esbuild.OnResolveArgs,
  found: string,
): LoadError | undefined {
  // Earlier versions of esbuild do not report import attributes.
  const { type } = args.with ?? { type: 'json' }
  if (!found.endsWith('.json') || type === 'json') return undefined
  const message = `The import of '${args.path}' needs the attribute with { type: 'json' }`
  return { code: 'ERR_IMPORT_ATTRIBUTE_MISSING', message }
}

function lacksEndingInPackage(path: string, found: string): boolean {
  const [, name] = /^((?:@[^/]+\/)?[^@/][^/]*)\/./.exec(path) ?? []
  const ending = ['.js', '.json', '/index.js'].find((one) => found.endsWith(`/${path}${one}`))
  if (name === undefined || ending === undefined) return false
  const manifest = `${found.slice(0, -`${path}${ending}`.length)}${name}/package.json`
  return !existsSync(manifest) || JSON.parse(readFileSync(manifest, 'utf8')).exports === undefined
}

/** Identifies an import by the importing file and the specifier. */
export function importKey({ importer, path }: Esbuild.OnResolveArgs): string {
  return quote([importer, path])
}

/**
 * Checks named imports from Node.js, Lyre, JSON and replaced files. The bundle loads these as
 * CommonJS, where esbuild accepts any name.
 * @param modules the modules whose exports are checked.
 * @param replaced the real paths of the replaced files, by `importKey()`.
 * @throws Esbuild.BuildFailure if one lacks a name.
 */
export async function checkImportedNames(
  esbuild: typeof Esbuild,
  folder: string,
  files: readonly string[],
  modules: ReadonlySet<string>,
  replaced: ReadonlyMap<string, string>,
): Promise<void> {
  if (files.length === 0) return

  const namesOf = async (args: Esbuild.OnResolveArgs) => {
    const { type } = args.with ?? {}
    if (type === 'json') return ['default']
    const file = replaced.get(importKey(args))
    if (file !== undefined) return exportsOfFile(esbuild, file)
    const name = nameOf(args.path)
    const names = modules.has(name) ? await exportsOf(name) : undefined
    return names && ['default', ...names]
  }

  const setup = (build: Esbuild.PluginBuild) => {
    build.onResolve({ filter: /./ }, async (args) => {
      const { path, kind } = args
      if (kind === 'entry-point') return undefined
      const names = kind === 'import-statement' ? await namesOf(args) : undefined
      if (names === undefined) return { path, external: true }
      // The suffix keeps imports with different export lists apart, because the same specifier may
      // refer to two different files.
      const suffix = `?${names.join()}`
      return { path: nameOf(path), suffix, namespace: 'names', pluginData: names }
    })

    build.onLoad({ filter: /./, namespace: 'names' }, ({ pluginData }) => {
      const names = [...new Set<string>(pluginData)]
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

/**
 * A file's export names. Undefined if only running it would tell, or if it fails to load, which may
 * be why it was replaced.
 */
async function exportsOfFile(
  esbuild: typeof Esbuild,
  file: string,
): Promise<readonly string[] | undefined> {
  const built = await esbuild
    .build({
      entryPoints: [file],
      external: ['*.node'],
      packages: 'external',
      bundle: true,
      write: false,
      metafile: true,
      format: 'esm',
      platform: 'node',
      logLevel: 'silent',
    })
    .catch(() => undefined)
  if (built === undefined) return undefined
  const { inputs, outputs } = built.metafile
  const [{ entryPoint = '', exports = [] } = {}] = Object.values(outputs)
  const hasMore = /^export \*|__reExport\(/m.test(built.outputFiles[0]?.text ?? '')
  return inputs[entryPoint]?.format === 'esm' && !hasMore ? exports : undefined
}

async function exportsOf(name: string): Promise<readonly string[] | undefined> {
  if (!isBuiltin(name)) return exportsOfEntry(name)
  const names = Object.keys(createRequire(process.execPath)(name))
  // A worker thread lacks some members of `process`, so its names cannot be checked here.
  return name === 'node:process' ? undefined : names
}

/** The export names of a Lyre entry point. Undefined if the entry point cannot be simulated. */
async function exportsOfEntry(name: string): Promise<readonly string[] | undefined> {
  await loadEntries([name])
  // No export is called here, so empty stubs can stand in for the process.
  const names = Object.keys(
    createEntry(name, {} as Machine, {} as Parameters<typeof createEntry>[2]),
  )
  return names.length > 0 ? names : undefined
}
