// Serializes the handlers of a `oneAtATime` method in the tab. The tab's node on the server cannot
// do this: it does not see when the handler of a cancelled call ends, and a new node may replace it
// meanwhile.

import { onAbort } from '../../src/base/abort-signals.ts'
import { whyBlocked } from '../../src/libraries/services/errors.ts'
import type { CallContext } from '../../src/libraries/services/handlers.ts'

/** How long the handler of a cancelled call may block the next call before a warning is printed. */
const WARN_MS = 1_000

interface MethodLock {
  readonly callerName: string
  readonly waiting: Set<() => void>
  warning?: ReturnType<typeof setTimeout>
}

/** The methods whose handlers run in one tab. */
export class TabMethodLocks {
  readonly #locks = new Map<string, MethodLock>()

  /**
   * Tries to lock a method for a call. It is synchronous, so that no later call overtakes one whose
   * method is free.
   * @param method such as `motor.move`.
   * @param ended resolves when the handler of the call has ended.
   * @returns whether the method was free.
   */
  take(method: string, { peer }: CallContext, ended: Promise<void>): boolean {
    if (this.#locks.has(method)) return false
    const lock: MethodLock = { callerName: peer.name, waiting: new Set() }
    this.#locks.set(method, lock)
    void ended.then(() => {
      clearTimeout(lock.warning)
      this.#locks.delete(method)
      for (const wake of lock.waiting) wake()
    })
    return true
  }

  /**
   * After take() has failed, waits for the end of the running handler.
   * @throws the reason of the signal.
   */
  async wait(method: string, { signal }: CallContext): Promise<void> {
    const lock = this.#locks.get(method) as MethodLock
    const warn = (): void => console.warn(`lyre: ${whyBlocked(method, lock.callerName)}`)
    lock.warning ??= setTimeout(warn, WARN_MS)
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        lock.waiting.delete(wake)
        stopListening()
        resolve()
      }
      const stopListening = onAbort(signal, wake)
      lock.waiting.add(wake)
    })
    signal.throwIfAborted()
  }
}
