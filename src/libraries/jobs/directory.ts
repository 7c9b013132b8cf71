// Finds and calls the hosts of queues. Services reach only peers, so this also connects the host of
// a node with its own clients and workers.

import { blameCaller, type Lyre, onAbort, perNode, Scope, TimeoutError } from '../kit.ts'
import {
  callContext,
  defineService,
  type MethodOptions,
  methodOf,
  type Server,
  serve,
  servers,
  use,
  watchServers,
} from '../services/index.ts'
import { JobError, messageOf } from './errors.ts'

/**
 * The timeout of a call that would be repeated until it gets through. Repeating a large job or
 * result only makes a slow link slower, and a call also ends when its host exits.
 */
export const TRANSFER_MS = 600_000

/** The node that has made a call. */
export interface Caller {
  readonly peer: { readonly uuid: string; readonly name: string }
  /** Aborted if it no longer waits for the answer. */
  readonly signal: AbortSignal | undefined
}

/** The methods of one of a host's two services. They check their arguments. */
export type Endpoint = Readonly<
  Record<string, (caller: Caller, ...args: readonly unknown[]) => Promise<unknown>>
>

export interface CallLimits {
  readonly timeoutMs: number
  readonly signal: AbortSignal | undefined
}

/** A node that offers a service of a queue. */
export interface HostLink {
  readonly uuid: string
  readonly name: string
  call(method: string, args: readonly unknown[], limits: CallLimits): Promise<unknown>
}

/** A JobError is the answer to a wrong call, or belongs to a problem that the host has raised. */
function refuse(error: unknown): never {
  if (error instanceof JobError) blameCaller(error)
  throw error
}

export const directoryOf = perNode((lyre) => new Directory(lyre))

export class Directory {
  /** Rises at each stop of the node, so that a wait can notice one. */
  stopCount = 0
  readonly #lyre: Lyre
  readonly #own = new Map<string, Endpoint>()
  readonly #listeners = new Set<() => void>()
  #servers: readonly Server[]

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    watchServers(lyre, (servers) => {
      this.#servers = servers
      this.#notify()
    })
    this.#servers = servers(lyre)
    Scope.overRestarts(lyre).on(lyre, 'stop', () => {
      this.stopCount++
      this.#servers = []
      this.#notify()
    })
  }

  /** This node comes first if it is one of them. */
  hostsOf(service: string): HostLink[] {
    const hosts = this.#servers
      .filter(({ services }) => services.includes(service))
      .map(({ peer }) => this.#linkToPeer(peer, service))
    const own = this.#own.get(service)
    return own === undefined ? hosts : [this.#linkToSelf(own), ...hosts]
  }

  /**
   * Serves peers and this node until the scope closes.
   * @throws UsageError if this node already serves a service with this name.
   */
  offer(
    scope: Scope,
    service: string,
    endpoint: Endpoint,
    methods: Readonly<Record<string, MethodOptions>> = {},
  ): void {
    const handlers = Object.entries(endpoint).map(([name, handle]) => [
      name,
      (...args: readonly unknown[]) => handle(callContext(), ...args).catch(refuse),
    ])
    const onError = (error: unknown): void => {
      const text = `a call of ${service} has failed: ${messageOf(error)}`
      scope.warn('handler-failed', text, { subject: service, severity: 'warning', error })
    }
    const definition = defineService<object>(service, methods)
    const serving = serve(this.#lyre, definition, Object.fromEntries(handlers), { onError })

    this.#own.set(service, endpoint)
    this.#notify()
    scope.own(() => {
      serving.close()
      this.#own.delete(service)
      this.#notify()
    })
  }

  /**
   * Calls back when hosts may have come or gone, and when the node stops.
   * @returns a function that ends this.
   */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Resolves at the next such change, after `ms`, or when the signal is aborted. */
  changed(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        for (const undo of undos) undo()
        resolve()
      }
      const undos = [this.watch(end), this.#lyre.clock.schedule(ms, end), onAbort(signal, end)]
      if (signal?.aborted) end()
    })
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener()
  }

  #linkToPeer(peer: Server['peer'], service: string): HostLink {
    const call: HostLink['call'] = async (method, args, limits) => {
      const remote = use(this.#lyre, defineService(service), { ...limits, peer, findMs: 0 })
      return await methodOf(remote, method)(...args)
    }
    return { uuid: peer.uuid, name: peer.name, call }
  }

  #linkToSelf(endpoint: Endpoint): HostLink {
    const { uuid, name, clock } = this.#lyre
    const call: HostLink['call'] = async (method, args, { timeoutMs, signal }) => {
      signal?.throwIfAborted()
      const undos: (() => void)[] = []
      try {
        return await new Promise((resolve, reject) => {
          const late = (): void => reject(new TimeoutError(`${name} did not answer in time`))
          undos.push(clock.schedule(timeoutMs, late))
          undos.push(onAbort(signal, () => reject(signal?.reason)))
          endpoint[method]?.({ peer: { uuid, name }, signal }, ...args).then(resolve, reject)
        })
      } finally {
        for (const undo of undos) undo()
      }
    }
    return { uuid, name, call }
  }
}
