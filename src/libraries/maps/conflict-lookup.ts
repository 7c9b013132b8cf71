// Collects the conflicts that this node and the present holders keep. Often only the holder whose
// value has lost has seen both sides.
// Spec: maps.md 11.6.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { ConflictFetch } from '../../../protocol/maps/conflict-fetch.ts'
import { writeIdOf } from '../../../protocol/maps/entry.ts'
import type { Conflict } from '../../../protocol/maps/losers.ts'
import type { Replica } from '../../../protocol/maps/replica.ts'
import { listNames, SerialQueue, type Waiters, type WaitLimits } from '../kit.ts'
import type { MapContext } from './context.ts'
import { MapTimeoutError } from './errors.ts'
import type { ReplicaDriver } from './replica-driver.ts'

export class ConflictLookup {
  readonly #context: MapContext
  readonly #replica: Replica
  readonly #driver: ReplicaDriver
  readonly #waiters: Waiters
  /** Lookups run one at a time, because the replica has one fetch for each holder. */
  readonly #jobs = new SerialQueue()

  constructor(context: MapContext, replica: Replica, driver: ReplicaDriver, waiters: Waiters) {
    this.#context = context
    this.#replica = replica
    this.#driver = driver
    this.#waiters = waiters
  }

  /**
   * Each loser once.
   * @throws MapTimeoutError if a holder that is still present has not answered in time.
   */
  run(limits: WaitLimits): Promise<Conflict[]> {
    return this.#jobs.take(async () => {
      let fetches = new Map<Uuid, ConflictFetch>()
      this.#driver.run(() => {
        fetches = this.#replica.fetchConflicts()
      })
      await this.#waiters.wait(limits, {
        poll: () => this.#missing().length === 0 || undefined,
        late: () => this.#late(limits),
      })

      const fetched = [...fetches.values()].flatMap(({ found }) => found)
      const all = [...fetched, ...this.#context.table.conflicts()]
      return [...new Map(all.map((conflict) => [writeIdOf(conflict.lost), conflict])).values()]
    })
  }

  #missing(): string[] {
    const awaited = this.#replica.holders().filter((peer) => peer.conflictFetch !== undefined)
    return awaited.map(({ uuid }) => this.#driver.nameOf(uuid)).sort()
  }

  #late({ timeoutMs }: WaitLimits): MapTimeoutError {
    const missing = this.#missing()
    const text = `${listNames(missing)} did not send the conflicts of the map ${this.#context.name} within ${timeoutMs} ms: check the connections with lyre status`
    return new MapTimeoutError(text, missing)
  }
}
