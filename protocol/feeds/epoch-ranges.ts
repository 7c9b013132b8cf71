// A mark maps a range of entry numbers to its epoch. A writer begins an epoch each time it opens the feed, so a log can have any number of
// them, and keeps marks for only some ("thinning").

import type { Range } from './ranges.ts'

/** The bytes of the random name of an epoch, an origin or a log. As text, a name has 16 lower-case hexadecimal digits. */
export const NAME_BYTES = 8
/** The most marks in a list. */
export const MARKS_MAX = 96
/** So many of the newest marks always stay. */
const RECENT_MARKS = 32

/** The numbers from `first` to `last` of a log belong to this epoch. The epoch begins at `first`. */
export interface EpochRange extends Range {
  readonly epoch: string
}

/** The text of a name. */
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

/** The marks of a log whose tip has moved on to `mark.last`. */
export function extendMarks(marks: readonly EpochRange[], mark: EpochRange): readonly EpochRange[] {
  return thin([...marks.filter(({ epoch }) => epoch !== mark.epoch), mark])
}

/**
 * Thins ascending ranges down to `countMax`. The oldest and the 32 newest stay. Between them, the kept ones get
 * sparser with their distance from the tip.
 * @param countMax more than 33.
 */
export function thin<Kind extends Range>(
  marks: readonly Kind[],
  countMax = MARKS_MAX,
): readonly Kind[] {
  if (marks.length <= countMax) return marks
  const kept = [...marks]
  const lastOf = (index: number) => (kept.at(index) as Kind).last
  while (kept.length > countMax) {
    let least = { index: 1, loss: Number.POSITIVE_INFINITY }
    for (let index = 1; index < kept.length - RECENT_MARKS; index++) {
      const loss = (lastOf(index + 1) - lastOf(index - 1)) / (lastOf(-1) - lastOf(index) + 1)
      if (loss < least.loss) least = { index, loss }
    }
    kept.splice(least.index, 1)
  }
  return kept
}
