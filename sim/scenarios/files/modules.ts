// The modules and globals of one process of a program file.

import { Console } from 'node:console'
import { isBuiltin } from 'node:module'
import { basename, posix } from 'node:path'
import util from 'node:util'
import { createDisk } from '../../../src/host/disk/disk.ts'
import type { FileSystem } from '../../../src/host/disk/file-system.ts'
import { watchConsole } from '../errors/error-hooks.ts'
import { type FetchArguments, lacksServer } from '../http/simulated-fetch.ts'
import { calledPackages, packageOf } from '../stack-traces.ts'
import { createBuiltin } from './builtins.ts'
import type { Loader, OwnGlobals } from './bundle/bundle.ts'
import { IMPORT_JSON, isPath, META_RESOLVE, nameOf } from './bundle/module-names.ts'
import { findModule, isAbsentPackage } from './bundle/require-resolve.ts'
import { createNodeFs, type NodeFs } from './fs/node-fs.ts'
import { createGlobalObject } from './global-object.ts'
import { createEntry } from './lyre-entry-points.ts'
import { Membrane } from './mock-membrane.ts'
import { type Machine, REPLACE, refusing } from './process-interface.ts'
import { createProcess, type Launch } from './process-object.ts'
import { isOfPackage } from './project-paths.ts'

/** What the modules of a process are made from. */
export interface ModuleSources extends Launch {
  readonly files: FileSystem
  /** The functions that return the replacements, by the keys of the option `modules`. */
  readonly replacements: ReadonlyMap<string, () => unknown>
}

/** Creates each module when the process first asks for it. */
export class Modules implements Omit<Loader, 'expose' | 'checkAlive' | 'refuseImport'> {
  readonly process: NodeJS.Process
  readonly globals: OwnGlobals
  readonly #machine: Machine
  readonly #sources: ModuleSources
  readonly #console: Console
  readonly #membrane: Membrane
  readonly #made = new Map<string, unknown>()
  /**
   * `require.cache`. It holds only JSON files, because the bundle caches the code modules itself.
   */
  readonly #cache = new Proxy<Record<string, { readonly exports: unknown }>>(Object.create(null), {
    deleteProperty: (cache, key) => {
      const path = String(key)
      // Allow deleting a package's entry, because packages delete their own entries without
      // reloading themselves.
      if (path.endsWith('.json') || isOfPackage(path)) return Reflect.deleteProperty(cache, key)
      const advice = `Only JSON files can be loaded again. ${REPLACE}`
      return this.#machine.refuse(`deletes ${path} from require.cache`, advice)
    },
  })

  constructor(machine: Machine, sources: ModuleSources) {
    this.#machine = machine
    this.#sources = sources
    this.#membrane = new Membrane(machine)

    const process = createProcess(machine, sources, {
      getBuiltinModule: (name: string) => (isBuiltin(name) ? this.#require(name, '/') : undefined),
      loadEnvFile: (path = '.env') => {
        const variables = util.parseEnv(this.#fs.readFileSync(path, 'utf8'))
        Object.assign(process.env, { ...variables, ...process.env })
      },
    })

    const { stdout, stderr } = process
    this.process = process
    machine.executionContext.variables = process.env
    this.#console = Object.assign(watchConsole(new Console({ stdout, stderr, colorMode: false })), {
      Console,
      // Without an inspector, these do nothing on Node.js either.
      profile() {},
      profileEnd() {},
      timeStamp() {},
    })

    const fetch = (...args: FetchArguments): Promise<Response> => {
      const { executionContext } = machine
      machine.checkAlive()
      return (
        executionContext.handlers.fetch(executionContext, fetch, args) ??
        machine.refuse(...lacksServer(args))
      )
    }

    const own = {
      process,
      console: this.#console,
      fetch,
      WebSocket: refusing(machine, 'WebSocket'),
      EventSource: refusing(machine, 'EventSource'),
      BroadcastChannel: refusing(machine, 'BroadcastChannel'),
    }
    const global = createGlobalObject(machine.executionContext, own)
    Object.assign(own, { global, globalThis: global })
    this.globals = { ...own, global, globalThis: global, require: this.#requireFrom(sources.main) }
  }

  module(name: string): unknown {
    return this.#once(name, () => {
      const machine = this.#machine
      const { files } = this.#sources
      const { process } = this
      if (name === META_RESOLVE) return (given: string, from: string) => this.#urlOf(given, from)
      if (name === IMPORT_JSON) return (path: string) => this.#json(path, 'ERR_MODULE_NOT_FOUND')
      if (name === 'node:fs') return createNodeFs(machine, files)
      if (name === 'node:fs/promises') return this.#fs.promises
      if (!isBuiltin(name)) return createEntry(name, machine, { process, disk: createDisk(files) })
      const requireFrom = (path: string) =>
        Object.assign(this.#requireFrom(path), {
          main: (this.globals.require as NodeJS.Require).main,
        })
      return createBuiltin(name, machine, { process, console: this.#console, requireFrom })
    })
  }

  replacement(name: string): unknown {
    return this.#once(`replacement of ${name}`, () => {
      const exports = this.#sources.replacements.get(name)?.()
      if (Object(exports) === exports && !util.types.isPromise(exports)) {
        return this.#membrane.wrapModule(exports as object, name)
      }
      const advice = 'A function in `modules` has to return the exports, without a promise'
      return this.#machine.refuse(`gets ${util.inspect(exports)} for ${name}`, advice)
    })
  }

  addon(path: string): never {
    const packages = calledPackages()
    // The package `bindings` only looks for the addon of its caller.
    const owner = packageOf(path) ?? packages.find((name) => name !== 'bindings')
    const called = packages.at(-1) ?? owner
    const origin = owner === undefined || owner === called ? '' : ` of the package ${owner}`
    const inner = origin && packages.findLast((name) => name !== called && name !== 'bindings')
    return this.#machine.refuse(
      `loads the native addon ${basename(path)}${origin}`,
      inner ? `${REPLACE}, or only ${inner} if you need the rest of ${called}` : REPLACE,
      called,
    )
  }

  importComputed(name: unknown): unknown {
    return this.#require(String(name), posix.dirname(this.#sources.main), 'ERR_MODULE_NOT_FOUND')
  }

  get #fs(): NodeFs {
    return this.module('node:fs') as NodeFs
  }

  #once(name: string, create: () => unknown): unknown {
    if (!this.#made.has(name)) this.#made.set(name, create())
    return this.#made.get(name)
  }

  /** The run-time require(), for specifiers that esbuild could not resolve. */
  #requireFrom(file: string): object {
    const folder = posix.dirname(file)
    const resolve = (name: string) => this.#resolve(name, folder)
    return Object.assign((name: unknown) => this.#require(String(name), folder), {
      resolve,
      cache: this.#cache,
    })
  }

  #keyOf(name: string): string | undefined {
    return [...this.#sources.replacements.keys()].find((one) => nameOf(one) === nameOf(name))
  }

  #resolve(name: string, folder: string): string {
    if (isBuiltin(name)) return name
    const found = findModule(this.#machine.executionContext, name, folder)
    if (found !== undefined) return found
    if (this.#keyOf(name) !== undefined) return name
    const path = posix.resolve(folder, name)
    if (isPath(name) && this.#fs.existsSync(path)) return path
    throw notFound(name, 'MODULE_NOT_FOUND')
  }

  /**
   * Reads a JSON file from the simulated disk, and caches it.
   * @param code the error code to use if the file is missing.
   */
  #json(path: string, code: string): unknown {
    const known = this.#cache[path]
    if (known !== undefined) return known.exports
    try {
      const exports: unknown = JSON.parse(
        this.#fs.readFileSync(path, 'utf8').replace(/^\uFEFF/, ''),
      )
      this.#cache[path] = { exports }
      return exports
    } catch (error) {
      if (error instanceof SyntaxError) throw new SyntaxError(`${path}: ${error.message}`)
      throw (error as NodeJS.ErrnoException).code === 'ENOENT' ? notFound(path, code) : error
    }
  }

  #urlOf(name: string, from: string): string {
    if (isBuiltin(name)) return nameOf(name)
    if (isPath(name) || URL.canParse(name)) return new URL(name, from).href
    return this.#machine.refuse(`uses import.meta.resolve() for the package ${name}`, REPLACE)
  }

  /** @param code the error code to use if the module is missing. */
  #require(name: string, folder: string, code = 'MODULE_NOT_FOUND'): unknown {
    const key = this.#keyOf(name)
    if (key !== undefined) return this.replacement(key)
    if (isBuiltin(name)) return this.module(nameOf(name))
    if (name.endsWith('.node')) return this.addon(isPath(name) ? name : `node_modules/${name}`)
    if (/^[./].*\.json$/.test(name)) {
      return this.#json(posix.resolve(folder, name), code)
    }

    // Packages probe for optional dependencies, and hide their names from bundlers.
    if (isAbsentPackage(name)) throw notFound(name, code)
    return this.#machine.refuse(
      `loads ${name} by a computed name`,
      `Write the name into the import, or a pattern such as \`./parts/\${name}.mjs\`. ${REPLACE}`,
    )
  }
}

function notFound(name: string, code: string): Error {
  return Object.assign(new Error(`Cannot find module '${name}'`), { code })
}
