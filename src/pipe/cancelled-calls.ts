// Delays the next call of a `oneAtATime` method while the program behind `lyre pipe` may still be
// working on a cancelled call. The format is documented in docs/reference/pipe.md.

import { createWarning } from '../base/warn.ts'
import type { Lyre } from '../index.ts'

/** The program gets this time to answer a cancelled call before a warning names it. */
const WARN_MS = 1_000

/** A method that takes one call at a time. */
export interface SingleMethod {
  /** Such as `motor.move`. */
  readonly name: string
  /**
   * A program need not answer a cancelled call, so the call counts as finished after this time
   * without an answer.
   */
  readonly cancelTimeoutMs: number
}

interface CancelledCall {
  readonly id: number
  readonly method: SingleMethod
  warnAt: number
  endAt: number
  /**
   * Wakes the next call. At most one waits, because the node runs one handler of the method at a
   * time.
   */
  wake: (() => void) | undefined
  endProblem?: () => void
}

/** The cancelled calls that still lack a final answer. Each method has at most one. */
export class CancelledCalls {
  readonly #lyre: Lyre
  readonly #byId = new Map<unknown, CancelledCall>()
  readonly #byMethod = new Map<string, CancelledCall>()

  constructor(lyre: Lyre) {
    this.#lyre = lyre
  }

  add(id: number, method: SingleMethod): void {
    if (method.cancelTimeoutMs === 0) return
    const now = this.#lyre.clock.now()
    const warnAt = now + WARN_MS
    const endAt = now + method.cancelTimeoutMs
    const call: CancelledCall = { id, method, warnAt, endAt, wake: undefined }
    this.#byId.set(id, call)
    this.#byMethod.set(method.name, call)
  }

  blocks({ name }: SingleMethod): boolean {
    return this.#byMethod.has(name)
  }

  /**
   * A final answer unblocks the method. Any other answer restarts the timeout, because the program
   * is still working on the call.
   */
  handleAnswer(id: unknown, isLast: boolean): void {
    const call = this.#byId.get(id)
    if (call === undefined) return
    if (isLast) this.#end(call)
    else call.endAt = this.#lyre.clock.now() + call.method.cancelTimeoutMs
  }

  /** Unblocks all methods. Call it when the program can send no more answers. */
  close(): void {
    for (const call of this.#byId.values()) this.#end(call)
  }

  /** Resolves when no call blocks the method, or at the signal. */
  async wait({ name }: SingleMethod, signal: AbortSignal): Promise<void> {
    const call = this.#byMethod.get(name)
    while (call !== undefined && this.#byId.has(call.id) && !signal.aborted) {
      const now = this.#lyre.clock.now()
      const { cancelTimeoutMs: ms } = call.method
      if (now >= call.endAt) {
        this.#end(call)
        this.#warn(call, `within ${ms} ms (cancelTimeoutMs), so the next call may overlap it`)
      } else if (now >= call.warnAt) {
        call.warnAt = Number.POSITIVE_INFINITY
        const text = this.#warn(call, 'yet, so the next call waits')
        call.endProblem = this.#lyre.report('method-blocked', text, { subject: name })
      } else await this.#pause(call, Math.min(call.warnAt, call.endAt) - now, signal)
    }
  }

  #pause(call: CancelledCall, ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel()
        signal.removeEventListener('abort', wake)
        call.wake = undefined
        resolve()
      }
      const cancel = this.#lyre.clock.schedule(ms, wake)
      signal.addEventListener('abort', wake)
      call.wake = wake
    })
  }

  #end(call: CancelledCall): void {
    this.#byId.delete(call.id)
    this.#byMethod.delete(call.method.name)
    call.endProblem?.()
    call.wake?.()
  }

  /** @returns the text of the warning. */
  #warn({ id, method }: CancelledCall, consequence: string): string {
    const problem = `the cancelled call ${id} of ${method.name} has no answer ${consequence}`
    const text = `${problem}. Send {"answer":${id}} when its work has ended`
    this.#lyre.emit('warning', createWarning('method-blocked', text))
    return text
  }
}
