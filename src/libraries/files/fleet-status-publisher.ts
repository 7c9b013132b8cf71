// Reports this node's fetch status to the publishers of offers.
// Spec: fleet.md.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { groupOfOffer } from '../../../protocol/files/files.ts'
import { type FleetStatus, placeOf, readStatus, statusKey } from '../../../protocol/files/fleet.ts'
import { type Lyre, perNode, UsageError, withoutOwnSecrets } from '../kit.ts'
import { samplesOf } from './metrics.ts'

/**
 * Caps on the published statuses, which are live values. They leave most of the node's quota to
 * offers and to the program.
 */
const STATUSES_MAX = 64
const BYTES_MAX = 16_384

/** A status, with the absolute path of the folder into which the node writes. */
export interface OwnStatus extends Omit<FleetStatus, 'place'> {
  readonly to?: string | undefined
}

/** Returns the OwnStatuses of a node, and creates it on first use. */
export const fleetOf = perNode((lyre) => new OwnStatuses(lyre))

/** The statuses that one node publishes for the offers that it fetches. */
export class OwnStatuses {
  readonly #lyre: Lyre
  /** The published statuses by offer key, oldest first. */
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

  get(key: string): FleetStatus | undefined {
    return this.#published.get(key)?.status
  }

  /**
   * Publishes a status, which later publishers also receive. It truncates long texts and lists, and
   * never throws. Publish `fetching` before the first piece is offered: a node with all pieces and
   * no status counts as done.
   * @param key the key of the offer.
   * @param given the status, or undefined to withdraw it. `has` defaults to `id` in the state
   *   `done`, and otherwise to its last value. `to` defaults to its last value.
   */
  announce(key: string, given: OwnStatus | undefined): void {
    const former = this.#published.get(key)?.status
    const has = given?.has ?? (given?.state === 'done' ? given.id : former?.has)
    const place = given?.to === undefined ? former?.place : placeOf(given.to)
    const reason = given?.reason && withoutOwnSecrets(given.reason)
    const status = given && readStatus({ ...given, has, place, reason })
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

  /**
   * Call it when a fetch starts writing. Clears `has` if it names another version, because the
   * folder then holds a mix of both.
   */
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
