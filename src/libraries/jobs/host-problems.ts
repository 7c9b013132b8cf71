// The problems of a queue that its host reports.

import { ANY_WORKER } from '../../../protocol/jobs/job-table.ts'
import type { QueueSettings } from '../../../protocol/jobs/jobs.ts'
import type { QueueMachine } from '../../../protocol/jobs/queue-machine.ts'
import { formatSize, listNames, type Scope, sanitize } from '../kit.ts'
import { workerServiceOf } from './definition.ts'
import { directoryOf } from './directory.ts'
import { JobError } from './errors.ts'

const SHOWN_LENGTH_MAX = 200
const REVIEW_MS = 500

type Reviewed = Pick<QueueMachine<never>, 'jobs' | 'isOverfull' | 'missingWorkers'>

export class HostProblems {
  /** Why new jobs are refused, while another node hosts the same queue. */
  duplicate: JobError | undefined
  readonly #scope: Scope
  readonly #name: string
  readonly #machine: Reviewed
  readonly #settings: QueueSettings
  /** The size of the queue when it refused a job, as long as it has not shrunk or taken one. */
  #fullAtBytes: number | undefined
  #failedText: string | undefined
  #reviewAt = 0

  constructor(scope: Scope, name: string, machine: Reviewed, settings: QueueSettings) {
    this.#scope = scope
    this.#name = name
    this.#machine = machine
    this.#settings = settings
    scope.own(directoryOf(scope.lyre).watch(() => this.#reviewHosts()))
  }

  /** @returns the error for the client. */
  handleFull(): JobError {
    const { jobs, isOverfull } = this.#machine
    this.#fullAtBytes = jobs.bytes
    const effect = isOverfull ? 'neither takes nor starts jobs' : 'refuses new jobs'
    const text = `the queue ${this.#name} has reached its ${formatSize(this.#settings.bytesMax)}, and ${effect}: let workers catch up, or lower keepMs or raise bytesMax of hostQueue()`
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

    const { jobs, isOverfull } = this.#machine
    if (isOverfull) this.handleFull()
    else if (jobs.bytes < (this.#fullAtBytes ?? 0)) this.handleRoom()
    this.#reviewWorkers()
  }

  #reviewFailures(): void {
    const { failed } = this.#machine.jobs
    const [first] = failed
    const count = failed.size === 1 ? 'a failed job' : `${failed.size} failed jobs`
    const example = first && sanitize(`${first.id}: ${first.error?.message}`, SHOWN_LENGTH_MAX)
    const text = example && `the queue ${this.#name} has ${count} to retry or discard (${example})`
    if (text === this.#failedText) return
    this.#failedText = text
    if (text === undefined) this.#scope.clear('job-failed')
    else this.#scope.raise('job-failed', text, { subject: this.#name })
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
