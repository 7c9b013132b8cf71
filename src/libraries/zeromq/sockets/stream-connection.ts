// One connection over a stream: when it writes, when it pauses, and how it ends. Subclasses add the
// format.

import type { Frames } from '../../../../protocol/sockets/pipe.ts'
import type { Subscription } from '../../../../protocol/zmtp/subscriptions.ts'
import type { Stream, StreamHandlers, Timer } from '../../../host/host.ts'
import type { SocketHost } from '../../../host/socket-host.ts'
import { BLOCK_MS, type Pause, type SendHold } from './send-hold-after-block.ts'
import type { Connection, Session } from './session.ts'
import { deadlineOf, NEVER, weakTimer } from './timers.ts'
import type { EndpointOwner } from './types.ts'

/**
 * The first this many messages of a turn are written immediately, because the program may block for
 * a long time after any of them.
 */
const PROMPT_MESSAGES_MAX = 16
/** Gathered messages are written when they reach this size. */
const GATHERED_BYTES_MAX = 65_536
/**
 * How long we read on after close(). Closing with unread bytes would reset the connection, and drop
 * what the system has not sent.
 */
const CLOSING_MS = 1_000
/**
 * How long part() waits for a silent peer. After that, the OS still delivers the remaining bytes,
 * unless the peer sends again.
 */
const SILENCE_MS = 10_000
const UNCONFIRMED =
  'A socket has closed before a silent peer had read all its messages, and the last ones may be lost. If that peer is only slow, give it a heartbeatInterval.'

const CLOSED_MEANWHILE =
  'A peer has closed its connection while this program blocked the event loop, and messages for it are lost. Move long computations to a worker thread.'

/** `refused`: the handshake has failed, and would probably fail again. */
export type Outcome = 'refused' | 'lost' | 'worked'

export abstract class StreamConnection implements Connection {
  hasSent = false
  /** The longest block of the event loop that has delayed the start of this connection. */
  lateMs = 0
  protected readonly session: Session
  protected readonly owner: EndpointOwner
  protected readonly host: SocketHost
  protected readonly stream: Stream
  /** The address in events. */
  protected readonly address: string
  protected outcome: Outcome = 'lost'
  protected isClosed = false
  /** Whether the stream has bytes that have not left. */
  protected isBlocked = false
  protected isPaused = false
  protected readonly sendHold: SendHold
  /**
   * The last pause (see SendHold) during which this connection had messages to write. They are lost
   * if the peer had already closed.
   */
  #riskyPause: Pause | undefined
  readonly #handleEnd: (outcome: Outcome) => void
  #turnMessages = 0
  #isGathering = false
  /** The timer that destroys the stream after we have half-closed it. */
  #ending: Timer | undefined
  /** Whether the connection is half-closed, and the session has not been notified yet. */
  #isParting = false

  constructor(
    session: Session,
    stream: Stream,
    address: string,
    handleEnd: (outcome: Outcome) => void,
  ) {
    this.session = session
    this.owner = session.owner
    this.host = session.owner.context.host
    this.sendHold = session.owner.context.sendHold
    this.stream = stream
    this.address = address
    this.#handleEnd = handleEnd
    session.begin(this)
  }

  /** The callbacks for the stream, which is open already. */
  get handlers(): StreamHandlers {
    return {
      open: () => {},
      receive: (bytes) => {
        this.noteInput()
        if (!this.isClosed) this.receive(bytes)
      },
      drain: () => this.#handleDrain(),
      close: () => this.#handleClose(),
    }
  }

  get hasUnsent(): boolean {
    const isOpen = this.outcome === 'worked' && !this.isClosed
    const isWriting = isOpen && (this.isBlocked || this.outputBytes > 0)
    return isWriting || (this.session.pipe?.unsentCount ?? 0) > 0
  }

  /** Bytes that wait for write(). */
  protected abstract get outputBytes(): number

  /** Starts the handshake, if there is one. */
  abstract start(): void
  abstract subscribe(subscription: Subscription): void
  protected abstract receive(bytes: Uint8Array): void
  protected abstract encode(frames: Frames): void
  /**
   * Writes all pending output to the stream.
   * @returns false if the stream had to buffer some of it.
   */
  protected abstract write(): boolean
  /**
   * Handles what has arrived.
   * @param isLast whether the stream has ended, so that high-water marks no longer apply.
   */
  protected abstract read(isLast: boolean): void
  /** Called when the stream has sent everything, so that the written buffers can be reused. */
  protected abstract drained(): void
  /** Frees everything, because the connection has ended. */
  protected abstract stop(): void

  offer(frames: Frames, isGreeting = false): boolean {
    if (this.isBlocked) return false
    const { sendHold } = this
    if (sendHold.isHolding && !isGreeting) {
      sendHold.afterHold(this.#pump)
      return false
    }
    this.#riskyPause = sendHold.pause
    this.encode(frames)
    this.writeSoon()
    return true
  }

  resume(): void {
    if (this.isClosed || !this.isPaused) return
    this.isPaused = false
    this.read(false)
    if (!this.isPaused && !this.isClosed) this.stream.resume()
  }

  flush(): void {
    if (!this.isBlocked && !this.isClosed) this.isBlocked = !this.write()
  }

  part(): void {
    if (this.isClosed) return
    this.#isParting = true
    this.#end(this.#silenceMs)
    this.#stop()
  }

  close(): void {
    this.flush()
    if (this.#isParting) this.#ending?.set(deadlineOf(this.host, CLOSING_MS))
    else if (this.isClosed) return
    else if (this.isBlocked) this.stream.destroy()
    else this.#end(CLOSING_MS)
    this.#finish()
  }

  /** Closes a connection whose peer does not answer. */
  protected abort(): void {
    if (this.isClosed) return
    this.stream.destroy()
    this.#finish()
  }

  protected noteInput(): void {
    this.sendHold.handleEvent(true)
    if (this.#isParting) this.#ending?.set(deadlineOf(this.host, this.#silenceMs))
    else this.owner.handleInput()
  }

  /**
   * The peer closed while the event loop was blocked.
   * @returns the warning, if messages were lost because of that.
   */
  protected lossIn(pause: Pause): string | undefined {
    const { session } = this
    const dropsQueue = !session.isLasting && (session.pipe?.unsentCount ?? 0) > 0
    const isLost = pause === this.#riskyPause || dropsQueue
    return isLost && pause.turnMs >= BLOCK_MS ? CLOSED_MEANWHILE : undefined
  }

  protected pause(): void {
    this.isPaused = true
    this.stream.pause()
  }

  /**
   * Writes the first PROMPT_MESSAGES_MAX messages of a turn at once, and batches the rest. After a
   * turn that exceeded that count, all writes are batched until a turn stays within it.
   */
  protected writeSoon(): void {
    if (this.#turnMessages++ === 0 && !this.#isGathering) this.host.clock.defer(this.#endTurn)
    const isPrompt = !this.#isGathering && this.#turnMessages <= PROMPT_MESSAGES_MAX
    if (isPrompt || this.outputBytes >= GATHERED_BYTES_MAX) this.flush()
  }

  readonly #endTurn = (): void => {
    this.#isGathering = this.#turnMessages > PROMPT_MESSAGES_MAX
    this.#turnMessages = 0
    if (this.#isGathering) this.host.clock.defer(this.#endTurn)
    if (this.isClosed) return
    this.sendHold.handleEvent(false)
    if (this.hasSent && this.outputBytes > 0) this.#riskyPause = this.sendHold.pause
    this.flush()
    this.session.pump()
  }

  readonly #pump = (): void => {
    if (!this.isClosed) this.session.pump()
  }

  #handleDrain(): void {
    if (this.isClosed) return
    this.sendHold.handleEvent(false)
    this.isBlocked = false
    this.drained()
    this.flush()
    this.session.pump()
  }

  #handleClose(): void {
    this.sendHold.handleEvent(true)
    // The stream takes nothing more, so later messages stay in the pipe.
    this.isBlocked = true
    if (!this.isClosed) this.read(true)
    const { pause } = this.sendHold
    const loss = pause && !this.isClosed ? this.lossIn(pause) : undefined
    if (loss !== undefined) this.owner.warn(loss)
    this.#ending?.set(NEVER)
    if (!this.isClosed || this.#isParting) this.#finish()
  }

  get #silenceMs(): number {
    return Math.max(SILENCE_MS, 2 * this.owner.settings.heartbeatInterval)
  }

  #end(patienceMs: number): void {
    this.isBlocked = true
    this.#ending = weakTimer(this.host, () => {
      if (this.#isParting) this.owner.warn(UNCONFIRMED)
      this.stream.destroy()
    })
    this.#ending.set(deadlineOf(this.host, patienceMs))
    this.stream.resume()
    this.stream.end()
  }

  #stop(): void {
    this.isClosed = true
    this.stop()
    this.owner.report({ type: 'disconnect', address: this.address })
  }

  #finish(): void {
    if (!this.#isParting) this.#stop()
    this.#isParting = false
    this.session.lose()
    this.#handleEnd(this.outcome)
  }
}
