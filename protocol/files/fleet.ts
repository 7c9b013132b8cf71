// The status that a node reports to the publisher of an offer about its own copy.
// Spec: fleet.md.

import { utf8 } from '../base/bytes.ts'
import { groupOfOffer, type OfferId, seriesOf } from './files.ts'
import { shorten } from './shortened-text.ts'

const KEY_START = 'lyre/fleet/'
/** The subscription pattern for the statuses of all offers. */
export const FLEET_SUBSCRIPTION = `${KEY_START}*`
const STATES: readonly FleetState[] = ['fetching', 'trying', 'done', 'failed']
const ID = /^[0-9a-f]{64}$/
/**
 * The most failed entries in a status. Few, because all live values of a node share one size limit.
 */
const ENTRIES_MAX = 5
const REASON_LENGTH_MAX = 300
const ENTRY_LENGTH_MAX = 150

/** What a node does with a version. `trying`: the version is on trial. */
export type FleetState = 'fetching' | 'trying' | 'done' | 'failed'

/** A file, folder or link that a node could not write. */
export interface FailedEntry {
  readonly name: string
  readonly reason: string
}

/** The status of a node for one offer. */
export interface FleetStatus {
  readonly state: FleetState
  /** The version that the state is about. */
  readonly id: OfferId
  /** The version of which the node has a complete copy. It may be an earlier one. */
  readonly has?: OfferId | undefined
  /**
   * A hash of the path of the folder into which the node writes. It is the same after a restart.
   */
  readonly place?: number | undefined
  /** The uuids of the publishers for which a kept folder has looked at its files. */
  readonly checkedFor?: readonly unknown[] | undefined
  /** Whether the node will not try the failed version again. */
  readonly isFinal?: boolean | undefined
  /** A human-readable reason for the failure. */
  readonly reason?: string | undefined
  /** The entries that the node could not write. */
  readonly entries?: readonly FailedEntry[] | undefined
  /** How many further entries it could not write. */
  readonly more?: number | undefined
}

/** The status key for an offer key. Both keys have the same length. */
export function statusKey(offerKey: string): string {
  return `${KEY_START}${seriesOf(offerKey)}/${groupOfOffer(offerKey)}`
}

/**
 * Identifies a folder by the FNV-1a hash of its path, so that the publisher does not get the path
 * itself.
 */
export function placeOf(folder: string): number {
  return utf8(folder).reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193) >>> 0, 0x811c9dc5)
}

/**
 * Reads a status, and shortens it to the limits (fleet.md 2.2).
 * @returns undefined if it is invalid (fleet.md 2.1).
 */
export function readStatus(value: unknown): FleetStatus | undefined {
  const {
    state,
    id,
    has,
    place,
    checkedFor,
    isFinal,
    reason,
    entries,
    more,
  }: Record<string, unknown> = Object(value)
  const known = STATES.find((one) => one === state)
  if (known === undefined || !isId(id)) return undefined

  const status = {
    state: known,
    id,
    ...(isId(has) && { has }),
    ...(typeof place === 'number' && { place }),
    ...(Array.isArray(checkedFor) && { checkedFor }),
  }
  if (known !== 'failed') return status

  const all = Array.isArray(entries) ? entries.filter(isEntry) : []
  const named = all.slice(0, ENTRIES_MAX).map((entry) => ({
    name: shorten(entry.name, ENTRY_LENGTH_MAX),
    reason: shorten(entry.reason, ENTRY_LENGTH_MAX),
  }))
  const unnamed = Number.isSafeInteger(more) ? Math.max(0, Number(more)) : 0

  return {
    ...status,
    isFinal: isFinal === true,
    reason: typeof reason === 'string' ? shorten(reason, REASON_LENGTH_MAX) : '',
    entries: named,
    more: unnamed + all.length - named.length,
  }
}

function isId(value: unknown): value is OfferId {
  return typeof value === 'string' && ID.test(value)
}

function isEntry(value: unknown): value is FailedEntry {
  const { name, reason } = Object(value)
  return typeof name === 'string' && typeof reason === 'string'
}
