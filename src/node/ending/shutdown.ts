// Stops a node. Shutdown.run() lists the steps in their order, and stop-deadlines.ts says how long
// each of them may take. The parts of the node, libraries and loops take part in the steps as
// participants (lifecycle/stop-participant.ts).

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import { withoutOwnSecrets } from '../../base/secret-redaction.ts'
import type { Waiters } from '../../base/waiters.ts'
import type {
  DeliveryLimits,
  Exit,
  ReportUnsent,
  StopHook,
  StopParticipant,
} from '../lifecycle/stop-participant.ts'
import type { UsageWarnings } from '../usage-warnings/usage-warnings.ts'
import { handlersTimeoutMs, type Linger, StopDeadlines } from './stop-deadlines.ts'
import { UnsentWarning } from './unsent-warning.ts'

/** The handlers of the program that were running when it called stop(). */
export interface RunningHandlers {
  /** Undefined if there were none. */
  readonly ended: Promise<unknown> | undefined
  readonly timeoutMs: number
}

/** What a stop needs of its node. */
interface StoppingNode {
  readonly harmony: Harmony
  readonly waiters: Waiters
  readonly usageWarnings: UsageWarnings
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

/** What a stop needs of the objects that exist only between start() and stop(). */
interface Ending {
  readonly mesh: { stop(lingerMs: number): Promise<void>; abort(): void }
  /** Called before the node says goodbye. */
  leave(): void
  closeTimer(): void
  /** Called when everything is closed. */
  end(): void
}

/** The stops of one node. */
export class Shutdown {
  /**
   * Whether a stop lets running requests of peers finish. False for a sibling that stands for a
   * browser tab or an MQTT device: it stops because that is gone, so no answer will come.
   */
  awaitsRequests = true
  readonly unsentWarning: UnsentWarning
  readonly #node: StoppingNode
  readonly #participants: Set<StopParticipant>
  readonly #report: ReportUnsent = (unsent) => this.unsentWarning.handleStop(unsent)

  /** @param parts the permanent participants, which are never removed. */
  constructor(parts: readonly StopParticipant[], node: StoppingNode) {
    this.unsentWarning = new UnsentWarning(node.usageWarnings)
    this.#node = node
    this.#participants = new Set(parts)
  }

  /**
   * Records that a signal of the operating system, such as SIGINT, causes this or the next stop.
   */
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
   * Tells the participants that stop() was called. This happens in that call itself, while run()
   * may have to wait for an earlier start() or stop().
   * @param lingerMs undefined if the program gave none.
   */
  begin(lingerMs: number | undefined): RunningHandlers {
    const ends = [...this.#participants].flatMap((one) => one.finishHandlers?.() ?? [])
    return {
      ended: ends.length === 0 ? undefined : Promise.allSettled(ends),
      timeoutMs: handlersTimeoutMs(lingerMs),
    }
  }

  /** Stops a node that has started. A step that runs out of time ends, and the next one begins. */
  async run(linger: Linger, handlers: RunningHandlers, ending: Ending): Promise<void> {
    const deadlines = new StopDeadlines(linger, this.#node.now)
    await this.#letHandlersFinish(handlers, deadlines)
    await this.#askForeignPeersDuring(this.#flushLibraries(deadlines))
    await this.#askForeignPeersDuring(this.#deliverTrackedSends(deadlines.forSending()))
    await this.#letForeignPeersRead(deadlines.forSending())
    await this.#letLyrePeersConfirm(deadlines.forConfirming())
    await this.#deliverLog(deadlines.forLog())
    await this.#sayGoodbyeAndClose(ending, deadlines)
  }

  /**
   * Stops a node whose start has not succeeded. It has no connections, so it only ends its loops
   * and flushes its libraries.
   */
  flushUnstarted(linger: Linger): Promise<void> | undefined {
    return this.#flushLibraries(new StopDeadlines(linger, this.#node.now))
  }

  /** Replaces all steps when the process exits, because nothing can wait then. */
  exit(exit: Exit): void {
    for (const participant of [...this.#participants]) participant.exit?.(exit)
  }

  /** Stops all participants in reverse order, at the end of a stop or after a failed start. */
  async stopAll(lingerMs: number): Promise<void> {
    for (const participant of [...this.#participants].reverse()) {
      if (participant.stop !== undefined) await participant.stop(lingerMs)
    }
    this.unsentWarning.isSignalled = false
  }

  // The steps.

  /**
   * Waits for the handlers that were running when stop() was called. A timeout gives no warning
   * here, because the library that runs the handler reports it.
   */
  async #letHandlersFinish(
    { ended, timeoutMs }: RunningHandlers,
    deadlines: StopDeadlines,
  ): Promise<void> {
    if (ended === undefined || timeoutMs === 0) return
    await this.#waitUntil(this.#watchAll([ended]), { signal: deadlines.signal, timeoutMs })
    deadlines.restartAfterHandlers()
  }

  /**
   * A step that has to wait may use up all the time for sending. So peers that are not Lyre nodes
   * get their confirming PING now, and can answer it before #letForeignPeersRead() runs.
   * @param step undefined if it has nothing to wait for.
   */
  #askForeignPeersDuring(step: Promise<unknown> | undefined): Promise<unknown> | undefined {
    if (step === undefined) return undefined
    this.#node.harmony.lastDeliveries.askForeignPeers()
    this.#node.run()
    return step
  }

  /**
   * Ends all loops, and then lets all libraries send what they have queued.
   * @returns a promise that never rejects; undefined if there is neither a loop nor a library.
   */
  #flushLibraries(deadlines: StopDeadlines): Promise<void> | undefined {
    const rounds = [...this.#participants].flatMap((participant) => participant.endLoop?.() ?? [])
    const hasHooks = [...this.#participants].some(
      ({ flush, finishRequests }) => flush ?? finishRequests,
    )
    return hasHooks || rounds.length > 0 ? this.#runFlushHooks(rounds, deadlines) : undefined
  }

  /** @param rounds the running rounds of the loops that have just been ended. */
  async #runFlushHooks(rounds: readonly Promise<void>[], deadlines: StopDeadlines): Promise<void> {
    const hadTime = deadlines.forSending().timeoutMs > 0

    // A round may still use a library, so it comes first. But it only gets a share of the time,
    // because it may be waiting for something that only ends when its library closes.
    const haveRoundsEnded = this.#watchAll(rounds)
    if (rounds.length > 0) await this.#waitUntil(haveRoundsEnded, deadlines.forRounds())

    const requests = [...this.#participants].flatMap((one) => one.finishRequests?.() ?? [])
    const haveRequestsEnded = this.#watchAll(this.awaitsRequests ? requests : [])
    const answered = haveRequestsEnded()
      ? undefined
      : this.#waitUntil(haveRequestsEnded, deadlines.forRequests())

    // All hooks run at the same time.
    const limits = deadlines.forSending()
    const timeout = new AbortController()
    const { isSignalled } = this.unsentWarning
    const context = { signal: timeout.signal, timeoutMs: limits.timeoutMs, isSignalled }
    const calls = [...this.#participants]
      .filter(({ flush }) => flush !== undefined)
      .map((participant) => this.#callFlushHook(participant, context, answered))
    const haveHooksEnded = this.#watchAll(calls)
    const isFlushed = (): boolean => haveHooksEnded() && haveRoundsEnded()

    try {
      const poll = (): true | undefined => (isFlushed() && haveRequestsEnded()) || undefined
      await this.#node.waiters.wait(limits, { poll, late: () => LATE })
    } catch (reason) {
      if (isFlushed()) return
      // A program that passes `lingerMs: 0` or aborts the stop expects losses, and gets no warning.
      if (hadTime && !limits.signal?.aborted) this.#node.warn(haveHooksEnded() ? LATE_ROUND : LATE)
      timeout.abort(reason)
    }
  }

  /** @param answered resolves when the running requests of peers have ended, or had their time. */
  async #callFlushHook(
    participant: StopParticipant,
    context: Parameters<StopHook>[0],
    answered: Promise<unknown> | undefined,
  ): Promise<void> {
    const { flush, servesRequests } = participant
    if (servesRequests && answered !== undefined) await answered
    try {
      // An earlier hook may have removed this participant.
      if (this.#participants.has(participant)) await flush?.(context, this.#report)
    } catch (error) {
      if (context.signal.aborted) return
      const why = error instanceof Error ? `: ${withoutOwnSecrets(error.message)}` : ''
      this.#node.warn(`a hook of beforeStop() failed${why}`)
    }
  }

  /**
   * Waits until peers have the program's messages, values and calls, and warns of those that they
   * may lack. Without any time the step is skipped, and so is its warning: a program that passes
   * `lingerMs: 0` or aborts the stop expects losses.
   * @returns undefined if there is nothing to wait for.
   */
  #deliverTrackedSends(limits: DeliveryLimits): Promise<unknown> | undefined {
    if (limits.timeoutMs === 0 || limits.signal?.aborted) return undefined
    this.#node.harmony.lastDeliveries.sendWaitingShouts()
    const waits = [...this.#participants].flatMap(
      (one) => one.deliver?.(limits, this.#report) ?? [],
    )
    return waits.length === 0 ? undefined : Promise.all(waits)
  }

  /**
   * Nodes other than Lyre discard unread messages when we say goodbye, so they get time to read
   * them (harmony.md 6.6).
   */
  async #letForeignPeersRead(limits: DeliveryLimits): Promise<void> {
    const { lastDeliveries } = this.#node.harmony
    lastDeliveries.sendWaitingShouts()
    lastDeliveries.askForeignPeers()
    this.#node.run()
    if (lastDeliveries.isReadyForGoodbye || limits.signal?.aborted) return
    await this.#waitUntil(() => lastDeliveries.isReadyForGoodbye, limits)
  }

  /**
   * A peer closes its connections soon after it has heard that a node stops, which would cut off
   * messages that are still in flight on a slow link. So these are confirmed first
   * (harmony.md 6.7).
   */
  async #letLyrePeersConfirm(limits: DeliveryLimits): Promise<void> {
    if (limits.timeoutMs === 0 || limits.signal?.aborted) return
    const isDelivered = this.#node.harmony.lastDeliveries.watchDelivery()
    if (!isDelivered()) await this.#waitUntil(isDelivered, limits)
  }

  async #deliverLog(limits: DeliveryLimits): Promise<void> {
    const isDelivered = this.#node.finishLog()
    if (isDelivered === undefined || limits.signal?.aborted) return
    await this.#waitUntil(isDelivered, limits)
  }

  async #sayGoodbyeAndClose(ending: Ending, deadlines: StopDeadlines): Promise<void> {
    const { harmony, run } = this.#node
    const { mesh } = ending
    const { signal } = deadlines

    ending.leave()
    const goodbyes = [...this.#participants].map((participant) => participant.leave?.())
    harmony.stop()
    run()
    ending.closeTimer()

    const abort = (): void => {
      mesh.abort()
      for (const participant of this.#participants) participant.abort?.()
    }
    signal?.addEventListener('abort', abort)
    await Promise.all([...goodbyes, mesh.stop(deadlines.goodbyeMs())])

    harmony.finish()
    run()
    await this.stopAll(deadlines.closingMs())
    signal?.removeEventListener('abort', abort)
    ending.end()
  }

  // Waiting.

  /** Resolves as soon as the condition holds, the time is up or the signal is aborted. */
  async #waitUntil(isDone: () => boolean, limits: DeliveryLimits): Promise<void> {
    const poll = (): true | undefined => isDone() || undefined
    try {
      await this.#node.waiters.wait(limits, { poll, late: () => '' })
    } catch {
      // The stop goes on in any case. wait() throws at once if the signal is aborted already.
    }
  }

  /** @returns a function that says whether all promises have resolved. */
  #watchAll(promises: readonly Promise<unknown>[]): () => boolean {
    let count = promises.length
    for (const promise of promises) {
      void promise.then(() => {
        count--
        this.#node.waiters.settle()
      })
    }
    return () => count === 0
  }
}

const LATE =
  'the node stops before a library has sent all that it has queued: give stop() a longer lingerMs'
const LATE_ROUND =
  'the node stops before a round of every() has ended: end the round when its signal is aborted, or give stop() a longer lingerMs'
