// The errors of `lyre/maps`.

import { LyreError, TimeoutError } from '../kit.ts'

/**
 * `too-large`: a key or a value exceeds its limit. `full`: the map has reached its limit.
 * `forbidden`: this node lacks the right `write`. `no-holder`: the map is open with `memory`, and
 * no present node keeps it. `conflict`: a concurrent write has won over this node's. `no-value`:
 * update() was called for a key without a value. `expiring`: set() was called without `expiresMs`
 * for a key that expires.
 */
export type MapFailure =
  | 'too-large'
  | 'full'
  | 'forbidden'
  | 'no-holder'
  | 'conflict'
  | 'no-value'
  | 'expiring'

/** A write to a map was refused, or has lost a conflict with a concurrent write. */
export class MapError extends LyreError {
  override readonly name = 'MapError'
  readonly code = 'ERR_LYRE_MAP'
  readonly reason: MapFailure
  /** The keys whose writes failed. */
  readonly keys: readonly string[]

  constructor(reason: MapFailure, message: string, keys: readonly string[]) {
    super(message)
    this.reason = reason
    this.keys = keys
  }
}

/** The `TimeoutError` of a map: some nodes have not answered. */
export class MapTimeoutError extends TimeoutError {
  /** The names of the nodes that have not answered. Empty if no node holds the map. */
  readonly missing: readonly string[]

  constructor(message: string, missing: readonly string[]) {
    super(message)
    this.missing = missing
  }
}
