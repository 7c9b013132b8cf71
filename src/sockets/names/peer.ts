// The way to one socket that a node has announced.
// Spec: names.md.

import { formatTcpAddress } from '../../../protocol/sockets/addresses.ts'
import { SocketError } from '../../../protocol/sockets/errors.ts'
import type { Announcement } from '../../../protocol/sockets/names.ts'
import { type AnySocketType, PARTNERS } from '../../../protocol/zmtp/zmtp.ts'
import type { SocketNode } from '../../socket-node.ts'
import { Dialler } from '../dialler.ts'
import type { Event } from '../events.ts'
import { dialOf } from '../stream-transports.ts'
import type { EndpointOwner } from '../types.ts'
import { Overdue } from './overdue.ts'

/** An announced socket. */
export interface Target extends Announcement {
  readonly name: string
  readonly uuid: string
  readonly nodeName: string
}

/** The dials of a machine that is off would otherwise take two minutes each. */
const CONNECT_MS = 5_000

export class NamedPeer {
  readonly port: number
  readonly #dialler: Dialler
  readonly #unreachable: Overdue
  readonly #handleEnd: () => void
  /** Whether a stream is open. */
  #isConnected = false
  #isRetired = false
  #handshakeFailure: Error | undefined

  /** @param handleEnd is called when it is retired and has no connection. */
  constructor(node: SocketNode, owner: EndpointOwner, target: Target, handleEnd: () => void) {
    const { name, uuid, nodeName, port } = target
    const address = `lyre://${name}`
    this.port = port
    this.#handleEnd = handleEnd
    this.#unreachable = new Overdue(owner.context.host, () => {
      const at = formatTcpAddress({ host: node.addressOf(uuid) ?? nodeName, port })
      const cause = causeOf(owner.type, target, this.#handshakeFailure)
      const text = `a socket cannot reach ${address} of ${nodeName} at ${at}: ${cause}`
      return node.raise('socket-unreachable', text, name)
    })
    this.#unreachable.set(true)
    const own: EndpointOwner = {
      ...owner,
      settings: { ...owner.settings, connectTimeout: owner.settings.connectTimeout || CONNECT_MS },
      ...(node.isSealed && {
        secure: (inner) => ({ mechanism: node.secure(inner, `${uuid} ${port}`) }),
      }),
      report: (event) => {
        owner.report(event)
        this.#handleEvent(event, owner)
      },
    }
    this.#dialler = new Dialler(own, address, async () => {
      const host = node.addressOf(uuid)
      if (host === undefined || this.#isRetired) throw new SocketError('EHOSTUNREACH')
      return dialOf({ address: host, port }, own)
    })
    node.woke()
  }

  /** It is no longer announced. Its connection may still bring the messages that linger at the other side. */
  retire(): void {
    this.#isRetired = true
    this.#unreachable.set(false)
    if (this.#isConnected) return
    this.#dialler.end()
    this.#handleEnd()
  }

  close(): void {
    this.#isRetired = true
    this.#unreachable.set(false)
    this.#dialler.close()
  }

  #handleEvent(event: Event, { context }: EndpointOwner): void {
    if ('error' in event) this.#handshakeFailure = event.error
    else if (event.type === 'connect') this.#isConnected = true
    else if (event.type === 'handshake') {
      this.#handshakeFailure = undefined
      this.#unreachable.set(false)
    } else if (event.type === 'disconnect') {
      this.#isConnected = false
      if (this.#isRetired) context.host.clock.defer(() => this.retire())
      else this.#unreachable.set(true)
    }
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
  return `the handshake fails (${message}). Check that both sides have the same security`
}
