// Tracks the files offered in one chat room, or privately to this user, and announces those whose
// /send message the user has missed.

import { BoundedCache } from '../../../src/base/bounded-cache.ts'
import { formatSize } from '../../../src/base/sizes.ts'
import { sortedOffers } from '../../../src/base/sort-order.ts'
import { sanitize } from '../../../src/base/wording.ts'
import type { Lyre, Peer } from '../../../src/index.ts'
import {
  findOffers,
  listOffers,
  type Offer,
  offers,
  privateOffers,
} from '../../../src/libraries/files/index.ts'
import { describeMissing } from '../../../src/visitors/incomplete-results.ts'

/** How many offers of a room are kept. */
export const OFFERS_MAX = 256
/**
 * New offers are announced in a batch after this delay, unless the sender's own /send message has
 * arrived meanwhile.
 */
const ANNOUNCE_MS = 1_500
const LINES_MAX = 10
const OFFER_LINE = /^\/me offers .*; \/get saves it$/s

/** The callbacks and shared state that RoomOffers needs. */
export interface RoomOffersOptions {
  notice(line: string): void
  isIgnored(peer: Peer): boolean
  /** The name of a peer on the screen. */
  nameOf(peer: Peer): string
  /** The offers that the user already knows, keyed by group and id. */
  readonly announced: BoundedCache<string, true>
}

/** How an offer is announced, after the name of its sender. */
export function offerLine(name: string, bytes: number, where = ''): string {
  return `offers ${name}, ${formatSize(bytes)}${where}; /get saves it`
}

/** The offers in one room. */
export class RoomOffers {
  readonly #lyre: Lyre
  readonly #group: string | undefined
  readonly #options: RoomOffersOptions
  readonly #offers = new Set<Offer>()
  /** New offers that may need announcing, with their arrival times. */
  readonly #fresh = new Map<Offer, number>()
  /** When each sender last announced an offer itself, by name. */
  readonly #announcedAt = new BoundedCache<string, number>(OFFERS_MAX)
  readonly #end: () => void
  /**
   * Whether all nodes have answered a search for offers once. Later offers are pushed, so no
   * further search is needed.
   */
  #isComplete = false
  #cancelAnnouncing: (() => void) | undefined

  /**
   * @param group undefined for the private offers.
   * @throws UsageError if the room cannot have files.
   */
  constructor(lyre: Lyre, group: string | undefined, options: RoomOffersOptions) {
    this.#lyre = lyre
    this.#group = group
    this.#options = options
    const add = (offer: Offer): void => this.#add(offer)
    const watching = group === undefined ? privateOffers(lyre, add) : offers(lyre, group, add)
    const onShout = (shout: { peer: Peer; group: string; content: readonly Uint8Array[] }) => {
      if (shout.group !== group || !OFFER_LINE.test(new TextDecoder().decode(shout.content[0])))
        return
      this.#announcedAt.set(shout.peer.name, lyre.clock.now())
    }
    const close = () => this.close()
    lyre.on('shout', onShout).on('stop', close)
    this.#end = () => {
      watching.close()
      lyre.off('shout', onShout).off('stop', close)
    }
  }

  /**
   * Waits for the offers that were published before this chat started, and reports the nodes that
   * have not answered.
   */
  async complete(): Promise<void> {
    if (this.#isComplete) return
    // This fails only if the node stops, and then the result is not needed.
    const found = await findOffers(this.#lyre).catch(() => undefined)
    if (found === undefined) return
    this.#isComplete = found.isComplete
    if (!found.isComplete) this.#options.notice(describeMissing(found))
  }

  /** The latest version of each offer that can still be fetched. */
  list(): Offer[] {
    const listed = listOffers(this.#lyre)
    // After /nick, the sender offers the same version under its new name, which calls no handler.
    for (const offer of listed) {
      const alike = [...this.#offers].filter(
        (one) => one.group === offer.group && one.id === offer.id,
      )
      if (alike.length > 0 && alike.every(({ from }) => from !== offer.from)) this.#add(offer)
    }
    const latest = new Set(listed.map(keyOf))
    const shown = [...this.#offers].filter(
      (offer) => latest.has(keyOf(offer)) && this.#isShown(offer),
    )
    // After a restart, a sender's new offer is unrelated to its earlier one, which the people who
    // saved it still pass on.
    const current = new Set(shown.filter(hasSender).map(titleOf))
    return sortedOffers(shown.filter((offer) => hasSender(offer) || !current.has(titleOf(offer))))
  }

  /** The sender of an offer, for the screen. */
  senderOf({ from, peers }: Offer): string {
    const [peer, other] = peers.filter(({ name }) => this.#group === undefined || name === from)
    return peer === undefined || other !== undefined ? sanitize(from) : this.#options.nameOf(peer)
  }

  close(): void {
    this.#end()
    this.#cancelAnnouncing?.()
  }

  #isShown({ from, peers }: Offer): boolean {
    // Peers that have saved an offer also serve it, so check the original sender first: it may be
    // ignored.
    const senders = peers.filter(({ name }) => name === from)
    return (senders.length > 0 ? senders : peers).some((peer) => !this.#options.isIgnored(peer))
  }

  #add(offer: Offer): void {
    const all = [...this.#offers]
    // An offer without peers is evicted only at the limit, because its sender may just be
    // unreachable for a while.
    const spare =
      all.length < OFFERS_MAX ? undefined : (all.find((old) => !this.#isShown(old)) ?? all[0])
    const old = all.find((one) => keyOf(one) === keyOf(offer)) ?? spare
    if (old !== undefined) {
      this.#offers.delete(old)
      this.#fresh.delete(old)
    }
    this.#offers.add(offer)
    this.#fresh.set(offer, this.#lyre.clock.now())
    this.#cancelAnnouncing ??= this.#lyre.clock.schedule(ANNOUNCE_MS, () => this.#announce())
  }

  #announce(): void {
    this.#cancelAnnouncing = undefined
    const { notice, announced } = this.#options
    const news: Offer[] = []
    for (const [offer, at] of this.#fresh) {
      const key = `${offer.group} ${offer.id}`
      const wasAnnounced =
        (this.#announcedAt.get(offer.from) ?? Number.NEGATIVE_INFINITY) >= at - ANNOUNCE_MS
      if (this.#isShown(offer) && !wasAnnounced && announced.get(key) === undefined)
        news.push(offer)
      announced.set(key, true)
    }
    this.#fresh.clear()
    const where = this.#group === undefined ? ', to you alone' : `, in ${sanitize(this.#group)}`
    for (const offer of sortedOffers(news).slice(0, LINES_MAX)) {
      notice(`${this.senderOf(offer)} ${offerLine(sanitize(offer.name), offer.bytes, where)}`)
    }
    if (news.length > LINES_MAX)
      notice(`${news.length - LINES_MAX} more offers${where}; /get lists all`)
  }
}

/** Whether the sender itself still offers it. */
function hasSender({ from, peers }: Offer): boolean {
  return peers.some(({ name }) => name === from)
}

function titleOf({ name, from }: Offer): string {
  return JSON.stringify([name, from])
}

function keyOf({ group, id, from }: Offer): string {
  return JSON.stringify([group, id, from])
}
