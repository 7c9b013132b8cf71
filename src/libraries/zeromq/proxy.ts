// The class Proxy.

import { SocketError } from '../../../protocol/sockets/errors.ts'
import { coreOf } from './core-socket-lookup.ts'
import type { Socket } from './socket.ts'
import type { CoreSocket } from './sockets/core-socket.ts'
import { Forwarder } from './sockets/forwarder.ts'

/**
 * Passes all messages between two sockets, such as a `Router` and a `Dealer`, or an `XSubscriber`
 * and an `XPublisher`.
 */
// biome-ignore lint/suspicious/noShadowRestrictedNames: the package `zeromq` has this name.
export class Proxy<Front extends Socket = Socket, Back extends Socket = Socket> {
  readonly frontEnd: Front
  readonly backEnd: Back
  #forwarder: Forwarder | undefined

  constructor(frontEnd: Front, backEnd: Back) {
    checkSocket(frontEnd, 'Front-end')
    checkSocket(backEnd, 'Back-end')
    this.frontEnd = frontEnd
    this.backEnd = backEnd
  }

  /**
   * Runs until `terminate()` is called or a socket is closed, and then closes both. Bind or connect
   * them first, and do not send or receive with them meanwhile.
   */
  run(): Promise<void> {
    return new Promise((resolve, reject) => {
      const front = usableCore(this.frontEnd, 'Front-end')
      const back = usableCore(this.backEnd, 'Back-end')
      this.#forwarder = new Forwarder(front, back, (error) => {
        this.#forwarder = undefined
        if (error === undefined) resolve()
        else reject(error)
      })
    })
  }

  /** Lets messages wait in the queues until `resume()`. */
  pause(): void {
    this.#running().pause()
  }

  resume(): void {
    this.#running().resume()
  }

  terminate(): void {
    this.#running().end()
  }

  #running(): Forwarder {
    if (this.#forwarder === undefined) throw new SocketError('EBADF')
    return this.#forwarder
  }
}

function checkSocket(socket: unknown, role: string): void {
  if (typeof socket !== 'object' || socket === null) {
    throw new TypeError(`${role} must be a socket object`)
  }
  coreOf(socket)
}

function usableCore(socket: Socket, role: string): CoreSocket {
  const core = coreOf(socket)
  if (!core.hasEndpoints) {
    throw new SocketError('EINVAL', `${role} socket must be bound or connected`)
  }
  if (core.isInUse) throw new SocketError('EBUSY', `${role} socket is in use`)
  return core
}
