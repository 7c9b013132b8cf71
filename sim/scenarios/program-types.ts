// The programs of a scenario: their options, what each start gets, and what a check sees of them.

import type { Disk } from '../../src/host/host.ts'
import type { Lyre } from '../../src/node/lyre.ts'
import type { LyreOptions } from '../../src/node/options/options.ts'
import type { SparedFault } from '../runs/faults/scheduled-fault.ts'

declare global {
  /** If DOM or @types/node is present, this is merged with their complete declaration. */
  interface Request {
    readonly url: string
  }
  /** If DOM or @types/node is present, this is merged with their complete declaration. */
  interface Response {
    readonly status: number
  }
}

/**
 * Answers the requests of fetch() in place of a server. It belongs to the scenario, so no crash
 * touches it.
 */
export type FetchHandler = (request: Request) => Response | Promise<Response>

/** What a program gets at each start. */
export interface ProgramContext {
  /**
   * A new node with the name of this copy. It starts when the program has returned, so no handler
   * misses an event. To start it earlier, call `await lyre.start()`. It starts after one virtual
   * second at the latest.
   */
  readonly lyre: Lyre
  /**
   * The disk of the machine. It outlives the process, but a power cut may lose data that was not
   * synced.
   */
  readonly disk: Disk
  /** Whether the faults are over. Begin no new work then, so that `eventually` can become true. */
  calm(): boolean
  /**
   * The name of this copy, of its machine and of its node: `store`, or with `count`, `till-1`,
   * `till-2` and so on.
   */
  readonly name: string
  /** The number of this copy, from 0. */
  readonly index: number
  /** How often this copy ran before. 0 at its first start. */
  readonly restarts: number
  /**
   * Aborted after the process has ended. Its node, disk and timers are dead by then, so use the
   * signal to update scenario variables.
   */
  readonly signal: AbortSignal
}

/** The options of a program. */
export interface ProgramOptions {
  /**
   * How many copies run, each on its own machine: 1 to 1,000. Default: one, whose name has no
   * number.
   */
  readonly count?: number | undefined
  /**
   * Puts it on this machine of the project, whose programs then reach it at `localhost`. It shares
   * the power, the disk and the rights of that machine.
   */
  readonly machine?: string | undefined
  /**
   * Further host names or IPv4 addresses at which programs reach its machine, such as `broker.lan`
   * or `192.168.1.50`. The name of the machine always works.
   */
  readonly address?: string | readonly string[] | undefined
  /**
   * The options of its node, as for createLyre(), or a function that returns them for each copy.
   */
  readonly node?:
    | LyreOptions
    | ((copy: { readonly name: string; readonly index: number }) => LyreOptions)
    | undefined
  /**
   * Makes each copy's machine a device with the copy's name and these roles. The role `owner` may
   * change the device list. With `key-only` as its only role, the machine gets the network key but
   * no device key.
   */
  readonly roles?: readonly string[] | undefined
  /** Further names that the device list allows for its node, besides the name of the copy. */
  readonly nodes?: readonly string[] | undefined
  /**
   * Mock servers for its fetch(): a handler for each address such as `https://cloud.example/api`,
   * or one for all addresses. Random faults hit these requests.
   */
  readonly fetch?: FetchHandler | Readonly<Record<string, FetchHandler>> | undefined
  /**
   * Whether its machine ignores dials from other machines for the whole run, as a laptop behind its
   * firewall does. Default: false.
   */
  readonly firewall?: boolean | undefined
  /** The faults that never hit it, or true for all. Default: none. */
  readonly spare?: boolean | readonly SparedFault[] | undefined
}

/** One copy of a program, over all its starts. */
export interface ProgramCopy<State> {
  readonly name: string
  readonly index: number
  /** `starting`: the program has not returned yet. `down`: it has crashed, and will start again. */
  readonly status: 'starting' | 'running' | 'paused' | 'down'
  /** What the program returned at its present start. Undefined while it is starting or down. */
  readonly state: State | undefined
  /** How often it has started again. */
  readonly restarts: number
}

/** The copies of a program. */
export interface Programs<State> {
  /**
   * The return values of the copies that are running (not starting, paused or down). Their methods
   * and getters see the clock of their own machine.
   */
  readonly running: readonly State[]
  /** All copies, in the order of their index. */
  readonly copies: readonly ProgramCopy<State>[]
}
