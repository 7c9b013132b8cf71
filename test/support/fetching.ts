/** What a short-lived program does with the files of a group. */

import { type Lyre, TimeoutError } from '../../src/index.ts'
import { type Offer, OfferEndedError, offers } from '../../src/libraries/files/index.ts'

/** Starts a node, and waits for an offer in a group. */
export async function firstOffer(lyre: Lyre, group: string): Promise<Offer> {
  const offer = new Promise<Offer>((resolve) => offers(lyre, group, resolve))
  await lyre.start()
  return offer
}

/**
 * Fetches the first offer into a new folder, as `lyre fetch` does.
 * @returns false if its holders have left or moved on.
 */
export async function fetchOnce(lyre: Lyre, group: string): Promise<boolean> {
  const offer = await firstOffer(lyre, group)
  try {
    await offer.fetch({ to: `/${lyre.uuid}` })
    return true
  } catch (error) {
    if (error instanceof TimeoutError || error instanceof OfferEndedError) return false
    throw error
  }
}
