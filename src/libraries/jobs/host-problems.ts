// The problems of a queue that its host reports.

import type { Job } from '../../../protocol/jobs/job-table.ts'
import { overdueMsOf, type QueueSettings } from '../../../protocol/jobs/jobs.ts'
import type { QueueMachine } from '../../../protocol/jobs/queue-machine.ts'
import { ANY_WORKER } from '../../../protocol/jobs/ready-jobs.ts'
import {
  formatCompactAge,
  formatSize,
  listNames,
  logFailure,
  type Scope,
  sanitize,
} from '../kit.ts'
import { workerServiceOf } from './definition.ts'
import { directoryOf } from './directory.ts'
import { JobError } from './errors.ts'
import type { ResultArchive } from './result-archive.ts'

const SHOWN_LENGTH_MAX = 200
const REVIEW_MS = 500

/** What the problems are about. */
interface Reviewed {
  readonly name: string
  readonly settings: QueueSettings
  readonly machine: Pick<
    QueueMachine<never>,
    'jobs' | 'usualMs' | 'isOverfull' | 'missingWorkers' | 'hungJobs'
  >
  readonly archive: Pick<ResultArchive, 'failure' | 'canMove'>
}

export class HostProblems {
  /** Why new jobs are refused, while another node hosts the same queue. */
  duplicate: JobError | undefined
  readonly #scope: Scope
  readonly #name: string
  readonly #machine: Reviewed['machine']
  readonly #archive: Reviewed['archive']
  readonly #settings: QueueSettings
  /** The size of the queue when it refused a job, as long as it has not shrunk or taken one. */
  #fullAtBytes: number | undefined
  /** The texts of the problems about jobs, so that only a change gives a new warning. */
  readonly #texts = new Map<string, string | undefined>()
  #reviewAt = 0

  constructor(scope: Scope, { name, settings, machine, archive }: Reviewed) {
    this.#scope = scope
    this.#name = name
    this.#machine = machine
    this.#archive = archive
    this.#settings = settings
    scope.own(directoryOf(scope.lyre).watch(() => this.#reviewHosts()))
  }

  /** Whether no job can start until old results expire or the disk has room. */
  get isBlocked(): boolean {
    return this.#machine.isOverfull && !this.#archive.canMove
  }

  /** @returns the error for the client. */
  handleFull(): JobError {
    const { failure } = this.#archive
    this.#fullAtBytes = this.#machine.jobs.bytes
    const effect = this.isBlocked ? 'neither takes nor starts jobs' : 'refuses new jobs'
    const files =
      failure === undefined ? '' : `. No more results can go to files, because ${failure}`
    const text = `the queue ${this.#name} has reached its ${formatSize(this.#settings.bytesMax)}, and ${effect}${files}: let workers catch up, or lower keepMs or raise bytesMax of hostQueue()`
    this.#scope.raise('queue-full', text, { subject: this.#name })
    return new JobError('full', text)
  }

  handleRoom(): void {
    if (this.#fullAtBytes !== undefined) this.#scope.settle('queue-full')
    this.#fullAtBytes = undefined
  }

  /** Cheap enough to call after each change. */
  review(): void {
    this.#reviewFailures()
    const now = this.#scope.lyre.clock.now()
    if (now < this.#reviewAt) return
    this.#reviewAt = now + REVIEW_MS

    if (this.isBlocked) this.handleFull()
    else if (this.#machine.jobs.bytes < (this.#fullAtBytes ?? 0)) this.handleRoom()
    this.#reviewHungJobs()
    this.#reviewWorkers()
  }

  /** Logs a job that has failed without an error of its handler, which its worker would log. */
  handleChange({ id, state, error }: Job): void {
    if (state !== 'failed' || error?.code !== 'interrupted') return
    const subject = this.#name
    const text = `the job ${id} of the queue ${subject} has failed: ${error.message}`
    logFailure(this.#scope.lyre, { code: 'job-failed', subject, itemId: id, text, error })
  }

  #reviewFailures(): void {
    const { failed } = this.#machine.jobs
    const [first] = failed
    const count = failed.size === 1 ? 'a failed job' : `${failed.size} failed jobs`
    const example = first && sanitize(`${first.id}: ${first.error?.message}`, SHOWN_LENGTH_MAX)
    const text = example && `the queue ${this.#name} has ${count} to retry or discard (${example})`
    this.#report('job-failed', text)
  }

  #reviewHungJobs(): void {
    const hung = this.#machine.hungJobs().map(({ id, worker }) => `${id} on ${worker}`)
    const time = formatCompactAge(overdueMsOf(this.#machine.usualMs))
    const jobs = sanitize(listNames(hung), SHOWN_LENGTH_MAX)
    const text = `jobs of the queue ${this.#name} wait, while ${jobs} ${hung.length === 1 ? 'has' : 'have'} shown no progress for over ${time}: restart the worker of a job that hangs, and let a long job call progress()`
    this.#report('job-hung', hung.length === 0 ? undefined : text)
  }

  /** @param text undefined ends the problem. */
  #report(code: 'job-failed' | 'job-hung', text: string | undefined): void {
    if (text === this.#texts.get(code)) return
    this.#texts.set(code, text)
    if (text === undefined) this.#scope.clear(code)
    else this.#scope.raise(code, text, { subject: this.#name })
  }

  #reviewWorkers(): void {
    const missing = this.#machine.missingWorkers()
    if (missing.length === 0) {
      this.#scope.clear('queue-unserved')
      return
    }
    const whom = missing.includes(ANY_WORKER) ? 'a worker' : sanitize(listNames(missing))
    this.#scope.note('queue-unserved', `jobs of the queue ${this.#name} wait for ${whom}`, {
      subject: this.#name,
      severity: 'warning',
      afterMs: this.#settings.lostAfterMs,
    })
  }

  #reviewHosts(): void {
    const { lyre } = this.#scope
    const hosts = directoryOf(lyre).hostsOf(workerServiceOf(this.#name))
    if (hosts.length < 2) {
      this.duplicate = undefined
      this.#scope.clear('queue-duplicate')
      return
    }
    const names = listNames(hosts.map(({ name }) => name).sort())
    const text = `the queue ${this.#name} has several hosts (${names}), which refuse new jobs: stop all but one when their jobs are done`
    this.duplicate = new JobError('duplicate', text)
    this.#scope.raise('queue-duplicate', text, { subject: this.#name })
  }
}
