// Bundles a program and its packages into one function with esbuild. Each call of that function
// gets fresh modules (docs/adr/0029).

import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { Script } from 'node:vm'
import type * as Esbuild from 'esbuild'
import { UsageError } from '../../../../src/errors.ts'
import { isDebugged } from '../../debugger.ts'
import { noteCaught, noteIgnored } from '../../errors/error-hooks.ts'
import { noteAwait, noteThrower, noteTry } from '../../work/work-hooks.ts'
import { builtInGlobalsIn, linkGlobals, share } from '../global-object.ts'
import { createInertModule } from '../inert-module.ts'
import { Project } from '../project-paths.ts'
import { prepareModuleObjects } from './common-js.ts'
import type { CoveredScript } from './coverage.ts'
import { sourceMapComment } from './debug-source-map.ts'
import { supportDetachedFunctions } from './detached-functions.ts'
import { functionRecord, locateFunctions } from './function-coverage.ts'
import { findUndeclared } from './implicit-globals.ts'
import { noteHanded } from './mock-callbacks.ts'
import { createNoteCall, findMockLines, type NoteCall, sourcesOf } from './mock-calls.ts'
import { LOADER, quote } from './module-names.ts'
import { ParsedBundle } from './parsed-bundle.ts'
import type { BundleRequest } from './plugin.ts'
import { resolveIn } from './require-resolve.ts'
import { rewrite } from './rewrites.ts'
import { noteCatch } from './scheduler-catches.ts'
import { buildOrReuse, keyOf } from './shared-builds.ts'
import { nameWithSources } from './stack-source-maps.ts'
import { createLateScope, withEarlyReads } from './temporal-dead-zone.ts'

export type { BundleRequest }

/** The globals of which each process has its own instance. */
export const OWN_GLOBALS = [
  ...['process', 'console', 'require', 'globalThis', 'global'],
  ...['fetch', 'WebSocket', 'EventSource', 'BroadcastChannel'],
] as const

export type OwnGlobals = Readonly<Record<(typeof OWN_GLOBALS)[number], unknown>>

/** The functions of the simulated process that the bundled code calls. */
export interface Loader {
  /** A module of Node.js or of Lyre. */
  module(name: string): unknown
  /** @param name its key in the option `modules`. */
  replacement(name: string): unknown
  /** The program loads a native addon. */
  addon(path: string): never
  /** Fails the run: the program calls import() in code that it has compiled at run time. */
  refuseImport(): never
  /** The program calls import() with a name that esbuild could not resolve. */
  importComputed(name: unknown): unknown
  /**
   * Called at the beginning of each catch block.
   * @throws Error if the process has ended.
   */
  checkAlive(): void
  /**
   * Called before the program runs.
   * @param read returns the exports of the program's file, or undefined while its imports load.
   */
  expose(read: () => Readonly<Record<string, unknown>> | undefined): void
}

/** A program that is ready to start. */
export interface Bundle extends Pick<BundleRequest, 'app'> {
  readonly project: Project
  /** The simulated path of its main file. */
  readonly main: string
  /** The paths of all its files that are not part of a package. */
  readonly sources: ReadonlySet<string>
  /** The modules of Node.js and of Lyre that it may load. */
  readonly modules: readonly string[]
  readonly isCommonJs: boolean
  /** The real paths of the sources of its project's mocks. */
  readonly mockFiles: readonly string[]
  /** Whether it has the code of an HTTP server. */
  readonly mayListen: boolean
  /** Whether it has code that compresses with the streams of zlib, which are not simulated. */
  readonly mayCompress: boolean
  /** Whether a place in a stack, such as `/app/main.ts:3:1`, is in its code. */
  has(site: string): boolean
  /** Runs the top level of the program. */
  start(loader: Loader, globals: OwnGlobals): Promise<void>
}

/**
 * The compiled bundle. It returns accessors for the variables that shadow globals, and the
 * program's top level as a function.
 */
type Compiled = (lateScope: object) => (
  loader: Loader & {
    readonly inert: typeof createInertModule
    readonly noteCall: NoteCall
    readonly noteHanded: typeof noteHanded
    readonly noteCatch: typeof noteCatch
    readonly noteCaught: typeof noteCaught
    readonly noteIgnored: typeof noteIgnored
    readonly noteAwait: typeof noteAwait
    readonly noteThrower: typeof noteThrower
    readonly noteTry: typeof noteTry
  },
  require: unknown,
  global: unknown,
  createModule: (path: string) => object,
) => [globals: object, run: () => Promise<void>]

type BundleFor = (isCounted: boolean) => Bundle

const bundles = new Map<string, BundleFor>()

/**
 * Bundles the programs that this thread has not bundled yet.
 * @param isCounted whether the run counts as coverage.
 * @throws UsageError if esbuild is missing, or refuses a file.
 */
export async function bundleAll(
  requests: readonly BundleRequest[],
  isCounted: boolean,
): Promise<Bundle[]> {
  const used = new Set<typeof Esbuild>()
  try {
    const all: Bundle[] = []
    for (const request of requests) {
      const key = keyOf(request)
      if (!bundles.has(key)) {
        const esbuild = findEsbuild(request.file)
        used.add(esbuild)
        bundles.set(key, await bundle(esbuild, request))
      }
      const bundleFor = bundles.get(key) as BundleFor
      all.push(bundleFor(isCounted))
    }
    return all
  } finally {
    // Each thread has its own esbuild child process. Older versions of esbuild have no stop().
    for (const esbuild of used) await esbuild.stop?.()
  }
}

/** esbuild may be installed in the program's project, in the working folder, or beside Lyre. */
function findEsbuild(file: string): typeof Esbuild {
  const besideLyre = typeof __filename === 'string' ? [__filename] : []
  for (const from of [file, resolve('package.json'), ...besideLyre]) {
    try {
      return createRequire(from)('esbuild')
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error
    }
  }
  throw new UsageError(
    'a program that is a file needs the package esbuild: npm install --save-dev esbuild',
  )
}

async function bundle(esbuild: typeof Esbuild, request: BundleRequest): Promise<BundleFor> {
  const project = new Project(request.file, request.app?.folder, request.app?.root)
  const { folder } = project
  const refuse = (error: unknown): never => {
    throw explain(error, request.file, folder)
  }

  const built = await buildOrReuse(esbuild, request, project).catch(refuse)
  const { text, inputs, imported, main, files, own } = built

  // Strict mode also applies to nested code, so the bundle can be strict only if all its files are.
  const isStrict = files.every(
    (path) => inputs[path]?.format === 'esm' || path.endsWith('.json') || hasUseStrict(text, path),
  )
  const parsed = orRefuse(request.file, () => new ParsedBundle(built, folder))
  const { code, map, late, offsetOf } = rewrite(parsed, built)
  const mockLines = findMockLines(parsed, built.mocks)

  const globals = [...new Set([...OWN_GLOBALS, ...builtInGlobalsIn(text)])].filter(
    (name) => name !== 'require',
  )
  const script = functionOf(code, globals, isStrict)
  const scoped = `(function () { with (arguments[0]) return ${script} })`
  const bodyAt = scoped.indexOf('\n') + 1
  const ids = locateFunctions(parsed, (offset) => bodyAt + offsetOf(offset))
  const compileFor = prepareScripts({ code: scoped, map, folder, file: request.file }, (name) =>
    functionRecord()?.add({ name, functions: built.functions, ids }),
  )
  if (!isStrict) {
    const undeclared = await findUndeclared(esbuild, `run(${script})`).catch(refuse)
    for (const name of undeclared) if (!late.includes(name)) share(name)
  }

  const realSources = new Set(map.payload.sources.map((path) => resolve(folder, decodeURI(path))))
  const createModuleObjects = prepareModuleObjects(inputs, main, project)
  const facts: Omit<Bundle, 'start'> = {
    project,
    app: request.app,
    main: project.simulatedPathOf(request.file),
    sources: new Set([
      ...own.map((path) => project.simulatedPathOf(join(folder, path))),
      ...imported.requiredJson,
    ]),
    modules: [...imported.modules],
    isCommonJs: inputs[main]?.format === 'cjs',
    mockFiles: sourcesOf(mockLines, parsed),
    mayListen: imported.modules.has('node:http') && text.includes('.listen('),
    mayCompress: /\.create(Gzip|Deflate|BrotliCompress)\b/.test(text),
    has: (site) => realSources.has(site.replace(/:\d+:\d+$/, '')),
  }

  const bundleOf = (compiled: Compiled): Bundle => ({
    ...facts,
    start(loader, { require, global }) {
      supportDetachedFunctions()
      resolveIn(project)
      const { main, create } = createModuleObjects((file) =>
        (loader.module('node:module') as typeof import('node:module')).createRequire(file),
      )
      Object.assign(require as object, { main })

      const expose: Loader['expose'] = (read) => loader.expose(withEarlyReads(read))
      const [accessors, run] = compiled(createLateScope(late))(
        {
          ...loader,
          expose,
          inert: createInertModule,
          noteCall: createNoteCall(mockLines),
          noteHanded,
          noteCatch,
          noteCaught,
          noteIgnored,
          noteAwait,
          noteThrower,
          noteTry,
        },
        require,
        global,
        create,
      )
      linkGlobals(global as object, accessors)
      return run()
    },
  })
  return (isCounted) => bundleOf(compileFor(isCounted))
}

/** Generates the source of the inner function of `Compiled`. `body` starts on the second line. */
function functionOf(body: string, globals: readonly string[], isStrict: boolean): string {
  const accessors = globals.map(
    (name) =>
      `get ${name}() { return ${name} }, set ${name}(__lyreValue) { ${name} = __lyreValue }`,
  )
  const head = [
    `function (${LOADER}, require, __lyreGlobal, __lyreModule) {`,
    isStrict ? "'use strict';" : '',
    `let { ${globals.join()} } = __lyreGlobal;`,
    `return [{ ${accessors.join()} }, async function () {`,
  ]
  return `${head.join(' ')}\n${body}\n}] }`
}

/** Whether esbuild's wrapper function for a CommonJS file begins with "use strict". */
function hasUseStrict(bundled: string, path: string): boolean {
  const at = bundled.indexOf(`\n  ${quote(path)}(`)
  return at >= 0 && /^\n.*\n\s*"use strict"/.test(bundled.slice(at))
}

/**
 * Creates a function that compiles each of the two scripts of a bundle when a run first needs it.
 * @param onCounted gets the name of the script that counts as coverage, before it is compiled.
 */
function prepareScripts(
  script: CoveredScript,
  onCounted: (name: string) => void,
): (isCounted: boolean) => Compiled {
  const { code, file } = script
  const names = nameWithSources(script)
  let counted: Compiled | undefined
  let uncounted: Compiled | undefined

  return (isCounted) => {
    if (!isCounted) {
      uncounted ??= compile(code, names.uncounted, file)
      return uncounted
    }
    if (counted === undefined) {
      onCounted(names.counted)
      counted = compile(code + (isDebugged() ? sourceMapComment(script) : ''), names.counted, file)
    }
    return counted
  }
}

function compile(code: string, filename: string, file: string): Compiled {
  return orRefuse(file, () => new Script(code, { filename }).runInThisContext())
}

function orRefuse<Result>(file: string, load: () => Result): Result {
  try {
    return load()
  } catch (error) {
    throw new UsageError(`${file} cannot be loaded: ${String(error)}`, { cause: error })
  }
}

function explain(error: unknown, file: string, folder: string): UsageError {
  const [first] = (error as Partial<Esbuild.BuildFailure>).errors ?? []
  const { location, text = error instanceof UsageError ? error.message : String(error) } =
    first ?? {}
  const at =
    location?.namespace === '' || location?.namespace === 'file'
      ? ` at ${join(folder, location.file)}:${location.line}:${location.column + 1}`
      : ''
  return new UsageError(
    `${file} cannot be loaded: ${text.replace(/"names:([^"?]*)[^"]*/, '"$1')}${at}`,
    {
      cause: error,
    },
  )
}
