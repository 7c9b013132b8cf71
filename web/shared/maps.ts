// What a browser and its server exchange about maps. The browser has a copy, and asks for the
// changes since its last query.

import type { MapCheck, MapEntry, MapStatus } from '../../src/libraries/maps/types.ts'

/** The position of a replica in the server's log of changes. */
export interface MapCursor {
  /**
   * A random id that changes each time the server opens the map. If it differs, the server resends
   * all changes from the start.
   */
  readonly opening: string
  /** The number of the last change that the copy has. */
  readonly count: number
}

/** The reply to `{ mapChanges: NAME, after: MapCursor, waits: boolean }`. */
export interface MapChanges {
  readonly cursor: MapCursor
  /** Bytes are `{ base64 }`, and a deleted key has no value. */
  readonly entries: readonly ChangedEntry[]
  /** Whether further changes are ready. */
  readonly hasMore: boolean
  readonly status: MapStatus
}

/** The last change of a key. */
export interface ChangedEntry extends MapEntry {
  readonly isBytes?: true
}

/** The reply to `{ mapConflicts: NAME }`. */
export interface Conflicts {
  readonly count: number
  /** The first ones, each with its winner and its loser. A deletion has no value. */
  readonly first: readonly Readonly<Record<'kept' | 'lost', ChangedEntry>>[]
}

/** The reply to a command that has failed. `code` is the `reason` of a MapError, or `timeout`. */
export interface MapRefusal {
  readonly failure: {
    readonly code: string
    readonly message: string
    readonly keys?: readonly string[]
    readonly missing?: readonly string[]
  }
}

/** The reply to `{ mapCheck: NAME, entries, withKeys: true }`. */
export interface KeysCheck extends MapCheck {
  /** Warnings about keys that no program uses. */
  readonly unused: readonly string[]
}

/**
 * The reply to `{ readValue: TEXT, expires: TEXT }`: what a user has typed into the form of a map.
 */
export interface TypedValue {
  readonly value: unknown
  readonly expiresMs?: number | undefined
  /**
   * Set if the value was probably meant as something else. It continues a sentence about the value.
   */
  readonly doubt?: string | undefined
}
