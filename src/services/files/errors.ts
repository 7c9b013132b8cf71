// The errors that only files have.

import { UsageError } from '../../errors.ts'

/** An offer exceeds `bytesMax`. */
export class TooLargeError extends UsageError {}

/** There is a newer version of the files. The handler of offers() gets it as a new offer. */
export class OfferEndedError extends Error {
  override readonly name = 'OfferEndedError'
  readonly code = 'ERR_LYRE_OFFER_ENDED'
}
