// Tells esbuild which modules come from the simulated process.

import { realpathSync, statSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { dirname, join, sep } from 'node:path'
import type { OnResolveArgs, OnResolveResult, Plugin, PluginBuild } from 'esbuild'
import { type InstalledApp, OUTSIDE_ADVICE } from '../installed-app.ts'
import type { Project } from '../project-paths.ts'
import { errorOfAttribute, errorOfImport, importKey, type LoadError } from './import-rules.ts'
import { absentJsonOf, diskPathOf, importOfJson } from './json.ts'
import { isPath, isTypeScript, nameOf, quote } from './module-names.ts'
import { withSimulatedPaths } from './simulated-paths.ts'
import { type SpecialFiles, VIRTUAL, VirtualModules } from './virtual-modules.ts'

/**
 * Matches Lyre's entry points, except the Yjs and Automerge adapters. Those import a package of the
 * user, so they are bundled.
 */
const LYRE = /^lyre($|\/(?!yjs$|automerge$|package\.json$))/
/**
 * Matches the adapter files. They import errors from Lyre's main entry point by a relative path,
 * which has to resolve to `lyre`.
 */
const ADAPTER_FILE = /[\\/]libraries[\\/]documents[\\/](yjs|automerge)\.mjs$/
const RELATIVE_SCRIPT = /^\.\.?\/.*\.[cm]?js$/
/** Marks the plugin's own calls of build.resolve(), so that it does not handle them recursively. */
const ASKED = Symbol('asked')
/** The suffix of a file that its own mock imports, so that it is not replaced there. */
export const ORIGINAL = '?original'

/** A program, and the keys of its option `modules`. */
export interface BundleRequest {
  readonly file: string
  readonly replaced: readonly string[]
  /** The packages that get a module which does nothing. */
  readonly inert?: readonly string[]
  /** Only the programs of a project file have it. */
  readonly app?: InstalledApp | undefined
}

/** What the plugin finds in a program. */
export interface Imported {
  /** The names of the modules of Node.js and of Lyre. */
  readonly modules: Set<string>
  /** The keys of the option `modules`. */
  readonly replacements: Set<string>
  /** The real paths of the replaced files that match the pattern of an import(). */
  readonly replacedFiles: Set<string>
  /** The real paths of the replaced files, by `importKey()` of each import of them. */
  readonly replacedImports: Map<string, string>
  /** The simulated paths of the project's JSON files that the program loads with require(). */
  readonly requiredJson: Set<string>
}

/** The state that the plugin's resolvers share. */
interface Context {
  readonly file: string
  readonly project: Project
  readonly imported: Imported
  readonly virtual: VirtualModules
  /**
   * Maps each replaced module (a file by its real path, any other by name) to its key in the option
   * `modules`.
   */
  readonly keys: ReadonlyMap<string, string>
  /** Like `keys`, but maps to the files that the project file names as mocks. */
  readonly mocks: ReadonlyMap<string, string>
  readonly inert: readonly string[]
  readonly app: InstalledApp | undefined
}

/** @param imported is filled with what the program imports. */
export function programPlugin(
  { file, replaced, inert = [], app }: BundleRequest,
  project: Project,
  imported: Imported,
  special: SpecialFiles,
): Plugin {
  const keys = new Map<string, string>()
  const virtual = new VirtualModules(file, special, imported.replacements)
  const mocks = new Map(app?.mocks.map(([original, mock]) => [nameOf(original), mock]))
  const context = { file, project, imported, virtual, keys, mocks, inert, app }

  return {
    name: 'lyre',
    setup(build) {
      build.onStart(async () => {
        for (const key of replaced) keys.set(await targetOf(build, key, file), key)
      })
      build.onResolve({ filter: /./ }, (args) => resolve(build, args, context))
      build.onLoad({ filter: /./, namespace: VIRTUAL }, ({ path }) => ({
        contents: virtual.texts.get(path) as string,
        resolveDir: project.folder,
      }))

      // Replace files here too, because esbuild skips onResolve() for the files that match an
      // import() with a pattern.
      build.onLoad({ filter: /./, namespace: 'file' }, ({ path, suffix }) => {
        const key = keys.get(path)
        if (key !== undefined) {
          imported.replacedFiles.add(path)
          return { contents: virtual.importOf(key), loader: 'js' }
        }

        const mock = suffix === ORIGINAL ? undefined : mocks.get(path)
        if (mock !== undefined) {
          imported.replacedFiles.add(path)
          const from = quote(mock)
          const contents = `export * from ${from}; import * as all from ${from}; export default all.default`
          return { contents, loader: 'js' }
        }

        const json = diskPathOf(project, path)
        if (json !== undefined) return { contents: importOfJson(json), loader: 'js' }
        return withSimulatedPaths(build.esbuild, path, project, file)
      })
    },
  }
}

async function resolve(
  build: PluginBuild,
  args: OnResolveArgs,
  context: Context,
): Promise<OnResolveResult | undefined> {
  const { path, kind, importer } = args
  const { project, imported, virtual, keys, mocks, inert } = context
  if (args.pluginData === ASKED) return undefined
  if (virtual.texts.has(path)) return { path, namespace: VIRTUAL }

  const isImport = kind !== 'require-call'
  const replacing = (key: string) =>
    isImport
      ? virtual.add('import', key, virtual.importOf(key))
      : virtual.fromLoader('replacement', key)

  const name = path === '../../index.mjs' && ADAPTER_FILE.test(importer) ? 'lyre' : nameOf(path)
  const key = isPath(name) ? undefined : keys.get(name)
  if (key !== undefined) return replacing(key)
  const mock = isPath(name) ? undefined : mocks.get(name)
  if (mock !== undefined && mock !== importer) return { path: mock }
  if (isBuiltin(name) || LYRE.test(name)) {
    imported.modules.add(name)
    return virtual.fromLoader('module', name)
  }

  if (inert.some((one) => `${name}/`.startsWith(`${one}/`)))
    return virtual.fromLoader('inert', name)
  if (leavesApp(args, context)) return virtual.failing(path, notFound(args, `. ${OUTSIDE_ADVICE}`))
  const found = await findFile(build, args)
  if (found === undefined) return resolveAbsent(args, context)
  const error = isPlainImport(args, context) ? errorOfImport(args, found) : undefined
  if (error !== undefined) return virtual.failing(path, error)

  const fileKey = keys.get(found)
  if (fileKey !== undefined) {
    imported.replacedImports.set(importKey(args), found)
    return replacing(fileKey)
  }

  const fileMock = mocks.get(found)
  if (fileMock === importer) return { path: found, suffix: ORIGINAL }
  if (fileMock !== undefined) return { path: fileMock }

  const json = isImport ? undefined : diskPathOf(project, found)
  if (json !== undefined) {
    imported.requiredJson.add(json)
    // Mark the file as external, so that each require() of it goes to the simulated process and
    // respects `require.cache`.
    return { path: json, external: true }
  }

  return found.endsWith('.node') ? virtual.fromLoader('addon', found) : undefined
}

/** Whether code that travels to the machines imports a relative path that they do not have. */
function leavesApp(
  { path, importer, resolveDir }: OnResolveArgs,
  { app, mocks }: Context,
): boolean {
  if (app === undefined || !path.startsWith('.')) return false
  const isInApp = (real: string): boolean => join(real, sep).startsWith(join(app.folder, sep))
  const isMock = [...mocks.values()].includes(importer)
  return isInApp(importer) && !isMock && !isInApp(join(resolveDir, path))
}

function notFound({ path, kind }: OnResolveArgs, suffix = ''): LoadError {
  const code = kind === 'require-call' ? 'MODULE_NOT_FOUND' : 'ERR_MODULE_NOT_FOUND'
  return { code, message: `Cannot find module '${path}'${suffix}` }
}

/** The real path of an imported file, if there is one. */
async function findFile(build: PluginBuild, args: OnResolveArgs): Promise<string | undefined> {
  const { path, kind, importer, resolveDir } = args
  // build.resolve() is slow, and a package such as Zod has hundreds of these imports.
  if (RELATIVE_SCRIPT.test(path) && importer.includes('node_modules')) {
    const file = join(resolveDir, path)
    if (statSync(file, { throwIfNoEntry: false })?.isFile()) return realpathSync(file)
  }

  const found = await build.resolve(path, { kind, importer, resolveDir, pluginData: ASKED })
  return found.errors.length === 0 ? found.path : undefined
}

/**
 * Resolves a missing module to one that fails only when it is loaded, because packages probe for
 * optional dependencies.
 */
function resolveAbsent(args: OnResolveArgs, context: Context): OnResolveResult {
  const { path, kind } = args
  const { project, virtual } = context
  const json = absentJsonOf(project, args)
  if (json === undefined) return virtual.failing(path, notFound(args))
  if (kind === 'require-call') return { path: json, external: true }
  const error = isPlainImport(args, context) ? errorOfAttribute(args, json) : undefined
  return error ? virtual.failing(path, error) : virtual.add('json', json, importOfJson(json))
}

/**
 * Whether the import rules of Node.js apply. TypeScript compilers and runners have their own rules.
 */
function isPlainImport({ kind, namespace, importer }: OnResolveArgs, { file }: Context): boolean {
  return kind !== 'require-call' && namespace === 'file' && ![file, importer].some(isTypeScript)
}

/** The real path of a replaced file, or the name of another replaced module. */
async function targetOf(build: PluginBuild, key: string, file: string): Promise<string> {
  if (!isPath(key)) return nameOf(key)
  const how = { kind: 'import-statement', resolveDir: dirname(file), pluginData: ASKED } as const
  const { path, errors } = await build.resolve(key, how)
  if (errors.length === 0) return path
  throw new Error(`\`modules\` replaces ${key}, but there is no such file from ${dirname(file)}`)
}
