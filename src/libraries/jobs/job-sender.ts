// Sends the jobs that a node adds to a queue, in their order and only some at a time. A call takes
// several kilobytes, while a job that waits here takes little more than its data.
// Spec: jobs.md 8.

import { Heap, type Heaped } from '../../../protocol/base/heap.ts'
import { Queue } from '../../../protocol/base/queue.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { decodePayload } from '../../../protocol/jobs/payload.ts'
import {
  type Lyre,
  onAbort,
  pluralize,
  type ResettableTimer,
  type RunningWork,
  Scope,
} from '../kit.ts'
import { type CallLimits, directoryOf, TRANSFER_MS } from './directory.ts'
import { stoppedBefore } from './errors.ts'
import { atAnyHost, type CallHost, type HostCaller } from './host-caller.ts'

/** Enough for many jobs to share each sync of the host. */
const CALLS_MAX = 512
/** A slow link carries this in seconds, so the node's other calls do not wait long behind it. */
const SENT_LENGTH_MAX = 2 ** 20
const UNANSWERED = 'its host has confirmed no job of this node in that time'

/** The options that the host gets with a job. */
export interface JobTarget {
  readonly id: string
  readonly to?: string
}

/** A call of add() that has not ended. */
interface Adding extends Heaped {
  readonly target: JobTarget
  readonly data: string
  readonly timeoutMs: number
  readonly resolve: (id: string) => void
  readonly reject: (error: unknown) => void
  unlisten: (() => void) | undefined
  /** When its timeout is looked at next. */
  dueAt: number
  /** Cancels its call. Undefined while the job waits for its turn. */
  controller: AbortController | undefined
  /** Whether a host may have got it. */
  isSent: boolean
}

export class JobSender {
  readonly #lyre: Lyre
  readonly #queue: string
  readonly #caller: HostCaller
  readonly #timer: ResettableTimer
  /** A call that is not in this heap has ended. */
  readonly #open = new Heap<Adding>((one, other) => one.dueAt < other.dueAt)
  /** It also has calls that have ended, until they come first. */
  readonly #line = new Queue<Adding>()
  /** The results of the calls that have had to wait in that line, by the ids of their jobs. */
  readonly #delayed = new Map<string, Promise<string>>()
  /** Controllers that are not aborted. On Node.js 20, a new one would slow each job by a fifth. */
  readonly #spare: AbortController[] = []
  /** The calls of this turn of the event loop, whose timeouts have not begun. */
  #fresh: Adding[] = []
  #callCount = 0
  #sentLength = 0
  #confirmedAt = -NEVER
  /** Why the last call has failed, unless the host has confirmed one since. */
  #failure: unknown
  /** Ends the wait of a stop for the line. */
  #handleEmpty: (() => void) | undefined

  constructor(lyre: Lyre, queue: string, caller: HostCaller) {
    this.#lyre = lyre
    this.#queue = queue
    this.#caller = caller
    const scope = Scope.overRestarts(lyre)
    this.#timer = scope.timer(() => this.#handleTimeout())
    scope.onStop('requests', (hurry) => this.#awaitLine(hurry))
    scope.onStop('exit', ({ unsent }) => {
      const count = this.#waiting().length
      const what = `${pluralize(count, 'job')} for the queue ${queue}`
      if (count > 0) unsent.push({ what, endsWithNode: false })
    })
    scope.on(lyre, 'stop', () => {
      for (const adding of this.#waiting())
        this.#fail(adding, stoppedBefore(queue, adding.target.id))
    })
  }

  /**
   * @returns the id, when the job is on the host's disk.
   * @throws JobError; the reason of the signal.
   */
  add(target: JobTarget, data: string, { timeoutMs, signal }: CallLimits): Promise<string> {
    signal?.throwIfAborted()
    const result = new Promise<string>((resolve, reject) => {
      const adding: Adding = {
        target,
        data,
        timeoutMs,
        resolve,
        reject,
        unlisten: undefined,
        dueAt: NEVER,
        controller: undefined,
        isSent: false,
        place: -1,
      }
      if (signal) adding.unlisten = onAbort(signal, () => this.#fail(adding, signal.reason))
      this.#open.push(adding)
      this.#line.push(adding)
      // No answer can be read while the program is still adding jobs, which may take seconds.
      if (this.#fresh.push(adding) === 1) this.#lyre.clock.defer(() => this.#beginTimeouts())
    })
    this.#sendNext()
    if (this.#line.length > 0) this.#delayed.set(target.id, result)
    return result
  }

  /** The end of an add() of this id that a call would overtake. */
  delayedAdd(id: string): Promise<unknown> | undefined {
    return this.#delayed.get(id)
  }

  #sendNext(): void {
    for (let adding = this.#line.first; adding; adding = this.#line.first) {
      const isFull = this.#callCount >= CALLS_MAX || this.#sentLength >= SENT_LENGTH_MAX
      if (isOpen(adding) && isFull) return
      this.#line.shift()
      if (isOpen(adding)) void this.#send(adding)
    }
    this.#handleEmpty?.()
  }

  async #send(adding: Adding): Promise<void> {
    const { target, data } = adding
    const controller = this.#spare.pop() ?? new AbortController()
    const { signal } = controller
    adding.controller = controller
    this.#callCount++
    this.#sentLength += data.length
    try {
      const limits = { timeoutMs: NEVER, callMs: TRANSFER_MS, signal }
      await this.#caller.persist(limits, target.id, (hosts) => this.#call(adding, hosts))
      if (this.#end(adding)) adding.resolve(target.id)
    } catch (error) {
      if (this.#end(adding)) adding.reject(error)
    }

    // A refusal, such as a conflict, also shows that the host works through the line.
    if (!signal.aborted) {
      this.#confirmedAt = this.#lyre.clock.now()
      this.#failure = undefined
      this.#spare.push(controller)
    }
    this.#callCount--
    this.#sentLength -= data.length
    this.#sendNext()
  }

  async #call(adding: Adding, hosts: readonly CallHost[]): Promise<void> {
    const { target, data, controller } = adding
    adding.isSent = true
    try {
      const job = decodePayload(data)
      await atAnyHost(hosts, 'duplicate', (call) => call('add', job, target))
    } catch (error) {
      if (!controller?.signal.aborted) this.#failure = error
      throw error
    }
  }

  #beginTimeouts(): void {
    const now = this.#lyre.clock.now()
    for (const adding of this.#fresh) if (isOpen(adding)) this.#postpone(adding, now)
    this.#fresh = []
    this.#timer.by(this.#open.first?.dueAt ?? NEVER)
  }

  #handleTimeout(): void {
    const now = this.#lyre.clock.now()
    const hasHost = this.#hasHost()
    for (let adding = this.#open.first; adding && adding.dueAt <= now; adding = this.#open.first) {
      const { target, timeoutMs, isSent } = adding
      if (this.#confirmedAt + timeoutMs > now) this.#postpone(adding, this.#confirmedAt)
      else {
        const failure = isSent || hasHost ? (this.#failure ?? UNANSWERED) : undefined
        this.#fail(adding, this.#caller.lateError(failure, timeoutMs, target.id))
      }
    }
    this.#timer.set(this.#open.first?.dueAt ?? NEVER)
  }

  #postpone(adding: Adding, since: number): void {
    this.#open.remove(adding)
    adding.dueAt = since + adding.timeoutMs
    this.#open.push(adding)
  }

  #fail(adding: Adding, error: unknown): void {
    if (!this.#end(adding)) return
    adding.reject(error)
    adding.controller?.abort(error)
  }

  /** @returns false if the call had ended already. */
  #end(adding: Adding): boolean {
    if (!isOpen(adding)) return false
    this.#open.remove(adding)
    this.#delayed.delete(adding.target.id)
    adding.unlisten?.()
    if (this.#open.first === undefined) this.#timer.clear()
    return true
  }

  /** The jobs that have not had their turn. */
  #waiting(): Adding[] {
    return this.#open.items.filter(({ controller }) => controller === undefined)
  }

  #hasHost(): boolean {
    return directoryOf(this.#lyre).hostsOf(this.#queue).length > 0
  }

  /** Waiting jobs get the moment that a stop gives to calls. */
  #awaitLine(hurry: AbortSignal): RunningWork | undefined {
    if (this.#line.length === 0 || !this.#hasHost()) return undefined
    const ended = new Promise<void>((resolve) => {
      this.#handleEmpty = resolve
      onAbort(hurry, resolve)
    })
    return { name: `the host of the queue ${this.#queue}`, ended }
  }
}

function isOpen({ place }: Adding): boolean {
  return place >= 0
}
