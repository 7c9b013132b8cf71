// Asks the holders whether their validators accept values, before these are written.
// Spec: maps.md 6.4.

import type { Proposal } from '../../../protocol/maps/maps.ts'
import { piecesOf } from '../../../protocol/maps/merkle-sync.ts'
import type { Replica } from '../../../protocol/maps/replica.ts'
import { SerialQueue, type Waiters, type WaitLimits } from '../kit.ts'
import { MapTimeoutError } from './errors.ts'
import type { ReplicaDriver } from './replica-driver.ts'
import type { MapCheck, MapRefusal } from './types.ts'

export class RemoteValidation {
  readonly #replica: Replica
  readonly #driver: ReplicaDriver
  readonly #waiters: Waiters
  /** Checks run one at a time, because only the latest verdict of each holder is stored. */
  readonly #jobs = new SerialQueue()

  constructor(replica: Replica, driver: ReplicaDriver, waiters: Waiters) {
    this.#replica = replica
    this.#driver = driver
    this.#waiters = waiters
  }

  /**
   * Sends the proposed values to the holders in batches, and collects their verdicts.
   * @param limits apply to each batch.
   */
  run(proposals: readonly Proposal[], limits: WaitLimits): Promise<MapCheck> {
    return this.#jobs.take(async () => {
      const replica = this.#replica
      const holders = replica.holders().map((peer) => {
        return { peer, node: this.#driver.nameOf(peer.uuid) }
      })

      let asked = holders.map(({ peer }) => peer)
      for (const piece of piecesOf(proposals, ({ key, data }) => key.length + data.length)) {
        const uuids = asked.map(({ uuid }) => uuid)
        this.#driver.run(() => replica.propose(uuids, piece))
        await this.#waitUntil(limits, () =>
          replica.holders().every((one) => one.verdict !== 'pending' || !uuids.includes(one.uuid)),
        )
        asked = asked.filter(({ verdict }) => verdict === 'accepted')
      }

      const refusals = holders.flatMap(({ peer: { verdict }, node }): MapRefusal[] =>
        typeof verdict === 'object' ? [{ node, ...verdict }] : [],
      )
      const unknown = holders.flatMap(({ peer, node }) => (peer.verdict === 'pending' ? node : []))
      refusals.sort((one, other) => (one.node < other.node ? -1 : 1))
      return { refusals, unknown: unknown.sort() }
    })
  }

  async #waitUntil(limits: WaitLimits, isDone: () => boolean): Promise<void> {
    const late = (): Error => new MapTimeoutError('', [])
    try {
      await this.#waiters.wait(limits, { poll: () => isDone() || undefined, late })
    } catch (error) {
      if (!(error instanceof MapTimeoutError)) throw error
    }
  }
}
