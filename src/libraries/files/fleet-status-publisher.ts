// Reports this node's fetch status to the publishers of offers.
// Spec: fleet.md.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { groupOfOffer } from '../../../protocol/files/files.ts'
import { type FleetStatus, placeOf, readStatus, statusKey } from '../../../protocol/files/fleet.ts'
import { type Lyre, perNode, UsageError } from '../kit.ts'
import { samplesOf } from './metrics.ts'

/** Statuses are live values. These caps leave most of a node's quota of live values to offers and to the program. */
const STATUSES_MAX = 64
const BYTES_MAX = 16_384

/** A status, with the absolute path of the folder into which the node writes. */
export interface OwnStatus extends Omit<FleetStatus, 'place'> {
  readonly to?: string | undefined
}

/** The statuses of a node. They are created at the first use. */
export const fleetOf = perNode((lyre) => new OwnStatuses(lyre))

/** The statuses that one node publishes for the offers that it fetches. */
export class OwnStatuses {
  readonly #lyre: Lyre
  /** By the key of the offer, the oldest first. */
  readonly #published = new Map<string, { readonly status: FleetStatus; readonly bytes: number }>()
  readonly #outcomes = { done: 0, failed: 0 }

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    lyre.addMetrics(() => ({
      lyre_file_fetches_total: samplesOf('outcome', this.#outcomes),
      lyre_file_fetches_open: samplesOf('state', {
        fetching: this.#count('fetching'),
        trying: this.#count('trying'),
      }),
    }))
  }

  /**
   * Publishes a status, also to publishers that start later. It never throws, and shortens long texts and lists.
   * Publish `fetching` before the first piece is offered: a node with all pieces and no status counts as done.
   * @param key of the offer.
   * @param given `has` defaults to `id` if the state is `done`, and else to its last value. `to` defaults to its last value.
   * Undefined withdraws the status.
   */
  announce(key: string, given: OwnStatus | undefined): void {
    const former = this.#published.get(key)?.status
    const has = given?.has ?? (given?.state === 'done' ? given.id : former?.has)
    const place = given?.to === undefined ? former?.place : placeOf(given.to)
    const status = given && readStatus({ ...given, has, place })
    const wasOpen = former?.state === 'fetching' || former?.state === 'trying'
    if (wasOpen && (status?.state === 'done' || status?.state === 'failed')) {
      this.#outcomes[status.state]++
    }
    this.#published.delete(key)
    if (status !== undefined) {
      this.#published.set(key, { status, bytes: utf8(key + JSON.stringify(status)).length })
      this.#trim()
    }
    try {
      this.#lyre.set(statusKey(key), status, { group: groupOfOffer(key) })
    } catch (error) {
      // The program has reached the limit on live values. A fetch must not fail because of that.
      if (!(error instanceof UsageError)) throw error
    }
  }

  /** A fetch begins to overwrite the node's version. Clears `has` unless it is the same one, because the folder then has a mixture. */
  handleWriting(key: string): void {
    const published = this.#published.get(key)
    if (published?.status.has === undefined || published.status.has === published.status.id) return
    const status = { ...published.status, has: undefined }
    this.#published.set(key, { ...published, status })
    this.announce(key, status)
  }

  #count(state: FleetStatus['state']): number {
    return [...this.#published.values()].filter(({ status }) => status.state === state).length
  }

  #trim(): void {
    let bytes = [...this.#published.values()].reduce((sum, published) => sum + published.bytes, 0)
    for (const [key, published] of this.#published) {
      if (bytes <= BYTES_MAX && this.#published.size <= STATUSES_MAX) return
      bytes -= published.bytes
      this.announce(key, undefined)
    }
  }
}
