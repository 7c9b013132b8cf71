// Tracks peers' updates from file offers. A failure is remembered even after the publisher gives up
// and its offer ends.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { groupOfOffer, readOffer } from '../../../protocol/files/files.ts'
import { FLEET_SUBSCRIPTION, readStatus, statusKey } from '../../../protocol/files/fleet.ts'
import type { ValueEvent } from '../../../src/index.ts'
import type { FailedUpdate, NewViewEvent } from '../../shared/view-model.ts'

const STATUS_PREFIX = FLEET_SUBSCRIPTION.slice(0, -1)
const OFFERS_MAX = 1_024
const FAILURES_MAX = 1_024

/** What is remembered of an offer. */
interface KnownOffer {
  readonly name: string
  /** The id of the last version that the publisher offered. */
  readonly id: string | undefined
}

/** Reads the live values of `lyre/files`. */
export class UpdateLog {
  readonly #emit: (event: NewViewEvent) => void
  /** The known offers, by the key under which peers publish their status for the offer. */
  readonly #offers = new RecentMap<string, KnownOffer>(OFFERS_MAX)
  /** By node and key. */
  readonly #failures = new RecentMap<string, Omit<FailedUpdate, 'name'> & { key: string }>(
    FAILURES_MAX,
  )

  constructor(emit: (event: NewViewEvent) => void) {
    this.#emit = emit
  }

  /** Leaves out failures of versions that their publisher has replaced. */
  failures(): FailedUpdate[] {
    return [...this.#failures.values()]
      .filter(({ key, id }) => (this.#offers.get(key)?.id ?? id) === id)
      .map(({ key, ...failure }) => ({ ...failure, name: this.#nameOf(key) }))
  }

  /**
   * Called with the live values of any node, including the server's own. It remembers those that
   * describe an offer.
   */
  handleOffer(key: string, value: unknown): void {
    const offer = groupOfOffer(key) === undefined ? undefined : readOffer(value)
    if (offer === undefined) return
    const id = offer.source ? offer.id : this.#offers.get(statusKey(key))?.id
    this.#offers.set(statusKey(key), { name: offer.name, id })
  }

  /** @param at when the peer set the value. */
  handleStatus(
    event: Pick<ValueEvent, 'peer' | 'key' | 'value'> & { readonly previous?: unknown },
    at: number,
  ): void {
    const { peer, key } = event
    if (!key.startsWith(STATUS_PREFIX)) return
    const status = readStatus(event.value)
    const former = readStatus(event.previous)
    const place = `${peer.uuid} ${key}`
    if (status?.state !== 'failed') this.#failures.delete(place)
    if (status === undefined || (status.state === former?.state && status.id === former.id)) return
    const { state, id, reason = '' } = status
    const about = { node: peer.uuid, who: peer.name }
    const update = `${this.#nameOf(key)} to version ${id.slice(0, 8)}`
    if (state === 'failed') {
      this.#failures.set(place, { node: peer.uuid, key, id, reason, at })
      this.#emit({
        ...about,
        kind: 'fault',
        text: `failed to update ${update}${reason && `: ${reason}`}`,
      })
    } else if (state === 'done' && former?.state === 'trying') {
      this.#emit({ ...about, kind: 'change', text: `updated ${update}` })
    }
  }

  #nameOf(key: string): string {
    const group = key.slice(key.indexOf('/', STATUS_PREFIX.length) + 1)
    return this.#offers.get(key)?.name ?? `the files of ${group}`
  }
}
