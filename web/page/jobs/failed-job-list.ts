// The failed jobs of one queue, and what a user does with them.

import type { CallError } from '../../../src/libraries/services/errors.ts'
import type { FailedJob, FailedJobs, QueueRow } from '../../shared/jobs.ts'
import type { CallReply, Invocation } from '../../shared/operations.ts'
import { absentOf } from '../operations/call-failures.ts'
import { startDeadline } from '../operations/start-deadline.ts'
import { type Report, SERVER } from '../outcomes.ts'
import type { PageState } from '../page-state.ts'
import { counted, label, plain } from '../text-formatting.ts'

/** A tab may have eight open calls, and its controls need some too. */
const PARALLEL_MAX = 4
/** How many ends of retried jobs are listed, of each kind. */
const LINES_MAX = 5
const DONE = { retry: 'Retried', discard: 'Discarded' } as const

export type JobAction = keyof typeof DONE

interface JobEnd {
  readonly state: 'done' | 'failed' | 'unknown'
  readonly text: string
}

/** These calls share the ids of a tab with controls and with the form for calls. */
let lastId = 2 ** 29

export class FailedJobList {
  /** Undefined until the host has answered. */
  jobs: readonly FailedJob[] | undefined
  /** Why the list may be outdated. */
  listFailure = ''
  isActing = false
  /** That of the outcome of the last action. It stays when the host restarts. */
  readonly id: string
  readonly #pageState: PageState
  readonly #queue: QueueRow
  /** The list is fetched and changed in turns, so that an old list brings no job back. */
  #turn: Promise<void> = Promise.resolve()
  #isRefreshDue = false
  /** The id of the call that waits for the end of a retried job. */
  #waitingId: number | undefined

  constructor(pageState: PageState, queue: QueueRow) {
    this.#pageState = pageState
    this.#queue = queue
    this.id = `jobs ${queue.node} ${queue.name}`
  }

  refresh(): Promise<void> {
    if (this.#isRefreshDue) return this.#turn
    this.#isRefreshDue = true
    return this.#inTurn(async () => {
      this.#isRefreshDue = false
      try {
        this.jobs = await this.#fetchAll()
        this.listFailure = ''
      } catch (error) {
        this.listFailure = `The list could not be fetched: ${this.#explain(error as Error)}`
      }
    })
  }

  /** Acts only on these jobs, so that one which has failed meanwhile is not discarded unseen. */
  act(action: JobAction, jobs: readonly FailedJob[]): Promise<void> {
    if (this.isActing) return this.#turn
    this.isActing = true
    if (this.#waitingId) this.#pageState.request({ cancelCall: this.#waitingId }).catch(() => {})
    this.#report({ text: `${DONE[action]} 0 of ${jobs.length}…` })
    return this.#inTurn(async () => {
      await this.#actOnAll(action, jobs)
      this.isActing = false
    })
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    this.#turn = this.#turn.then(work).then(() => this.#pageState.change({}))
    return this.#turn
  }

  async #fetchAll(): Promise<FailedJob[]> {
    const all: FailedJob[] = []
    let after: number | undefined
    do {
      const failedJobs = { ...this.#target(), after }
      const page = await this.#pageState.requestNow<FailedJobs>({ failedJobs })
      all.push(...page.jobs)
      after = page.next
    } while (after !== undefined)
    return all
  }

  async #actOnAll(action: JobAction, jobs: readonly FailedJob[]): Promise<void> {
    const waiting = jobs.values()
    const done = new Set<string>()
    let failure: Omit<Report, 'hasFailed'> | undefined
    let isStopped = false

    const work = async (): Promise<void> => {
      for (const job of waiting) {
        try {
          await this.#call(action, job)
          done.add(job.id)
          this.#report({ text: `${DONE[action]} ${done.size} of ${jobs.length}…` })
        } catch (error) {
          failure ??= {
            text: `${label(job.id)}: ${this.#explain(error as Error)}`,
            absent: absentOf(error as Error, this.#queue.node),
          }
          // Somebody else may have handled this job. Any other error would hit the rest too.
          isStopped ||= !['state', 'unknown'].includes(Object(error).code)
        }
        if (isStopped) break
      }
    }
    await Promise.all(Array.from({ length: PARALLEL_MAX }, work))

    this.jobs = this.jobs?.filter(({ id }) => !done.has(id))
    const text = failure
      ? `${DONE[action]} only ${done.size} of ${jobs.length}. ${failure.text}`
      : `${DONE[action]} ${counted(done.size, 'job')}.`
    const report = { ...failure, text, hasFailed: failure !== undefined }
    this.#report(report)
    if (action === 'retry') void this.#followEnds([...done], report)
  }

  /** Adds to the outcome how the retried jobs end, until the user dismisses it or acts again. */
  async #followEnds(ids: readonly string[], report: Report): Promise<void> {
    const ends: JobEnd[] = []
    const { outcomes } = this.#pageState
    for (;;) {
      const id = ids[ends.length]
      this.#report({ ...report, ...linesOf(ends, id) })
      if (id === undefined) return
      const outcome = outcomes.get(this.id)
      let end: JobEnd | undefined
      while (end === undefined) {
        end = await this.#endOf(id)
        if (outcomes.get(this.id) !== outcome) return
      }
      ends.push(end)
      if (end.state === 'unknown') return this.#report({ ...report, ...linesOf(ends) })
    }
  }

  /** Undefined if the job has not ended yet. */
  async #endOf(id: string): Promise<JobEnd | undefined> {
    const args = [JSON.stringify(id)]
    const invoke: Invocation = { ...this.#target(), method: 'result', args, isConfirmed: true }
    this.#waitingId = invoke.id
    try {
      const reply = await this.#pageState.requestNow<CallReply>({ invoke })
      const result = 'value' in reply && reply.value ? `: ${plain(reply.value.text, 200)}` : '.'
      return { state: 'done', text: `The job ${label(id)} is done${result}` }
    } catch (error) {
      const { code, peer } = error as CallError
      const reason = this.#explain(error as Error)
      if (code === 'pending') return undefined
      if (peer !== undefined) return { state: 'failed', text: reason.replace(/^the/, 'The') }
      return { state: 'unknown', text: `The end of the job ${label(id)} is not known: ${reason}` }
    }
  }

  /** A retry names the attempt, so that two users at once start a job only once. */
  #call(method: JobAction, { id, attempt }: FailedJob): Promise<unknown> {
    const args = (method === 'retry' ? [id, attempt] : [id]).map((value) => JSON.stringify(value))
    const invoke: Invocation = { ...this.#target(), method, args, isConfirmed: true }
    return this.#pageState.requestNow({ invoke })
  }

  #target(): Pick<Invocation, 'id' | 'service' | 'node' | 'startBy'> {
    const { name, uuid } = this.#queue
    return { id: ++lastId, service: name, node: uuid, startBy: startDeadline(this.#pageState) }
  }

  #explain(error: Error & { readonly reason?: string }): string {
    const absent = absentOf(error, this.#queue.node)
    if (absent === undefined || absent === SERVER) return error.reason ?? error.message
    return `no answer from ${label(absent)}`
  }

  #report(report: Report): void {
    const { name, node } = this.#queue
    this.#pageState.outcomes.set(this.id, `${name} on ${node}`, report)
  }
}

/** @param awaited the id of the next job, which has not ended yet. */
function linesOf(ends: readonly JobEnd[], awaited?: string): Pick<Report, 'notes' | 'details'> {
  const textsOf = (isDone: boolean, more: string): string[] => {
    const texts = ends.filter(({ state }) => (state === 'done') === isDone).map(({ text }) => text)
    const restCount = texts.length - LINES_MAX
    return restCount > 1 ? [...texts.slice(0, LINES_MAX), `${restCount} more ${more}.`] : texts
  }
  const waiting = awaited === undefined ? [] : [`The job ${label(awaited)} has not ended yet…`]
  return {
    notes: textsOf(false, 'have failed'),
    details: [...textsOf(true, 'are done'), ...waiting],
  }
}
