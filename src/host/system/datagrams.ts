// UDP sockets of Node.js.

import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { NetworkError } from '../../errors.ts'
import type { Address, DatagramHandlers, DatagramSocket, Datagrams } from '../host.ts'
import { addSocket } from './node-handles.ts'

/** The address that selects the loopback interface for multicast on all systems. */
const LOOPBACK = '127.0.0.1'
const ANY_IPV6 = '::'

/** UDP sockets of node:dgram. */
export const systemDatagrams: Datagrams = {
  async open({ address, port, shared, broadcast, multicast = null }, handlers) {
    const isIpv6 = address.includes(':')
    const isListener = address === ANY_IPV6 && multicast !== null
    const socket = isIpv6
      ? createSocket({ type: 'udp6', reuseAddr: shared, ipv6Only: true })
      : createSocket({ type: 'udp4', reuseAddr: shared })
    addSocket(socket)
    try {
      socket.bind({
        address: isListener ? listenAddressOf(multicast) : address,
        port,
        exclusive: true,
      })
      await once(socket, 'listening')
      if (broadcast) socket.setBroadcast(true)
      if (multicast !== null && isIpv6) useLink(socket, { group: multicast, isListener })
      else if (multicast !== null) joinOnLoopback(socket, multicast)
    } catch (cause) {
      socket.close()
      throw new NetworkError(`cannot open UDP port ${port} at ${address}: ${textOf(cause)}`, {
        cause,
        resource: { type: 'udp-port', address, port },
      })
    }
    return new SystemDatagramSocket(socket, handlers)
  },
}

class SystemDatagramSocket implements DatagramSocket {
  readonly #socket: Socket
  readonly #handlers: DatagramHandlers
  #sendingCount = 0
  #sent: (() => void) | undefined

  constructor(socket: Socket, handlers: DatagramHandlers) {
    this.#socket = socket
    this.#handlers = handlers
    socket.on('message', ({ buffer, byteOffset, length }, { address, port }) =>
      handlers.receive(new Uint8Array(buffer, byteOffset, length), { address, port }),
    )
    socket.on('error', (error) => handlers.fail(error))
  }

  send(bytes: Uint8Array, to: Address): void {
    this.#sendingCount++
    this.#socket.send(bytes, to.port, to.address, (error) => {
      if (error !== null) this.#handlers.fail(error)
      if (--this.#sendingCount === 0) this.#sent?.()
    })
  }

  async close(): Promise<void> {
    if (this.#sendingCount > 0) await new Promise<void>((resolve) => (this.#sent = resolve))
    await new Promise<void>((resolve) => this.#socket.close(resolve))
  }
}

/**
 * Joins a group on loopback. The interface has to be named in both directions, because the route of
 * a multicast address leads to a real network, where 127.0.0.1 must not be a source. A time to live
 * of 0 keeps the packets on this machine.
 */
function joinOnLoopback(socket: Socket, group: string): void {
  socket.addMembership(group, LOOPBACK)
  socket.setMulticastInterface(LOOPBACK)
  socket.setMulticastLoopback(true)
  socket.setMulticastTTL(0)
}

/**
 * The address to bind a socket that receives IPv6 multicast. Bound to the group with its zone, it
 * receives only what arrives on that interface; there is no other way to learn the interface of a
 * datagram. Windows does not allow this, but its sockets receive only groups that they have joined.
 */
function listenAddressOf(group: string): string {
  return process.platform === 'win32' ? ANY_IPV6 : group
}

/** Makes a socket use the link in a group such as `ff02::1%eth0`, and no other. */
function useLink(
  socket: Socket,
  { group, isListener }: { readonly group: string; readonly isListener: boolean },
): void {
  const [address = '', zone = ''] = group.split('%')
  const link = `${ANY_IPV6}%${zone}`
  if (isListener) {
    socket.addMembership(address, link)
    return
  }
  socket.setMulticastInterface(link)
  socket.setMulticastLoopback(true)
  socket.setMulticastTTL(1)
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
