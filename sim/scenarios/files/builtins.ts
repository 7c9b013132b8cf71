// The built-in modules of Node.js for a program file. If a module is not listed here, calling any
// of its functions fails the run.

import { createHash } from 'node:crypto'
import { createRequire } from 'node:module'
import { posix } from 'node:path'
import url from 'node:url'
import util from 'node:util'
import { readVariable } from '../../../src/node/options/flag-options.ts'
import { outside } from '../execution-context.ts'
import { dnsSettingsOf, lookupOf, promisedLookupOf } from './dns.ts'
import { clientOf } from './http-client.ts'
import { serversOf } from './http-server.ts'
import { netOf } from './node-net.ts'
import { type Machine, refusing, refusingMembers, withMembers } from './process-interface.ts'
import { USER } from './process-object.ts'
import { urlOf } from './project-paths.ts'

type AnyFunction = (...args: unknown[]) => unknown

const SERVERS = 'createServer|createSecureServer|Server'
const ALL = /./

/**
 * The modules that only compute, or that virtual-globals.ts has made virtual. Includes their
 * subpaths, such as `stream/web`.
 */
const HARMLESS: ReadonlySet<string> = new Set([
  ...['assert', 'async_hooks', 'buffer', 'constants', 'crypto', 'diagnostics_channel', 'events'],
  ...['path', 'punycode', 'querystring', 'readline', 'stream', 'string_decoder', 'timers', 'url'],
  ...['util', 'zlib'],
])

/** The modules that are harmless except for these functions. */
const REFUSED: ReadonlyMap<string, RegExp> = new Map([
  ['node:net', /^_createServerHandle$|BoundSocket$/],
  ['node:tls', RegExp(`^(${SERVERS}|connect|TLSSocket)$`)],
  ['node:http', /^ClientRequest$/],
  ['node:https', RegExp(`^(${SERVERS})$`)],
  ['node:http2', RegExp(`^(${SERVERS}|connect)$`)],
  ['node:dns', /^(lookup|resolve|reverse|Resolver)/],
  ['node:dns/promises', /^(lookup|resolve|reverse|Resolver)/],
  ['node:cluster', /^fork$/],
  ['node:worker_threads', /^(Worker|BroadcastChannel)$/],
  ['node:inspector', /^(?!url$)/],
  ['node:module', /^(?!(isBuiltin|SourceMap|findSourceMap)$)/],
  ['node:os', /Priority$/],
  ['node:perf_hooks', /^monitorEventLoopDelay$/],
  ['node:v8', /^(?!(Default)?(de)?serializer?$)/i],
  ['node:tty', /Stream$/],
])

const COMPILE_CACHE_DISABLED = 3
const GIB = 2 ** 30

/** The per-process objects that built-in modules expose. */
export interface BuiltinParts {
  readonly process: NodeJS.Process
  readonly console: Console
  /** The require() of a file, by its path. */
  requireFrom(path: string): unknown
}

/**
 * Creates a built-in module, except node:fs and node:fs/promises.
 * @param name with the prefix `node:`.
 */
export function createBuiltin(name: string, machine: Machine, parts: BuiltinParts): unknown {
  if (name === 'node:process') return parts.process
  if (name === 'node:console') return parts.console
  if (name === 'node:path' || name === 'node:path/posix') return createPath(machine)
  // Loading a module may use real timers and files.
  const real: object = outside(() => createRequire(process.execPath)(name))
  const isHarmless = HARMLESS.has(name.replace(/^node:|\/.*/g, ''))
  const refused = REFUSED.get(name) ?? ALL
  const members = {
    ...(!isHarmless && refusingMembers(machine, name, real, (key) => refused.test(key))),
    ...membersOf(name, machine, parts),
    ...(/^node:https?$/.test(name) && clientOf(machine, real as typeof import('node:http'))),
  }
  const isCalled = isHarmless && typeof real === 'function'
  return isCalled ? copyOfFunction(name, real as AnyFunction) : withMembers(real, members)
}

/**
 * Copies a module whose export is a function, so that properties which a program adds to it do not
 * outlive the process.
 */
function copyOfFunction(name: string, real: AnyFunction): object {
  function forward(this: unknown, ...args: unknown[]): unknown {
    return new.target ? Reflect.construct(real, args, new.target) : real.apply(this, args)
  }
  // Bind assert() instead of wrapping it, because its error message quotes the source of its direct
  // caller.
  const copy = name.startsWith('node:assert') ? real.bind(undefined) : forward
  const descriptors: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(real)
  for (const descriptor of Object.values(descriptors)) {
    if (descriptor.value === real) descriptor.value = copy
  }
  return Object.setPrototypeOf(
    Object.defineProperties(copy, descriptors),
    Object.getPrototypeOf(real),
  )
}

function membersOf(name: string, machine: Machine, parts: BuiltinParts): object | undefined {
  switch (name) {
    case 'node:os':
      return systemOf(machine, parts.process)

    // `promises` and `WebSocket` need explicit replacements, because they are getters, which
    // refusingMembers() skips.
    case 'node:dns':
      return {
        ...dnsSettingsOf(machine),
        lookup: lookupOf(machine),
        promises: parts.process.getBuiltinModule('node:dns/promises'),
      }
    case 'node:dns/promises':
      return { ...dnsSettingsOf(machine), lookup: promisedLookupOf(machine) }
    case 'node:net':
      return netOf(machine)
    case 'node:http':
      return { ...serversOf(machine), WebSocket: refusing(machine, 'WebSocket') }

    case 'node:url':
      return {
        fileURLToPath: pathOfUrl,
        pathToFileURL: (path: string) =>
          new URL(
            urlOf(posix.resolve(machine.workingFolder, path) + (/[^/]\/$/.test(path) ? '/' : '')),
          ),
      }

    case 'node:util':
      return {
        parseArgs: (config: object) =>
          util.parseArgs({ args: parts.process.argv.slice(2), ...config }),
      }

    case 'node:module':
      return {
        // The frames of a raw stack, from which pino takes its callers, have the name of the
        // bundle.
        createRequire: (from: string | URL) =>
          parts.requireFrom(posix.resolve(machine.workingFolder, pathOf(from))),
        enableCompileCache: () => ({ status: COMPILE_CACHE_DISABLED }),
        syncBuiltinESMExports() {},
      }

    case 'node:worker_threads':
      return { isMainThread: true, threadId: 0, parentPort: null, workerData: null }
    case 'node:tty':
      return { isatty: () => false }
    default:
      return undefined
  }
}

function createPath({ workingFolder }: Machine): object {
  const path = withMembers(posix, {
    resolve: (...parts: string[]) => posix.resolve(workingFolder, ...parts),
    relative: (from: string, to: string) =>
      posix.relative(posix.resolve(workingFolder, from), posix.resolve(workingFolder, to)),
  })
  return Object.assign(path, { posix: path })
}

/** Each simulated machine is the same idle computer with Linux. */
function systemOf(
  { host, executionContext }: Machine,
  { env, platform, arch }: NodeJS.Process,
): object {
  const times = { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 }
  const homedir = () => readVariable(env, 'HOME') ?? '/home'

  return {
    EOL: '\n',
    homedir,
    tmpdir: () => readVariable(env, 'TMPDIR') ?? '/tmp',
    userInfo: () => ({ uid: USER, gid: USER, username: 'user', homedir: homedir(), shell: null }),
    platform: () => platform,
    arch: () => arch,
    machine: () => 'aarch64',
    type: () => 'Linux',
    release: () => '6.0.0',
    version: () => 'simulated',
    loadavg: () => [0, 0, 0],
    totalmem: () => GIB,
    freemem: () => GIB / 2,
    availableParallelism: () => 1,
    cpus: () => [{ model: 'simulated', speed: 1_000, times }],
    networkInterfaces: () =>
      Object.fromEntries(
        host.interfaces().map(({ name, address, netmask, loopback: internal }) => {
          const mac = internal
            ? '00:00:00:00:00:00'
            : macOf(`${name} of ${executionContext.hostname}`)
          return [name, [{ address, netmask, family: 'IPv4', mac, internal, cidr: null }]]
        }),
      ),
  }
}

/** A locally administered MAC address, which is the same in each start and each run. */
function macOf(card: string): string {
  const digits = createHash('sha256').update(card).digest('hex').slice(0, 10)
  return `02${digits.replace(/../g, ':$&')}`
}

/** The path of a `file:` URL, as on Linux. */
export function pathOfUrl(given: string | URL): string {
  return Reflect.apply(url.fileURLToPath, url, [given, { windows: false }])
}

function pathOf(given: string | URL): string {
  return typeof given === 'string' && !given.startsWith('file:') ? given : pathOfUrl(given)
}
