// Finds the offers that tabs name, and keeps the latest lists of their files.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { FileEntry } from '../../../protocol/files/files.ts'
import { type Lyre, TimeoutError, UsageError } from '../../../src/index.ts'
import { listOffers, type Offer } from '../../../src/libraries/files/index.ts'
import { listsOf } from '../../../src/libraries/kit.ts'
import type { OfferFiles, OfferKey } from '../../shared/operations.ts'

/** A list can take 16 MiB, so only this many are cached, and as many can be loading. */
const LISTS_MAX = 4
const LIST_MS = 30_000
/** The most file names in a reply. The user finds others by searching. */
const SHOWN_MAX = 100

/** An offer that has its list of files. */
export interface ListedOffer {
  readonly offer: Offer
  readonly files: readonly FileEntry[]
}

/** The offers of one server. */
export class OfferedFiles {
  readonly #lyre: Lyre
  readonly #lists = new RecentMap<string, Promise<ListedOffer>>(LISTS_MAX)
  #openCount = 0

  constructor(lyre: Lyre) {
    this.#lyre = lyre
  }

  /** @throws UsageError if there is no such offer. */
  find({ id, group, name, from }: OfferKey): Offer {
    const offers = listsOf(this.#lyre)
      .peek(() => listOffers(this.#lyre))
      .filter((each) => each.group === group)
    const namesakes = offers.filter((each) => each.name === name && each.from === from)
    // Clones of one machine have the same names, and their files must not be confused.
    const offer =
      offers.find((each) => each.id === id) ?? (namesakes.length === 1 ? namesakes[0] : undefined)
    if (offer !== undefined) return offer
    throw new UsageError('this version is not offered any more')
  }

  /**
   * @throws UsageError as find() does, or if too many lists are on their way; TimeoutError;
   *   OfferEndedError.
   */
  async list(key: OfferKey): Promise<ListedOffer> {
    const offer = this.find(key)
    const name = JSON.stringify([offer.id, offer.from, offer.name, offer.group])
    const listed = this.#lists.get(name) ?? this.#load(offer)
    this.#lists.set(name, listed)
    listed.catch(() => this.#lists.delete(name))
    return listed
  }

  /** @throws as list() does. */
  async search(key: OfferKey, search = ''): Promise<OfferFiles> {
    const wanted = search.toLowerCase()
    const { files } = await this.list(key)
    const found = files.filter(({ name }) => name.toLowerCase().includes(wanted))
    const shown = found.slice(0, SHOWN_MAX).map(({ name, bytes }) => ({ name, bytes }))
    return { files: shown, count: found.length }
  }

  async #load(offer: Offer): Promise<ListedOffer> {
    if (this.#openCount >= LISTS_MAX) {
      throw new UsageError('the server waits for other lists of files: try again in a moment')
    }
    const late = new AbortController()
    const cancel = this.#lyre.clock.schedule(LIST_MS, () =>
      late.abort(new TimeoutError('no node has sent the list of files')),
    )
    this.#openCount++
    try {
      return { offer, files: await offer.list({ signal: late.signal }) }
    } finally {
      this.#openCount--
      cancel()
    }
  }
}
