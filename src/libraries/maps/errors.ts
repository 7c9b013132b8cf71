// The errors of `lyre/maps`.

import { LyreError, TimeoutError } from '../kit.ts'

/**
 * `too-large`: a key or a value exceeds its limit. `full`: the map does. `forbidden`: this node lacks the right `write`.
 * `no-holder`: the map is open with `memory`, and no present node keeps it. `conflict`: a write of this node has lost.
 * `no-value`: update() has found nothing to change.
 */
export type MapFailure = 'too-large' | 'full' | 'forbidden' | 'no-holder' | 'conflict' | 'no-value'

/** A write to a map was refused, or has lost against another one. */
export class MapError extends LyreError {
  override readonly name = 'MapError'
  readonly code = 'ERR_LYRE_MAP'
  readonly reason: MapFailure
  /** The keys that it is about. */
  readonly keys: readonly string[]

  constructor(reason: MapFailure, message: string, keys: readonly string[]) {
    super(message)
    this.reason = reason
    this.keys = keys
  }
}

/** The `TimeoutError` of a map: some nodes have not answered. */
export class MapTimeoutError extends TimeoutError {
  /** Their names. It is empty if no node holds the map. */
  readonly missing: readonly string[]

  constructor(message: string, missing: readonly string[]) {
    super(message)
    this.missing = missing
  }
}
