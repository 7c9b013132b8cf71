// The deadlines of a stop (shutdown.ts). Most steps share the brief one, which is a second by
// default. The program's running handlers and the recipients of its messages get longer. A
// `lingerMs` of the program replaces all of them.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Linger } from '../run/run.ts'
import type { DeliveryLimits } from '../run/stop-tasks.ts'

/** The time for the brief steps of a stop. */
export const BRIEF_MS = 1_000
/** After this time, a running handler of the program counts as stuck. */
const HANDLERS_MS = 30_000
/** The time of a whole stop that waits for a job, as after a signal. */
const UNREPEATABLE_MS = 60_000
/**
 * The rest of the time is reserved, so that a peer that does not read cannot prevent the goodbye.
 */
const WAITING_SHARE = 0.9
/** The longest time for which a collector that does not read may delay stop(). */
const LOG_MS_MAX = 5_000

/** Each method gives the limits of a step that begins now. */
export class StopDeadlines {
  readonly signal: AbortSignal | undefined
  /** Whether the program has asked for more time than the brief steps get by default. */
  readonly isProlonged: boolean
  /** Whether handlers and recipients get longer than the brief steps. */
  readonly isPatient: boolean
  readonly #now: () => number
  readonly #readersMs: number
  readonly #unrepeatableUntil: number
  #briefMs: number
  #beganAt: number

  /** @param mayBePatient false for Lyre's own nodes. */
  constructor({ lingerMs, signal }: Linger, mayBePatient: boolean, now: () => number) {
    this.signal = signal
    this.#now = now
    this.isPatient = mayBePatient && lingerMs === undefined
    this.#readersMs = lingerMs === undefined ? HANDLERS_MS : lingerMs - BRIEF_MS
    this.#briefMs = lingerMs ?? BRIEF_MS
    this.#beganAt = now()
    this.#unrepeatableUntil = this.#beganAt + (lingerMs ?? UNREPEATABLE_MS) - BRIEF_MS
    this.isProlonged = this.#briefMs > BRIEF_MS
  }

  /**
   * False if the caller of stop() has passed `lingerMs: 0` or aborted it, and so expects losses.
   */
  get allowsTime(): boolean {
    return this.#briefMs > 0 && !this.signal?.aborted
  }

  /** For libraries and hooks to send, and for peers that are not recipients to confirm. */
  brief(share = 1): DeliveryLimits {
    return this.#limits(this.#leftMs(WAITING_SHARE) * share)
  }

  /** For the handlers of feeds, which finish before any other step. */
  forReaders(): DeliveryLimits {
    return this.#limits(this.#readersMs)
  }

  /** For running rounds and calls, after brief(). */
  forHandlers(): DeliveryLimits {
    return this.#limits(this.isPatient ? HANDLERS_MS : 0)
  }

  /** For jobs that may run only once, after forHandlers(). */
  forUnrepeatable(): DeliveryLimits {
    return this.#limits(this.#unrepeatableUntil - this.#now())
  }

  /** For the recipients of the program's messages, after brief(). A dead one exits by itself. */
  forRecipients(): DeliveryLimits {
    return this.#limits(this.isPatient ? NEVER : 0)
  }

  /** After a wait for handlers, the later steps get what is left, but at least BRIEF_MS. */
  restart(): void {
    this.#briefMs = Math.max(BRIEF_MS, this.#leftMs())
    this.#beganAt = this.#now()
  }

  /** For collectors to confirm the last log records. */
  forLog(): DeliveryLimits {
    const timeoutMs = Math.max(this.brief().timeoutMs, this.#reservedMs())
    return this.#limits(Math.min(timeoutMs, LOG_MS_MAX))
  }

  /** How long the connections may take to write the goodbye and to close. */
  goodbyeMs(): number {
    if (this.signal?.aborted) return 0
    return Math.max(this.#leftMs(), this.isPatient ? this.#reservedMs() : 0)
  }

  /** How long each participant may take to close, after the connections are closed. */
  closingMs(): number {
    if (this.signal?.aborted) return 0
    return Math.min(Math.max(this.#leftMs(), this.#reservedMs()), BRIEF_MS)
  }

  #leftMs(share = 1): number {
    return this.#briefMs * share - (this.#now() - this.#beganAt)
  }

  /** What the last steps get even if a peer has used up all the time. */
  #reservedMs(): number {
    return Math.min(this.#briefMs / 10, BRIEF_MS)
  }

  #limits(timeoutMs: number): DeliveryLimits {
    return { signal: this.signal, timeoutMs: Math.max(0, timeoutMs) }
  }
}
