// The entry and batch types that the disk format and the wire format share.

import type { EpochRange } from './epoch-ranges.ts'

/** The most bytes in the value of an entry. */
export const ENTRY_BYTES_MAX = 256 * 1_024

/** One message of a feed. */
export interface Entry {
  readonly value: Uint8Array
  /** Whether the value is the UTF-8 of a JSON text. */
  readonly isJson: boolean
  /** The name of the only node that reads it: at most 255 bytes. */
  readonly to?: string | undefined
  /** The age at which it expires: a whole number from 0 to 2^53 - 1. */
  readonly expiresMs?: number | undefined
}

/** How long ago a batch was written. */
export interface Age {
  /** Whole milliseconds. */
  readonly ms: number
  /** If false, a node that stored the batch has rebooted since, and `ms` is only a minimum. */
  readonly isExact: boolean
}

/** Entries with consecutive numbers that a writer appended at one moment. */
export interface Batch {
  readonly epoch: string
  /** The first number of the epoch. */
  readonly epochFirst: number
  /** The epoch of the number before `epochFirst`. Undefined for the first epoch of an origin. */
  readonly parent: string | undefined
  /** The number of the first entry. */
  readonly first: number
  /** At least one. */
  readonly entries: readonly Entry[]
  /**
   * The writer's wall clock, in whole milliseconds since 1970. Informational: ordering and expiry
   * do not use it.
   */
  readonly writtenAt: number
  readonly age: Age
  /**
   * The writer's name at that moment. Undefined if the holder did not send it; the log's `writer`
   * then applies.
   */
  readonly writer?: string | undefined
}

/** The batch's epoch, from its first number up to the last entry of the batch. */
export function epochRangeOf({ epoch, epochFirst, first, entries }: Batch): EpochRange {
  return { epoch, first: epochFirst, last: first + entries.length - 1 }
}

/** The epoch of the entry before a batch. Undefined if there is none. */
export function predecessorOf({ epoch, epochFirst, parent, first }: Batch): string | undefined {
  return first === epochFirst ? parent : epoch
}

/** The part of a batch from the number `from` on, which must not lie beyond its last entry. */
export function batchFrom(batch: Batch, from: number): Batch {
  if (from <= batch.first) return batch
  return { ...batch, first: from, entries: batch.entries.slice(from - batch.first) }
}

/**
 * Whether the age of a batch proves that it was appended before an instant (feeds.md 4.9). Ages are
 * whole milliseconds.
 */
export function isOlder({ age }: Batch, arrivedAt: number, instant: number): boolean {
  return arrivedAt - age.ms + 1 < instant
}
