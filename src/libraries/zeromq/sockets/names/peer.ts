// The connection to one socket that a node has announced. Spec: names.md.

import { formatTcpAddress } from '../../../../../protocol/sockets/addresses.ts'
import { SocketError } from '../../../../../protocol/sockets/errors.ts'
import { NAME_REFUSAL, NameMechanism } from '../../../../../protocol/sockets/name-mechanism.ts'
import type { Announcement } from '../../../../../protocol/sockets/names.ts'
import { type AnySocketType, PARTNERS } from '../../../../../protocol/zmtp/zmtp.ts'
import type { SocketNode } from '../../../../base/socket-node.ts'
import { Dialler } from '../dialler.ts'
import type { Event } from '../events.ts'
import { dialOf } from '../stream-transports.ts'
import type { EndpointOwner } from '../types.ts'
import { OverdueTimer } from './overdue-timer.ts'

/** An announced socket. */
export interface Target extends Announcement {
  readonly name: string
  readonly uuid: string
  readonly nodeName: string
}

/**
 * The default connect timeout. Without it, each attempt to reach a machine that is off would take
 * two minutes.
 */
const CONNECT_MS = 5_000

export class NamedPeer {
  readonly #node: SocketNode
  readonly #dialler: Dialler
  readonly #unreachable: OverdueTimer
  readonly #handleEnd: () => void
  /**
   * The announcements that point to this socket, newest last. There can be several, for example
   * from two runs of `lyre set`.
   */
  readonly #targets = new Set<Target>()
  /** The newest announcement. If none is left, the last one that was withdrawn. */
  #target: Target
  /** The address of the last dial. */
  #host: string | undefined
  /** Whether a connection has completed its handshake and is still open. */
  #isConnected = false
  #isClosed = false
  #handshakeFailure: Error | undefined

  /**
   * @param handleEnd is called when this peer has neither an announcement nor a connection left.
   */
  constructor(node: SocketNode, owner: EndpointOwner, target: Target, handleEnd: () => void) {
    const { name, port } = target
    const address = `lyre://${name}`
    this.#node = node
    this.#target = target
    this.#handleEnd = handleEnd

    this.#unreachable = new OverdueTimer(owner.context.host, () => {
      const { uuid, nodeName } = this.#target
      const at = formatTcpAddress({ host: node.addressOf(uuid) ?? nodeName, port })
      const cause =
        node.refusal('connect', name) ?? causeOf(owner.type, this.#target, this.#handshakeFailure)
      const text = `a socket cannot reach ${address} of ${nodeName} at ${at}: ${cause}`
      return node.raise('socket-unreachable', text, name)
    })

    const own: EndpointOwner = {
      ...owner,
      settings: { ...owner.settings, connectTimeout: owner.settings.connectTimeout || CONNECT_MS },
      ...(node.isSealed && {
        secure: (inner) => {
          // Called for its warning, because the other side refuses first, and its error does not
          // name the missing rule.
          node.refusal('connect', name)
          const named = new NameMechanism(inner, { dialled: name })
          const mechanism = node.secure(named, name, `${this.#target.uuid} ${port}`)
          return { mechanism, watch: node.watchRights }
        },
      }),
      report: (event) => {
        owner.report(event)
        if (this.#handleEvent(event)) owner.context.host.clock.defer(() => this.#update())
      },
    }

    this.#targets.add(target)
    this.#dialler = new Dialler(own, address, async () => {
      this.#host = node.addressOf(this.#target.uuid)
      if (this.#host === undefined || this.#targets.size === 0) {
        throw new SocketError('EHOSTUNREACH')
      }
      return dialOf({ address: this.#host, port }, own)
    })

    this.#update()
    node.woke()
  }

  /**
   * Whether an announcement points to this same socket. Avoids a second connection, which would
   * duplicate a publisher's messages.
   */
  isAt({ uuid, port }: Target): boolean {
    if (port !== this.#target.port) return false
    if (uuid === this.#target.uuid) return true
    const host = this.#node.addressOf(this.#target.uuid) ?? this.#host
    return host !== undefined && host === this.#node.addressOf(uuid)
  }

  add(target: Target): void {
    this.#targets.add(target)
    this.#update()
  }

  /**
   * Removes an announcement. An open connection outlasts the last one, because it may still deliver
   * the peer's lingering messages.
   */
  remove(target: Target): void {
    this.#targets.delete(target)
    this.#update()
  }

  close(): void {
    this.#isClosed = true
    this.#unreachable.set(false)
    this.#targets.clear()
    this.#dialler.close()
  }

  #update(): void {
    if (this.#isClosed) return
    const isAnnounced = this.#targets.size > 0
    this.#target = Array.from(this.#targets).at(-1) ?? this.#target
    this.#unreachable.set(isAnnounced && !this.#isConnected)
    this.#dialler.setWithdrawn(!isAnnounced)
    if (isAnnounced || this.#isConnected) return
    this.#dialler.end()
    this.#handleEnd()
  }

  /** @returns whether the state has changed. */
  #handleEvent(event: Event): boolean {
    if ('error' in event) this.#handshakeFailure = event.error
    if (event.type !== 'handshake' && event.type !== 'disconnect') return false
    this.#isConnected = event.type === 'handshake'
    if (this.#isConnected) this.#handshakeFailure = undefined
    return true
  }
}

function causeOf(ours: string, { type, name }: Target, failure: Error | undefined): string {
  const partners: readonly string[] = PARTNERS[ours as AnySocketType] ?? [ours]
  if (type !== undefined && !partners.includes(type))
    return `it is a ${type}, which does not fit a ${ours}`
  if (failure === undefined) {
    return `its port does not answer. If a firewall is in the way, bind lyre://${name}:PORT and open that port`
  }
  const { message } = Object(failure.cause ?? failure)
  if (String(message).includes(NAME_REFUSAL)) {
    return 'a socket with another name answers there. Check where that port is forwarded to'
  }
  return `the handshake fails (${message}). Check that both sides have the same security`
}
