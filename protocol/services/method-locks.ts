// The mutexes of `oneAtATime` methods. Also finds the calls that block a method because their
// caller is gone or does not read. Spec: calls.md 3.8 to 3.12.

import type { Uuid } from '../base/bytes.ts'

/**
 * A cancelled handler gets this time to end before it is reported. The report repeats at this
 * interval while calls wait.
 */
const REPORT_MS = 1_000
/**
 * How long an unread stream may block other calls before we report it. Long, because callers read
 * in batches.
 */
const UNREAD_MS = 10_000

/** What MethodLocks needs of a call. */
interface LockingCall {
  readonly uuid: Uuid
  readonly service: string
  readonly method: string
  hasTurn: boolean
}

interface Lock<Call> {
  holder: Call | undefined
  readonly waiting: Set<Call>
  /**
   * Callers whose last answer is not sent yet. Their calls are passed over, so that answers do not
   * pile up.
   */
  readonly slowCallers: Set<Uuid>
  /**
   * Set while the lock holder's caller is gone or not reading. The first handleTimeout() after a
   * call had to wait sets the times.
   */
  block: { readonly isUnread: boolean; beganAt?: number; reportAt?: number } | undefined
}

/** A call that makes others wait. */
interface Blocker<Call> {
  readonly holder: Call
  /** The time since a call first had to wait for it. */
  readonly blockedMs: number
  /** Whether it is a stream that waits for its caller. Otherwise it has no caller. */
  readonly isUnread: boolean
}

/**
 * The locks of one callee. They are keyed by service and method name, so they outlast a service
 * that is withdrawn.
 */
export class MethodLocks<Call extends LockingCall> {
  readonly #locks = new Map<string, Lock<Call>>()
  /** Locks that have to be reported as blocked, now or later. */
  readonly #blocked = new Set<Lock<Call>>()
  #dueAt = Number.POSITIVE_INFINITY

  /** @returns whether the call got the lock. Otherwise it is queued. */
  take(call: Call): boolean {
    const key = keyOf(call)
    let lock = this.#locks.get(key)
    if (lock === undefined) {
      lock = { holder: undefined, waiting: new Set(), slowCallers: new Set(), block: undefined }
      this.#locks.set(key, lock)
    }
    if (lock.holder === undefined && !lock.slowCallers.has(call.uuid)) this.#give(lock, call)
    else {
      lock.waiting.add(call)
      this.#watch(lock)
    }
    return call.hasTurn
  }

  /**
   * A call gives up.
   * @returns whether it was waiting.
   */
  leave(call: Call): boolean {
    return this.#locks.get(keyOf(call))?.waiting.delete(call) === true
  }

  /**
   * Releases the lock, because the holder's handler has ended.
   * @returns the call that holds it now.
   */
  pass(holder: Call): Call | undefined {
    this.reclaim(holder)
    holder.hasTurn = false
    this.#lockOf(holder).holder = undefined
    return this.#advance(holder)
  }

  /** Like pass(), but the calls of the same caller wait for resumeCaller(). */
  passOverCaller(holder: Call): Call | undefined {
    this.#lockOf(holder).slowCallers.add(holder.uuid)
    return this.pass(holder)
  }

  /**
   * The answer of a former holder has been sent.
   * @returns the call that gets the lock because of that.
   */
  resumeCaller(former: Call): Call | undefined {
    const lock = this.#lockOf(former)
    lock.slowCallers.delete(former.uuid)
    return lock.holder === undefined ? this.#advance(former) : undefined
  }

  /** The caller of the lock holder is gone. */
  abandon(holder: Call): void {
    const lock = this.#lockOf(holder)
    this.setUnread(holder, false)
    lock.block ??= { isUnread: false }
    this.#watch(lock)
  }

  /** The stream of the lock holder starts or stops waiting for its caller. */
  setUnread(holder: Call, isUnread: boolean): void {
    const lock = this.#lockOf(holder)
    if (isUnread) {
      lock.block ??= { isUnread }
      this.#watch(lock)
    } else if (lock.block?.isUnread) this.reclaim(holder)
  }

  /** The caller of the lock holder is back. */
  reclaim(holder: Call): void {
    const lock = this.#lockOf(holder)
    lock.block = undefined
    this.#blocked.delete(lock)
  }

  /** When handleTimeout() is due. */
  pollTimeout(): number {
    return this.#blocked.size === 0 ? Number.POSITIVE_INFINITY : this.#dueAt
  }

  /** @returns the holders to report. */
  handleTimeout(now: number): Blocker<Call>[] {
    const due: Blocker<Call>[] = []
    this.#dueAt = Number.POSITIVE_INFINITY
    for (const lock of this.#blocked) {
      const { holder, waiting, block = { isUnread: false } } = lock
      const { isUnread } = block
      block.beganAt ??= now
      block.reportAt ??= now + (isUnread ? UNREAD_MS : REPORT_MS)
      if (block.reportAt <= now) {
        due.push({ holder: holder as Call, blockedMs: now - block.beganAt, isUnread })
        block.reportAt = now + REPORT_MS
        if (waiting.size === 0) this.#blocked.delete(lock)
      }
      this.#dueAt = Math.min(this.#dueAt, block.reportAt)
    }
    return due
  }

  #lockOf(holder: Call): Lock<Call> {
    return this.#locks.get(keyOf(holder)) as Lock<Call>
  }

  /** Gives the lock that `former` has released to the first waiting call that may have it. */
  #advance(former: Call): Call | undefined {
    const lock = this.#lockOf(former)
    for (const call of lock.waiting) {
      if (lock.slowCallers.has(call.uuid)) continue
      lock.waiting.delete(call)
      this.#give(lock, call)
      return call
    }
    if (lock.slowCallers.size === 0) this.#locks.delete(keyOf(former))
    return undefined
  }

  #give(lock: Lock<Call>, holder: Call): void {
    holder.hasTurn = true
    lock.holder = holder
  }

  #watch(lock: Lock<Call>): void {
    if (lock.block === undefined || lock.waiting.size === 0 || this.#blocked.has(lock)) return
    this.#blocked.add(lock)
    this.#dueAt = Number.NEGATIVE_INFINITY
  }
}

function keyOf({ service, method }: LockingCall): string {
  return JSON.stringify([service, method])
}
