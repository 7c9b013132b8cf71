// Tells esbuild which modules come from the simulated process.

import { isBuiltin } from 'node:module'
import { basename, dirname, extname, isAbsolute, resolve as resolvePath } from 'node:path'
import type { OnResolveArgs, Plugin, PluginBuild } from 'esbuild'
import { isOfPackage, type Project } from '../project.ts'
import { errorOfAttribute, errorOfImport, importKey, type LoadError } from './import-rules.ts'
import { IMPORT_JSON, isPath, isTypeScript, LOADER, nameOf, quote } from './names.ts'
import { withPlace } from './place.ts'

/** The namespace of the modules that this plugin writes. Stacks show their frames as those of Node.js. */
export const WRITTEN = 'node'
export const ENTRY = 'lyre-program:entry'

/** The entries of Lyre. The adapters import a package of the user, so they are bundled with it. */
const LYRE = /^lyre($|\/(?!yjs$|automerge$|package\.json$))/
/** An adapter imports its errors from the main entry, by a path. */
const ADAPTER_FILE = /[\\/]services[\\/]documents[\\/](yjs|automerge)\.mjs$/
/** Marks the questions that the plugin itself asks of esbuild. */
const ASKED = Symbol('asked')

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
  /** The paths of the JSON files of the project that require() names, as the program sees them. */
  readonly requiredJson: Set<string>
}

/** @param imported gets what the program imports. */
export function programPlugin(
  { file, replaced }: { readonly file: string; readonly replaced: readonly string[] },
  project: Project,
  { modules, replacements, replacedFiles, replacedImports, requiredJson }: Imported,
): Plugin {
  /** The keys of `replaced`, by the real paths of files and the names of other modules. */
  const keys = new Map<string, string>()
  // The import of `first` closes a cycle, so it runs before the program and can read its exports while the top level still waits.
  const texts = new Map([
    [ENTRY, "import 'lyre-program:main'"],
    ['lyre-program:main', `import 'lyre-program:first'; export * as all from ${quote(file)}`],
    ['lyre-program:first', `import { all } from 'lyre-program:main'; ${LOADER}.expose(() => all)`],
  ])
  const written = (kind: string, name: string, text: string) => {
    // Without the semicolon, esbuild would take the ending of the name for the format of the module.
    const path = `${kind} ${name};`
    texts.set(path, text)
    return { path, namespace: WRITTEN }
  }
  const asking = (method: string, name: string) => {
    if (method === 'replacement') replacements.add(name)
    return written(method, name, `module.exports = ${LOADER}.${method}(${quote(name)})`)
  }
  const failing = (path: string, { code, message }: LoadError) =>
    written(
      code,
      path,
      `module.exports = {}; throw Object.assign(new Error(${quote(message)}), ${quote({ code })})`,
    )
  /** An import gets the `default` of a replacement that has one, and else the whole replacement. */
  const importOf = (key: string) => {
    const from = quote(asking('replacement', key).path)
    return `export * from ${from}; const all = require(${from}); export default 'default' in all ? all.default : all`
  }
  /** The path on the simulated disk of a JSON file of the project. That of a package stays in the bundle. */
  const diskPathOf = (real: string) => {
    if (!real.endsWith('.json')) return undefined
    const path = project.simulatedPathOf(real)
    return !isOfPackage(path) && project.realPathOf(path) === real ? path : undefined
  }
  /** The path of a JSON file that the project lacks. The disk may have it. */
  const absentJsonOf = ({ path, kind, resolveDir }: OnResolveArgs) => {
    const name = kind === 'require-call' && extname(path) === '' ? `${path}.json` : path
    if (!isPath(name) || !name.endsWith('.json')) return undefined
    return isAbsolute(name) ? name : project.simulatedPathOf(resolvePath(resolveDir, name))
  }
  const importOfJson = (path: string) =>
    `module.exports = ${LOADER}.module(${quote(IMPORT_JSON)})(${quote(path)})`
  // An external file goes to the require() of the process at each call, so `require.cache` counts.
  const fromDisk = (path: string, isImport: boolean) =>
    isImport ? written('json', path, importOfJson(path)) : { path, external: true }

  async function resolve(build: PluginBuild, args: OnResolveArgs) {
    const { path, kind, importer, resolveDir } = args
    if (args.pluginData === ASKED) return undefined
    if (texts.has(path)) {
      return { path, namespace: WRITTEN }
    }
    const replacing = (key: string) =>
      kind === 'require-call' ? asking('replacement', key) : written('import', key, importOf(key))
    const name = path === '../../index.mjs' && ADAPTER_FILE.test(importer) ? 'lyre' : nameOf(path)
    const key = isPath(name) ? undefined : keys.get(name)
    if (key !== undefined) return replacing(key)
    if (isBuiltin(name) || LYRE.test(name)) {
      modules.add(name)
      return asking('module', name)
    }
    const found = await build.resolve(path, { kind, importer, resolveDir, pluginData: ASKED })
    // Packages try to load optional ones, so a missing module is an error only when it is loaded.
    const isImport = kind !== 'require-call'
    // What compiles or runs TypeScript has its own rules.
    const isPlain = args.namespace === 'file' && ![file, importer].some(isTypeScript)
    if (found.errors.length > 0) {
      const json = absentJsonOf(args)
      if (json !== undefined) {
        const error = isImport && isPlain ? errorOfAttribute(args, json) : undefined
        return error === undefined ? fromDisk(json, isImport) : failing(path, error)
      }
      const code = isImport ? 'ERR_MODULE_NOT_FOUND' : 'MODULE_NOT_FOUND'
      return failing(path, { code, message: `Cannot find module '${path}'` })
    }
    const error = isImport && isPlain ? errorOfImport(args, found.path) : undefined
    if (error !== undefined) return failing(path, error)
    const fileKey = keys.get(found.path)
    if (fileKey !== undefined) {
      replacedImports.set(importKey(args), found.path)
      return replacing(fileKey)
    }
    const json = isImport ? undefined : diskPathOf(found.path)
    if (json !== undefined) {
      requiredJson.add(json)
      return fromDisk(json, false)
    }
    return found.path.endsWith('.node') ? asking('addon', basename(found.path)) : undefined
  }

  return {
    name: 'lyre',
    setup(build) {
      build.onStart(async () => {
        for (const key of replaced) keys.set(await targetOf(build, key, file), key)
      })
      build.onResolve({ filter: /./ }, (args) => resolve(build, args))
      build.onLoad({ filter: /./, namespace: WRITTEN }, ({ path }) => ({
        contents: texts.get(path) as string,
        resolveDir: project.folder,
      }))
      // The files of an import() with a pattern come here without a call of onResolve().
      build.onLoad({ filter: /./, namespace: 'file' }, ({ path }) => {
        const key = keys.get(path)
        if (key !== undefined) {
          replacedFiles.add(path)
          return { contents: importOf(key), loader: 'js' }
        }
        const json = diskPathOf(path)
        if (json !== undefined) return { contents: importOfJson(json), loader: 'js' }
        return withPlace(build.esbuild, path, project, file)
      })
    },
  }
}

/** The real path of a replaced file, or the name of another replaced module. */
async function targetOf(build: PluginBuild, key: string, file: string): Promise<string> {
  if (!isPath(key)) return nameOf(key)
  const how = { kind: 'import-statement', resolveDir: dirname(file), pluginData: ASKED } as const
  const { path, errors } = await build.resolve(key, how)
  if (errors.length === 0) return path
  throw new Error(`\`modules\` replaces ${key}, but there is no such file from ${dirname(file)}`)
}
