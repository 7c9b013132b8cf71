// The one `send()` or `receive()` of a socket that waits.

import { SocketError, type SocketErrorCode } from '../../../../protocol/sockets/errors.ts'
import type { Timer } from '../../../host/host.ts'
import type { SocketHost } from '../../../host/socket-host.ts'
import { deadlineOf, deferredTimer, NEVER } from './timers.ts'

/** A call that could not finish at once. */
export interface Call {
  /**
   * Retries the call.
   * @param isLast whether the call's timeout has expired.
   * @returns whether the call has settled.
   */
  attempt(isLast: boolean): boolean
  /** The error code to reject the call with when it gives up waiting. */
  failure(): SocketErrorCode
  reject(error: SocketError): void
}

/** Holds the pending call, and keeps the process alive while there is one. */
export class PendingCall {
  readonly #host: SocketHost
  readonly #timer: Timer
  #call: Call | undefined
  #deadline = NEVER

  constructor(host: SocketHost) {
    this.#host = host
    this.#timer = deferredTimer(host, () => this.#handleTimeout())
  }

  get isBusy(): boolean {
    return this.#call !== undefined
  }

  /** @param timeoutMs -1 is for ever. */
  begin(call: Call, timeoutMs: number): void {
    this.#call = call
    this.#host.hold()
    if (timeoutMs === 0) this.giveUp()
    else if (timeoutMs > 0) {
      this.#deadline = deadlineOf(this.#host, timeoutMs)
      this.#timer.set(this.#deadline)
    }
  }

  retry(): void {
    if (this.#call?.attempt(false)) this.#end()
  }

  giveUp(): void {
    const call = this.#call
    if (call === undefined) return
    this.#end()
    call.reject(new SocketError(call.failure()))
  }

  #handleTimeout(): void {
    if (this.#host.clock.now() < this.#deadline) this.#timer.set(this.#deadline)
    else if (this.#call?.attempt(true)) this.#end()
    else this.giveUp()
  }

  #end(): void {
    this.#call = undefined
    this.#host.release()
    if (this.#deadline === NEVER) return
    this.#deadline = NEVER
    this.#timer.set(NEVER)
  }
}
