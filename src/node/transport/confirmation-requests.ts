// Asks peers what they have read, so that this node can free the messages that it keeps for them.
// Spec: zmtp.md 8.6.

import type { Mailbox } from '../../../protocol/peers/peer/mailbox.ts'
import type { Host } from '../../host/host.ts'
import type { MeshConnection } from './mesh-connection.ts'
import { PingNonces } from './ping-nonces.ts'

/**
 * A confirmation is requested after this many bytes, or after a quarter of `resendBytesMax` if that
 * is less. Each request costs both sides a system call and an event loop turn: with one per 128
 * KiB, small messages take 5 % longer.
 */
const CONNECTION_BYTES = 1_048_576
const RESEND_SHARE = 4
/**
 * All connections together may write this many bytes between two requests, because reusing memory
 * soon is faster than allocating more. A connection's share is never below CONNECTION_BYTES_MIN.
 */
const TOTAL_BYTES = 8_388_608
const CONNECTION_BYTES_MIN = 131_072

/** Decides when the peers of a node are asked. */
export class ConfirmationRequests {
  readonly #clock: Host['clock']
  readonly #numbers: PingNonces
  readonly #connectionBytes: number

  constructor({ clock, random }: Host, resendBytesMax: number) {
    this.#clock = clock
    this.#numbers = new PingNonces((count) => random(count))
    this.#connectionBytes = Math.min(CONNECTION_BYTES, resendBytesMax / RESEND_SHARE)
  }

  /** Whether a connection has written enough since the last request. */
  isDue(connection: MeshConnection, connectionCount: number): boolean {
    const shareBytes = Math.max(CONNECTION_BYTES_MIN, TOTAL_BYTES / connectionCount)
    return (
      connection.resumable &&
      connection.bytesSinceLastPing >= Math.min(this.#connectionBytes, shareBytes)
    )
  }

  /** Queues a PING that asks the peer to confirm everything written so far. */
  send(connection: MeshConnection, mailbox: Mailbox | undefined): void {
    connection.queuePing(this.#numbers.next(), this.#clock.now(), mailbox)
  }
}
