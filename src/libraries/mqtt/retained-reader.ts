// Reads the retained messages of a few filters at a time. A broker sends all messages of a filter
// at once, and drops those that do not fit into its queue.

import type { Scope } from '../kit.ts'
import type { RoundTrips } from './round-trips.ts'
import { isAllRetained, type Subscription, type Subscriptions } from './subscriptions.ts'

/**
 * The target size of a batch, in messages. It equals the number of values that one node can have.
 */
const BATCH_MESSAGES = 256
const BATCH_FILTERS_MAX = 32
const ATTEMPTS_MAX = 3
/** Bounds a read, which would never end if a device kept retaining messages on new topics. */
const ROUND_TRIPS_MAX = 8

/**
 * With less traffic than this, the broker drops nothing: its queue fills only once the socket
 * buffers are full, and they are larger.
 */
export const BURST_BYTES = 16_384

/**
 * `crowded`: enough traffic arrived during the read that the broker may have dropped some.
 * `dropped`: it has dropped an answer.
 */
export type Reading = 'whole' | 'crowded' | 'dropped'

interface Job {
  readonly isProof: boolean
  readonly resolve: (reading: Reading) => void
  attemptCount: number
}

/** The reads of one connection. */
export class RetainedReader {
  readonly #scope: Scope
  readonly #subscriptions: Subscriptions
  readonly #roundTrips: RoundTrips
  /**
   * The pending reads by filter. Reads of one filter share a request, because a second copy of a
   * stored message would look new.
   */
  readonly #jobs = new Map<string, Job[]>()
  #batchSize = 4
  #isRunning = false

  constructor(scope: Scope, subscriptions: Subscriptions, roundTrips: RoundTrips) {
    this.#scope = scope
    this.#subscriptions = subscriptions
    this.#roundTrips = roundTrips
  }

  /**
   * Resolves when the stored messages of a subscription have arrived, or at the end of the
   * connection.
   * @param options `isProof`: the read must prove a topic absent, so stored messages of other
   *   filters also count towards `crowded`.
   * @returns how the last attempt went.
   */
  read(subscription: Subscription, { isProof = false } = {}): Promise<Reading> {
    return new Promise((resolve) => {
      this.#add(subscription.filter, { isProof, resolve, attemptCount: 0 })
      if (!this.#isRunning) void this.#run()
    })
  }

  #add(filter: string, job: Job): void {
    this.#jobs.set(filter, [...(this.#jobs.get(filter) ?? []), job])
  }

  #takeBatch(): Map<string, Job[]> {
    const batch = new Map<string, Job[]>()
    for (const [filter, jobs] of this.#jobs) {
      if (batch.size === this.#batchSize) break
      batch.set(filter, jobs)
      this.#jobs.delete(filter)
    }
    return batch
  }

  async #run(): Promise<void> {
    const { signal } = this.#scope
    const subscriptions = this.#subscriptions
    this.#isRunning = true
    // Yield once, so that reads that are requested together form one batch.
    await undefined

    while (this.#jobs.size > 0 && !signal.aborted) {
      const batch = this.#takeBatch()
      const { storedCount, liveBytes, bytes } = subscriptions
      const answered = await this.#request([...batch.keys()])

      const perFilter = (subscriptions.storedCount - storedCount) / batch.size
      const size = Math.min(BATCH_MESSAGES / perFilter, 2 * this.#batchSize, BATCH_FILTERS_MAX)
      this.#batchSize = Math.max(1, Math.floor(size))

      for (const [filter, jobs] of batch) {
        if (!isAllRetained(filter)) subscriptions.request(filter, 'live')
        for (const job of jobs) {
          const isShared = job.isProof && batch.size > 1
          const crowd = isShared ? subscriptions.bytes - bytes : subscriptions.liveBytes - liveBytes
          const unlessDropped = crowd < BURST_BYTES ? 'whole' : 'crowded'
          const reading = answered.has(filter) ? unlessDropped : 'dropped'
          if (reading === 'dropped' || (isShared && reading === 'crowded')) this.#batchSize = 1
          if (reading === 'whole' || ++job.attemptCount === ATTEMPTS_MAX) job.resolve(reading)
          else this.#add(filter, job)
        }
      }
    }

    for (const { resolve } of [...this.#jobs.values()].flat()) resolve('crowded')
    this.#jobs.clear()
    this.#isRunning = false
  }

  /**
   * @returns the filters whose requests the broker has answered; none if it has dropped the answer
   *   to a round trip.
   */
  async #request(filters: readonly string[]): Promise<ReadonlySet<string>> {
    const subscriptions = this.#subscriptions
    const answered = new Set<string>()
    let count = subscriptions.storedCount
    for (const filter of filters)
      subscriptions.request(filter, 'stored', () => answered.add(filter))
    let isClean = await this.#roundTrips.make()
    // MQTT does not mark the last retained message, and some brokers send them out of order with
    // their answers. Repeat until none come.
    for (let trip = 1; count !== subscriptions.storedCount && trip < ROUND_TRIPS_MAX; trip++) {
      count = subscriptions.storedCount
      isClean = (await this.#roundTrips.make()) && isClean
    }
    // mqtt.js can report a SUBACK just after the answer to a later request, so wait one event loop
    // turn.
    await new Promise<void>((resolve) => this.#scope.lyre.clock.defer(resolve))
    return isClean ? answered : new Set()
  }
}
