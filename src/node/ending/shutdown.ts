// Stops a node: the order of the steps, and how they share `lingerMs`.

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import { withoutOwnSecrets } from '../../base/secret-redaction.ts'
import type { Waiters, WaitLimits } from '../../base/waiters.ts'
import type {
  Exit,
  ReportUnsent,
  StopHook,
  StopParticipant,
} from '../lifecycle/stop-participant.ts'
import type { Mistakes } from '../mistakes/mistakes.ts'
import { UnsentWarning } from './unsent-warning.ts'

/** How long stop() waits for peers that read slowly. */
export interface Linger {
  readonly lingerMs: number
  readonly signal: AbortSignal | undefined
}

/** Running work of the program, for which stop() waits first. */
export interface RunningHandlers {
  readonly ended: Promise<unknown> | undefined
  readonly timeoutMs: number
}

/** What a stop needs of its node. */
interface StoppingNode {
  readonly harmony: Harmony
  readonly waiters: Waiters
  readonly mistakes: Mistakes
  now(): number
  /** Carries out what Harmony has decided. */
  run(): void
  /**
   * Sends the last records.
   * @returns a function that says whether the collectors have them, or undefined if there are none.
   */
  finishLog(): (() => boolean) | undefined
  warn(text: string): void
}

/** The actions that a stop performs on the objects of the current run. */
interface Ending {
  readonly mesh: { stop(lingerMs: number): Promise<void>; abort(): void }
  /** The goodbye begins. */
  leave(): void
  closeTimer(): void
  /** Everything is closed. */
  end(): void
}

/** The default of `lingerMs`. */
export const LINGER_MS = 1_000

/**
 * How long stop() waits by default for running work of the program. After this time, a handler
 * counts as stuck.
 */
const WORK_MS = 30_000

/**
 * The fraction of the flush time that running rounds of every() get to finish, before the libraries
 * that they may use close.
 */
const ROUNDS_SHARE = 1 / 3

/** The same for running requests of peers, as a fraction of the time that the rounds have left. */
const REQUESTS_SHARE = 2 / 3

/**
 * The fraction of `lingerMs` for hooks to send and for peers to read. The rest is reserved for the
 * goodbye.
 */
const READ_SHARE = 0.9

/** How long a collector that does not read may delay stop(), whatever `lingerMs` is. */
const LOG_LINGER_MS = 5_000

/** How long a part may delay stop(). */
const PART_LINGER_MS = 1_000

/** The stops of one node. */
export class Shutdown {
  /** False for a node that stands for something else, and stops when that can no longer answer. */
  awaitsRequests = true
  readonly unsentWarning: UnsentWarning
  readonly #node: StoppingNode
  readonly #participants: Set<StopParticipant>
  readonly #report: ReportUnsent = (unsent) => this.unsentWarning.handleStop(unsent)

  /** @param parts the permanent participants, which are never removed. */
  constructor(parts: readonly StopParticipant[], node: StoppingNode) {
    this.unsentWarning = new UnsentWarning(node.mistakes)
    this.#node = node
    this.#participants = new Set(parts)
  }

  /** The running or next stop follows a signal. */
  noteSignal(): void {
    this.unsentWarning.isSignalled = true
  }

  /** The running or next stop has the same cause as that of the node's parent. */
  follow(parent: Shutdown): void {
    this.unsentWarning.isSignalled = parent.unsentWarning.isSignalled
  }

  /** @returns a function that removes the participant. */
  join(participant: StopParticipant): () => void {
    this.#participants.add(participant)
    return () => void this.#participants.delete(participant)
  }

  /**
   * Step one of a stop, not queued behind start() or stop(): lets handlers finish.
   * @param lingerMs undefined if the program gave none.
   */
  finishWork(lingerMs: number | undefined): RunningHandlers {
    const ends = [...this.#participants].flatMap((participant) => participant.finishWork?.() ?? [])
    return {
      ended: ends.length === 0 ? undefined : Promise.allSettled(ends),
      timeoutMs: lingerMs === undefined ? WORK_MS : Math.max(0, lingerMs - LINGER_MS),
    }
  }

  /** Runs the steps that follow finishWork(), for a node that has started. */
  async run(linger: Linger, work: RunningHandlers, ending: Ending): Promise<void> {
    const { harmony, now, run } = this.#node
    const { signal } = linger
    let { lingerMs } = linger
    if (work.ended !== undefined && work.timeoutMs > 0) {
      const spentMs = await this.#awaitWork(work.ended, { signal, timeoutMs: work.timeoutMs })
      lingerMs = Math.max(LINGER_MS, lingerMs - spentMs)
    }

    const beganAt = now()
    const leftMs = (): number => lingerMs - (now() - beganAt)
    const partMs = (ms: number): number => Math.max(ms, Math.min(lingerMs / 10, PART_LINGER_MS))

    const readMs = (): number => Math.max(0, leftMs() - lingerMs * (1 - READ_SHARE))
    for (const step of [this.#flush, this.#deliver]) {
      const waiting = step.call(this, { signal, timeoutMs: readMs() })
      if (waiting === undefined) continue
      // Ask non-Lyre peers for their confirmations now, because this step may use up all the time.
      harmony.askForeign()
      run()
      await waiting
    }

    await this.#letRead({ signal, timeoutMs: readMs() })
    if (leftMs() > LINGER_MS) await this.#letConfirm({ signal, timeoutMs: leftMs() - LINGER_MS })
    // Collectors get the last records even if a peer used up all the time.
    const logging = this.#letLog({
      signal,
      timeoutMs: partMs(leftMs() - lingerMs * (1 - READ_SHARE)),
    })
    if (logging !== undefined) await logging

    ending.leave()
    const goodbyes = [...this.#participants].map((participant) => participant.leave?.())
    harmony.stop()
    run()
    ending.closeTimer()

    const { mesh } = ending
    const abort = (): void => {
      mesh.abort()
      for (const participant of this.#participants) participant.abort?.()
    }
    signal?.addEventListener('abort', abort)
    await Promise.all([...goodbyes, mesh.stop(signal?.aborted ? 0 : Math.max(0, leftMs()))])

    harmony.finish()
    run()
    const restMs = Math.min(partMs(leftMs()), PART_LINGER_MS)
    await this.stopAll(signal?.aborted ? 0 : restMs)
    signal?.removeEventListener('abort', abort)
    ending.end()
  }

  /**
   * Ends the loops and flushes the libraries of a node whose start has not succeeded. Such a node
   * has no connections to close.
   */
  flushUnstarted({ lingerMs, signal }: Linger): Promise<void> | undefined {
    return this.#flush({ signal, timeoutMs: lingerMs * READ_SHARE })
  }

  /** Takes the place of all steps, because the process exits. */
  exit(exit: Exit): void {
    for (const participant of [...this.#participants]) participant.exit?.(exit)
  }

  /** The last step: stops all participants in reverse order. Also needed after a failed start. */
  async stopAll(lingerMs: number): Promise<void> {
    for (const participant of [...this.#participants].reverse()) {
      if (participant.stop !== undefined) await participant.stop(lingerMs)
    }
    this.unsentWarning.isSignalled = false
  }

  /**
   * Waits for the program's running work, within `limits`. Never rejects.
   * @returns how long it waited.
   */
  async #awaitWork(ended: Promise<unknown>, limits: WaitLimits): Promise<number> {
    const beganAt = this.#node.now()
    const hasEnded = this.#follow([ended])
    try {
      await this.#node.waiters.wait(limits, {
        poll: () => hasEnded() || undefined,
        late: () => LATE,
      })
    } catch {
      // On a timeout, the library itself reports the work that it has to cut off.
    }
    return this.#node.now() - beganAt
  }

  /**
   * Non-Lyre nodes discard unread messages when we say goodbye, so they get time to read them
   * (harmony.md 6.6).
   */
  async #letRead(limits: WaitLimits): Promise<void> {
    const { harmony, run } = this.#node
    harmony.sendLatest()
    harmony.askForeign()
    run()
    if (!harmony.awaited || limits.signal?.aborted) return
    const poll = () => (harmony.awaited ? undefined : true)
    const late = () => 'a peer did not confirm that it has read everything'
    // The goodbye follows in any case.
    await this.#node.waiters.wait(limits, { poll, late }).catch(() => {})
  }

  /** Peers soon close the connections of a node that has said goodbye (harmony.md 6.7). */
  async #letConfirm(limits: WaitLimits): Promise<void> {
    const isDelivered = this.#node.harmony.watchDelivery()
    if (isDelivered() || limits.signal?.aborted) return
    const poll = () => isDelivered() || undefined
    const late = () => 'a peer did not confirm the last messages'
    await this.#node.waiters.wait(limits, { poll, late }).catch(() => {})
  }

  #letLog(limits: WaitLimits): Promise<unknown> | undefined {
    const isFlushed = this.#node.finishLog()
    if (isFlushed === undefined || limits.signal?.aborted) return undefined
    const late = () => 'a collector did not confirm the last records'
    const timeoutMs = Math.min(limits.timeoutMs, LOG_LINGER_MS)
    const poll = () => isFlushed() || undefined
    return this.#node.waiters.wait({ ...limits, timeoutMs }, { poll, late }).catch(() => {})
  }

  /**
   * Ends all loops, then runs all flush hooks concurrently.
   * @returns a promise that never rejects; undefined if nothing is pending.
   */
  #flush(limits: WaitLimits): Promise<void> | undefined {
    const rounds = [...this.#participants].flatMap((participant) => participant.endLoop?.() ?? [])
    const hasHooks = [...this.#participants].some(
      ({ flush, finishRequests }) => flush ?? finishRequests,
    )
    return hasHooks || rounds.length > 0 ? this.#awaitFlush(limits, rounds) : undefined
  }

  async #awaitFlush(
    { signal, timeoutMs }: WaitLimits,
    rounds: readonly Promise<void>[],
  ): Promise<void> {
    const patience = new AbortController()
    const haveRoundsEnded = this.#follow(rounds)
    const wait = (ms: number, isDone: () => boolean) =>
      this.#node.waiters.wait(
        { signal, timeoutMs: ms },
        { poll: () => isDone() || undefined, late: () => LATE },
      )

    let leftMs = timeoutMs
    if (rounds.length > 0) {
      const beganAt = this.#node.now()
      try {
        await wait(timeoutMs * ROUNDS_SHARE, haveRoundsEnded)
      } catch {
        // Go on after the timeout: a round may not end until its library closes.
      }
      leftMs = Math.max(0, timeoutMs - (this.#node.now() - beganAt))
    }

    const requests = [...this.#participants].flatMap((one) => one.finishRequests?.() ?? [])
    const haveRequestsEnded = this.#follow(this.awaitsRequests ? requests : [])
    const answered = haveRequestsEnded()
      ? undefined
      : wait(leftMs * REQUESTS_SHARE, haveRequestsEnded).catch(() => {})
    const { isSignalled } = this.unsentWarning
    const context = { signal: patience.signal, timeoutMs: leftMs, isSignalled }
    const calls = [...this.#participants]
      .filter(({ flush }) => flush !== undefined)
      .map((participant) => this.#call(participant, context, answered))
    const haveHooksEnded = this.#follow(calls)
    const isFlushed = (): boolean => haveHooksEnded() && haveRoundsEnded()

    try {
      await wait(leftMs, () => isFlushed() && haveRequestsEnded())
    } catch (reason) {
      if (isFlushed()) return
      // No warning if the caller allowed no time or aborted, because it expects losses then.
      if (timeoutMs > 0 && !signal?.aborted) this.#node.warn(haveHooksEnded() ? LATE_ROUND : LATE)
      patience.abort(reason)
    }
  }

  /** A caller that allows no time expects losses. */
  #deliver({ signal, timeoutMs }: WaitLimits): Promise<unknown> | undefined {
    if (timeoutMs === 0 || signal?.aborted) return undefined
    this.#node.harmony.sendLatest()
    const limits = { signal, timeoutMs }
    const waits = [...this.#participants].flatMap(
      (one) => one.deliver?.(limits, this.#report) ?? [],
    )
    return waits.length === 0 ? undefined : Promise.all(waits)
  }

  /** @returns a function that says whether all promises have resolved. */
  #follow(promises: readonly Promise<unknown>[]): () => boolean {
    let count = promises.length
    for (const promise of promises) {
      void promise.then(() => {
        count--
        this.#node.waiters.settle()
      })
    }
    return () => count === 0
  }

  async #call(
    participant: StopParticipant,
    context: Parameters<StopHook>[0],
    answered: Promise<unknown> | undefined,
  ): Promise<void> {
    const { flush, servesRequests } = participant
    if (servesRequests && answered !== undefined) await answered
    try {
      // An earlier hook may have removed it.
      if (this.#participants.has(participant)) await flush?.(context, this.#report)
    } catch (error) {
      if (context.signal.aborted) return
      const why = error instanceof Error ? `: ${withoutOwnSecrets(error.message)}` : ''
      this.#node.warn(`a hook of beforeStop() failed${why}`)
    }
  }
}

const LATE =
  'the node stops before a library has sent all that it has queued: give stop() a longer lingerMs'
const LATE_ROUND =
  'the node stops before a round of every() has ended: end the round when its signal is aborted, or give stop() a longer lingerMs'
