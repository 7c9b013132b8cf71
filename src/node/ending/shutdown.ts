// Stops a node. Shutdown.run() lists the steps in their order, and stop-deadlines.ts says how long
// each of them may take. The parts of the node, libraries and loops take part in the steps as
// participants (lifecycle/stop-participant.ts).

import { NEVER } from '../../../protocol/base/time.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Owed } from '../../../protocol/peers/last-deliveries.ts'
import { withoutOwnSecrets } from '../../base/secret-redaction.ts'
import type { Waiters } from '../../base/waiters.ts'
import type { Clock, Timer } from '../../host/host.ts'
import type {
  DeliveryLimits,
  Exit,
  ReportUnsent,
  StopHook,
  StopParticipant,
} from '../lifecycle/stop-participant.ts'
import type { UsageWarnings } from '../usage-warnings/usage-warnings.ts'
import { BRIEF_MS, type Linger, StopDeadlines } from './stop-deadlines.ts'
import { UnsentWarning } from './unsent-warning.ts'

/**
 * After a signal of the operating system, the long waits leave a second of a minute to the rest.
 */
const SIGNALLED_MS = 59_000
/**
 * The part of the brief time that rounds and calls get before hooks and libraries end their work.
 */
const GRACE_SHARE = 1 / 3

/** What a stop needs of its node. */
interface StoppingNode {
  readonly harmony: Harmony
  readonly waiters: Waiters
  readonly usageWarnings: UsageWarnings
  readonly clock: Clock
  /** False for Lyre's own nodes. */
  readonly hasProgram: boolean
  now(): number
  /** Carries out what Harmony has decided. */
  run(): void
  /**
   * Sends the last records.
   * @returns a function that says whether the collectors have them, or undefined if there are none.
   */
  finishLog(): (() => boolean) | undefined
  warn(text: string): void
  /** Whether the program has a value that peers keep after the node is gone. */
  hasKeptValue(): boolean
  /**
   * Emits `stop` to the program, although the stop is still under way.
   * @returns a function that restores the groups for the next start.
   */
  announceStop(): () => void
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
  /** Runs from a signal of the operating system to the end of the stop. */
  #signalTimer: Timer | undefined
  #isOverdue = false
  /** What the running stop waits for beyond its brief time. */
  #awaited: (() => string[]) | undefined

  /** @param parts the permanent participants, which are never removed. */
  constructor(parts: readonly StopParticipant[], node: StoppingNode) {
    this.unsentWarning = new UnsentWarning(node.usageWarnings, node.hasKeptValue)
    this.#node = node
    this.#participants = new Set(parts)
  }

  /**
   * Records that a signal of the operating system, such as SIGINT, causes this or the next stop.
   */
  noteSignal(): void {
    this.unsentWarning.isSignalled = true
    if (this.#signalTimer !== undefined) return
    this.#signalTimer = this.#node.clock.timer(() => {
      this.#isOverdue = true
      this.#node.waiters.settle()
    })
    this.#signalTimer.set(this.#node.now() + SIGNALLED_MS)
  }

  /** What a stop that takes long is waiting for, such as the names of peers. */
  get awaited(): string[] {
    return this.#awaited?.() ?? []
  }

  /** The running or next stop has the same cause as that of the node's parent. */
  follow(parent: Shutdown): void {
    if (parent.unsentWarning.isSignalled) this.noteSignal()
  }

  /** @returns a function that removes the participant. */
  join(participant: StopParticipant): () => void {
    this.#participants.add(participant)
    return () => void this.#participants.delete(participant)
  }

  /**
   * Tells the participants that stop() was called. This happens in that call itself, while run()
   * may have to wait for an earlier start() or stop().
   * @returns the end of the feed handlers that are running, if there are any.
   */
  begin(): Promise<unknown> | undefined {
    for (const participant of [...this.#participants]) participant.handleStopCall?.()
    const ends = [...this.#participants].flatMap((one) => one.finishReading?.() ?? [])
    return ends.length === 0 ? undefined : Promise.allSettled(ends)
  }

  /**
   * Stops a node that has started. A step that runs out of time ends, and the next one begins.
   * @param readers the result of begin().
   */
  async run(linger: Linger, readers: Promise<unknown> | undefined, ending: Ending): Promise<void> {
    const { clock, hasProgram, now } = this.#node
    const deadlines = new StopDeadlines(linger, hasProgram, now)
    await this.#letReadersFinish(readers, deadlines)

    let restoreGroups: (() => void) | undefined
    const announcement = clock.timer(() => {
      restoreGroups = this.#node.announceStop()
    })
    if (deadlines.isPatient) announcement.set(now() + BRIEF_MS)
    await this.#askForeignPeersDuring(this.#endWork(deadlines))
    await this.#askForeignPeersDuring(this.#handOver(deadlines.brief()))
    const { late, exited } = await this.#awaitConfirmations(deadlines)
    if (deadlines.allowsTime) this.unsentWarning.handleUnconfirmed(late, exited)
    await this.#deliverLog(deadlines.forLog())
    await this.#sayGoodbyeAndClose(ending, deadlines)
    announcement.set(NEVER)
    restoreGroups?.()
    ending.end()
  }

  /**
   * Stops a node whose start has not succeeded. It has no connections, so it only ends its loops
   * and flushes its libraries.
   */
  flushUnstarted(linger: Linger): Promise<void> | undefined {
    // Nothing announces the stop early here, so it has to stay brief.
    return this.#endWork(new StopDeadlines(linger, false, this.#node.now))
  }

  /**
   * Waits as a stop does, until the recipients have confirmed the program's messages.
   * @returns false if some of them may be lost.
   */
  async flush(signal: AbortSignal): Promise<boolean> {
    const deadlines = new StopDeadlines({ lingerMs: undefined, signal }, true, this.#node.now)
    const { late, exited } = await this.#awaitConfirmations(deadlines)
    return ![...late, ...exited].some(({ messageCount }) => messageCount > 0)
  }

  /** The last stop() has ended, or had nothing to do. */
  forgetSignal(): void {
    this.#signalTimer?.set(NEVER)
    this.#signalTimer = undefined
    this.#isOverdue = false
    this.unsentWarning.isSignalled = false
  }

  /** Replaces all steps when the process exits, because nothing can wait then. */
  exit(exit: Exit): void {
    for (const participant of [...this.#participants]) participant.exit?.(exit)
    const owed = this.#node.harmony.lastDeliveries.listUnsent(exit.isFlushed)
    exit.unsent.push(...this.unsentWarning.describe(owed))
  }

  /** Stops all participants in reverse order, at the end of a stop or after a failed start. */
  async stopAll(lingerMs: number): Promise<void> {
    for (const participant of [...this.#participants].reverse()) {
      if (participant.stop !== undefined) await participant.stop(lingerMs)
    }
  }

  // The steps.

  /** A timeout gives no warning here, because the feed reports it. */
  async #letReadersFinish(
    readers: Promise<unknown> | undefined,
    deadlines: StopDeadlines,
  ): Promise<void> {
    const limits = deadlines.forReaders()
    if (readers === undefined || limits.timeoutMs === 0) return
    await this.#waitLong(this.#watchAll([readers]), limits, () => ['the handler of a feed'])
    deadlines.restart()
  }

  /**
   * A step that has to wait may use up all the time for sending. So peers that are not Lyre nodes
   * get their confirming PING now, and can answer it before #awaitConfirmations() runs.
   * @param step undefined if it has nothing to wait for.
   */
  #askForeignPeersDuring(step: Promise<unknown> | undefined): Promise<unknown> | undefined {
    if (step === undefined) return undefined
    this.#node.harmony.lastDeliveries.askForeignPeers()
    this.#node.run()
    return step
  }

  /**
   * Ends the loops and calls of the program, and lets all libraries send what they have queued.
   * @returns a promise that never rejects; undefined if there is neither a loop nor a library.
   */
  #endWork(deadlines: StopDeadlines): Promise<void> | undefined {
    const participants = [...this.#participants]
    const rounds = participants.flatMap((one) => one.endLoop?.() ?? [])
    const requests = participants.flatMap((one) => one.finishRequests?.() ?? [])
    const handlers = { rounds, requests: this.awaitsRequests ? requests : [] }
    const hasWork = rounds.length + requests.length > 0 || participants.some(({ flush }) => flush)
    return hasWork ? this.#runHooks(handlers, deadlines) : undefined
  }

  /** @param handlers the ends of the rounds and of the requests of peers that are running. */
  async #runHooks(
    { rounds, requests }: Readonly<Record<'rounds' | 'requests', readonly Promise<void>[]>>,
    deadlines: StopDeadlines,
  ): Promise<void> {
    const haveRoundsEnded = this.#watchAll(rounds)
    const haveRequestsEnded = this.#watchAll(requests)
    const haveHandlersEnded = (): boolean => haveRoundsEnded() && haveRequestsEnded()
    const timeout = new AbortController()
    const calls: Promise<void>[] = []
    const callHooks = (isDue: (participant: StopParticipant) => boolean): void => {
      const { isSignalled } = this.unsentWarning
      const context = {
        signal: timeout.signal,
        timeoutMs: deadlines.brief().timeoutMs,
        isSignalled,
      }
      for (const one of [...this.#participants].filter(isDue))
        if (one.flush !== undefined) calls.push(this.#callHook(one, context))
    }

    // A handler may still use a library, but it may also wait for one to close.
    if (!haveHandlersEnded()) await this.#waitUntil(haveHandlersEnded, deadlines.brief(GRACE_SHARE))
    if (haveHandlersEnded()) callHooks(() => true)
    else {
      callHooks(({ servesHandlers }) => !servesHandlers)
      const awaited = (): string[] => [haveRoundsEnded() ? 'a running call' : 'a round of every()']
      await this.#letHandlersReturn(haveHandlersEnded, deadlines, awaited)
      callHooks(({ servesHandlers }) => servesHandlers === true)
    }

    const haveHooksEnded = this.#watchAll(calls)
    const reason = await this.#waitUntil(haveHooksEnded, deadlines.brief())
    if (deadlines.allowsTime) {
      if (!haveRoundsEnded()) this.#node.warn(LATE_ROUND)
      else if (!haveHooksEnded()) this.#node.warn(LATE)
    }
    if (!haveHooksEnded()) timeout.abort(reason)
  }

  async #letHandlersReturn(
    haveEnded: () => boolean,
    deadlines: StopDeadlines,
    awaited: () => string[],
  ): Promise<void> {
    const isPatient = deadlines.forHandlers().timeoutMs > 0
    // If the program has named a `lingerMs`, the stores need a part of it to close.
    await this.#waitUntil(haveEnded, deadlines.brief(isPatient ? 1 : 1 - GRACE_SHARE))
    if (!isPatient) return

    if (!haveEnded()) {
      for (const participant of [...this.#participants]) participant.hurryRequests?.()
      await this.#waitLong(haveEnded, deadlines.forHandlers(), awaited)
    }
    deadlines.restart()
  }

  async #callHook(participant: StopParticipant, context: Parameters<StopHook>[0]): Promise<void> {
    try {
      // An earlier hook may have removed this participant.
      if (this.#participants.has(participant)) await participant.flush?.(context, this.#report)
    } catch (error) {
      if (context.signal.aborted) return
      const why = error instanceof Error ? `: ${withoutOwnSecrets(error.message)}` : ''
      this.#node.warn(`a hook of beforeStop() failed${why}`)
    }
  }

  /**
   * Lets participants pass the last values, calls and log lines of the program on.
   * @returns undefined if there is nothing to wait for.
   */
  #handOver(limits: DeliveryLimits): Promise<unknown> | undefined {
    if (limits.timeoutMs === 0 || limits.signal?.aborted) return undefined
    const waits = [...this.#participants].flatMap(
      (one) => one.deliver?.(limits, this.#report) ?? [],
    )
    return waits.length === 0 ? undefined : Promise.all(waits)
  }

  /**
   * A peer closes its connections soon after our goodbye, which would cut off what is still on its
   * way. So peers confirm it first (harmony.md 6.6 to 6.8).
   */
  async #awaitConfirmations(deadlines: StopDeadlines): Promise<Record<'late' | 'exited', Owed[]>> {
    const { lastDeliveries } = this.#node.harmony
    lastDeliveries.sendWaitingShouts()
    const watch = lastDeliveries.requestConfirmations({
      isEverythingAwaited: deadlines.isProlonged,
    })
    const isConfirmed = (): boolean => watch.awaited().length === 0
    const recipients = (): string[] =>
      watch.awaited().flatMap(({ name, isRecipient }) => (isRecipient ? name : []))
    const isNeeded = !isConfirmed()
    this.#node.run()
    if (!isNeeded) return { late: [], exited: [] }

    await this.#waitUntil(isConfirmed, deadlines.brief())
    // A signal often ends several programs together, so those that exit right away do not count.
    const expectedCount = this.unsentWarning.isSignalled ? watch.exited.length : 0
    await this.#waitLong(() => recipients().length === 0, deadlines.forRecipients(), recipients)
    return { late: watch.awaited(), exited: watch.exited.slice(expectedCount) }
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
  }

  // Waiting.

  /**
   * Resolves as soon as the condition holds, the time is up or the signal is aborted.
   * @returns why it has given up, if it has.
   */
  async #waitUntil(isDone: () => boolean, limits: DeliveryLimits): Promise<unknown> {
    const poll = (): true | undefined => isDone() || undefined
    try {
      await this.#node.waiters.wait(limits, { poll, late: () => LATE })
      return undefined
    } catch (reason) {
      // The stop goes on in any case. wait() throws at once if the signal is aborted already.
      return reason
    }
  }

  /** A wait beyond the brief time, which a signal of the operating system limits. */
  async #waitLong(
    isDone: () => boolean,
    limits: DeliveryLimits,
    awaited: () => string[],
  ): Promise<void> {
    if (limits.timeoutMs === 0) return
    this.#awaited = awaited
    await this.#waitUntil(() => isDone() || this.#isOverdue, limits)
    this.#awaited = undefined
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
  'the node stops before a round of every() has ended: end the round when its signal is aborted'
