// The limits of the steps of a stop (shutdown.ts). Most steps share the brief time, which is a
// second by default. The program's running handlers and the recipients of its messages get longer.
// A `lingerMs` of the program replaces all of them.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Linger } from '../run/run.ts'
import type { DeliveryLimits } from '../run/stop-tasks.ts'

/** The time for the brief steps of a stop. */
export const BRIEF_MS = 1_000
/** After this time, a running handler of the program counts as stuck. */
const HANDLERS_MS = 30_000
/** A running job may go on for this long before its signal is aborted. */
const JOBS_MS = 5_000
/** The time of a whole stop that waits for a job, as after a signal. */
const UNREPEATABLE_MS = 60_000
/**
 * The rest of the time is reserved, so that a peer that does not read cannot prevent the goodbye.
 */
const WAITING_SHARE = 0.9
/** The part of the brief time that rounds and calls get before hooks and libraries begin. */
const GRACE_SHARE = 1 / 3
/** The longest time for which a collector that does not read may delay stop(). */
const LOG_MS_MAX = 5_000

export interface Limit extends DeliveryLimits {
  /** Whether the later steps get their brief time again after a wait. */
  readonly isExtra: boolean
}

export type LimitName = keyof StopDeadlines['limits']

export class StopDeadlines {
  /** Each gives the limit of a step that begins now. */
  readonly limits = {
    brief: (): Limit => this.#brief(),
    readers: (): Limit => this.#extra(this.#readersMs),
    jobs: (): Limit =>
      this.isPatient
        ? this.#extra(JOBS_MS)
        : this.#limit(Math.min(JOBS_MS, this.#leftMs() * GRACE_SHARE)),
    grace: (): Limit => this.#brief(GRACE_SHARE),
    // handler-cleanup.ts ends this wait, because its time counts from the signal.
    cleanup: (): Limit => this.#extra(NEVER),
    handlers: (): Limit => this.#beforeStores(this.#brief().timeoutMs + HANDLERS_MS),
    unrepeatable: (): Limit => this.#extra(this.#unrepeatableUntil - this.#now()),
    holders: (): Limit => this.#beforeStores(NEVER),
    // A dead recipient exits by itself.
    recipients: (): Limit => this.#limit(this.isPatient ? NEVER : 0),
    log: (): Limit => this.#limit(Math.min(this.#logMs(), LOG_MS_MAX)),
    goodbye: (): Limit => this.#limit(this.#goodbyeMs()),
  }
  /** Whether the program has asked for more time than the brief steps get by default. */
  readonly isProlonged: boolean
  /** Whether handlers and recipients get longer than the brief steps. */
  readonly isPatient: boolean
  readonly #signal: AbortSignal | undefined
  readonly #now: () => number
  readonly #readersMs: number
  readonly #unrepeatableUntil: number
  #briefMs: number
  #beganAt: number

  /** @param mayBePatient false for Lyre's own nodes. */
  constructor({ lingerMs, signal }: Linger, mayBePatient: boolean, now: () => number) {
    this.#signal = signal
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
    return this.#briefMs > 0 && !this.#signal?.aborted
  }

  /** Whether the stop waits until peers hold the data that should outlive the node. */
  get awaitsHolders(): boolean {
    return this.isPatient || this.isProlonged
  }

  /** How long each participant may take to close, after the connections are closed. */
  closingMs(): number {
    if (this.#signal?.aborted) return 0
    return Math.min(Math.max(this.#leftMs(), this.#reservedMs()), BRIEF_MS)
  }

  /** After an extra wait, the later steps get what is left, but at least BRIEF_MS. */
  restart(): void {
    this.#briefMs = Math.max(BRIEF_MS, this.#leftMs())
    this.#beganAt = this.#now()
  }

  #logMs(): number {
    return Math.max(this.#brief().timeoutMs, this.#reservedMs())
  }

  #goodbyeMs(): number {
    if (this.#signal?.aborted) return 0
    return Math.max(this.#leftMs(), this.isPatient ? this.#reservedMs() : 0)
  }

  #leftMs(share = 1): number {
    return this.#briefMs * share - (this.#now() - this.#beganAt)
  }

  /** What the last steps get even if a peer has used up all the time. */
  #reservedMs(): number {
    return Math.min(this.#briefMs / 10, BRIEF_MS)
  }

  #limit(timeoutMs: number): Limit {
    return { signal: this.#signal, timeoutMs: Math.max(0, timeoutMs), isExtra: false }
  }

  #brief(share = 1): Limit {
    return this.#limit(this.#leftMs(WAITING_SHARE) * share)
  }

  /** If the program has named a `lingerMs`, the stores need a part of it to close. */
  #beforeStores(patientMs: number): Limit {
    return this.isPatient ? this.#extra(patientMs) : this.#brief(1 - GRACE_SHARE)
  }

  #extra(timeoutMs: number): Limit {
    return { ...this.#limit(timeoutMs), isExtra: true }
  }
}
