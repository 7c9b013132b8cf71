// Calls the host of a queue for a client. All calls can be repeated, so it waits for an absent host
// and tries again after a lost answer.

import { codeOf, type Lyre, TimeoutError } from '../kit.ts'
import { CallError } from '../services/index.ts'
import { type CallLimits, type Directory, directoryOf, type HostLink } from './directory.ts'
import { JobError, messageOf, stoppedBefore } from './errors.ts'

const RETRY_MS = 250
/** The longest timer, because `timeoutMs` may be infinite. */
const WAKE_MS = 3_600_000
/** The codes of errors after which the same call may succeed. */
const PASSING: readonly unknown[] = ['unserved', 'exit', 'lost', 'busy', 'closed', 'unwritten']

/** Calls a method at one host. */
export type CallHost = (method: string, ...args: readonly unknown[]) => Promise<unknown>

interface PersistLimits extends CallLimits {
  /** The timeout of each call, in place of the time that is left. */
  readonly callMs?: number
}

export class HostCaller {
  readonly #lyre: Lyre
  readonly #queue: string
  readonly #directory: Directory

  constructor(lyre: Lyre, queue: string) {
    this.#lyre = lyre
    this.#queue = queue
    this.#directory = directoryOf(lyre)
  }

  /**
   * Repeats `act` until it gets through.
   * @param act gets the present hosts, which is usually one.
   * @param id the job that errors name.
   * @throws JobError; the reason of the signal.
   */
  async persist<Result>(
    { timeoutMs, callMs, signal }: PersistLimits,
    id: string | undefined,
    act: (hosts: readonly CallHost[]) => Promise<Result>,
  ): Promise<Result> {
    const { clock } = this.#lyre
    const { stopCount } = this.#directory
    const endAt = clock.now() + timeoutMs
    const leftMs = (): number => Math.max(0, endAt - clock.now())
    const callerOf =
      (host: HostLink): CallHost =>
      (method, ...args) =>
        host.call(method, args, { timeoutMs: callMs ?? leftMs(), signal })

    let failure: unknown
    do {
      signal?.throwIfAborted()
      const hosts = this.#directory.hostsOf(this.#queue)
      try {
        if (hosts.length > 0) return await act(hosts.map(callerOf))
      } catch (error) {
        signal?.throwIfAborted()
        const isPassing = error instanceof TimeoutError || PASSING.includes(codeOf(error))
        if (!isPassing) throw new JobError(String(codeOf(error) ?? 'failed'), reasonOf(error), id)
        // A full disk explains more than the timeout that follows it.
        if (!(error instanceof TimeoutError && codeOf(failure) === 'unwritten')) failure = error
      }

      const pauseMs = Math.min(leftMs(), hosts.length > 0 ? RETRY_MS : WAKE_MS)
      if (stopCount === this.#directory.stopCount) await this.#directory.changed(pauseMs, signal)
      if (stopCount !== this.#directory.stopCount) throw stoppedBefore(this.#queue, id)
    } while (leftMs() > 0)
    signal?.throwIfAborted()
    throw this.lateError(failure, timeoutMs, id)
  }

  /** @param failure why the last call has failed, or undefined if no host was found. */
  lateError(failure: unknown, timeoutMs: number, id: string | undefined): JobError {
    const what = `the queue ${this.#queue}`
    if (this.#lyre.state === 'stopped') {
      return new JobError('stop', `this node cannot reach ${what}: call start() first`, id)
    }
    if (failure === undefined) {
      const text = `no host of ${what} was found within ${timeoutMs} ms: start the node that calls hostQueue()`
      return new JobError('unserved', text, id)
    }
    const text = `${what} did not confirm the call within ${timeoutMs} ms, so it may or may not take effect (${reasonOf(failure)})`
    return new JobError('unconfirmed', text, id)
  }
}

/**
 * Calls one host after the other, because only one of several has a given job.
 * @param elsewhere the code with which a host says that it does not have the job.
 */
export async function atAnyHost(
  hosts: readonly CallHost[],
  elsewhere: string,
  act: (call: CallHost) => Promise<unknown>,
): Promise<unknown> {
  let refusal: unknown
  for (const call of hosts) {
    try {
      return await act(call)
    } catch (error) {
      if (codeOf(error) !== elsewhere) throw error
      refusal = error
    }
  }
  throw refusal
}

function reasonOf(error: unknown): string {
  return error instanceof CallError ? error.reason : messageOf(error)
}
