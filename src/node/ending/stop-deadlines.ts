// Divides the `lingerMs` of one stop among its steps (shutdown.ts). The steps run one after the
// other, and each may use what the earlier ones have left. A part of the time is reserved for the
// last steps, so that a peer that does not read cannot prevent the goodbye or the last log records.

import type { DeliveryLimits } from '../lifecycle/stop-participant.ts'

/** How long stop() waits for peers that read slowly. An aborted `signal` ends the wait at once. */
export interface Linger {
  readonly lingerMs: number
  readonly signal: AbortSignal | undefined
}

/** The default of `lingerMs`. */
export const LINGER_MS = 1_000

/**
 * How long stop() waits by default for a running handler of the program. After this time, the
 * handler counts as stuck.
 */
const HANDLERS_MS = 30_000

/**
 * The fraction of `lingerMs` in which libraries send and peers read. The rest is reserved for the
 * goodbye.
 */
const SENDING_SHARE = 0.9

/**
 * The fraction of the time for sending that running rounds of every() get, before the libraries
 * that they may use close.
 */
const ROUNDS_SHARE = 1 / 3

/** The same for running requests of peers, as a fraction of the time that the rounds have left. */
const REQUESTS_SHARE = 2 / 3

/** The longest time for which a collector that does not read may delay stop(). */
const LOG_MS_MAX = 5_000

/** The longest time for which a participant may delay stop() after the connections are closed. */
const CLOSING_MS_MAX = 1_000

/**
 * How long a stop waits for running handlers. If the program names a `lingerMs`, the whole stop has
 * to fit into it. So LINGER_MS is kept for the other steps, and handlers get the rest.
 * @param lingerMs undefined if the program gave none.
 */
export function handlersTimeoutMs(lingerMs: number | undefined): number {
  return lingerMs === undefined ? HANDLERS_MS : Math.max(0, lingerMs - LINGER_MS)
}

/** The deadlines of one stop. Each method gives the limits of a step that begins now. */
export class StopDeadlines {
  readonly signal: AbortSignal | undefined
  readonly #now: () => number
  #lingerMs: number
  #beganAt: number

  constructor({ lingerMs, signal }: Linger, now: () => number) {
    this.signal = signal
    this.#now = now
    this.#lingerMs = lingerMs
    this.#beganAt = now()
  }

  /**
   * After the wait for handlers, the other steps get what is left of `lingerMs`, but at least
   * LINGER_MS.
   */
  restartAfterHandlers(): void {
    this.#lingerMs = Math.max(LINGER_MS, this.#leftMs())
    this.#beganAt = this.#now()
  }

  /** For libraries to send, and for peers to read. */
  forSending(): DeliveryLimits {
    return this.#limits(this.#leftMs(SENDING_SHARE))
  }

  /** For running rounds of every(). */
  forRounds(): DeliveryLimits {
    return this.#limits(this.forSending().timeoutMs * ROUNDS_SHARE)
  }

  /** For running requests of peers. */
  forRequests(): DeliveryLimits {
    return this.#limits(this.forSending().timeoutMs * REQUESTS_SHARE)
  }

  /**
   * For the confirmation of all messages, also those that are not tracked. Only a program that asks
   * for more than the default `lingerMs` waits for that.
   */
  forConfirming(): DeliveryLimits {
    return this.#limits(this.#leftMs() - LINGER_MS)
  }

  /** For collectors to confirm the last log records. */
  forLog(): DeliveryLimits {
    const timeoutMs = Math.max(this.forSending().timeoutMs, this.#guaranteedMs())
    return this.#limits(Math.min(timeoutMs, LOG_MS_MAX))
  }

  /** How long the connections may take to write the goodbye and to close. */
  goodbyeMs(): number {
    return this.signal?.aborted ? 0 : Math.max(0, this.#leftMs())
  }

  /** How long each participant may take to close, after the connections are closed. */
  closingMs(): number {
    if (this.signal?.aborted) return 0
    return Math.min(Math.max(this.#leftMs(), this.#guaranteedMs()), CLOSING_MS_MAX)
  }

  /** What is left of `lingerMs`, or of its first part. */
  #leftMs(share = 1): number {
    return this.#lingerMs * share - (this.#now() - this.#beganAt)
  }

  /** What the log and the closing get even if a peer has used up all of `lingerMs`. */
  #guaranteedMs(): number {
    return Math.min(this.#lingerMs / 10, CLOSING_MS_MAX)
  }

  #limits(timeoutMs: number): DeliveryLimits {
    return { signal: this.signal, timeoutMs: Math.max(0, timeoutMs) }
  }
}
