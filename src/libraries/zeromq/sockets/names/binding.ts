// A socket that has bound a name. It listens at the addresses of its node, and announces its port
// in a live value. Spec: names.md.

import { SocketError } from '../../../../../protocol/sockets/errors.ts'
import { NameMechanism } from '../../../../../protocol/sockets/name-mechanism.ts'
import { freeKeyOf } from '../../../../../protocol/sockets/names.ts'
import type { Pattern } from '../../../../../protocol/sockets/pattern.ts'
import type { SocketNode } from '../../../../base/socket-node.ts'
import type { Timer } from '../../../../host/host.ts'
import type { SocketServer } from '../../../../host/socket-host.ts'
import { Acceptor } from '../acceptor.ts'
import { socketErrorOf } from '../failures.ts'
import { deadlineOf, NEVER, weakTimer } from '../timers.ts'
import type { Binding, EndpointOwner } from '../types.ts'

/** The same interval at which a node checks its addresses. */
const POLL_MS = 2_000

/** The open bindings of each socket, which its pattern stands for. */
const bindingsOfSockets = new WeakMap<Pattern, Set<NamedBinding>>()

export class NamedBinding implements Binding {
  readonly address: string
  readonly listening: Promise<void>
  readonly #node: SocketNode
  readonly #owner: EndpointOwner
  readonly #name: string
  readonly #wantedPort: number
  readonly #acceptor: Acceptor
  /** The listening servers by address. All use the same port. */
  readonly #servers = new Map<string, SocketServer>()
  readonly #timer: Timer
  readonly #unwatch: () => void
  /** The key of the live value that announces this socket, while it is announced. */
  #key: string | undefined
  #endProblem: (() => void) | undefined
  #work: Promise<void>
  #isClosed = false

  constructor(node: SocketNode, owner: EndpointOwner, at: { name: string; port: number }) {
    this.address = `lyre://${at.name}`
    this.#node = node
    this.#owner = owner
    this.#name = at.name
    this.#wantedPort = at.port

    const bindings = bindingsOfSockets.get(owner.pattern) ?? new Set()
    bindingsOfSockets.set(owner.pattern, bindings.add(this))
    const hasBound = (name: string): boolean => [...bindings].some((one) => one.#name === name)
    this.#acceptor = new Acceptor({
      ...owner,
      ...(node.isSealed && {
        secure: (inner) => ({
          mechanism: node.secure(new NameMechanism(inner, { hasBound }), at.name),
          watch: node.watchRights,
        }),
      }),
    })

    this.#timer = weakTimer(owner.context.host, () => this.#update())
    this.#unwatch = node.watch(() => this.#update())
    this.listening = this.#follow().then(
      () => owner.report({ type: 'bind', address: this.address }),
      (failure: unknown) => {
        this.#end()
        throw this.#reported(failure)
      },
    )
    this.#work = this.listening.catch(() => {})
  }

  close(): void {
    this.#end()
    this.#owner.report({ type: 'close', address: this.address })
  }

  #end(): void {
    this.#isClosed = true
    bindingsOfSockets.get(this.#owner.pattern)?.delete(this)
    this.#unwatch()
    this.#leaveAllBut([])
    this.#acceptor.close()
    this.#endProblem?.()
    this.#timer.set(NEVER)
  }

  #update(): void {
    const clear = (): void => {
      this.#endProblem?.()
      this.#endProblem = undefined
    }
    const raise = (failure: unknown): void => {
      if (this.#isClosed || this.#endProblem !== undefined) return
      const text = `a socket cannot listen for ${this.address}, and keeps trying: ${this.#reported(failure).message}`
      this.#endProblem = this.#node.raise('socket-unreachable', text, this.#name)
    }
    this.#work = this.#work.then(() => this.#follow()).then(clear, raise)
    this.#node.woke()
  }

  /**
   * Listens at the present addresses of the node. It tries all of them, and then throws the first
   * failure.
   */
  async #follow(): Promise<void> {
    if (this.#isClosed) return
    const addresses = this.#node.addresses()
    this.#leaveAllBut(addresses ?? [])
    if (addresses === undefined) return this.#acceptor.close()
    // Called only for its warning. Listen even without the right, because a later rule may grant
    // it.
    this.#node.refusal('bind', this.#name)
    this.#timer.set(deadlineOf(this.#owner.context.host, POLL_MS))
    const failures: unknown[] = []
    for (const address of addresses) {
      if (this.#servers.has(address) || this.#isClosed) continue
      await this.#listenAt(address).catch((failure: unknown) => failures.push(failure))
    }
    this.#announce()
    if (failures.length > 0) throw failures[0]
  }

  async #listenAt(address: string): Promise<void> {
    const { context, settings } = this.#owner
    const at = { address, port: this.#port ?? this.#wantedPort }
    const options = { backlog: settings.backlog, keepaliveMs: undefined, isUrgent: false }
    const server = context.host.listen(at, options, (stream) =>
      this.#acceptor.accept(stream, this.address),
    )
    await server.listening
    if (this.#isClosed) server.close()
    else this.#servers.set(address, server)
  }

  get #port(): number | undefined {
    return this.#servers.values().next().value?.port
  }

  #announce(): void {
    const port = this.#port
    if (port === undefined || this.#key !== undefined) return
    const key = freeKeyOf(this.#name, (taken) => this.#node.has(taken))
    try {
      this.#node.set(key, { port, type: this.#owner.type })
    } catch (error) {
      throw new SocketError('EMFILE', `The node cannot announce the name: ${Object(error).message}`)
    }
    this.#key = key
  }

  #leaveAllBut(addresses: readonly string[]): void {
    for (const [address, server] of this.#servers) {
      if (addresses.includes(address)) continue
      server.close()
      this.#servers.delete(address)
    }
    if (this.#servers.size > 0 || this.#key === undefined) return
    this.#node.set(this.#key, undefined)
    this.#key = undefined
  }

  #reported(failure: unknown): SocketError {
    const error = socketErrorOf(failure)
    this.#owner.report({ type: 'bind:error', address: this.address, error })
    return error
  }
}
