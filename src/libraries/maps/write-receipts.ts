// Learns whether another holder has this node's writes, even if the program never calls synced().
// Without that, a holder that was off could not tell a lost write from an overwritten one.
// Spec: maps.md 2.4 and 6.

import type { ResettableTimer } from '../kit.ts'
import type { MapConfirmations } from './confirmations.ts'
import type { MapContext } from './context.ts'
import { WAIT_MS } from './options.ts'

/** One request covers the writes of this time. */
const ASK_MS = 1_000
/** How long the closing of a map waits for a holder. */
const CLOSE_MS = 500

export class WriteReceipts {
  readonly #context: MapContext
  readonly #confirmations: MapConfirmations
  readonly #confirmed: () => void
  readonly #timer: ResettableTimer
  /** Ends the wait of the closing. */
  #closing: AbortController | undefined
  #isAsking = false

  /** @param confirmed called when a holder has confirmed further writes. */
  constructor(context: MapContext, confirmations: MapConfirmations, confirmed: () => void) {
    this.#context = context
    this.#confirmations = confirmations
    this.#confirmed = confirmed
    this.#timer = context.scope.timer(() => void this.#ask())
  }

  /** Call it after each input to the replica, before the waits are settled. */
  handleSettled(): void {
    const { ownWrites } = this.#context.table
    if (ownWrites.areConfirmed) return

    const serial = this.#confirmations.confirmedSerial()
    if (serial > ownWrites.confirmed) {
      ownWrites.confirm(serial)
      this.#confirmed()
    }

    if (!this.#isDue()) this.#closing?.abort()
    else if (!this.#isAsking) this.#timer.within(ASK_MS)
  }

  /** Asks a last time, because a program may stop right after its write. */
  async beforeClose(timeoutMs = CLOSE_MS): Promise<void> {
    if (!this.#isDue()) return
    this.#closing ??= new AbortController()
    await this.#wait(Math.min(timeoutMs, CLOSE_MS), this.#closing.signal)
  }

  #isDue(): boolean {
    const { scope, table } = this.#context
    return !scope.isClosed && !table.ownWrites.areConfirmed && this.#confirmations.hasHolder
  }

  async #ask(): Promise<void> {
    if (!this.#isDue()) return
    this.#isAsking = true
    await this.#wait(WAIT_MS, undefined)
    this.#isAsking = false
    if (this.#isDue()) this.#timer.within(ASK_MS)
  }

  /** Never rejects, because the writes are safe on this node's disk. */
  #wait(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    // The site is empty, so that a simulation blames no line of the program for a timeout.
    const limits = { timeoutMs, signal, site: {} }
    return this.#confirmations.wait(() => undefined, limits).catch(() => {})
  }
}
