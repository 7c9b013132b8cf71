// The error classes of `lyre/files`.

import type { FailedEntry } from '../../../protocol/files/fleet.ts'
import { LyreError, UsageError } from '../kit.ts'

/** An offer exceeds `bytesMax`. */
export class TooLargeError extends UsageError {}

/** Some entries of an offer are not in the folder. The fetch has deleted nothing. */
export class IncompleteFetchError extends UsageError {
  /** Each file, folder and link that is missing, and why. */
  readonly entries: readonly FailedEntry[]

  constructor(message: string, entries: readonly FailedEntry[], cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.entries = entries
  }
}

/**
 * There is a newer version of the files, which the handler of offers() gets as a new offer. From read(): the file has changed, or no peer
 * has it any more.
 */
export class OfferEndedError extends LyreError {
  override readonly name = 'OfferEndedError'
  readonly code = 'ERR_LYRE_OFFER_ENDED'
}
