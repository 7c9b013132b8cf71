// Limits the large answers that are on their way to one caller, so that a slow link still has room
// for small ones. Spec: calls.md 9.

/** A round begins only for this many bytes, so that a thin stream causes few receipts. */
const ROUND_BYTES_MIN = 16_384
const WINDOW_BYTES_MIN = 32_768
const GROWTH_MAX = 8
/** A round may take twice as long as the fastest one, and at least this long. */
const TARGET_MS_MIN = 200

/** A round lasts from an `echo` to its `receipt`, and measures what was sent before the echo. */
interface Round {
  readonly bytes: number
  readonly beganAt: number
}

export class AnswerWindow {
  readonly #sendEcho: () => void
  #round: Round | undefined
  /** Sent since the last echo. */
  #newBytes = 0
  #windowBytes = WINDOW_BYTES_MIN
  #fastestMs = Number.POSITIVE_INFINITY
  #lastMs = 0

  constructor(sendEcho: () => void) {
    this.#sendEcho = sendEcho
  }

  /** Whether streams have to wait for the next receipt. */
  get isFull(): boolean {
    return this.#newBytes >= this.#windowBytes
  }

  /** Whether large results have to wait too. They have a timeout, so only a proven queue counts. */
  isOverloaded(now: number): boolean {
    const runningMs = now - (this.#round?.beganAt ?? now)
    return this.isFull && Math.max(runningMs, this.#lastMs) > this.#targetMs
  }

  handleSent(bytes: number, now: number): void {
    this.#newBytes += bytes
    this.#beginRound(now)
  }

  handleReceipt(now: number): void {
    if (this.#round === undefined) return
    const { bytes, beganAt } = this.#round
    this.#round = undefined
    this.#lastMs = now - beganAt
    this.#fastestMs = Math.min(this.#fastestMs, this.#lastMs)

    const growth = Math.min(GROWTH_MAX, this.#targetMs / this.#lastMs)
    this.#windowBytes = Math.max(WINDOW_BYTES_MIN, bytes * growth)
    this.#beginRound(now)
  }

  get #targetMs(): number {
    return Math.max(2 * this.#fastestMs, TARGET_MS_MIN)
  }

  #beginRound(now: number): void {
    if (this.#round !== undefined || this.#newBytes < ROUND_BYTES_MIN) return
    this.#round = { bytes: this.#newBytes, beganAt: now }
    this.#newBytes = 0
    this.#sendEcho()
  }
}
