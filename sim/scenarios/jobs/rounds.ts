// Knows for which jobs the code works that runs now. A round is all that one firing leads to.

import { executionAsyncResource } from 'node:async_hooks'
import type { Job } from './job.ts'

/** How many rounds can wait for each other, as a poll waits for a sleep. */
const DEPTH_MAX = 4

interface Round {
  readonly job: Job
  /** The round is over when its job fires again. */
  readonly number: number
  readonly beganAt: number
}

/** The rounds of all jobs of a run. */
export class Rounds {
  #byResource: WeakMap<object, readonly Round[]> | undefined
  #latest: Round | undefined

  /** Call it when a timer of the job fires. */
  begin(job: Job): void {
    this.#latest = { job, number: job.firedCount, beganAt: job.context.clock.now() }
  }

  /** The round that has just begun, and those that were passed on to the running callback. */
  get current(): readonly Round[] {
    const inherited = this.#byResource?.get(executionAsyncResource())
    const open = inherited?.filter(({ job, number }) => job.firedCount === number) ?? []
    const latest = this.#latest
    if (latest === undefined || latest.beganAt !== latest.job.context.clock.now()) return open
    return open.includes(latest) ? open : [...open, latest].slice(-DEPTH_MAX)
  }

  /** Lets the callback of a new promise or timer continue the current rounds. */
  passOn(resource: object): void {
    const rounds = this.current
    if (rounds.length === 0) return
    this.#byResource ??= new WeakMap()
    this.#byResource.set(resource, rounds)
  }
}
