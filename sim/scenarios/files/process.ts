// The object `process` of a program file. Nothing of it differs between two runs, and nothing reaches the real process.

import { EventEmitter } from 'node:events'
import { constants } from 'node:os'
import { posix } from 'node:path'
import { Writable } from 'node:stream'
import { type Machine, REPLACE, refusing } from './machine.ts'

/** The user of the simulated disk. */
export const USER = 1_000
const MIB = 2 ** 20
const MEMORY = {
  rss: 64 * MIB,
  heapTotal: 16 * MIB,
  heapUsed: 8 * MIB,
  external: MIB,
  arrayBuffers: 0,
}

/** What a process is started with. */
export interface Launch {
  readonly main: string
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
}

/** @param more further members, which need other modules of the process. */
export function createProcess(machine: Machine, launch: Launch, more: object): NodeJS.Process {
  const { pid } = machine.realm
  const { version, versions, release, features, config, nextTick, hrtime, uptime } = process
  const execPath = '/usr/bin/node'
  let exitCode: unknown
  const own = Object.assign(new EventEmitter(), more, {
    ...{ version, versions, release, features, config, nextTick, hrtime, uptime },
    ...{ pid, ppid: 1, title: 'node', platform: 'linux', arch: 'arm64', execPath },
    argv: [execPath, launch.main, ...launch.args],
    argv0: 'node',
    execArgv: [],
    env: variablesOf(launch),
    stdout: outputOf(machine, 1),
    stderr: outputOf(machine, 2),
    stdin: inputOf(machine),
    cwd: () => '/',
    chdir(folder: string) {
      if (posix.resolve('/', folder) === '/') return
      machine.refuse('uses process.chdir()', 'Use paths from the folder of the project')
    },
    umask: () => 0o022,
    ...Object.fromEntries(['uid', 'euid', 'gid', 'egid'].map((id) => [`get${id}`, () => USER])),
    memoryUsage: Object.assign(() => ({ ...MEMORY }), { rss: () => MEMORY.rss }),
    cpuUsage: () => ({ user: 0, system: 0 }),
    emitWarning: (warning: unknown) => machine.print(`Warning: ${String(warning)}\n`, false),
    setSourceMapsEnabled() {},
    exit: (code?: number | string) => machine.exit(Number(code ?? exitCode ?? 0)),
    abort: () => machine.exit(134),
    kill(target: number, signal: string | number = 'SIGTERM') {
      if (target !== pid) throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH' })
      const [name] = Object.entries(constants.signals).find((one) => one.includes(signal)) ?? []
      if (signal !== 0) machine.signal(name ?? String(signal))
      machine.checkAlive()
      return true
    },
    binding: refusing(machine, 'process.binding()'),
    dlopen: () => machine.refuse('loads a native addon', REPLACE),
    [Symbol.toStringTag]: 'process',
  })
  Object.defineProperty(own, 'exitCode', {
    get: () => exitCode,
    set(code: unknown) {
      exitCode = code
      machine.planExit(Number(code ?? 0))
    },
  })
  return own as unknown as NodeJS.Process
}

/** Node.js turns each value into a string. */
function variablesOf({ env }: Launch): object {
  const set = (all: object, name: string | symbol, value: unknown) =>
    Reflect.set(all, name, `${value}`)
  return new Proxy({ HOME: '/home', ...env }, { set })
}

function outputOf(machine: Machine, fd: 1 | 2): Writable {
  const write: Writable['_write'] = (chunk: Buffer, _, done) => {
    machine.print(chunk.toString(), fd === 1)
    done()
  }
  return Object.assign(new Writable({ write }), { fd, _isStdio: true })
}

/** Packages look at `isTTY` when they are imported. */
function inputOf(machine: Machine): object {
  const refuse = () => refuseInput(machine)
  const readers = ['on', 'once', 'addListener', 'read', 'resume', 'pipe', Symbol.asyncIterator]
  const input = Object.assign(new EventEmitter(), { fd: 0 })
  for (const key of readers) Reflect.set(input, key, refuse)
  for (const key of ['setEncoding', 'pause', 'unref']) Reflect.set(input, key, () => input)
  return input
}

/** Fails the run of a program that reads its standard input. */
export function refuseInput(machine: Machine): never {
  return machine.refuse('reads standard input', REPLACE)
}
