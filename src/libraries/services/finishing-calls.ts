// Lets a stop of the node wait for the calls that are running. Spec: calls.md 8.3.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { IncomingCall } from '../../../protocol/services/callee.ts'

/** The calls for which one node's stop waits. */
export class FinishingCalls {
  /** Their handlers have called stop(), and may be waiting for it. */
  readonly #stoppers = new WeakSet<IncomingCall>()
  #calls: IncomingCall[] = []
  /** The calls that were running when the stop began. */
  #all: readonly IncomingCall[] = []
  #resolve: (() => void) | undefined

  /** @returns undefined if there is nothing to wait for. */
  wait(calls: readonly IncomingCall[]): Promise<void> | undefined {
    this.#all = calls
    this.#calls = this.running()
    if (this.#calls.length === 0) return undefined
    return new Promise((resolve) => {
      this.#resolve = resolve
    })
  }

  /** The calls that the stop still waits for. */
  running(): IncomingCall[] {
    return this.#all.filter((call) => this.#isAwaited(call))
  }

  /** The peers whose calls have been answered since the stop began. */
  takeCallers(): Uuid[] {
    const answered = this.#all.filter(({ isRemoved, isAborted }) => isRemoved && !isAborted)
    this.#all = []
    return answered.map(({ uuid }) => uuid)
  }

  /** @param call the call whose handler has called stop(), if a handler has. */
  handleStopCall(call: IncomingCall | undefined): void {
    if (call !== undefined) this.#stoppers.add(call)
    this.handleChange()
  }

  /** A call may have ended, or lost its caller. */
  handleChange(): void {
    const calls = this.#calls
    while (calls.length > 0 && !this.#isAwaited(calls.at(-1) as IncomingCall)) calls.pop()
    if (calls.length === 0) this.#resolve?.()
  }

  #isAwaited(call: IncomingCall): boolean {
    return !call.isRemoved && !call.isAborted && !this.#stoppers.has(call)
  }
}
