// Decides which acknowledgements to store, and which readers a node keeps its entries for.
// Spec: feeds.md.

import type { EpochRange } from './epoch-ranges.ts'
import type { Ack } from './feeds.ts'
import { type BranchPosition, finishedIn } from './history-comparison.ts'
import { intersect, type Range, subtract, unite } from './ranges.ts'
import { readerKeyOf, splitReaderKey } from './reader-ids.ts'

/** Placeholder folder id for an old acknowledgement that is kept after its reader rewound. */
const NO_FOLDER = '0'.repeat(16)

/** The origin of an acknowledgement by which a reader announces itself (feeds.md 7.11). */
export const NO_ORIGIN = '0'.repeat(16)

/**
 * The persistent readers that are expected to return. This is a snapshot: it ignores later changes
 * of the acknowledgements.
 */
export class ExpectedReaders {
  /** For each reader, its branch positions by origin. */
  readonly #readers = new Map<string, Map<string, readonly BranchPosition[]>>()
  readonly #names = new Map<string, string>()

  constructor(acks: Iterable<Ack>) {
    const all = [...acks].filter(({ isTransient }) => !isTransient)
    const begun = new Set(all.filter((it) => it.origin !== NO_ORIGIN).map(({ reader }) => reader))
    const counted = all.filter(({ origin, reader }) => origin !== NO_ORIGIN || !begun.has(reader))
    const expected = new Set(counted.filter((it) => !it.isForgotten).map(({ reader }) => reader))
    for (const { reader } of all) {
      const { node, folder = NO_FOLDER } = splitReaderKey(reader)
      // Drop this reader's key without a folder id: it is a duplicate, which an earlier release has
      // stored (feeds.md 7.6).
      if (folder !== NO_FOLDER) expected.delete(node)
    }
    for (const { reader, name, origin, branchPositions } of all) {
      if (!expected.has(reader)) continue
      this.#names.set(reader, name)
      this.#readers.set(
        reader,
        (this.#readers.get(reader) ?? new Map()).set(origin, branchPositions),
      )
    }
  }

  /** The name of each reader, by its key. */
  get names(): ReadonlyMap<string, string> {
    return this.#names
  }

  has(reader: string): boolean {
    return this.#readers.has(reader)
  }

  /**
   * The entry numbers of a log that all expected readers have finished. Empty if no reader is
   * expected.
   */
  readOf({
    origin,
    epochRanges,
  }: {
    readonly origin: string
    readonly epochRanges: readonly EpochRange[]
  }): Range[] {
    const each = [...this.#readers.values()].map((it) =>
      finishedIn(it.get(origin) ?? [], epochRanges),
    )
    return each.length === 0 ? [] : each.reduce(intersect)
  }
}

/**
 * Decides what to store when an acknowledgement arrives (feeds.md 7.2, 7.7 and 7.8).
 * @param known the stored acknowledgement of the same reader for the same origin.
 * @returns the arguments for each call of `Acks.put()`, in order.
 */
export function admit(
  ack: Ack,
  isRelayed: boolean,
  known: Ack | undefined,
): [Ack, isRelayed: boolean][] {
  if (known === undefined) return [[ack, isRelayed]]
  const isBehind = exceeds(finishedOf(known), finishedOf(ack))
  if (ack.isForgotten) return isBehind || known.isForgotten ? [] : [[ack, false]]
  if (isRelayed) return [[ack, isBehind || !exceeds(finishedOf(ack), finishedOf(known))]]
  if (!exceeds(handledOf(known), handledOf(ack))) return [[ack, false]]
  const reader = readerKeyOf(splitReaderKey(known.reader).node, NO_FOLDER)
  return [
    [{ ...known, reader, isForgotten: true }, true],
    [ack, false],
  ]
}

function exceeds(one: readonly Range[], other: readonly Range[]): boolean {
  return subtract(one, other).length > 0
}

function finishedOf({ branchPositions }: Ack): Range[] {
  return unite(branchPositions.flatMap(({ ranges }) => ranges))
}

function handledOf({ branchPositions }: Ack): Range[] {
  return unite(branchPositions.flatMap(({ ranges, passed }) => subtract(ranges, passed)))
}
