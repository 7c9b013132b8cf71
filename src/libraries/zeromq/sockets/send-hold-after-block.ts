// Holds back sends after the event loop was blocked. A peer may have closed its connection
// meanwhile, and a message that is written before that close has been read is lost. So after a long
// turn of the event loop, messages wait until it has polled for I/O.

import type { Timer } from '../../../host/host.ts'
import type { SocketHost } from '../../../host/socket-host.ts'
import { deadlineOf, NEVER, weakTimer } from './timers.ts'

/**
 * After a shorter turn, the risk is no greater than that of a peer closing while a message is in
 * transit.
 */
const LONG_TURN_MS = 100
/** A turn of at least this length is reported as the cause of lost messages. */
export const BLOCK_MS = 200
/** A turn of at least this length causes a warning even if only the peer can know of a loss. */
export const LONG_BLOCK_MS = 1_000
/**
 * A timer samples the loop this often, because without traffic many short turns would look like a
 * long one.
 */
const PROBE_MS = 500
/**
 * The most polls to wait for, so that a busy sender cannot prolong the wait. A stream's EOF comes
 * one poll after its last bytes.
 */
const POLLS_MAX = 3
/** The shortest time between two samples of the event loop's busy time. */
const SAMPLE_MS = 5

/** One wait for the event loop to poll after a long turn. */
export interface Pause {
  readonly beganAt: number
  /** An upper bound on the length of the long turn that caused this pause. */
  readonly turnMs: number
}

/** The event loop, as the sockets of one context see it. */
export class SendHold {
  /**
   * Set after a long turn, until the event loop has read the input that arrived during that turn.
   */
  pause: Pause | undefined
  /**
   * Whether sends are held back. This ends before `pause` does if the program keeps sending without
   * yielding.
   */
  isHolding = false
  readonly #host: SocketHost
  readonly #probe: Timer
  readonly #waiting = new Set<() => void>()
  /**
   * When the event loop was last known to poll for I/O. `#busyMs` is its busy time at that moment.
   */
  #polledAt = 0
  #busyMs = 0
  #pollCount = 0
  #heldCount = 0
  #hasInput = false

  constructor(host: SocketHost) {
    this.#host = host
    this.#probe = weakTimer(host, () => {
      this.handleEvent(false)
      this.#probe.set(deadlineOf(host, PROBE_MS))
    })
  }

  /** Starts measuring when the context gets its first socket. Earlier blocking is ignored. */
  start(): void {
    this.#reset()
    if (this.#host.busyMs !== undefined) this.#probe.set(deadlineOf(this.#host, PROBE_MS))
  }

  /** The last socket has closed. */
  stop(): void {
    this.#probe.set(NEVER)
  }

  /**
   * Call it before a message is sent.
   * @param highWaterMark of the socket's queues, or 0. A held burst must not fill them, because a
   *   publisher would drop the rest.
   */
  handleSend(highWaterMark: number): void {
    const now = this.#host.clock.now()
    if (this.pause === undefined) this.#check(now)
    else if (
      2 * ++this.#heldCount >= (highWaterMark || Number.POSITIVE_INFINITY) ||
      this.stuckMs >= LONG_TURN_MS
    )
      this.release()
  }

  /** The loop has delivered an event of a stream, or has ended a turn. */
  handleEvent(isInput: boolean): void {
    this.#hasInput ||= isInput
    const now = this.#host.clock.now()
    if (this.pause !== undefined || now - this.#polledAt < SAMPLE_MS) return
    this.#check(now)
    if (this.pause === undefined) this.#reset()
  }

  /** The length of the turn before the present pause, or 0. */
  get turnMs(): number {
    return this.pause?.turnMs ?? 0
  }

  /** How long the program has gone on blocking the event loop since the pause began. */
  get stuckMs(): number {
    const { pause } = this
    return pause === undefined || this.#pollCount > 0 ? 0 : this.#host.clock.now() - pause.beganAt
  }

  /**
   * Whether a send is held back. The program receives nothing meanwhile, because its next job would
   * delay that send.
   */
  get hasHeld(): boolean {
    return this.#waiting.size > 0
  }

  /** Calls back once, when messages no longer have to wait. */
  afterHold(callback: () => void): void {
    this.#waiting.add(callback)
  }

  /** Lets the waiting messages go now. */
  release(): void {
    this.isHolding = false
    if (this.#waiting.size === 0) return
    const callbacks = [...this.#waiting]
    this.#waiting.clear()
    for (const callback of callbacks) callback()
  }

  #reset(): void {
    this.#polledAt = this.#host.clock.now()
    this.#busyMs = this.#host.busyMs?.() ?? 0
  }

  #check(now: number): void {
    const { busyMs, clock } = this.#host
    if (busyMs === undefined || now - this.#polledAt < LONG_TURN_MS) return
    const turnMs = busyMs() - this.#busyMs
    if (turnMs < LONG_TURN_MS) return
    this.pause = { beganAt: now, turnMs }
    this.isHolding = true
    this.#pollCount = 0
    this.#heldCount = 0
    clock.defer(this.#endTurn)
  }

  /**
   * Ends the pause once a poll brings no input. The first call may precede any poll, so it always
   * waits one more turn. If the program stays busy, the pause ends then, because each further poll
   * would cost another long turn.
   */
  readonly #endTurn = (): void => {
    const isLong = (this.#host.busyMs?.() ?? 0) - this.#busyMs >= LONG_TURN_MS
    const isRead = this.#pollCount > 0 && (isLong || !this.#hasInput)
    this.#hasInput = false
    this.#reset()
    if (!isRead && this.#pollCount++ < POLLS_MAX) {
      this.#host.clock.defer(this.#endTurn)
      return
    }
    this.pause = undefined
    this.release()
  }
}
