// The modules of Node.js as a program file gets them. Those that are not listed here are the real ones.

import { createRequire } from 'node:module'
import { posix } from 'node:path'
import url from 'node:url'
import util from 'node:util'
import { readVariable } from '../../../src/node/text-options.ts'
import { outside } from '../realm.ts'
import { type Machine, refusingMembers, withMembers } from './machine.ts'
import { USER } from './process.ts'
import { urlOf } from './project.ts'

const SERVERS = 'createServer|createSecureServer|Server'
const ALL = /./

/** The functions that need the real machine. */
const REFUSED: ReadonlyMap<string, RegExp> = new Map([
  ['node:net', RegExp(`^(${SERVERS}|connect|createConnection|Socket|Stream)$`)],
  ['node:tls', RegExp(`^(${SERVERS}|connect|TLSSocket)$`)],
  ['node:http', RegExp(`^(${SERVERS}|request|get|ClientRequest)$`)],
  ['node:https', RegExp(`^(${SERVERS}|request|get)$`)],
  ['node:http2', RegExp(`^(${SERVERS}|connect)$`)],
  ['node:dgram', ALL],
  ['node:dns', /^(lookup|resolve|reverse|Resolver)/],
  ['node:dns/promises', /^(lookup|resolve|reverse|Resolver)/],
  ['node:child_process', ALL],
  ['node:cluster', /^fork$/],
  ['node:worker_threads', /^(Worker|BroadcastChannel)$/],
  ['node:inspector', /^open$/],
  ['node:repl', ALL],
  ['node:sqlite', ALL],
  ['node:wasi', ALL],
  ['node:tty', /Stream$/],
])

const GIB = 2 ** 30

/** The parts of a process that its modules of Node.js hand out. */
export interface BuiltinParts {
  readonly process: NodeJS.Process
  readonly console: Console
  /** The require() of a file, by its path. */
  requireFrom(path: string): unknown
}

/** A module of Node.js except those of files. @param name with `node:`. */
export function createBuiltin(name: string, machine: Machine, parts: BuiltinParts): unknown {
  if (name === 'node:process') return parts.process
  if (name === 'node:console') return parts.console
  if (name === 'node:path' || name === 'node:path/posix') return createPath()
  // Loading a module may use real timers and files.
  const real: object = outside(() => createRequire(process.execPath)(name))
  const refused = REFUSED.get(name)
  const members = {
    ...(refused && refusingMembers(machine, name, real, (key) => refused.test(key))),
    ...membersOf(name, machine, parts),
  }
  return Object.keys(members).length === 0 ? real : withMembers(real, members)
}

function membersOf(name: string, machine: Machine, parts: BuiltinParts): object | undefined {
  switch (name) {
    case 'node:os':
      return systemOf(machine, parts.process)
    case 'node:url':
      return {
        fileURLToPath: pathOfUrl,
        pathToFileURL: (path: string) =>
          new URL(urlOf(posix.resolve('/', path) + (/[^/]\/$/.test(path) ? '/' : ''))),
      }
    case 'node:util':
      return {
        parseArgs: (config: object) =>
          util.parseArgs({ args: parts.process.argv.slice(2), ...config }),
      }
    case 'node:module':
      return { createRequire: (from: string | URL) => parts.requireFrom(pathOf(from)) }
    case 'node:worker_threads':
      return { isMainThread: true, threadId: 0, parentPort: null, workerData: null }
    case 'node:tty':
      return { isatty: () => false }
    default:
      return undefined
  }
}

function createPath(): object {
  const path = withMembers(posix, {
    resolve: (...parts: string[]) => posix.resolve('/', ...parts),
    relative: (from: string, to: string) =>
      posix.relative(posix.resolve('/', from), posix.resolve('/', to)),
  })
  return Object.assign(path, { posix: path })
}

/** Each simulated machine is the same idle computer with Linux. */
function systemOf({ host }: Machine, { env, platform, arch }: NodeJS.Process): object {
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
          const mac = '00:00:00:00:00:00'
          return [name, [{ address, netmask, family: 'IPv4', mac, internal, cidr: null }]]
        }),
      ),
  }
}

/** The path of a `file:` URL, as on Linux. */
export function pathOfUrl(given: string | URL): string {
  return Reflect.apply(url.fileURLToPath, url, [given, { windows: false }])
}

function pathOf(given: string | URL): string {
  return typeof given === 'string' && !given.startsWith('file:') ? given : pathOfUrl(given)
}
