// Keeps a connection to one address, over any kind of stream.

import type { Stream, StreamHandlers, Timer } from '../../../host/host.ts'
import { MessageConnection } from './message-connection.ts'
import { RawConnection } from './raw-connection.ts'
import { Session } from './session.ts'
import type { Outcome } from './stream-connection.ts'
import { deadlineOf, deferredTimer, NEVER, weakTimer } from './timers.ts'
import type { Endpoint, EndpointOwner } from './types.ts'

/** Opens a stream. The handlers get the result, always after this function has returned. */
export type Dial = (handlers: StreamHandlers) => Stream

/**
 * libzmq never redials after a refusal. We do, because the operator may fix the other side, but we
 * wait at least this long.
 */
export const REFUSED_RETRY_MS = 1_000

export class Dialler implements Endpoint {
  readonly address: string
  readonly #owner: EndpointOwner
  readonly #locate: () => Promise<Dial>
  readonly #session: Session
  readonly #retry: Timer
  readonly #timeout: Timer
  /** The stream that is still connecting. */
  #opening: Stream | undefined
  #failureCount = 0
  /** How long a blocked event loop delayed noticing the end of the last connection. */
  #lateMs = 0

  /** @param locate is called for each attempt. It rejects if the address cannot be found now. */
  constructor(owner: EndpointOwner, address: string, locate: () => Promise<Dial>) {
    const { host } = owner.context
    this.address = address
    this.#owner = owner
    this.#locate = locate
    this.#retry = weakTimer(host, () => this.#attempt())
    this.#timeout = deferredTimer(host, () => this.#opening?.destroy())
    this.#session = new Session(owner, {
      kind: owner.settings.immediate ? 'immediate' : 'lasting',
      delaysExit: true,
      handleExpiry: () => this.#opening?.destroy(),
      handleEnd: () => {
        this.#retry.set(NEVER)
        this.#opening?.destroy()
      },
    })
    this.#attempt()
  }

  close(): void {
    this.#session.leave()
  }

  /** See `Session.setWithdrawn()`. Applies only to the current connection. */
  setWithdrawn(isWithdrawn: boolean): void {
    this.#session.setWithdrawn(isWithdrawn)
  }

  /** Ends at once. Received messages can still be read, and unsent ones are lost. */
  end(): void {
    this.#session.end()
  }

  #attempt(): void {
    this.#locate()
      .then((dial) => this.#dial(dial))
      .catch(() => this.#retryAfter('lost'))
  }

  #dial(dial: Dial): void {
    if (this.#session.isEnded) return
    const { context, settings } = this.#owner
    const lateMs = Math.max(this.#lateMs, context.sendHold.turnMs)

    let opened: StreamHandlers | undefined
    const stream = dial({
      open: () => {
        this.#endOpening()
        if (this.#session.isEnded) stream.destroy()
        else opened = this.#connect(stream, lateMs)
      },
      receive: (bytes) => opened?.receive(bytes),
      room: () => opened?.room?.(),
      filled: (count) => opened?.filled?.(count),
      drain: () => opened?.drain(),
      close: (reason) => {
        if (opened !== undefined) return opened.close(reason)
        this.#endOpening()
        this.#owner.report({ type: 'close', address: this.address })
        this.#retryAfter('lost')
      },
    })

    this.#opening = stream
    this.#timeout.set(deadlineOf(context.host, settings.connectTimeout || -1))
    this.#owner.report({ type: 'connect:delay', address: this.address })
  }

  #endOpening(): void {
    this.#opening = undefined
    this.#timeout.set(NEVER)
  }

  #connect(stream: Stream, lateMs: number): StreamHandlers {
    const { address } = this
    this.#owner.report({ type: 'connect', address })
    const Connection = this.#owner.type === 'STREAM' ? RawConnection : MessageConnection
    const connection = new Connection(this.#session, stream, address, (outcome) =>
      this.#retryAfter(outcome),
    )
    connection.lateMs = lateMs
    connection.start()
    return connection.handlers
  }

  #retryAfter(outcome: Outcome): void {
    if (this.#owner.settings.reconnectInterval < 0) this.#session.end()
    if (this.#session.isEnded) return
    if (outcome === 'worked') this.#failureCount = 0
    this.#lateMs = this.#owner.context.sendHold.turnMs
    const interval = Math.max(this.#nextIntervalMs(), outcome === 'refused' ? REFUSED_RETRY_MS : 0)
    this.#retry.set(deadlineOf(this.#owner.context.host, interval))
    this.#owner.report({ type: 'connect:retry', address: this.address, interval })
  }

  /**
   * As in libzmq: exponential backoff if there is a maximum, and otherwise jitter, so that clients
   * do not reconnect together.
   */
  #nextIntervalMs(): number {
    const { reconnectInterval: firstMs, reconnectMaxInterval: lastMs } = this.#owner.settings
    if (lastMs > firstMs) return Math.min(lastMs, firstMs * 2 ** Math.min(31, this.#failureCount++))
    const [byte = 0] = this.#owner.context.host.random(1)
    return firstMs + Math.floor((firstMs * byte) / 256)
  }
}
