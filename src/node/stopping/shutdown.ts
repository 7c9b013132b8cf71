// Stops a run. Shutdown.stop() lists the steps in their order, and stop-deadlines.ts says how long
// each of them may take. Features, libraries and loops add tasks to the steps
// (run/stop-tasks.ts).

import { NEVER } from '../../../protocol/base/time.ts'
import type { Owed } from '../../../protocol/peers/last-deliveries.ts'
import { onAbort } from '../../base/abort-signals.ts'
import { withoutOwnSecrets } from '../../base/secret-redaction.ts'
import { createWarning } from '../../base/warn.ts'
import type { NodeCore } from '../node-core.ts'
import type { Run } from '../run/run.ts'
import type {
  DeliveryLimits,
  ReportUnsent,
  RunningWork,
  StopHook,
  StopTask,
} from '../run/stop-tasks.ts'
import type { MeshApi } from '../transport/simulation-hooks.ts'
import { countWaitingMessages, withdraw } from './last-messages.ts'
import { BRIEF_MS, type StopDeadlines } from './stop-deadlines.ts'
import type { UnsentWarning } from './unsent-warning.ts'

/**
 * The part of the brief time that rounds and calls get before hooks and libraries end their work.
 */
const GRACE_SHARE = 1 / 3

/** The stop of one run. */
export class Shutdown {
  readonly #node: NodeCore
  readonly #run: Run
  readonly #deadlines: StopDeadlines
  readonly #warning: UnsentWarning
  readonly #report: ReportUnsent = (unsent) => this.#warning.handleStop(unsent)

  constructor(node: NodeCore, run: Run, deadlines: StopDeadlines, warning: UnsentWarning) {
    this.#node = node
    this.#run = run
    this.#deadlines = deadlines
    this.#warning = warning
  }

  /**
   * A step that runs out of time ends, and the next one begins.
   * @param readers the results of the step `call`.
   * @param awaitsRequests whether running requests of peers may finish.
   */
  async stop(readers: readonly RunningWork[], awaitsRequests: boolean): Promise<void> {
    const { host, driver } = this.#node
    const { network } = this.#run
    const deadlines = this.#deadlines
    this.#run.change('finish')
    // Loops, streams and libraries may be waiting for a node whose start has failed.
    if (network === undefined) {
      await this.#endWork(awaitsRequests)
      return this.#end()
    }

    await this.#letReadersFinish(readers)
    const announcement = host.clock.timer(() => this.#announce())
    if (deadlines.isPatient) announcement.set(driver.now() + BRIEF_MS)

    await this.#askForeignPeersDuring(this.#endWork(awaitsRequests))
    await this.#askForeignPeersDuring(this.#handOver(deadlines.brief()))
    await this.#share()
    this.#node.sender.reunion.end()
    const { late, exited } = await this.#awaitConfirmations()
    if (deadlines.allowsTime) this.#warning.handleUnconfirmed(late, exited)
    await this.#deliverLog(deadlines.forLog())
    await this.#sayGoodbyeAndClose(network.mesh)

    announcement.set(NEVER)
    this.#end()
  }

  /**
   * Only waits until the recipients have confirmed the program's messages. The node runs on.
   * @returns false if some of them may be lost.
   */
  async flush(): Promise<boolean> {
    const { late, exited } = await this.#awaitConfirmations()
    return ![...late, ...exited].some(({ messageCount }) => messageCount > 0)
  }

  // The steps.

  /** A timeout gives no warning here, because the feed reports it. */
  async #letReadersFinish(readers: readonly RunningWork[]): Promise<void> {
    const limits = this.#deadlines.forReaders()
    if (readers.length === 0 || limits.timeoutMs === 0) return
    const running = this.#follow(readers)
    await this.#waitLong(() => running().length === 0, limits, running)
    this.#deadlines.restart()
  }

  /** A long stop emits its event early, because programs switch their outputs off there. */
  #announce(): void {
    const run = this.#run
    if (run.isAnnounced || run.network === undefined) return
    if (!run.isCleaningUp) this.#endWaitsForPeers()
    run.change('announce')
    this.#node.events.emitStop()
    withdraw(this.#node)
  }

  #endWaitsForPeers(): void {
    this.#node.waiters.reject(STOPPED, { onlyForPeers: true })
  }

  /**
   * A step that has to wait may use up all the time for sending. So peers that are not Lyre nodes
   * get their confirming PING now, and can answer it before #awaitConfirmations() runs.
   * @param step undefined if it has nothing to wait for.
   */
  #askForeignPeersDuring(step: Promise<unknown> | undefined): Promise<unknown> | undefined {
    if (step === undefined) return undefined
    this.#node.harmony.lastDeliveries.askForeignPeers()
    this.#node.driver.run()
    return step
  }

  /**
   * Ends the loops and calls of the program, and lets all libraries send what they have queued.
   * @returns a promise that never rejects; undefined if there is neither a loop nor a library.
   */
  #endWork(awaitsRequests: boolean): Promise<void> | undefined {
    const run = this.#run
    const urges = { hurry: new AbortController(), graceEnd: new AbortController() }
    const rounds = [...run.tasksOf('rounds')].flatMap((task) => task() ?? [])
    const requests = [...run.tasksOf('requests')]
      .flatMap((task) => task(urges.hurry.signal, urges.graceEnd.signal) ?? [])
      .map((ended) => ({ name: 'a running call', ended }))
    const work = [...rounds, ...requests, ...run.tasksOf('flush'), ...run.tasksOf('stores')]
    if (work.length === 0 && !run.isCleaningUp) return undefined
    return this.#runHooks(rounds, awaitsRequests ? requests : [], urges)
  }

  async #runHooks(
    rounds: readonly RunningWork[],
    requests: readonly RunningWork[],
    { hurry, graceEnd }: Readonly<Record<'hurry' | 'graceEnd', AbortController>>,
  ): Promise<void> {
    const deadlines = this.#deadlines
    const runningRounds = this.#follow(rounds)
    const runningRequests = this.#follow(requests)
    const running = (): string[] => [...runningRounds(), ...runningRequests()]
    const haveEnded = (): boolean => running().length === 0
    const timeout = new AbortController()
    const calls: RunningWork[] = []
    const callHooks = (step: 'flush' | 'stores'): void => {
      const { timeoutMs } = deadlines.brief()
      const context = { signal: timeout.signal, timeoutMs, isSignalled: this.#run.isSignalled }
      for (const task of this.#run.tasksOf(step))
        calls.push({ name: step, ended: this.#callHook(task, context) })
    }

    // A handler may still use a library, but it may also wait for one to close.
    if (!haveEnded()) await this.#waitUntil(haveEnded, deadlines.brief(GRACE_SHARE))
    graceEnd.abort(STOPPED)
    const handlersEnd = haveEnded() ? undefined : this.#letHandlersReturn(running, hurry)
    if (this.#run.isCleaningUp) await this.#letProgramCleanUp(handlersEnd, () => callHooks('flush'))
    callHooks('flush')
    if (handlersEnd !== undefined) await handlersEnd
    const jobs = [...this.#run.tasksOf('unrepeatable')].flatMap((task) => task() ?? [])
    if (jobs.length > 0) await this.#letJobsFinish(jobs)
    const sharing = this.#share()
    if (sharing !== undefined) await sharing
    callHooks('stores')

    const runningHooks = this.#follow(calls)
    const haveHooksEnded = (): boolean => runningHooks().length === 0
    const reason = await this.#waitUntil(haveHooksEnded, deadlines.brief())
    const [lateRound] = runningRounds()
    if (deadlines.allowsTime) {
      if (lateRound !== undefined) this.#warn(describeLate(lateRound))
      else if (!haveHooksEnded()) this.#warn(LATE)
    }
    if (!haveHooksEnded()) timeout.abort(reason)
  }

  /**
   * The program's own handler of a signal may use the node and its libraries, but the event `stop`
   * does not wait for it.
   * @param callHooks is called if the process exits meanwhile, as many handlers make it do.
   */
  async #letProgramCleanUp(
    handlersEnd: Promise<void> | undefined,
    callHooks: () => void,
  ): Promise<void> {
    const run = this.#run
    const deadlines = this.#deadlines
    const leaveExit = run.onStop('exit', () => {
      leaveExit()
      callHooks()
    })
    void Promise.resolve(handlersEnd).then(() => run.isCleaningUp && this.#announce())
    await this.#waitUntil(() => !run.isCleaningUp, { signal: deadlines.signal, timeoutMs: NEVER })
    leaveExit()
    if (run.isAnnounced) this.#endWaitsForPeers()
    deadlines.restart()
  }

  /**
   * Waits until each kept value, entry, edit and log record has reached one peer that needs it.
   * @returns undefined if there is nothing to wait for.
   */
  #share(): Promise<void> | undefined {
    const deadlines = this.#deadlines
    const { network } = this.#run
    if (network === undefined || !(deadlines.isPatient || deadlines.isProlonged)) return undefined

    // If the program has named a `lingerMs`, the stores need a part of it to close.
    const limits = deadlines.isPatient
      ? deadlines.forRecipients()
      : deadlines.brief(1 - GRACE_SHARE)
    const { reunion } = this.#node.sender
    if (reunion.peers !== undefined) {
      return this.#waitLong(
        () => reunion.peers === undefined,
        limits,
        () => reunion.awaited(),
      ).then(() => {
        reunion.end()
        if (deadlines.isPatient) deadlines.restart()
        return this.#share()
      })
    }

    const sharings = [...this.#run.tasksOf('share')].flatMap((task) => task())
    const awaited = (): string[] => {
      const names = sharings.flatMap((sharing) => sharing.awaited())
      this.#node.driver.run()
      return [...new Set(names)]
    }
    if (awaited().length === 0) return undefined

    return this.#waitLong(() => awaited().length === 0, limits, awaited).then(() => {
      this.#report(sharings.flatMap((sharing) => sharing.lost?.() ?? []))
      if (deadlines.isPatient) deadlines.restart()
    })
  }

  /** @param running gives the names of the rounds and requests that have not ended. */
  async #letHandlersReturn(running: () => string[], hurry: AbortController): Promise<void> {
    const deadlines = this.#deadlines
    const haveEnded = (): boolean => running().length === 0
    const isPatient = deadlines.forHandlers().timeoutMs > 0
    // If the program has named a `lingerMs`, the stores need a part of it to close.
    await this.#waitUntil(haveEnded, deadlines.brief(isPatient ? 1 : 1 - GRACE_SHARE))
    if (!isPatient) return

    if (!haveEnded()) {
      hurry.abort()
      await this.#waitLong(haveEnded, deadlines.forHandlers(), running)
    }
    deadlines.restart()
  }

  /** A timeout gives no warning here, because the worker names its jobs. */
  async #letJobsFinish(jobs: readonly RunningWork[]): Promise<void> {
    const limits = this.#deadlines.forUnrepeatable()
    if (limits.timeoutMs === 0) return
    const running = this.#follow(jobs)
    await this.#waitLong(() => running().length === 0, limits, running)
    this.#deadlines.restart()
  }

  async #callHook(task: StopTask<'flush'>, context: Parameters<StopHook>[0]): Promise<void> {
    try {
      await task(context, this.#report)
    } catch (error) {
      if (context.signal.aborted) return
      const why = error instanceof Error ? `: ${withoutOwnSecrets(error.message)}` : ''
      this.#warn(`a hook of beforeStop() failed${why}`)
    }
  }

  #warn(text: string): void {
    this.#node.driver.warn(createWarning('stop-hook-failed', text))
  }

  /**
   * Passes the last values, calls and log lines of the program on.
   * @returns undefined if there is nothing to wait for.
   */
  #handOver(limits: DeliveryLimits): Promise<unknown> | undefined {
    if (limits.timeoutMs === 0 || limits.signal?.aborted) return undefined
    const tasks = [...this.#run.tasksOf('deliver')]
    const waits = tasks.flatMap((task) => task(limits, this.#report) ?? [])
    return waits.length === 0 ? undefined : Promise.all(waits)
  }

  /**
   * A peer closes its connections soon after our goodbye, which would cut off what is still on its
   * way. So peers confirm it first (harmony.md 6.6 to 6.8).
   */
  async #awaitConfirmations(): Promise<Record<'late' | 'exited', Owed[]>> {
    const deadlines = this.#deadlines
    const { lastDeliveries } = this.#node.harmony
    lastDeliveries.sendWaitingShouts()
    const watch = lastDeliveries.requestConfirmations({
      isEverythingAwaited: deadlines.isProlonged,
    })
    const isConfirmed = (): boolean => watch.awaited().length === 0
    const recipients = (): string[] =>
      watch.awaited().flatMap(({ name, isRecipient }) => (isRecipient ? name : []))
    const isNeeded = !isConfirmed()
    this.#node.driver.run()
    if (!isNeeded) return { late: [], exited: [] }

    await this.#waitUntil(isConfirmed, deadlines.brief())
    // A signal often ends several programs together, so those that exit right away do not count.
    const expectedCount = this.#run.isSignalled ? watch.exited.length : 0
    await this.#waitLong(() => recipients().length === 0, deadlines.forRecipients(), recipients)
    return { late: watch.awaited(), exited: watch.exited.slice(expectedCount) }
  }

  async #deliverLog(limits: DeliveryLimits): Promise<void> {
    const isDelivered = this.#node.parts.log.finish()
    if (isDelivered === undefined || limits.signal?.aborted) return
    await this.#waitUntil(isDelivered, limits)
  }

  async #sayGoodbyeAndClose(mesh: MeshApi): Promise<void> {
    const { hooks, harmony, parts, driver } = this.#node
    const deadlines = this.#deadlines

    countWaitingMessages(this.#node)
    this.#run.change('leave')
    hooks?.handleAction({ type: 'stop' })
    driver.closeTimer()
    const goodbyes = parts.list.map((part) => part.leave?.())
    harmony.stop()
    driver.run()

    const unlisten = onAbort(deadlines.signal, () => {
      mesh.abort()
      parts.log.abort()
    })
    await Promise.all([...goodbyes, mesh.stop(deadlines.goodbyeMs())])

    harmony.finish()
    driver.run()
    await parts.stop(deadlines.closingMs())
    unlisten()
  }

  #end(): void {
    const { lifecycle, waiters, driver, events } = this.#node
    const run = this.#run
    run.network = undefined
    driver.attach(undefined)
    waiters.reject(STOPPED)
    for (const task of run.tasksOf('end')) task()

    const { isAnnounced } = run
    lifecycle.end()
    events.dispatchEnd()
    if (!isAnnounced) events.emitStop()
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
    this.#run.awaited = awaited
    await this.#waitUntil(() => isDone() || this.#run.isOverdue, limits)
    this.#run.awaited = undefined
  }

  /** @returns a function that gives the names of the work that has not ended. */
  #follow(work: readonly RunningWork[]): () => string[] {
    const running = new Set(work)
    for (const one of work) {
      const end = (): void => {
        running.delete(one)
        this.#node.waiters.settle()
      }
      one.ended.then(end, end)
    }
    return () => [...new Set([...running].map(({ name }) => name))]
  }
}

const STOPPED = 'the node stopped during this wait'
const LATE =
  'the node stops before a library has sent all that it has queued: give stop() a longer lingerMs'

function describeLate(work: string): string {
  return `the node stops before ${work} has ended: end it when its signal is aborted`
}
