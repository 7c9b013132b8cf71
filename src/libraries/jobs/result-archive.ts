// Moves the results of a host from its memory to files when the queue needs room, reads them from
// there, and deletes the files whose jobs have expired. Spec: jobs.md 7.

import type { Job } from '../../../protocol/jobs/job-table.ts'
import type { QueueSettings, ResultPlace } from '../../../protocol/jobs/jobs.ts'
import type { QueueMachine } from '../../../protocol/jobs/queue-machine.ts'
import { type Scope, SerialQueue } from '../kit.ts'
import { messageOf } from './errors.ts'
import type { Journal } from './journal.ts'
import type { ResultFiles } from './result-files.ts'

/** Fewer results are not what fills a queue, and would end up in thousands of tiny files. */
const MOVED_LENGTH_MIN = 2 ** 16
/** How often the host looks for unused files, and tries again to write one. */
const REVIEW_MS = 1_000

/** What the archive needs of its host. */
export interface ArchiveSetup {
  readonly name: string
  readonly settings: QueueSettings
  readonly machine: Pick<QueueMachine<never>, 'jobs' | 'hasRoomFor' | 'handleMoved'>
  readonly journal: Pick<Journal<unknown, Job>, 'failure' | 'save' | 'saved'>
  readonly files: ResultFiles
  readonly onChange: () => void
}

export class ResultArchive {
  /** Why the last file could not be written. */
  failure: string | undefined
  readonly #scope: Scope
  readonly #setup: ArchiveSetup
  readonly #turns = new SerialQueue()
  #reviewAt = 0
  #retryAt = 0

  constructor(scope: Scope, setup: ArchiveSetup) {
    this.#scope = scope
    this.#setup = setup
    scope.own(() => this.#turns.idle())
  }

  /** Whether moving results will free memory, as far as that is known. */
  get canMove(): boolean {
    return this.failure === undefined && this.#hasMovable()
  }

  /** Cheap enough to call after each change. */
  review(): void {
    const now = this.#scope.lyre.clock.now()
    const mustMove = !this.#setup.machine.hasRoomFor(0) && this.canMove
    if (!this.#turns.isIdle || (now < this.#reviewAt && !mustMove)) return
    this.#reviewAt = now + REVIEW_MS
    void this.makeRoom(0)
  }

  /** @returns whether the memory has room for this many bytes now. It never rejects. */
  makeRoom(bytes: number): Promise<boolean> {
    const { machine } = this.#setup
    return this.#turns.take(async () => {
      await this.#removeUnused()
      while (!machine.hasRoomFor(bytes) && this.#mayWrite()) await this.#moveOldest()
      return machine.hasRoomFor(bytes)
    })
  }

  /** A copy of a done job with the result from its file, or else with an error. */
  async withResult(job: Job): Promise<Job> {
    const { name, files } = this.#setup
    try {
      return { ...job, result: await files.read(job.resultPlace as ResultPlace) }
    } catch (error) {
      const why = messageOf(error)
      const text = `results of the queue ${name} cannot be read (${why}): check the disk`
      this.#scope.lose('queue-damaged', 1, () => text, { subject: name, topic: `${name}/results` })
      this.#scope.emitWarning('queue-damaged', text, { topic: name })
      const message = `its work is done, but its result cannot be read: ${why}`
      return { ...job, error: { code: 'result', message } }
    }
  }

  #hasMovable(): boolean {
    const { machine, settings } = this.#setup
    return machine.jobs.results.movableLength >= Math.min(MOVED_LENGTH_MIN, settings.bytesMax / 8)
  }

  #mayWrite(): boolean {
    const { isClosed, lyre } = this.#scope
    return !isClosed && this.#hasMovable() && lyre.clock.now() >= this.#retryAt
  }

  async #moveOldest(): Promise<void> {
    const { machine, journal, files, onChange } = this.#setup
    const taken: Job[] = []
    function* results(): Iterable<string> {
      for (const job of machine.jobs.results.movable) {
        taken.push(job)
        yield job.result as string
      }
    }

    try {
      // Clients could not get a moved result until the journal works again.
      if (journal.failure !== undefined) throw journal.failure
      const places = await files.write(results())
      this.failure = undefined
      if (this.#scope.isClosed) return
      for (const [index, place] of places.entries()) machine.handleMoved(taken[index] as Job, place)
      onChange()
    } catch (error) {
      this.failure = messageOf(error)
      this.#retryAt = this.#scope.lyre.clock.now() + REVIEW_MS
    }
  }

  async #removeUnused(): Promise<void> {
    const { machine, journal, files } = this.#setup
    const unused = files.names().filter((file) => !machine.jobs.results.usesFile(file))
    if (unused.length === 0 || this.#scope.isClosed) return

    // Without the present time in the journal, a power cut would bring the expired jobs back.
    journal.save()
    await journal.saved().catch(() => {})
    // The next review tries again.
    for (const file of unused) await files.remove(file).catch(() => {})
    this.#retryAt = 0
  }
}
