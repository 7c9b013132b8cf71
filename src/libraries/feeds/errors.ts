// The errors of `lyre/feeds`.

import { LyreError } from '../kit.ts'

/** An entry has not reached its reader's handler, or its delivery can no longer be confirmed. */
export class DeliveryError extends LyreError {
  override readonly name = 'DeliveryError'
  readonly code = 'ERR_LYRE_DELIVERY'
}

/** A feed with `whenFull: 'refuse'` is full of unread entries. */
export class FeedFullError extends LyreError {
  override readonly name = 'FeedFullError'
  readonly code = 'ERR_LYRE_FEED_FULL'
}
