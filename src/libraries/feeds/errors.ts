// The errors of `lyre/feeds`.

import { codeOf, LyreError } from '../kit.ts'
import type { ExportGap } from './types.ts'

/** An entry has not reached its reader's handler, or its delivery can no longer be confirmed. */
export class DeliveryError extends LyreError {
  override readonly name = 'DeliveryError'
  readonly code = 'ERR_LYRE_DELIVERY'
}

/** A feed is full of unread entries: its disk is nearly full, or it has `whenFull: 'refuse'`. */
export class FeedFullError extends LyreError {
  override readonly name = 'FeedFullError'
  readonly code = 'ERR_LYRE_FEED_FULL'
}

/** An export has delivered all that the archive has, but gaps can touch its range. */
export class IncompleteExportError extends LyreError {
  override readonly name = 'IncompleteExportError'
  readonly code = 'ERR_LYRE_INCOMPLETE_EXPORT'
  readonly gaps: readonly ExportGap[]

  constructor(gaps: readonly ExportGap[]) {
    const more = gaps.length > 1 ? `. There are ${gaps.length} gaps in all` : ''
    super(`${gaps[0]?.text}${more}. To accept gaps, pass onGap`)
    this.gaps = gaps
  }
}

/** Whether a write has failed because the disk, or the user's quota, is full. */
export function isDiskFull(error: unknown): boolean {
  const code = codeOf(error)
  return code === 'ENOSPC' || code === 'EDQUOT'
}
