// Stops a run. Shutdown lists the steps in their order, and stop-deadlines.ts says how long each of
// them may take. Features, libraries and loops add tasks to the steps (run/stop-tasks.ts).

import { NEVER } from '../../../protocol/base/time.ts'
import type { DeliveryWatch, Owed } from '../../../protocol/peers/last-deliveries.ts'
import { onAbort } from '../../base/abort-signals.ts'
import { withoutOwnSecrets } from '../../base/secret-redaction.ts'
import { createWarning } from '../../base/warn.ts'
import type { Timer } from '../../host/host.ts'
import type { NodeCore } from '../node-core.ts'
import type { Run } from '../run/run.ts'
import type { ReportUnsent, RunningWork, StopTask } from '../run/stop-tasks.ts'
import { countWaitingMessages, withdraw } from './last-messages.ts'
import { BRIEF_MS, type Limit, type LimitName, type StopDeadlines } from './stop-deadlines.ts'
import type { UnsentWarning } from './unsent-warning.ts'

interface Step {
  readonly name: string
  readonly limit: LimitName
  /** It returns a promise if it keeps to its limit by itself. */
  readonly begin: (limit: Limit) => Wait | Promise<unknown> | undefined
}

interface Wait {
  readonly isDone: () => boolean
  /** The names of what a long wait is for. A signal of the operating system limits such a wait. */
  readonly awaited?: (() => string[]) | undefined
  /** @param reason why the wait has given up, if it has. */
  readonly end?: (reason: unknown) => void
}

/** Loops, streams and libraries may be waiting for a node whose start has failed. */
const OFFLINE_STEPS = ['grace', 'hooks', 'libraries', 'handlers', 'unrepeatable', 'stores']

/** The stop of one run. */
export class Shutdown {
  readonly #node: NodeCore
  readonly #run: Run
  readonly #deadlines: StopDeadlines
  readonly #warning: UnsentWarning
  readonly #report: ReportUnsent = (unsent) => this.#warning.handleStop(unsent)
  readonly #announcement: Timer
  readonly #hurry = new AbortController()
  readonly #hurryTimer: Timer
  readonly #hookTimeout = new AbortController()
  readonly #hookCalls: RunningWork[] = []
  readonly #ended = new Set<RunningWork>()
  #rounds: RunningWork[] = []
  /** The rounds, and the requests that may finish. */
  #handlers: RunningWork[] = []
  #confirmations: DeliveryWatch | undefined
  #unconfirmed: [late: Owed[], exited: Owed[]] = [[], []]

  constructor(node: NodeCore, run: Run, deadlines: StopDeadlines, warning: UnsentWarning) {
    this.#node = node
    this.#run = run
    this.#deadlines = deadlines
    this.#warning = warning
    this.#announcement = node.host.clock.timer(() => this.#announce())
    this.#hurryTimer = node.host.clock.timer(() => this.#hurry.abort())
  }

  /**
   * @param readers the results of the step `call`.
   * @param awaitsRequests whether running requests of peers may finish.
   */
  async stop(readers: readonly RunningWork[], awaitsRequests: boolean): Promise<void> {
    const steps: Step[] = [
      // Readers and jobs finish what they have taken while everything still works.
      { name: 'readers', limit: 'readers', begin: () => this.#follow(readers) },
      { name: 'jobs', limit: 'jobs', begin: () => this.#letFinish('jobs') },
      { name: 'grace', limit: 'grace', begin: () => this.#endWork(awaitsRequests) },
      { name: 'hooks', limit: 'brief', begin: (limit) => this.#callHooks('hooks', limit) },
      { name: 'cleanup', limit: 'cleanup', begin: () => this.#letProgramCleanUp() },
      // A handler may still use a library, but it may also wait for one to close.
      { name: 'libraries', limit: 'brief', begin: (limit) => this.#callHooks('flush', limit) },
      { name: 'handlers', limit: 'handlers', begin: () => this.#letHandlersReturn() },
      { name: 'unrepeatable', limit: 'unrepeatable', begin: () => this.#letFinish('unrepeatable') },
      // Peers get the entries of a store only while it is open.
      { name: 'reunion', limit: 'holders', begin: () => this.#awaitReunion() },
      { name: 'share', limit: 'holders', begin: () => this.#share() },
      { name: 'stores', limit: 'brief', begin: (limit) => this.#closeStores(limit) },
      // Hooks may have produced more, and a young node meets its peers only now.
      { name: 'deliver', limit: 'brief', begin: (limit) => this.#handOver(limit) },
      { name: 'last reunion', limit: 'holders', begin: () => this.#awaitReunion() },
      { name: 'last share', limit: 'holders', begin: () => this.#share() },
      { name: 'held messages', limit: 'brief', begin: () => void this.#node.sender.reunion.end() },
      // A peer closes its connections soon after our goodbye, which would cut off what is still on
      // its way. So peers confirm it first (harmony.md 6.6 to 6.8).
      ...this.#confirmationSteps(),
      // The log comes last, so that it has the warnings of all other steps.
      { name: 'losses', limit: 'brief', begin: () => this.#warnOfLosses() },
      { name: 'log', limit: 'log', begin: () => this.#deliverLog() },
      { name: 'goodbye', limit: 'goodbye', begin: (limit) => this.#sayGoodbyeAndClose(limit) },
    ]

    const hasNetwork = this.#run.network !== undefined
    this.#run.change('finish')
    await this.#take(steps.filter(({ name }) => hasNetwork || OFFLINE_STEPS.includes(name)))
    this.#end()
  }

  /**
   * Only waits until the recipients have confirmed the program's messages. The node runs on.
   * @returns false if some of them may be lost.
   */
  async flush(): Promise<boolean> {
    await this.#take(this.#confirmationSteps())
    return !this.#unconfirmed.flat().some(({ messageCount }) => messageCount > 0)
  }

  /** The process exits after a signal, so the steps that the program relies on begin at once. */
  handleExit(): void {
    const limit = this.#deadlines.limits.brief()
    this.#callHooks('hooks', limit)
    if (!this.#run.isAnnounced) this.#node.events.emitStop()
    this.#callHooks('flush', limit)
  }

  #confirmationSteps(): Step[] {
    return [
      { name: 'peers', limit: 'brief', begin: () => this.#askPeers() },
      { name: 'recipients', limit: 'recipients', begin: () => this.#awaitRecipients() },
    ]
  }

  /** A step that runs out of time ends, and the next one begins. */
  async #take(steps: readonly Step[]): Promise<void> {
    for (const step of steps) {
      const limit = this.#deadlines.limits[step.limit]()
      const wait = step.begin(limit)
      if (wait instanceof Promise) {
        this.#askForeignPeers()
        await wait
      } else if (wait) {
        const isOver = wait.isDone() || (wait.awaited !== undefined && limit.timeoutMs === 0)
        const reason = isOver ? undefined : await this.#waitFor(wait, limit)
        wait.end?.(reason)
      }
    }
  }

  /** @returns why it has given up, if it has. */
  async #waitFor({ isDone, awaited }: Wait, limit: Limit): Promise<unknown> {
    const run = this.#run
    const poll = (): true | undefined => isDone() || (awaited && run.isOverdue) || undefined
    this.#askForeignPeers()
    run.awaited = awaited
    try {
      await this.#node.waiters.wait(limit, { poll, late: () => LATE })
      return undefined
    } catch (reason) {
      // The stop goes on in any case. wait() throws at once if the signal is aborted already.
      return reason
    } finally {
      run.awaited = undefined
      if (limit.isExtra) this.#deadlines.restart()
    }
  }

  /**
   * A step that waits may use up all the time for sending. So peers that are not Lyre nodes get
   * their confirming PING now, and can answer it meanwhile.
   */
  #askForeignPeers(): void {
    if (!this.#run.isOnline) return
    this.#node.harmony.lastDeliveries.askForeignPeers()
    this.#node.driver.run()
  }

  // The steps.

  /** Ends the loops of the program, and refuses further requests. */
  #endWork(awaitsRequests: boolean): Wait {
    if (this.#deadlines.isPatient) {
      const now = this.#node.driver.now()
      this.#announcement.set(now + BRIEF_MS)
      this.#hurryTimer.set(now + this.#deadlines.limits.brief().timeoutMs)
    }

    this.#rounds = [...this.#run.tasksOf('rounds')].flatMap((task) => task() ?? [])
    const requests = [...this.#run.tasksOf('requests')].flatMap(
      (task) => task(this.#hurry.signal) ?? [],
    )
    this.#handlers = [...this.#rounds, ...(awaitsRequests ? requests : [])]
    return { isDone: this.#follow(this.#handlers).isDone }
  }

  /**
   * The program's own handler of a signal may use the node and its libraries, but the event `stop`
   * waits only for the hooks and for running rounds and calls.
   */
  #letProgramCleanUp(): Wait | undefined {
    const run = this.#run
    if (!run.isCleaningUp) return undefined
    const ends = [...this.#handlers, ...this.#hookCalls].map(({ ended }) => ended)
    void Promise.allSettled(ends).then(() => run.isCleaningUp && this.#announce())
    const end = (): void => {
      if (run.isAnnounced) this.#endWaitsForPeers()
    }
    return { isDone: () => !run.isCleaningUp, awaited: () => this.#running(this.#handlers), end }
  }

  #letHandlersReturn(): Wait {
    const { isDone, awaited } = this.#follow(this.#handlers)
    const end = (): void => this.#hurryTimer.set(NEVER)
    return { isDone, awaited: this.#deadlines.isPatient ? awaited : undefined, end }
  }

  /** A timeout gives no warning here, because the worker aborts or names its jobs. */
  #letFinish(step: 'jobs' | 'unrepeatable'): Wait {
    return this.#follow([...this.#run.tasksOf(step)].flatMap((task) => task() ?? []))
  }

  /** After a block of the program, its messages wait until the node has met its peers again. */
  #awaitReunion(): Wait | undefined {
    if (!this.#deadlines.awaitsHolders) return undefined
    const { reunion } = this.#node.sender
    const isDone = (): boolean => reunion.peers === undefined
    const awaited = (): string[] => reunion.awaited().map(({ name }) => name)
    return { isDone, awaited, end: () => reunion.end() }
  }

  /** Waits until each kept value, entry, edit and log record has reached the peers that need it. */
  #share(): Wait | undefined {
    if (!this.#deadlines.awaitsHolders) return undefined
    const sharings = [...this.#run.tasksOf('share')].flatMap((task) => task())
    const awaited = (): string[] => {
      const names = sharings.flatMap((sharing) => sharing.awaited())
      this.#node.driver.run()
      return [...new Set(names)]
    }
    if (awaited().length === 0) return undefined

    const end = (): void => this.#report(sharings.flatMap((sharing) => sharing.lost?.() ?? []))
    return { isDone: () => awaited().length === 0, awaited, end }
  }

  /** It also waits for the hooks and libraries of the earlier steps. */
  #closeStores(limit: Limit): Wait {
    this.#callHooks('stores', limit)
    const { isDone } = this.#follow(this.#hookCalls)
    const end = (reason: unknown): void => {
      const [lateRound] = this.#running(this.#rounds)
      if (this.#deadlines.allowsTime) {
        if (lateRound !== undefined) this.#warn(describeLate(lateRound))
        else if (!isDone())
          this.#warn(this.#running(this.#hookCalls).includes('hooks') ? LATE_HOOK : LATE)
      }
      if (!isDone()) this.#hookTimeout.abort(reason)
    }
    return { isDone, end }
  }

  /** Passes the last values, calls and log lines of the program on. */
  #handOver(limit: Limit): Promise<unknown> | undefined {
    if (limit.timeoutMs === 0 || limit.signal?.aborted) return undefined
    const tasks = [...this.#run.tasksOf('deliver')]
    const waits = tasks.flatMap((task) => task(limit, this.#report) ?? [])
    return waits.length === 0 ? undefined : Promise.all(waits)
  }

  #askPeers(): Wait {
    const { lastDeliveries } = this.#node.harmony
    lastDeliveries.sendWaitingShouts()
    const watch = lastDeliveries.requestConfirmations({
      isEverythingAwaited: this.#deadlines.isProlonged,
    })
    const isDone = (): boolean => watch.awaited().length === 0
    if (!isDone()) this.#confirmations = watch
    this.#node.driver.run()
    return { isDone }
  }

  #awaitRecipients(): Wait | undefined {
    const watch = this.#confirmations
    if (watch === undefined) return undefined
    const awaited = (): string[] =>
      watch.awaited().flatMap(({ name, isRecipient }) => (isRecipient ? name : []))

    // A signal often ends several programs together, so those that exit right away do not count.
    const expectedCount = this.#run.isSignalled ? watch.exited.length : 0
    const end = (): void => {
      this.#unconfirmed = [watch.awaited(), watch.exited.slice(expectedCount)]
    }
    return { isDone: () => awaited().length === 0, awaited, end }
  }

  #warnOfLosses(): undefined {
    if (this.#deadlines.allowsTime) this.#warning.handleUnconfirmed(...this.#unconfirmed)
  }

  #deliverLog(): Wait | undefined {
    const isDone = this.#node.parts.log.finish()
    return isDone && { isDone }
  }

  async #sayGoodbyeAndClose({ signal, timeoutMs }: Limit): Promise<void> {
    const { hooks, harmony, parts, driver } = this.#node
    const mesh = this.#run.network?.mesh

    countWaitingMessages(this.#node)
    this.#run.change('leave')
    hooks?.handleAction({ type: 'stop' })
    driver.closeTimer()
    const goodbyes = parts.list.map((part) => part.leave?.())
    harmony.stop()
    driver.run()

    const unlisten = onAbort(signal, () => {
      mesh?.abort()
      parts.log.abort()
    })
    await Promise.all([...goodbyes, mesh?.stop(timeoutMs)])

    harmony.finish()
    driver.run()
    await parts.stop(this.#deadlines.closingMs())
    unlisten()
  }

  #end(): void {
    const { lifecycle, waiters, driver, events } = this.#node
    const run = this.#run
    this.#announcement.set(NEVER)
    run.network = undefined
    driver.attach(undefined)
    waiters.reject(STOPPED)
    for (const task of run.tasksOf('end')) task()

    const { isAnnounced } = run
    lifecycle.end()
    events.dispatchEnd()
    if (!isAnnounced) events.emitStop()
  }

  // What the steps share.

  /** A long stop emits its event early, because programs switch their outputs off there. */
  #announce(): void {
    const run = this.#run
    if (run.isAnnounced) return
    if (!run.isCleaningUp) this.#endWaitsForPeers()
    run.change('announce')
    this.#node.events.emitStop()
    withdraw(this.#node)
  }

  #endWaitsForPeers(): void {
    this.#node.waiters.reject(STOPPED, { onlyForPeers: true })
  }

  #callHooks(step: 'hooks' | 'flush' | 'stores', { timeoutMs }: Limit): undefined {
    for (const task of this.#run.takeTasks(step))
      this.#hookCalls.push({ name: step, ended: this.#callHook(task, timeoutMs) })
  }

  async #callHook(task: StopTask<'flush'>, timeoutMs: number): Promise<void> {
    const { signal } = this.#hookTimeout
    try {
      await task({ signal, timeoutMs, isSignalled: this.#run.isSignalled }, this.#report)
    } catch (error) {
      if (signal.aborted) return
      const why = error instanceof Error ? `: ${withoutOwnSecrets(error.message)}` : ''
      this.#warn(`a hook of beforeStop() failed${why}`)
    }
  }

  #warn(text: string): void {
    this.#node.driver.warn(createWarning('stop-hook-failed', text))
  }

  #follow(work: readonly RunningWork[]): Wait {
    for (const one of work) {
      const end = (): void => {
        this.#ended.add(one)
        this.#node.waiters.settle()
      }
      one.ended.then(end, end)
    }
    const awaited = (): string[] => this.#running(work)
    return { isDone: () => awaited().length === 0, awaited }
  }

  /** The names of the work that has not ended. */
  #running(work: readonly RunningWork[]): string[] {
    return [...new Set(work.filter((one) => !this.#ended.has(one)).map(({ name }) => name))]
  }
}

const STOPPED = 'the node stopped during this wait'
const LATE =
  'the node stops before a library has sent all that it has queued: give stop() a longer lingerMs'
const LATE_HOOK =
  'the node stops before a hook of beforeStop() has ended: shorten the hook, or give stop() a longer lingerMs. To do that after a signal, call stop() in your own handler'

function describeLate(work: string): string {
  return `the node stops before ${work} has ended: end it when its signal is aborted`
}
