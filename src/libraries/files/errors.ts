// The error classes of `lyre/files`.

import type { FailedEntry } from '../../../protocol/files/fleet.ts'
import { LyreError, UsageError } from '../kit.ts'

/** An offer exceeds `bytesMax`. */
export class TooLargeError extends UsageError {}

/** A fetch could not write some entries of the offer. It has deleted nothing. */
export class IncompleteFetchError extends UsageError {
  /** Each file, folder and link that is missing, and why. */
  readonly entries: readonly FailedEntry[]

  constructor(message: string, entries: readonly FailedEntry[], cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.entries = entries
  }
}

/**
 * The version was replaced by a newer one, which the handler of offers() gets as a new offer. When
 * thrown by read(), the file has changed, or no peer has it any more.
 */
export class OfferEndedError extends LyreError {
  override readonly name = 'OfferEndedError'
  readonly code = 'ERR_LYRE_OFFER_ENDED'
}
