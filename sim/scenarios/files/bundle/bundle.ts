// Turns a program and its packages into one function, with esbuild. Each call of it has fresh modules (docs/adr/0029).

import { createRequire, SourceMap } from 'node:module'
import { join, relative, resolve } from 'node:path'
import { Script } from 'node:vm'
import type * as Esbuild from 'esbuild'
import { UsageError } from '../../../../src/errors.ts'
import { builtInGlobalsIn, linkGlobals, share } from '../global-object.ts'
import { Project } from '../project.ts'
import { guardCatchBlocks } from '../unwinding.ts'
import { askForModuleObjects, prepareModuleObjects } from './common-js.ts'
import {
  createLateScope,
  restoreDeclarations,
  withEarlyReads,
  withoutLate,
} from './declarations.ts'
import { findMetadataRequest } from './decorators.ts'
import { checkImportedNames } from './import-rules.ts'
import { LOADER, quote } from './names.ts'
import { ENTRY, type Imported, programPlugin } from './plugin.ts'
import { resolveIn } from './resolving.ts'
import { nameWithSources } from './source-lines.ts'
import { findUndeclared } from './undeclared.ts'

/** The globals that each process has its own of. */
export const OWN_GLOBALS = [
  ...['process', 'console', 'require', 'globalThis', 'global'],
  ...['fetch', 'WebSocket', 'EventSource', 'BroadcastChannel'],
] as const

export type OwnGlobals = Readonly<Record<(typeof OWN_GLOBALS)[number], unknown>>

/** What the bundle asks of its process. */
export interface Loader {
  /** A module of Node.js or of Lyre. */
  module(name: string): unknown
  /** @param name its key in the option `modules`. */
  replacement(name: string): unknown
  /** The program loads a native addon. */
  addon(path: string): never
  /** The program calls an import() that it has compiled itself. */
  refuseImport(): never
  /** Called at the beginning of each catch block. @throws Error if the process has ended. */
  checkAlive(): void
  /** Called first. @param read returns the namespace of the program's file, or undefined while its imports load. */
  expose(read: () => Readonly<Record<string, unknown>> | undefined): void
}

/** A program that is ready to start. */
export interface Bundle {
  readonly project: Project
  /** The path of its file, as it sees it. */
  readonly main: string
  /** The paths of all its files that are not part of a package. */
  readonly sources: ReadonlySet<string>
  /** The modules of Node.js and of Lyre that it may load. */
  readonly modules: readonly string[]
  readonly isCommonJs: boolean
  /** Runs the top level of the program. */
  start(loader: Loader, globals: OwnGlobals): Promise<void>
}

/** A program, and the keys of its option `modules`. */
export interface BundleOrder {
  readonly file: string
  readonly replaced: readonly string[]
}

/** The compiled bundle. It returns accessors for its variables that stand for globals, and the top level of the program. */
type Compiled = (
  lateScope: object,
) => (
  loader: Loader,
  require: unknown,
  global: unknown,
  createModule: (path: string) => object,
) => [globals: object, run: () => Promise<void>]

/** How packages find the global object, as esbuild prints it. */
const FINDS_GLOBAL = /(?<![\w$.])(new )?Function\("return this;?"\)\(\)|\(0, eval\)\("this"\)/g
/** How packages hide an import() from compilers, as esbuild prints it. */
const HIDES_IMPORT = /(?<![\w$.])(new )?Function\("\w+", "return import\(\w+\);?"\)/g
/** The ways to load a module that esbuild cannot follow. JSON from the disk is none. */
const LOADS_LATE = /\b__require\d*\((?!\)|"[^"]*\.json"\))|createRequire|getBuiltinModule/

const bundles = new Map<string, Bundle>()

/** Bundles the programs that this thread has not bundled yet. @throws UsageError if esbuild is missing, or refuses a file. */
export async function bundleAll(orders: readonly BundleOrder[]): Promise<Bundle[]> {
  const used = new Set<typeof Esbuild>()
  try {
    const all: Bundle[] = []
    for (const order of orders) {
      const key = JSON.stringify([order.file, order.replaced])
      if (!bundles.has(key)) {
        const esbuild = findEsbuild(order.file)
        used.add(esbuild)
        bundles.set(key, await bundle(esbuild, order))
      }
      all.push(bundles.get(key) as Bundle)
    }
    return all
  } finally {
    // Each thread has its own process of esbuild. Earlier versions have no stop().
    for (const esbuild of used) await esbuild.stop?.()
  }
}

/** It may be installed for the program, in the working folder, or beside Lyre. */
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

async function bundle(esbuild: typeof Esbuild, order: BundleOrder): Promise<Bundle> {
  const project = new Project(order.file)
  const { folder } = project
  const imported: Imported = {
    modules: new Set(),
    replacements: new Set(),
    replacedFiles: new Set(),
    replacedImports: new Map(),
    requiredJson: new Set(),
  }
  const { modules } = imported
  const refuse = (error: unknown): never => {
    throw explain(error, order.file, folder)
  }
  const { outputFiles, metafile } = await esbuild
    .build({
      entryPoints: [ENTRY],
      absWorkingDir: folder,
      outfile: 'program.js',
      plugins: [programPlugin(order, project, imported)],
      bundle: true,
      write: false,
      metafile: true,
      format: 'esm',
      platform: 'node',
      target: `node${process.versions.node}`,
      // Node.js does not know the condition `module`, which esbuild has by default.
      conditions: [],
      // An import() of a computed name becomes a require(), which the process answers.
      supported: { 'dynamic-import': false },
      // Node.js runs all code, whatever `sideEffects` or a comment says.
      ignoreAnnotations: true,
      treeShaking: false,
      keepNames: true,
      sourcemap: 'external',
      sourcesContent: false,
      logLevel: 'silent',
    })
    .catch(refuse)
  const textOf = (ending: string) => outputFiles.find(({ path }) => path.endsWith(ending))?.text
  const files = Object.keys(metafile.inputs).filter((path) => !/^\w{2,}:/.test(path))
  const main = relative(folder, order.file).replaceAll('\\', '/')
  const isCommonJs = metafile.inputs[main]?.format === 'cjs'
  const map = new SourceMap(JSON.parse(textOf('.map') as string))
  const text = textOf('.js') as string
  const own = files.filter((path) => !path.includes('node_modules/'))
  const isModule = (path: string) => metafile.inputs[path]?.format === 'esm'
  const ownModules = own.filter(
    (path) => isModule(path) && !imported.replacedFiles.has(join(folder, path)),
  )
  await checkImportedNames(esbuild, folder, ownModules, modules, imported.replacedImports).catch(
    refuse,
  )
  const ownPaths = own.map((path) => join(folder, path))
  const config = findMetadataRequest(text, ownPaths)
  if (config !== undefined) {
    refuse(
      `${config} sets emitDecoratorMetadata, which esbuild cannot follow. Compile the program with tsc, and give program() the JavaScript file`,
    )
  }
  const unused = order.replaced.find((key) => !imported.replacements.has(key))
  if (unused !== undefined && !LOADS_LATE.test(text)) {
    refuse(`\`modules\` replaces ${unused}, but the program does not import it`)
  }
  // Code inside a strict function is strict too, so one file that is not decides for the whole bundle.
  const isStrict = files.every(
    (path) => isModule(path) || path.endsWith('.json') || saysStrict(text, path),
  )
  const guarded = guardCatchBlocks(text, map, `${LOADER}.checkAlive();`)
  const { code, late } = restoreDeclarations(guarded, map, folder)
  const body = askForModuleObjects(code, '__lyreModule')
    .replace(FINDS_GLOBAL, (found) => '__lyreGlobal'.padEnd(found.length))
    .replace(HIDES_IMPORT, (found) => `${LOADER}.refuseImport`.padEnd(found.length))
  const globals = [...new Set([...OWN_GLOBALS, ...builtInGlobalsIn(text)])].filter(
    (name) => name !== 'require',
  )
  const script = functionOf(withoutLate({ code: body, late }), globals, isStrict)
  const compiled = compile(
    `(function () { with (arguments[0]) return ${script} })`,
    nameWithSources(map, folder),
    order.file,
  )
  if (!isStrict) {
    const whole = `run(${functionOf(body, globals, false)})`
    for (const name of await findUndeclared(esbuild, whole).catch(refuse)) share(name)
  }
  const createModuleObjects = prepareModuleObjects(metafile.inputs, main, project)
  return {
    project,
    main: project.simulatedPathOf(order.file),
    sources: new Set([
      ...ownPaths.map((path) => project.simulatedPathOf(path)),
      ...imported.requiredJson,
    ]),
    modules: [...modules],
    isCommonJs,
    start(loader, { require, global }) {
      resolveIn(project)
      const { main, create } = createModuleObjects((file) =>
        (loader.module('node:module') as typeof import('node:module')).createRequire(file),
      )
      Object.assign(require as object, { main })
      const expose: Loader['expose'] = (read) => {
        let exports: ReturnType<typeof read>
        loader.expose(() => {
          const all = read()
          exports ??= all && withEarlyReads(all)
          return exports
        })
      }
      const [accessors, run] = compiled(createLateScope(late))(
        { ...loader, expose },
        require,
        global,
        create,
      )
      linkGlobals(global as object, accessors)
      return run()
    },
  }
}

/** The code of the inner function of `Compiled`. The body begins on its second line. */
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

/** Whether the function that esbuild has made of a CommonJS file begins with the directive. */
function saysStrict(bundled: string, path: string): boolean {
  const at = bundled.indexOf(`\n  ${quote(path)}(`)
  return at >= 0 && /^\n.*\n\s*"use strict"/.test(bundled.slice(at))
}

function compile(code: string, filename: string, file: string): Compiled {
  try {
    return new Script(code, { filename, lineOffset: -1 }).runInThisContext()
  } catch (error) {
    throw new UsageError(`${file} cannot be loaded: ${String(error)}`, { cause: error })
  }
}

function explain(error: unknown, file: string, folder: string): UsageError {
  const [first] = (error as Partial<Esbuild.BuildFailure>).errors ?? []
  const { location, text = String(error) } = first ?? {}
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
