// With `conflate`, a newer message may wait in the operating system while an older one is in the pipe. This reads that backlog first.

import type { SocketHost } from '../../../host/socket-host.ts'

/** The longest wait, for a peer that sends as fast as we can read. */
const READING_MS_MAX = 100

export class Backlog {
  readonly #clock: SocketHost['clock']
  readonly #handleRead: () => void
  #state: 'unread' | 'reading' | 'read' = 'unread'
  #hasInput = false
  #takenAt: number
  #endAt = 0

  /** @param handleRead is called when isRead() will succeed. */
  constructor({ clock }: SocketHost, handleRead: () => void) {
    this.#clock = clock
    this.#handleRead = handleRead
    this.#takenAt = clock.now()
  }

  /** A connection has read some bytes. */
  handleInput(): void {
    this.#hasInput = true
  }

  /** Whether a whole turn of the event loop has brought no bytes. If not, it waits for one, at most for the time since the last message. */
  isRead(): boolean {
    if (this.#state !== 'unread') return this.#state === 'read'
    const now = this.#clock.now()
    this.#state = 'reading'
    this.#endAt = now + Math.min(now - this.#takenAt, READING_MS_MAX)
    this.#hasInput = true
    this.#clock.defer(this.#endTurn)
    return false
  }

  /** The program has its message. */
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
