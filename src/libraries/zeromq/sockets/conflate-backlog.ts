// With `conflate`, a newer message may wait in the operating system while an older one is in the
// pipe. This reads that backlog first.

import type { SocketHost } from '../../../host/socket-host.ts'

/**
 * The longest wait for the backlog to be read. It applies when a peer sends as fast as we can read.
 */
const READING_MS_MAX = 100

export class ConflateBacklog {
  readonly #clock: SocketHost['clock']
  readonly #handleRead: () => void
  #state: 'unread' | 'reading' | 'read' = 'unread'
  #hasInput = false
  #takenAt: number
  #endAt = 0

  /** @param handleRead is called when the backlog has been read, so that isRead() returns true. */
  constructor({ clock }: SocketHost, handleRead: () => void) {
    this.#clock = clock
    this.#handleRead = handleRead
    this.#takenAt = clock.now()
  }

  /** A connection has read some bytes. */
  handleInput(): void {
    this.#hasInput = true
  }

  /**
   * Whether the backlog has been read: a whole event loop turn brought no bytes. If not, starts
   * waiting for such a turn, for at most as long as has passed since the program took its last
   * message.
   */
  isRead(): boolean {
    if (this.#state !== 'unread') return this.#state === 'read'
    const now = this.#clock.now()
    this.#state = 'reading'
    this.#endAt = now + Math.min(now - this.#takenAt, READING_MS_MAX)
    this.#hasInput = true
    this.#clock.defer(this.#endTurn)
    return false
  }

  /**
   * Called when the program has taken a message, so that the backlog is read again before the next
   * one.
   */
  handleTaken(): void {
    this.#state = 'unread'
    this.#takenAt = this.#clock.now()
  }

  readonly #endTurn = (): void => {
    if (this.#state !== 'reading') return
    if (this.#hasInput && this.#clock.now() < this.#endAt) this.#clock.defer(this.#endTurn)
    else {
      this.#state = 'read'
      this.#handleRead()
    }
    this.#hasInput = false
  }
}
