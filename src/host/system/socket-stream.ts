// One connection of a socket. Unlike a node, a socket never sends a message again, so it must not
// lose what has arrived.

import type { Socket } from 'node:net'
import { SystemStream } from './tcp-streams.ts'

export class SocketStream extends SystemStream {
  #socket!: Socket
  /**
   * Whether a write has failed. pause() is then ignored, so that the peer's remaining bytes are
   * still read.
   */
  #isBroken = false
  #hasEnded = false

  override attach(socket: Socket): void {
    super.attach(socket)
    this.#socket = socket
    // Node.js emits `close` some turns later, and drops what is written until then.
    socket.once('end', () => this.handleEvent('close', undefined))
    this.delayWriteErrors(() => {
      this.#isBroken = true
      socket.resume()
    })
  }

  /**
   * Rejects a TCP self-connect, which happens if the system picks the dialled port as our own. It
   * would block the server's port.
   */
  override handleEvent(event: string, about: unknown): void {
    const socket = this.#socket
    if (this.#hasEnded) return
    this.#hasEnded = event === 'close'
    const hasOnePort = event === 'connect' && (socket.localPort ?? -1) === socket.remotePort
    if (hasOnePort && socket.localAddress === socket.remoteAddress) socket.resetAndDestroy()
    else super.handleEvent(event, about)
  }

  override pause(): void {
    if (!this.#isBroken) super.pause()
  }
}
