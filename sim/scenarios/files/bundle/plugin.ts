// Tells esbuild which modules come from the simulated process, and gives each file the place that the program sees.

import { readFileSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { basename, dirname, extname, isAbsolute, posix } from 'node:path'
import type { Loader, OnLoadResult, OnResolveArgs, Plugin, PluginBuild } from 'esbuild'
import { type Project, urlOf } from '../project.ts'

/** The name under which the bundle knows its `Loader`. */
export const LOADER = '__lyreLoader'
/** The namespace of the modules that this plugin writes. Stacks show their frames as those of Node.js. */
export const WRITTEN = 'node'
export const ENTRY = 'lyre-program:entry'

const SYNTAXES: ReadonlyMap<string, Loader> = new Map([
  ...['.js', '.mjs', '.cjs'].map((ending) => [ending, 'js'] as const),
  ...['.ts', '.mts', '.cts'].map((ending) => [ending, 'ts'] as const),
])
/** The entries of Lyre. The adapters import a package of the user, so they are bundled with it. */
const LYRE = /^lyre($|\/(?!yjs$|automerge$|package\.json$))/
/** An adapter imports its errors from the main entry, by a path. */
const ADAPTER_FILE = /[\\/]services[\\/]documents[\\/](yjs|automerge)\.mjs$/
/** esbuild follows require() only if no variable hides it. */
const OWN_REQUIRE =
  /(?<=\b(?:const|let|var) )require(?= = [\w.]*createRequire\(import\.meta\.url\))/
/** Marks the questions that the plugin itself asks of esbuild. */
const ASKED = Symbol('asked')

/** @param modules gets the names of the modules of Node.js and of Lyre that the program imports. */
export function programPlugin(
  { file, replaced }: { readonly file: string; readonly replaced: readonly string[] },
  project: Project,
  modules: Set<string>,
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
  const asking = (method: string, name: string) =>
    written(method, name, `module.exports = ${LOADER}.${method}(${quote(name)})`)
  /** An import gets the `default` of a replacement that has one, and else the whole replacement. */
  const importOf = (key: string) => {
    const from = quote(asking('replacement', key).path)
    return `export * from ${from}; const all = require(${from}); export default 'default' in all ? all.default : all`
  }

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
    if (found.errors.length > 0) return written('missing', path, missing(path))
    const fileKey = keys.get(found.path)
    if (fileKey !== undefined) return replacing(fileKey)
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
        if (key === undefined) return withPlace(build, path, project, path === file)
        return { contents: importOf(key), loader: 'js' }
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

/** Compiles a file that asks where it is. @returns undefined for other files, which esbuild loads itself. */
async function withPlace(
  { esbuild }: PluginBuild,
  real: string,
  project: Project,
  isMain: boolean,
): Promise<OnLoadResult | undefined> {
  const loader = SYNTAXES.get(extname(real))
  const text = loader === undefined ? '' : readFileSync(real, 'utf8')
  if (!/import\.meta|__dirname|__filename|require\.main/.test(text)) return undefined
  const filename = project.simulatedPathOf(real)
  const meta = { url: urlOf(filename), filename, dirname: posix.dirname(filename), main: isMain }
  const { code } = await esbuild.transform(text.replace(OWN_REQUIRE, '_equire'), {
    loader: loader as Loader,
    sourcefile: basename(real),
    sourcemap: 'inline',
    define: {
      'import.meta': quote(meta),
      ...(!/\.m[jt]s$/.test(real) && {
        __filename: quote(filename),
        __dirname: quote(meta.dirname),
        ...(isMain && { 'require.main': 'module' }),
      }),
    },
  })
  return { contents: code, loader: 'js' }
}

function missing(name: string): string {
  const error = `new Error(${quote(`Cannot find module '${name}'`)})`
  return `module.exports = {}; throw Object.assign(${error}, { code: 'MODULE_NOT_FOUND' })`
}

/** `fs` and `node:fs` are one module. */
export function nameOf(name: string): string {
  return isBuiltin(name) ? name.replace(/^(node:)?/, 'node:') : name
}

function isPath(name: string): boolean {
  return name.startsWith('.') || isAbsolute(name)
}

function quote(value: unknown): string {
  return JSON.stringify(value)
}
