// The class Context, and the context that sockets use by default.

import { SocketError } from '../../../protocol/sockets/errors.ts'
import { callingLyre, type SocketNode, socketNodeOf } from '../../base/socket-node.ts'
import type { SocketHost } from '../../host/socket-host.ts'
import { systemSocketHost } from '../../host/system/socket-host.ts'
import { systemStreams } from '../../host/system/tcp-streams.ts'
import {
  assignOptions,
  checkOptions,
  defineProperties,
  ignored,
  type Property,
  toBoolean,
  toNumber,
} from './properties.ts'
import { createContextState, shareWithThreads } from './sockets/context.ts'
import type { ContextSettings } from './sockets/options.ts'
import { socketHostOf } from './sockets/socket-host-adapter.ts'
import type { ContextState } from './sockets/types.ts'

/** The options of `new Context()`. */
export type ContextOptions = Partial<Omit<Context, 'maxSocketsLimit'>> & {
  /**
   * A node of Lyre. Its sockets can then use addresses such as `lyre://jobs`, and they run in a
   * simulation if the node does.
   */
  readonly lyre?: { readonly uuid: string } | undefined
}

const SOCKETS_MAX = 65_535
const contextStates = new WeakMap<Context, ContextState>()
/**
 * For each context created without a node: its state in each simulated process, so that those
 * processes share no sockets.
 */
const simulated = new WeakMap<Context, WeakMap<object, ContextState>>()

/**
 * A group of sockets that share the names of `inproc` and a ZAP handler. Most programs need only
 * the default one, `context`.
 */
export class Context {
  /**
   * Whether new sockets have a `linger` of -1, so that the program ends only after their messages
   * have left. Otherwise it is 0. Default: true.
   */
  declare blocky: boolean
  /** The option `ipv6` of new sockets. Default: false. */
  declare ipv6: boolean
  /**
   * The most bytes of a message that sockets without their own `maxMessageSize` receive. Default:
   * 2,147,483,647.
   */
  declare maxMessageSize: number
  /** The most open sockets. Default: 1,023. */
  declare maxSockets: number
  /** The highest value of `maxSockets`. */
  declare readonly maxSocketsLimit: number
  /** Ignored. */
  declare ioThreads: number
  /** Ignored. */
  declare threadPriority: number
  /** Ignored. */
  declare threadSchedulingPolicy: number

  constructor(options: ContextOptions = {}) {
    checkOptions(options)
    const { lyre, ...others } = options
    const node = socketNodeOf(lyre)
    if (lyre !== undefined && node === undefined) {
      throw new TypeError('The option lyre must be a node of this copy of Lyre: await startLyre()')
    }
    contextStates.set(this, createContextState(node ? hostOf(node) : systemSocketHost, node))
    if (node === undefined) simulated.set(this, new WeakMap())
    assignOptions(this, others)
  }
}

/**
 * @internal
 * @throws SocketError if this is no context.
 */
export function contextStateOf(context: Context): ContextState {
  const found = contextStates.get(context)
  if (found === undefined) throw new SocketError('EINVAL')
  const byProcess = simulated.get(context)
  const lyre = callingLyre()
  if (byProcess === undefined || lyre === undefined) return found
  let own = byProcess.get(lyre)
  if (own === undefined) {
    // Pass no node for `lyre://` names, because this context would have none outside the simulation
    // either.
    own = createContextState(hostOf(socketNodeOf(lyre) as SocketNode))
    Object.assign(own.settings, found.settings)
    byProcess.set(lyre, own)
  }
  return own
}

function hostOf(node: SocketNode): SocketHost {
  return node.host.streams === systemStreams ? systemSocketHost : socketHostOf(node)
}

function setting<Name extends keyof ContextSettings>(
  name: Name,
  check: (value: unknown) => ContextSettings[Name],
): Property<ContextState> {
  return {
    get: ({ settings }) => settings[name],
    set({ settings }, value) {
      settings[name] = check(value)
    },
  }
}

defineProperties(
  Context,
  {
    blocky: setting('blocky', toBoolean),
    ipv6: setting('ipv6', toBoolean),
    maxMessageSize: setting('maxMessageSize', toNumber(0)),
    maxSockets: setting('maxSockets', toNumber(1, SOCKETS_MAX)),
    maxSocketsLimit: { get: () => SOCKETS_MAX },
    ioThreads: ignored(1, toNumber(0)),
    threadPriority: ignored(-1, toNumber(-1)),
    threadSchedulingPolicy: ignored(-1, toNumber(-1)),
  },
  contextStateOf,
)

/**
 * The context of all sockets that name no other. All threads share its names of `inproc`, and its
 * ZAP handler.
 */
export const context: Context = new Context()
shareWithThreads(contextStates.get(context) as ContextState)
