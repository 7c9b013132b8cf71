// Asks the holders whether their validators accept values, before these are written.
// Spec: maps.md 6.4.

import type { Proposal } from '../../../protocol/maps/maps.ts'
import { piecesOf } from '../../../protocol/maps/merkle-sync.ts'
import type { Replica } from '../../../protocol/maps/replica.ts'
import { SerialQueue, type Waiters, type WaitLimits } from '../kit.ts'
import { MapTimeoutError } from './errors.ts'
import type { Exchange } from './replica-driver.ts'
import type { MapCheck, MapRefusal } from './types.ts'

export class Checks {
  readonly #replica: Replica
  readonly #exchange: Exchange
  readonly #waiters: Waiters
  /** Checks run one at a time, because only the latest verdict of each holder is stored. */
  readonly #jobs = new SerialQueue()

  constructor(replica: Replica, exchange: Exchange, waiters: Waiters) {
    this.#replica = replica
    this.#exchange = exchange
    this.#waiters = waiters
  }

  /** Sends the proposed values to the holders in batches, and collects their verdicts. @param limits apply to each batch. */
  run(proposals: readonly Proposal[], limits: WaitLimits): Promise<MapCheck> {
    return this.#jobs.take(async () => {
      const replica = this.#replica
      const holders = replica.holders().map((partner) => {
        return { partner, node: this.#exchange.nameOf(partner.uuid) }
      })

      let asked = holders.flatMap(({ partner }) => (partner.canCheck ? partner : []))
      for (const piece of piecesOf(proposals, ({ key, data }) => key.length + data.length)) {
        const uuids = asked.map(({ uuid }) => uuid)
        this.#exchange.run(() => replica.propose(uuids, piece))
        await this.#waitUntil(limits, () =>
          replica.holders().every((one) => one.verdict !== 'pending' || !uuids.includes(one.uuid)),
        )
        asked = asked.filter(({ verdict }) => verdict === 'accepted')
      }

      const refusals = holders.flatMap(({ partner: { verdict }, node }): MapRefusal[] =>
        typeof verdict === 'object' ? [{ node, ...verdict }] : [],
      )
      const unknown = holders.flatMap(({ partner, node }) =>
        !partner.canCheck || partner.verdict === 'pending' ? node : [],
      )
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
