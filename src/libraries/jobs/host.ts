// The host of a queue: runs its machine, saves what that changes, and answers workers.
// Spec: jobs.md.

import { toHex } from '../../../protocol/base/bytes.ts'
import { SetMap } from '../../../protocol/base/set-map.ts'
import { type ExchangeAnswer, readRequest } from '../../../protocol/jobs/exchange.ts'
import type { Job } from '../../../protocol/jobs/job-table.ts'
import {
  DEFAULT_SETTINGS,
  type QueueSettings,
  type StoredJob,
} from '../../../protocol/jobs/jobs.ts'
import { encodeJob, type QueueHead, replayJob } from '../../../protocol/jobs/journal-format.ts'
import { QueueMachine } from '../../../protocol/jobs/queue-machine.ts'
import { onAbort, type ResettableTimer, type Scope } from '../kit.ts'
import type { Caller, Endpoint } from './directory.ts'
import { JobError } from './errors.ts'
import { HostProblems } from './host-problems.ts'
import { Journal } from './journal.ts'
import { RunningClock, TICK_MS } from './running-clock.ts'

const ID_BYTES = 6
/**
 * How often an idle host saves its running time. A power cut makes results stay this much longer.
 */
const CLOCK_SAVE_MS = 600_000

/** Takes the answer to a worker's call. */
type Reply = (answer: Promise<ExchangeAnswer>) => void

export class Host {
  readonly name: string
  readonly journal: Journal<QueueHead, Job>
  // open() sets these four.
  machine!: QueueMachine<Reply>
  problems!: HostProblems
  #id!: string
  #settings!: QueueSettings
  readonly #scope: Scope
  readonly #clock: RunningClock
  readonly #timer: ResettableTimer
  /** The calls of clients that wait for a change, by the ids of their jobs. */
  readonly #watchers = new SetMap<string, () => void>()
  /** The sessions whose requests are open, by the uuids of their nodes. */
  readonly #asking = new SetMap<string, string>()
  /** Aborted when calls have to end, because the host or its node stops. */
  #waits = new AbortController()
  #isRunDue = false
  #savedAt = 0

  constructor(scope: Scope, name: string) {
    this.name = name
    this.#scope = scope
    this.#clock = new RunningClock(scope.lyre.clock)
    this.#timer = scope.timer(() => this.#run())
    this.journal = new Journal<QueueHead, Job>(scope, name, 'queue', {
      head: () => this.#head(),
      all: () => this.machine.jobs.all(),
      bytes: () => this.machine.jobs.bytes,
      encode: encodeJob,
    })
  }

  /** @param given the settings that replace the stored ones. */
  async open(given: Partial<QueueSettings>): Promise<void> {
    const scope = this.#scope
    const randomId = (): string => toHex(scope.lyre.randomBytes(ID_BYTES))
    const saved = new Map<string, StoredJob>()
    let head: QueueHead = { id: randomId(), now: 0, settings: DEFAULT_SETTINGS }
    const isDamaged = await this.journal.read<StoredJob>((record) => {
      head = record.head
      for (const item of record.items) replayJob(saved, item)
    })
    if (scope.isClosed) return

    const settings = { ...head.settings, ...given }
    const jobs = [...saved.values()].sort((one, other) => one.order - other.order)
    this.#id = head.id
    this.#settings = settings
    this.#clock.resume(head.now)
    const setup = { id: head.id, run: randomId(), settings, jobs, isDamaged }
    this.machine = new QueueMachine(setup, head.now)
    this.problems = new HostProblems(scope, this.name, this.machine, settings)

    // A worker that may have lost power has to ask again before it gets a job.
    scope.on(scope.lyre, 'evasive', ({ peer }) => {
      for (const session of this.#asking.get(peer.uuid)) this.#wake(session)
    })
    // The node's stop waits for running calls, while its own worker still needs this host.
    scope.onStop('requests', () => void this.#endWaits())
    scope.own(() => {
      this.#endWaits()
      this.journal.save()
    })
    this.journal.save()
    this.#run()
    // A host whose disk fails has raised a problem, and still serves the results that it has.
    await this.journal.saved().catch(() => {})
  }

  now(): number {
    return this.#clock.now()
  }

  /** @throws JobError if the host has closed while a call was waiting. */
  checkOpen(): void {
    if (this.#scope.isClosed) throw new JobError('closed', `the host of ${this.name} has closed`)
  }

  /** Call it after each input to the machine. */
  handleChange(): void {
    if (!this.#isRunDue) this.#scope.defer(() => this.#run())
    this.#isRunDue = true
    this.#drain()
  }

  /**
   * Resolves when one of the jobs changes, after `ms`, or when the host stops.
   * @returns whether a job has changed.
   */
  nextChange(ids: readonly string[], ms: number): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (hasChanged: boolean): void => {
        for (const id of ids) this.#watchers.delete(id, handleChange)
        for (const undo of undos) undo()
        resolve(hasChanged)
      }
      const handleChange = (): void => end(true)
      const giveUp = (): void => end(false)
      const undos = [
        this.#scope.lyre.clock.schedule(ms, giveUp),
        onAbort(this.#waits.signal, giveUp),
      ]
      for (const id of ids) this.#watchers.add(id, handleChange)
    })
  }

  /** The service that workers call. */
  workerEndpoint(): Endpoint {
    return {
      exchange: (caller, request) => this.#exchange(caller, request),
      wake: async (_, session) => this.#wake(session as string),
    }
  }

  async #exchange({ peer, signal }: Caller, given: unknown): Promise<ExchangeAnswer> {
    const request = readRequest(given)
    let unlisten = (): void => {}
    this.#asking.add(peer.uuid, request.session)
    try {
      return await new Promise<ExchangeAnswer>((reply, reject) => {
        unlisten = onAbort(signal, () => {
          this.machine.handleHangUp(reply)
          reject(signal?.reason)
        })
        this.machine.handleExchange(reply, request, peer.name, this.now())
        this.handleChange()
      })
    } finally {
      unlisten()
      this.#asking.delete(peer.uuid, request.session)
    }
  }

  #wake(session: string): void {
    this.machine.handleWake(session, this.now())
    this.#drain()
  }

  #run(): void {
    this.#isRunDue = false
    const now = this.now()
    this.machine.handleTimeout(now)
    this.#drain()
    this.problems.review()
    if (now >= this.#savedAt + CLOCK_SAVE_MS && this.machine.jobs.bytes > 0) this.journal.save()
    this.#timer.within(Math.min(this.machine.pollTimeout() - now, TICK_MS))
  }

  #drain(): void {
    const { machine, journal } = this
    for (let effect = machine.pollEffect(); effect; effect = machine.pollEffect()) {
      if (effect.type === 'answer') {
        const { call, answer } = effect
        call(journal.saved().then(() => answer))
        continue
      }
      if (effect.type === 'save') {
        journal.add(effect.job, effect.isNew)
        journal.save()
      }
      for (const notify of this.#watchers.get(effect.job.id)) notify()
    }
  }

  #endWaits(): void {
    this.machine.wakeAll(this.now())
    this.#drain()
    this.#waits.abort()
    this.#waits = new AbortController()
  }

  #head(): QueueHead {
    this.#savedAt = this.now()
    return { id: this.#id, now: this.#savedAt, settings: this.#settings }
  }
}
