// Asks peers what they have read, so that this node can free the messages that it keeps for them.
// Spec: zmtp.md 8.6.

import type { Mailbox } from '../../../protocol/peers/peer/mailbox.ts'
import type { Host } from '../../host/host.ts'
import type { Link } from './link.ts'
import { PingNumbers } from './ping-nonces.ts'

/**
 * A confirmation is requested after this many bytes, or after a quarter of `keptBytesMax` if that
 * is less. Each request costs both sides a system call and an event loop turn: with one per 128
 * KiB, small messages take 5 % longer.
 */
const LINK_BYTES = 1_048_576
const KEPT_SHARE = 4
/**
 * All links together may write this many bytes between two requests, because reusing memory soon is
 * faster than allocating more. A link's share is never below LINK_BYTES_MIN.
 */
const TOTAL_BYTES = 8_388_608
const LINK_BYTES_MIN = 131_072

/** Decides when the peers of a node are asked. */
export class ConfirmationRequests {
  readonly #clock: Host['clock']
  readonly #numbers: PingNumbers
  readonly #linkBytes: number

  constructor({ clock, random }: Host, keptBytesMax: number) {
    this.#clock = clock
    this.#numbers = new PingNumbers((count) => random(count))
    this.#linkBytes = Math.min(LINK_BYTES, keptBytesMax / KEPT_SHARE)
  }

  /** Whether a link has written enough since the last request. */
  isDue(link: Link, linkCount: number): boolean {
    const shareBytes = Math.max(LINK_BYTES_MIN, TOTAL_BYTES / linkCount)
    return link.resumable && link.unaskedBytes >= Math.min(this.#linkBytes, shareBytes)
  }

  /** Queues a PING that asks the peer to confirm everything written so far. */
  send(link: Link, mailbox: Mailbox | undefined): void {
    link.ask(this.#numbers.next(), this.#clock.now(), mailbox)
  }
}
