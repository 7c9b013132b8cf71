// The failed jobs of one queue, and what a user does with them.

import type { FailedJob, FailedJobs, QueueRow } from '../../shared/jobs.ts'
import type { Invocation } from '../../shared/operations.ts'
import { whyUnanswered } from '../operations/call-failures.ts'
import { startDeadline } from '../operations/start-deadline.ts'
import type { PageState } from '../page-state.ts'
import { counted, label } from '../text-formatting.ts'

/** A tab may have eight open calls, and its controls need some too. */
const PARALLEL_MAX = 4
const DONE = { retry: 'Retried', discard: 'Discarded' } as const

export type JobAction = keyof typeof DONE

/** These calls share the ids of a tab with controls and with the form for calls. */
let lastId = 2 ** 29

export class FailedJobList {
  /** Undefined until the host has answered. */
  jobs: readonly FailedJob[] | undefined
  /** Why the list may be outdated. */
  listFailure = ''
  /** The progress or the result of the last action. */
  report = { text: '', hasFailed: false }
  isActing = false
  readonly #pageState: PageState
  readonly #queue: QueueRow
  /** The list is fetched and changed in turns, so that an old list brings no job back. */
  #turn: Promise<void> = Promise.resolve()
  #isRefreshDue = false

  constructor(pageState: PageState, queue: QueueRow) {
    this.#pageState = pageState
    this.#queue = queue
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
    this.#report(`${DONE[action]} 0 of ${jobs.length}…`)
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
    const failures: string[] = []
    let isStopped = false

    const work = async (): Promise<void> => {
      for (const job of waiting) {
        try {
          await this.#call(action, job)
          done.add(job.id)
          this.#report(`${DONE[action]} ${done.size} of ${jobs.length}…`)
        } catch (error) {
          failures.push(`${label(job.id)}: ${this.#explain(error as Error)}`)
          // Somebody else may have handled this job. Any other error would hit the rest too.
          isStopped ||= !['state', 'unknown'].includes(Object(error).code)
        }
        if (isStopped) break
      }
    }
    await Promise.all(Array.from({ length: PARALLEL_MAX }, work))

    this.jobs = this.jobs?.filter(({ id }) => !done.has(id))
    const [failure] = failures
    if (failure === undefined) this.#report(`${DONE[action]} ${counted(done.size, 'job')}.`)
    else this.#report(`${DONE[action]} only ${done.size} of ${jobs.length}. ${failure}`, true)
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
    if (whyUnanswered(error, this.#queue.node) === undefined) return error.reason ?? error.message
    return `no answer from ${label(this.#queue.node)}`
  }

  #report(text: string, hasFailed = false): void {
    this.report = { text, hasFailed }
    this.#pageState.change({})
  }
}
