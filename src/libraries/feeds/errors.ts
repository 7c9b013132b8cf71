// The errors of `lyre/feeds`.

import { LyreError } from '../kit.ts'

/** The handler of a reader has not got an entry, or that can no longer be confirmed. */
export class DeliveryError extends LyreError {
  override readonly name = 'DeliveryError'
  readonly code = 'ERR_LYRE_DELIVERY'
}

/** A feed with `whenFull: 'refuse'` is full of unread entries. */
export class FeedFullError extends LyreError {
  override readonly name = 'FeedFullError'
  readonly code = 'ERR_LYRE_FEED_FULL'
}
