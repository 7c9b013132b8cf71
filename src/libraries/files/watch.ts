// Finds offers: calls a handler for each one in a group, or lists those of all groups.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { groupOfOffer, isNewer, type OfferId } from '../../../protocol/files/files.ts'
import { FLEET_WISH } from '../../../protocol/files/fleet.ts'
import { type Lyre, perNode, Scope, TimeoutError } from '../kit.ts'
import { OfferEndedError } from './errors.ts'
import { filesOf } from './hub.ts'
import { Offer } from './offer.ts'
import type { FileStore } from './store.ts'

const KNOWN_MAX = 16_384

const wantFleet = perNode((lyre) => lyre.want(FLEET_WISH))

/** As listOffers(), with the files on `disk`. */
export function findOffers(disk: FileStore, lyre: Lyre): Offer[] {
  const hub = filesOf(lyre)
  wantFleet(lyre)
  return [...new Set([...hub.keys(), ...hub.ownKeys()])].flatMap((key) => {
    const value = hub.latest(key)
    return value === undefined ? [] : new Offer(disk, hub, { key, value })
  })
}

/** As offers(), with the files on `disk`. */
export function watchOffers(
  disk: FileStore,
  lyre: Lyre,
  group: string,
  handler: (offer: Offer) => unknown,
): { close(): void } {
  const hub = filesOf(lyre)
  hub.join(group)
  const scope = Scope.overRestarts(lyre)
  /** The last version of each offer that the handler got. */
  const known = new RecentMap<string, OfferId>(KNOWN_MAX)
  let stopCount = 0
  const handle = async (key: string, offer: Offer) => {
    const stopsBefore = stopCount
    try {
      await handler(offer)
    } catch (error) {
      // A newer version is another offer.
      if (error instanceof OfferEndedError) return
      const hasStopped = stopCount > stopsBefore || lyre.state !== 'started'
      if (hasStopped && error instanceof TimeoutError) {
        if (known.get(key) === offer.id) known.delete(key)
        look(key)
        return
      }
      const text = `${offer.name}: ${error instanceof Error ? error.message : String(error)}`
      // Without a handler of warnings, the program ends, as with any error that nobody handles.
      if (!lyre.emit('warning', { type: 'warning', code: 'offer-failed', text, causes: [] })) {
        throw error
      }
    }
  }
  const look = (key: string) => {
    if (scope.isClosed || lyre.state !== 'started' || groupOfOffer(key) !== group) return
    const newest = hub.newest(key)
    const own = hub.own(key)
    if (newest === undefined || known.get(key) === newest.id) return
    if (own !== undefined && !isNewer(newest, own)) return
    known.set(key, newest.id)
    void handle(key, new Offer(disk, hub, { key, value: newest }))
  }
  scope.own(hub.watch(look))
  // The caller has the result of offers() or start() before its handler is called.
  const lookAtAll = () =>
    scope.defer(() => {
      for (const key of hub.keys()) look(key)
    })
  scope.on(lyre, 'stop', () => stopCount++)
  scope.on(lyre, 'start', lookAtAll)
  lookAtAll()
  return { close: () => scope.close() }
}
