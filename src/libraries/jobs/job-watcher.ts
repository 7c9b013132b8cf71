// Waits for changes of jobs. Several waits share one call, because a node can have only so many
// open calls, and a program may wait for ten thousand results.

import { codeOf, type Lyre, onAbort, Scope, TimeoutError } from '../kit.ts'
import { INTERESTS_MAX } from './client-service.ts'
import { type CallLimits, TRANSFER_MS } from './directory.ts'
import { JobError, messageOf, stoppedBefore, unknownJob } from './errors.ts'
import type { CallHost, HostCaller } from './host-caller.ts'
import { END_MARK, type Interest, type JobNews } from './job-views.ts'

/** A call is repeated for the rest of its jobs when one has changed, so it names only a few. */
const GROUP_SIZE = 64
/** With this many open calls, new waits gather for GATHER_MS. */
const CALLS_MAX = 64
const GATHER_MS = 100
/** After this time without a call that gets through, the host is reported as unreachable. */
const SILENCE_MS = 30_000

type KnownNews = JobNews & Required<Pick<JobNews, 'status'>>

interface Wait {
  readonly interest: Interest
  /** Both do nothing after the wait has ended. */
  readonly resolve: (news: KnownNews) => void
  readonly reject: (error: unknown) => void
}

export class JobWatcher {
  readonly #lyre: Lyre
  readonly #queue: string
  readonly #caller: HostCaller
  readonly #scope: Scope
  readonly #waits = new Set<Wait>()
  /** The waits that no open call names. */
  #unasked: Wait[] = []
  #callCount = 0

  constructor(lyre: Lyre, queue: string, caller: HostCaller) {
    this.#lyre = lyre
    this.#queue = queue
    this.#caller = caller
    this.#scope = Scope.overRestarts(lyre)
    this.#scope.on(lyre, 'stop', () => {
      for (const { interest, reject } of this.#waits) reject(stoppedBefore(queue, interest[0]))
    })
  }

  /** @throws JobError; TimeoutError; the reason of the signal. */
  async next(interest: Interest, { timeoutMs, signal }: CallLimits): Promise<KnownNews> {
    signal?.throwIfAborted()
    const undos: (() => unknown)[] = []
    try {
      return await new Promise((resolve, reject) => {
        const wait = { interest, resolve, reject }
        this.#waits.add(wait)
        undos.push(() => this.#waits.delete(wait))
        undos.push(onAbort(signal, () => reject(signal?.reason)))
        const late = (): void => {
          const what = `the job ${interest[0]} of the queue ${this.#queue}`
          reject(new TimeoutError(`${what} has not ended within timeoutMs; it is not cancelled`))
        }
        if (Number.isFinite(timeoutMs)) undos.push(this.#lyre.clock.schedule(timeoutMs, late))
        this.#askSoon(wait)
      })
    } finally {
      for (const undo of undos) undo()
    }
  }

  #askSoon(wait: Wait, isPaced = this.#callCount >= CALLS_MAX): void {
    if (this.#unasked.push(wait) > 1) return
    if (isPaced) this.#lyre.clock.schedule(GATHER_MS, () => this.#askAll())
    else this.#lyre.clock.defer(() => this.#askAll())
  }

  #askAll(): void {
    const waits = this.#unasked.filter((wait) => this.#waits.has(wait))
    this.#unasked = []
    const evenSize = Math.ceil(this.#waits.size / CALLS_MAX)
    const size = Math.min(Math.max(GROUP_SIZE, evenSize), INTERESTS_MAX)
    // A full queue refuses only calls that wait for nothing but the ends of jobs (jobs.md 8).
    for (const isForEnd of [true, false]) {
      const kind = waits.filter(({ interest }) => (interest[1] === END_MARK) === isForEnd)
      while (kind.length > 0) void this.#ask(kind.splice(0, size))
    }
  }

  async #ask(waits: readonly Wait[]): Promise<void> {
    const interests = waits.map(({ interest }) => interest)
    const limits = { timeoutMs: SILENCE_MS, callMs: TRANSFER_MS, signal: undefined }
    const open = new Set(waits)
    let news: readonly JobNews[] = []
    this.#callCount++
    try {
      news = await this.#caller.persist(limits, undefined, (hosts) => newsAt(hosts, interests))
      for (const one of news) {
        const wait = waits[one.index] as Wait
        open.delete(wait)
        if (one.status === undefined) wait.reject(unknownJob(this.#queue, wait.interest[0]))
        else wait.resolve(one as KnownNews)
      }
    } catch (error) {
      if (!this.#outlasts(error, waits)) return
    } finally {
      this.#callCount--
    }
    for (const wait of open) this.#askSoon(wait, news.length === 0 || undefined)
  }

  /** @returns whether the waits go on after this error. Otherwise it rejects them. */
  #outlasts(error: unknown, waits: readonly Wait[]): boolean {
    const code = String(codeOf(error))
    if (code !== 'unserved' && code !== 'unconfirmed') {
      for (const { interest, reject } of waits)
        reject(new JobError(code, messageOf(error), interest[0]))
      return false
    }
    if (waits.some((wait) => this.#waits.has(wait))) {
      const subject = this.#queue
      const text = `this node waits for jobs, but ${messageOf(error)}`
      this.#scope.warn('queue-unreachable', text, { subject, topic: subject, severity: 'warning' })
    }
    return true
  }
}

/** Several hosts are asked without waiting, and a job is unknown only if none of them has it. */
async function newsAt(
  hosts: readonly CallHost[],
  interests: readonly Interest[],
): Promise<JobNews[]> {
  const mayWait = hosts.length === 1
  const answers = await Promise.all(hosts.map((call) => call('changes', interests, mayWait)))
  const all = (answers as JobNews[][]).flat()
  const isUnknown = ({ index }: JobNews): boolean =>
    all.filter((one) => one.index === index && one.status === undefined).length === hosts.length
  return all.filter((one) => one.status !== undefined || mayWait || isUnknown(one))
}
