// The host of a queue: runs its machine, saves what that changes, and answers workers.
// Spec: jobs.md.

import { toHex } from '../../../protocol/base/bytes.ts'
import { SetMap } from '../../../protocol/base/set-map.ts'
import { type ExchangeAnswer, readRequest } from '../../../protocol/jobs/exchange.ts'
import type { Job } from '../../../protocol/jobs/job-table.ts'
import { DEFAULT_SETTINGS, type QueueSettings } from '../../../protocol/jobs/jobs.ts'
import {
  encodeJob,
  type JobItem,
  type QueueHead,
  QueueReplay,
} from '../../../protocol/jobs/journal-format.ts'
import { QueueMachine } from '../../../protocol/jobs/queue-machine.ts'
import { isConnected, onAbort, type ResettableTimer, type Scope } from '../kit.ts'
import type { Caller, Endpoint } from './directory.ts'
import { JobError } from './errors.ts'
import { HostProblems } from './host-problems.ts'
import { Journal } from './journal.ts'
import { ResultArchive } from './result-archive.ts'
import { ResultFiles } from './result-files.ts'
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
  // open() sets these five.
  machine!: QueueMachine<Reply>
  archive!: ResultArchive
  problems!: HostProblems
  #id!: string
  #settings!: QueueSettings
  readonly #scope: Scope
  readonly #clock: RunningClock
  readonly #timer: ResettableTimer
  /** The calls of clients that wait for a change, by the ids of their jobs. */
  readonly #watchers = new SetMap<string, () => void>()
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
    const files = new ResultFiles(scope.lyre, this.name)
    await files.open()
    await this.#load(given)
    if (scope.isClosed) return

    const { name, machine, journal } = this
    const settings = this.#settings
    const onChange = (): void => this.handleChange()
    this.archive = new ResultArchive(scope, { name, settings, machine, journal, files, onChange })
    this.problems = new HostProblems(scope, { name, settings, machine, archive: this.archive })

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

  /** It is not a part of open(), whose closures would keep the saved jobs with all their data. */
  async #load(given: Partial<QueueSettings>): Promise<void> {
    const replay = new QueueReplay()
    const isDamaged = await this.journal.read<JobItem>((record) => replay.apply(record))
    const head = replay.head ?? { id: this.#randomId(), now: 0, settings: DEFAULT_SETTINGS }

    const { id, now, usualMs } = head
    const settings = { ...head.settings, ...given }
    this.#id = id
    this.#settings = settings
    this.#clock.resume(now)
    const setup = { id, run: this.#randomId(), settings, jobs: replay.jobs(), isDamaged, usualMs }
    this.machine = new QueueMachine(setup, now)
  }

  #randomId(): string {
    return toHex(this.#scope.lyre.randomBytes(ID_BYTES))
  }

  async #exchange({ peer, signal }: Caller, given: unknown): Promise<ExchangeAnswer> {
    const request = readRequest(given)
    let unlisten = (): void => {}
    try {
      return await new Promise<ExchangeAnswer>((reply, reject) => {
        unlisten = onAbort(signal, () => {
          this.machine.handleHangUp(reply)
          reject(signal?.reason)
        })
        this.machine.handleExchange(reply, request, peer, this.now())
        this.handleChange()
      })
    } finally {
      unlisten()
    }
  }

  #wake(session: string): void {
    this.machine.handleWake(session, this.now())
    this.#drain()
  }

  #run(): void {
    this.#isRunDue = false
    const now = this.now()
    const { lyre } = this.#scope
    this.machine.handleConnections((uuid) => uuid === lyre.uuid || isConnected(lyre, uuid), now)
    this.machine.handleTimeout(now)
    this.#drain()
    this.archive.review()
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
        this.problems.handleChange(effect.job)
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
    const { usualMs } = this.machine
    this.#savedAt = this.now()
    return { id: this.#id, now: this.#savedAt, settings: this.#settings, usualMs }
  }
}
