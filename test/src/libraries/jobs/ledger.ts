/** What has truly happened to the jobs of a random run, and whether the queue was right. */

const LOST_AFTER_MS = 60_000
/** After a fault, TCP may back off for this long, so two faults this close count as one. */
const RECOVERY_MS = 20_000
/** A result that is older is on the disk of its worker. */
const SYNC_MS = 200

export class Ledger {
  readonly faults: string[] = []
  /** The rare cases that this run has reached. */
  readonly seen = new Set<string>()
  readonly #now: () => number
  readonly #attemptsMax: number
  readonly #jobs = new Map()
  readonly #runs = []
  readonly #outages = []
  readonly #deaths = new Map()
  readonly #diskRepairs = new Map()

  constructor(now: () => number, attemptsMax: number) {
    this.#now = now
    this.#attemptsMax = attemptsMax
  }

  get isIdle(): boolean {
    return !this.#runs.some((run) => this.#isLive(run))
  }

  offer(id: string, to: string | undefined): void {
    if (!this.#jobs.has(id)) this.#jobs.set(id, { id, to, offeredAt: this.#now(), runs: [] })
  }

  confirm(id: string): void {
    this.#jobs.get(id).confirmedAt ??= this.#now()
  }

  /** An answer with this job has reached a worker. */
  noteArrival(id: string): void {
    this.#jobs.get(id).hasArrived = true
  }

  /** A pausing worker also gives back the jobs that have arrived, and that it has not started. */
  noteGivenBack(): void {
    for (const job of this.#jobs.values()) if (job.hasArrived) job.mayBeGivenBack = true
    this.seen.add('given back')
  }

  /** @returns a function that ends it. */
  beginOutage(machine: string): () => void {
    const outage = { machine, from: this.#now(), to: Number.POSITIVE_INFINITY }
    this.#outages.push(outage)
    return () => {
      outage.to = this.#now()
    }
  }

  noteDeath(lyre): void {
    this.#deaths.set(lyre, this.#now())
  }

  noteRepairedDisk(machine: string): void {
    this.#diskRepairs.set(machine, this.#now())
  }

  start(given) {
    const { id, lyre, signal, concurrency } = given
    const job = this.#jobs.get(id)
    const run = { ...given, number: this.#runs.length, startedAt: this.#now() }
    const busyCount = this.#runs.filter((one) => one.lyre === lyre && this.#isLive(one)).length
    if (given.job.id !== id) this.#fail(id, 'has other data')
    if (busyCount >= concurrency) this.#fail(id, `is one too many for ${lyre.name}`)
    if ((job.to ?? lyre.name) !== lyre.name) this.#fail(id, `runs on ${lyre.name}`)
    if (job.runs.length > 0) this.#checkRepeat(job.runs.at(-1), run)
    else if (run.attempt === 1 && !job.mayBeGivenBack) this.#checkOrder(job)

    signal.addEventListener('abort', () => {
      if (!this.#isLive(run)) return
      run.isStopped = lyre.state !== 'started'
      this.seen.add('abort')
      if (this.#attemptsMax === 1) this.#fail(id, 'is aborted, although it may run only once')
      if (!run.isStopped && !this.#wasGone(run)) this.#fail(id, 'is aborted without a cause')
    })
    job.runs.push(run)
    this.#runs.push(run)
    return run
  }

  end(run, hasThrown: boolean): void {
    if (!this.#isLive(run)) return
    Object.assign(run, { endedAt: this.#now(), hasThrown })
    run.isStopped ||= run.lyre.state !== 'started'
  }

  /**
   * @param outcome the number of the run whose result a client has got, or the code of an error.
   */
  noteOutcome(id: string, outcome): void {
    const job = this.#jobs.get(id)
    const last = job.runs.at(-1)
    if (typeof outcome === 'number') {
      if (outcome !== last.number) this.#checkEarlierResult(job, outcome)
      if (job.wasInterrupted) this.seen.add('late result')
      job.isDone = true
    } else if (job.isDone) this.#fail(id, `has lost its result, and gives ${outcome}`)
    else if (outcome === 'interrupted') {
      job.wasInterrupted = true
      this.seen.add(outcome)
      if (this.#outages.length === 0) this.#fail(id, 'is interrupted without a fault')
      if (this.#attemptsMax === 1 && !job.hasArrived) {
        this.#fail(id, 'is interrupted, although it has reached no worker')
      }
    } else if (outcome !== 'failed' || !last?.hasThrown) this.#fail(id, `gives ${outcome}`)
  }

  /** @param listed the jobs that the host has after a last power cut. */
  checkEnd(listed): void {
    if (listed.length !== this.#jobs.size) this.faults.push(`${listed.length} jobs are left`)
    for (const { id, state, attempt, worker, result, error } of listed) {
      const { runs } = this.#jobs.get(id)
      this.noteOutcome(id, state === 'done' ? result : (error?.code ?? state))
      if (state === 'done') continue
      // A stop gives its attempt back, unless the host does not hear of it in time.
      const releasedCount = runs.filter((run) => run.isStopped && run.hasThrown).length
      if (attempt < this.#attemptsMax || attempt > this.#attemptsMax + releasedCount) {
        this.#fail(id, `is ${state} after attempt ${attempt}`)
      }
      if (runs.some((run) => !run.hasThrown && !this.#isWiped(run))) {
        this.#fail(id, 'has failed, although an attempt has a result')
      }
      const hasDied = [...this.#deaths.keys()].some(({ name }) => name === worker)
      if (this.#attemptsMax === 1 && runs.length === 0 && !hasDied) {
        this.#fail(id, `has failed, although ${worker} knows that it has not started`)
      }
    }
  }

  /** It counts only if each later attempt has ended without a result that the host could get. */
  #checkEarlierResult({ id, runs }, number: number): void {
    const run = runs.find((one) => one.number === number)
    if (run?.hasThrown !== false) this.#fail(id, 'has a result that no attempt has given')
    for (const later of runs.filter((one) => one.number > number)) {
      if (later.hasThrown || this.#isWiped(later) || this.#wasGone(later)) continue
      this.#fail(id, 'has the result of a superseded attempt')
    }
    this.seen.add('earlier result')
  }

  #checkRepeat(before, run): void {
    const { id } = run
    if (this.#attemptsMax === 1) this.#fail(id, 'runs twice')
    if (this.#jobs.get(id).isDone) this.#fail(id, 'runs after a client has got its result')
    if (this.#isLive(before) && !before.signal.aborted) this.#fail(id, 'has two workers')

    if (run.attempt <= before.attempt) this.#fail(id, 'repeats an attempt')
    if (before.hasThrown) this.seen.add('after throw')
    else if (this.#isWiped(before)) this.seen.add('after death')
    else if (this.#wasGone(before)) this.seen.add('after outage')
    else this.#fail(id, `runs again, although ${before.lyre.name} has finished it or still runs`)
  }

  /**
   * An older job may be on its way to a worker that a fault has hit. That cannot be so before the
   * first fault, or if both jobs are for the same worker.
   */
  #checkOrder(job): void {
    for (const other of this.#jobs.values()) {
      const isComparable =
        job.to === other.to && (job.to !== undefined || this.#outages.length === 0)
      const [first] = other.runs
      const isOvertaken = first?.attempt === 1 && first.startedAt < this.#now() - 1_000
      if (isComparable && isOvertaken && job.confirmedAt < other.offeredAt) {
        this.#fail(job.id, `starts after ${other.id}`)
      }
    }
  }

  #isLive(run): boolean {
    return run.endedAt === undefined && !this.#deaths.has(run.lyre)
  }

  /** Whether its process has ended before its outcome was on a disk. */
  #isWiped({ lyre, hasState, endedAt, startedAt }): boolean {
    const diedAt = this.#deaths.get(lyre)
    if (diedAt === undefined) return false
    const hadDisk = hasState && !(this.#diskRepairs.get(lyre.name) > startedAt)
    return !hadDisk || !(endedAt < diedAt - SYNC_MS)
  }

  /** Whether its worker and the host have been apart for `lostAfterMs` since the run began. */
  #wasGone({ lyre, startedAt }): boolean {
    let span = { from: 0, to: Number.NEGATIVE_INFINITY }
    for (const { machine, from, to } of this.#outages) {
      if (machine !== 'host' && machine !== lyre.name) continue
      const isJoined = from < span.to + RECOVERY_MS
      span = { from: isJoined ? span.from : from, to: Math.max(span.to, to) }
      const endAt = Math.min(span.to + RECOVERY_MS, this.#now())
      if (endAt - Math.max(span.from, startedAt) >= LOST_AFTER_MS) return true
    }
    return false
  }

  #fail(id: string, what: string): void {
    this.faults.push(`at ${Math.round(this.#now())} ms, the job ${id} ${what}`)
  }
}
