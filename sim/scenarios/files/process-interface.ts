// What the modules of a program file need of its simulated process.

import type { Host } from '../../../src/host/host.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { LyreOptions } from '../../../src/node/options/options.ts'
import type { NetworkKey } from '../../../src/node/security/network-key.ts'
import type { Sandbox } from '../../world/disk/sandbox.ts'
import type { SimulatedHttp } from '../http/simulated-http.ts'
import type { NetProcess } from '../net/net-process.ts'

/** One process of a program file, as its modules see it. */
export interface Machine extends NetProcess {
  readonly host: Host
  readonly workingFolder: string
  readonly sandbox: Sandbox | undefined
  readonly http: SimulatedHttp
  /** See `Bundle.mayCompress`. */
  readonly mayCompress: boolean
  /** Keeps the running nodes from holding the process, until its result is called. */
  loosenNodes(): () => void
  /**
   * Fails the run because the process does something that cannot be simulated.
   * @param what such as `uses fetch()`.
   * @param packageName the one to replace. Default: the one that the program has called.
   */
  refuse(what: string, advice: string, packageName?: string): never
  /**
   * Unwinds the stack of a process that has ended.
   * @throws Error if it has ended.
   */
  checkAlive(): void
  /**
   * Ends the process, and unwinds its stack.
   * @param readCode returns the exit code. It is read again after the `exit` listeners.
   */
  exit(readCode: () => number): never
  /** The program has set `process.exitCode`. */
  planExit(code: number): void
  /** Sends a signal to the process. */
  signal(name: string): void
  /** Calls into the process from outside, as soon as it is not paused. */
  run(act: () => void): void
  /** @param isOutput false for standard error. */
  print(text: string, isOutput: boolean): void
  /**
   * Creates a node.
   * @param complete receives the options with the scenario's overrides, and returns the final
   *   options.
   */
  createLyre(options: LyreOptions, complete?: (options: LyreOptions) => LyreOptions): Lyre
  /** The key that the scenario gives to this machine, or the path of its file. */
  networkKey(): NetworkKey | string
}

/** The advice in most errors about things that cannot be simulated. */
export const REPLACE = 'Replace the module that does this with the option `modules` of program()'

/** Rewrites the advice of an error to name the package to replace, if there is one. */
export function namingPackage(advice: string, name: string | undefined): string {
  return name === undefined
    ? advice
    : advice.replace('the module that does this', `the package ${name}`)
}

/** The arguments of refuse() for an import() inside `eval()` or `new Function()`. */
export const COMPILED_IMPORT = [
  'uses import() in code that it compiles',
  `Write the import() into the file. ${REPLACE}`,
] as const

/**
 * A function or class that fails the run when it is used. Importing and extending it is allowed.
 */
export function refusing(machine: Machine, name: string, prototype: unknown = {}): () => never {
  function refused(): never {
    return machine.refuse(`uses ${name}`, REPLACE)
  }
  return Object.assign(refused, { prototype })
}

/** A copy of a module in which `members` are added or replaced. */
export function withMembers<Module extends object>(real: Module, members: object): Module {
  const descriptors = {
    ...Object.getOwnPropertyDescriptors(real),
    ...Object.getOwnPropertyDescriptors(members),
  }
  return Object.create(Object.getPrototypeOf(real), descriptors)
}

/**
 * Stubs that fail the run, for the functions of a module. Getters may load other modules or warn,
 * so they are not read.
 */
export function refusingMembers(
  machine: Machine,
  name: string,
  real: object,
  isRefused: (key: string) => boolean,
): Record<string, unknown> {
  const members: Record<string, unknown> = {}
  for (const [key, { value }] of Object.entries(Object.getOwnPropertyDescriptors(real))) {
    if (typeof value !== 'function' || !isRefused(key)) continue
    members[key] = refusing(machine, `${key}() of ${name}`, value.prototype)
  }
  return members
}
