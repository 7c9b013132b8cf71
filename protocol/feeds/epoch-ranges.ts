// An epoch range maps consecutive entry numbers to their epoch. A writer begins an epoch each time
// it opens the feed, so a log can have any number of epochs, and keeps the ranges of only some
// ("thinning").

import type { Range } from './ranges.ts'

/**
 * The bytes of the random name of an epoch, an origin or a log. As text, a name has 16 lower-case
 * hexadecimal digits.
 */
export const NAME_BYTES = 8
/** The most epoch ranges in a list. */
export const EPOCH_RANGES_MAX = 96
/** Thinning always keeps this many of the newest epoch ranges. */
const RECENT_EPOCH_RANGES = 32

/**
 * The numbers from `first` to `last` of a log belong to this epoch. The epoch begins at `first`.
 */
export interface EpochRange extends Range {
  readonly epoch: string
}

/** Formats a name as hexadecimal digits. */
export function bytesToName(bytes: Uint8Array): string {
  let name = ''
  for (const octet of bytes) name += (octet + 0x100).toString(16).slice(1)
  return name
}

/** The 8 bytes of a name. */
export function nameToBytes(name: string): Uint8Array {
  const bytes = new Uint8Array(NAME_BYTES)
  for (let index = 0; index < NAME_BYTES; index++) {
    bytes[index] = Number.parseInt(name.slice(2 * index, 2 * index + 2), 16)
  }
  return bytes
}

/** Updates the epoch ranges of a log that has grown to `epochRange.last`. */
export function extendEpochRanges(
  epochRanges: readonly EpochRange[],
  epochRange: EpochRange,
): readonly EpochRange[] {
  return thin([...epochRanges.filter(({ epoch }) => epoch !== epochRange.epoch), epochRange])
}

/**
 * Thins ascending ranges down to `countMax`. The oldest and the 32 newest stay. Between them, the
 * kept ones get sparser with their distance from the tip.
 * @param countMax more than 33.
 */
export function thin<Kind extends Range>(
  epochRanges: readonly Kind[],
  countMax = EPOCH_RANGES_MAX,
): readonly Kind[] {
  if (epochRanges.length <= countMax) return epochRanges
  const kept = [...epochRanges]
  const lastOf = (index: number) => (kept.at(index) as Kind).last
  while (kept.length > countMax) {
    let least = { index: 1, loss: Number.POSITIVE_INFINITY }
    for (let index = 1; index < kept.length - RECENT_EPOCH_RANGES; index++) {
      const loss = (lastOf(index + 1) - lastOf(index - 1)) / (lastOf(-1) - lastOf(index) + 1)
      if (loss < least.loss) least = { index, loss }
    }
    kept.splice(least.index, 1)
  }
  return kept
}
