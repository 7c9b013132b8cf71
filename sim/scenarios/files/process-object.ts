// The `process` object of a program file. It is deterministic, and isolated from the real process.

import { EventEmitter } from 'node:events'
import { constants } from 'node:os'
import { posix } from 'node:path'
import { Writable } from 'node:stream'
import { inspect } from 'node:util'
import { type Machine, REPLACE, refusing, refusingMembers } from './process-interface.ts'
import { setTimeZone } from './time-zone.ts'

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

const USAGE = [
  ...['userCPUTime', 'systemCPUTime', 'sharedMemorySize', 'unsharedDataSize', 'unsharedStackSize'],
  ...[
    'minorPageFault',
    'majorPageFault',
    'swappedOut',
    'fsRead',
    'fsWrite',
    'ipcSent',
    'ipcReceived',
  ],
  ...['signalsCount', 'voluntaryContextSwitches', 'involuntaryContextSwitches'],
]
/** The functions of the real process that are internal, or that only a child process has. */
const ABSENT = /^(_|(send|disconnect|reallyExit)$)/

/** What a process is started with. */
export interface Launch {
  readonly main: string
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
}

/**
 * Creates the `process` object.
 * @param more additional members, which depend on other modules of the simulated process.
 */
export function createProcess(machine: Machine, launch: Launch, more: object): NodeJS.Process {
  const { pid } = machine.executionContext
  const { version, versions, release, features, config, nextTick, hrtime, uptime } = process
  const execPath = '/usr/bin/node'
  let exitCode: unknown

  const own = Object.assign(new EventEmitter(), more, {
    version,
    versions,
    release,
    features,
    config,
    nextTick,
    hrtime,
    uptime,
    pid,
    ppid: 1,
    title: 'node',
    platform: 'linux',
    arch: 'arm64',
    execPath,
    argv: [execPath, launch.main, ...launch.args],
    argv0: 'node',
    execArgv: [],
    env: variablesOf(machine, launch),
    stdout: outputOf(machine, 1),
    stderr: outputOf(machine, 2),
    stdin: inputOf(machine),
    cwd: () => machine.workingFolder,
    chdir(folder: string) {
      if (posix.resolve(machine.workingFolder, folder) === machine.workingFolder) return
      machine.refuse('uses process.chdir()', 'Use paths from the folder of the project')
    },
    umask: () => 0o022,
    ...Object.fromEntries(['uid', 'euid', 'gid', 'egid'].map((id) => [`get${id}`, () => USER])),
    getgroups: () => [USER],
    allowedNodeEnvironmentFlags: new Set(process.allowedNodeEnvironmentFlags),
    hasUncaughtExceptionCaptureCallback: () => false,
    ...figuresOf(machine),
    emitWarning: (warning: unknown) => machine.print(`Warning: ${String(warning)}\n`, false),
    setSourceMapsEnabled() {},
    exit(code?: number | string) {
      exitCode = code ?? exitCode
      machine.exit(() => Number(exitCode ?? 0))
    },
    abort: () => machine.exit(() => 134),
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

  const isRefused = (key: string) => !(key in own || ABSENT.test(key))
  Object.assign(own, refusingMembers(machine, 'process', process, isRefused))
  return own as unknown as NodeJS.Process
}

/** Fixed memory and CPU statistics, as of an idle process. */
function figuresOf(machine: Machine): object {
  const cpuUsage = () => ({ user: 0, system: 0 })
  return {
    memoryUsage: Object.assign(() => ({ ...MEMORY }), { rss: () => MEMORY.rss }),
    cpuUsage,
    threadCpuUsage: cpuUsage,
    resourceUsage: () => ({
      ...Object.fromEntries(USAGE.map((key) => [key, 0])),
      maxRSS: MEMORY.rss / 1_024,
    }),
    availableMemory: () => 512 * MIB,
    constrainedMemory: () => 0,
    getActiveResourcesInfo: () => [],
    report: {
      // Packages read this to tell glibc from musl.
      getReport: () => ({ header: { glibcVersionRuntime: '2.36' }, sharedObjects: [] }),
      writeReport: refusing(machine, 'process.report.writeReport()'),
    },
  }
}

/**
 * Creates `process.env`, which converts values to strings. Only its prototype is a proxy, because
 * structuredClone() rejects proxies.
 */
function variablesOf(machine: Machine, { env }: Launch): object {
  const set = (_: object, name: string | symbol, first: unknown, all: object) => {
    const convert = (value: unknown) => {
      if (name === 'TZ') setTimeZone(machine, `${value}`)
      return `${value}`
    }
    let text = convert(first)
    return Reflect.defineProperty(all, name, {
      configurable: true,
      enumerable: true,
      get: () => text,
      set(value: unknown) {
        text = convert(value)
      },
    })
  }
  const variables = Object.create(
    new Proxy({ [inspect.custom]: (): object => ({ ...variables }) }, { set }),
  )
  return Object.assign(variables, { HOME: '/home' }, env)
}

function outputOf(machine: Machine, fd: 1 | 2): Writable {
  const write: Writable['_write'] = (chunk: Buffer, _, done) => {
    machine.print(chunk.toString(), fd === 1)
    done()
  }
  return Object.assign(new Writable({ write }), { fd, _isStdio: true })
}

/**
 * A stub for `process.stdin` that fails the run only when it is read, because packages check
 * `isTTY` when they are imported.
 */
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
