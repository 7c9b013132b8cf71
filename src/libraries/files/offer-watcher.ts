// Finds offers: calls a handler for each one in a group, or lists those of all groups.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { groupOfOffer, isNewer, type OfferValue } from '../../../protocol/files/files.ts'
import { FLEET_SUBSCRIPTION } from '../../../protocol/files/fleet.ts'
import { pairOf } from '../../../protocol/values/private-groups.ts'
import {
  type Closable,
  closable,
  createWarning,
  type Lyre,
  noteHandlerFailure,
  perNode,
  Scope,
  TimeoutError,
  withoutOwnSecrets,
} from '../kit.ts'
import { OfferEndedError } from './errors.ts'
import type { FileStore } from './file-store.ts'
import { fleetOf } from './fleet-status-publisher.ts'
import { filesOf } from './hub.ts'
import { Offer } from './offer.ts'

const KNOWN_MAX = 16_384

const wantFleet = perNode((lyre) => lyre.want(FLEET_SUBSCRIPTION))

/** Implements listOffers() on the given `disk`. */
export function knownOffers(disk: FileStore, lyre: Lyre): Offer[] {
  const hub = filesOf(lyre)
  wantFleet(lyre)
  return [...new Set([...hub.keys(), ...hub.ownKeys()])].flatMap((key) => {
    const value = hub.latest(key)
    return value === undefined ? [] : new Offer(disk, hub, { key, value })
  })
}

/** Pass this instead of a group name to get the offers that peers make to this node alone. */
export const PRIVATE = Symbol('private')

/**
 * Implements offers() on the given `disk`.
 * @param pick chooses which version of an offer the handler gets.
 */
export function watchOffers(
  disk: FileStore,
  lyre: Lyre,
  group: string | typeof PRIVATE,
  handler: (offer: Offer) => unknown,
  pick: (key: string) => OfferValue | undefined = (key) => filesOf(lyre).newest(key),
): Closable {
  const hub = filesOf(lyre)
  if (group !== PRIVATE) hub.join(group)
  const isWatched = (key: string): boolean => {
    const found = groupOfOffer(key) ?? ''
    return group === PRIVATE ? pairOf(found)?.to === lyre.uuid : found === group
  }

  const scope = Scope.overRestarts(lyre)
  /** The last version of each offer that the handler got. */
  const known = new RecentMap<string, string>(KNOWN_MAX)
  /** The keys of the offers that are refused, and why. */
  const refusals = new Map<string, string>()
  let stopCount = 0
  /**
   * Identifies a version. Each deploy of the same files counts as a new one, and with an enforced
   * device list, so does each signer. So does the return of a version that was only restored.
   */
  const nameOf = ({ id, release, signed, isRestored }: OfferValue): string =>
    [id, release?.mark, hub.signatures.isEnforced && signed?.signer, isRestored].join()

  const showRefusal = (key: string): void => {
    const refused = hub.refused(key).map(({ value }) => value)
    // Forget a refused version, so that the handler gets it again if its signer is granted the
    // right.
    if (refused.some((one) => nameOf(one) === known.get(key))) known.delete(key)
    // Do not report a version that is also held in an accepted form: the refused peer merely lacks
    // its signature.
    const value = refused.find((one) => {
      const present = hub.signatures.presentKey(key, one.name)
      return hub.holders(present, one.id).length === 0 && hub.own(present)?.id !== one.id
    })

    const text = value && hub.refusal(key, value)
    if (text === refusals.get(key)) return
    if (value === undefined || text === undefined) {
      refusals.delete(key)
      scope.clear('forbidden', key)
      return
    }

    refusals.set(key, text)
    scope.note('forbidden', text, { subject: value.name, topic: key })
    // Report the refusal to the publisher, which does not know the device list if it has no device
    // key.
    if (hub.signatures.presentKey(key, value.name) === key || !value.source) return
    fleetOf(lyre).announce(key, { state: 'failed', id: value.id, reason: text, isFinal: true })
  }

  const handle = async (key: string, value: OfferValue) => {
    const offer = new Offer(disk, hub, { key, value })
    const stopsBefore = stopCount
    try {
      await handler(offer)
    } catch (error) {
      // A superseded version is no failure, because the handler gets the newer one as another
      // offer.
      if (error instanceof OfferEndedError) return
      const hasStopped = stopCount > stopsBefore || lyre.state !== 'started'
      if (hasStopped && error instanceof TimeoutError) {
        if (known.get(key) === nameOf(value)) known.delete(key)
        checkOffer(key)
        return
      }

      noteHandlerFailure({ error })
      const reason = error instanceof Error ? error.message : String(error)
      const text = `${offer.name}: ${withoutOwnSecrets(reason)}`
      // If nobody listens for warnings, rethrow, so that the program ends as with any unhandled
      // error.
      if (!lyre.emit('warning', createWarning('offer-failed', text))) {
        throw error
      }
    }
  }

  const checkOffer = (key: string) => {
    if (scope.isClosed || lyre.state !== 'started' || !isWatched(key)) return
    showRefusal(key)
    const newest = pick(key)
    const own = hub.own(key)
    if (newest === undefined || known.get(key) === nameOf(newest)) return
    if (own !== undefined && !hub.holding(key, own.id)?.isKept && !isNewer(newest, own)) return

    known.set(key, nameOf(newest))
    // Called only for its warning: it reports an offer that will be refused once the list of
    // devices is enforced.
    hub.refusal(key, newest)
    void handle(key, newest)
  }

  scope.own(hub.watch(checkOffer))
  // Deferred, so that offers() or start() returns before the handler is called.
  const checkAllOffers = () =>
    scope.defer(() => {
      const keys = [...hub.keys(), ...hub.restoredKeys(), ...hub.refusedKeys()]
      for (const key of new Set(keys)) checkOffer(key)
    })
  scope.on(lyre, 'stop', () => stopCount++)
  scope.on(lyre, 'start', checkAllOffers)
  checkAllOffers()

  return closable(() => scope.close())
}
