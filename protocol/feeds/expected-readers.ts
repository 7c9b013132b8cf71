// Decides which receipts count, and which readers a holder waits for.
// Spec: feeds.md.

import type { Receipt } from './feeds.ts'
import { finishedIn, type Trail } from './history.ts'
import type { Mark } from './marks.ts'
import { intersect, type Range, subtract, unite } from './ranges.ts'
import { readerKeyOf, splitReaderKey } from './reader-keys.ts'

/** Placeholder folder id for an old receipt that is kept after its reader rewound. */
const NO_FOLDER = '0'.repeat(16)

/** The origin of a receipt by which a reader announces itself (feeds.md 7.11). */
export const NO_ORIGIN = '0'.repeat(16)

/** The persistent readers that are expected to return. This is a snapshot: it ignores later changes of the receipts. */
export class ExpectedReaders {
  /** For each reader, its trails by origin. */
  readonly #readers = new Map<string, Map<string, readonly Trail[]>>()

  constructor(receipts: Iterable<Receipt>) {
    const all = [...receipts].filter(({ isTransient }) => !isTransient)
    const begun = new Set(all.filter((it) => it.origin !== NO_ORIGIN).map(({ reader }) => reader))
    const counted = all.filter(({ origin, reader }) => origin !== NO_ORIGIN || !begun.has(reader))
    const expected = new Set(counted.filter((it) => !it.isForgotten).map(({ reader }) => reader))
    for (const { reader } of all) {
      const { node, folder = NO_FOLDER } = splitReaderKey(reader)
      // A key without a folder is the same reader, as an older Lyre version sent or relayed it (feeds.md 7.6).
      if (folder !== NO_FOLDER) expected.delete(node)
    }
    for (const { reader, origin, trails } of all) {
      if (!expected.has(reader)) continue
      this.#readers.set(reader, (this.#readers.get(reader) ?? new Map()).set(origin, trails))
    }
  }

  has(reader: string): boolean {
    return this.#readers.has(reader)
  }

  /** The numbers of a log that all readers have finished. Without a reader, there are none. */
  readOf({ origin, marks }: { readonly origin: string; readonly marks: readonly Mark[] }): Range[] {
    const each = [...this.#readers.values()].map((it) => finishedIn(it.get(origin) ?? [], marks))
    return each.length === 0 ? [] : each.reduce(intersect)
  }
}

/**
 * What a holder stores when a receipt arrives (feeds.md 7.2, 7.7 and 7.8).
 * @param known the receipt that it has of this reader for this origin.
 * @returns the arguments for `Receipts.put()`, in their order.
 */
export function admit(
  receipt: Receipt,
  isCarried: boolean,
  known: Receipt | undefined,
): [Receipt, isCarried: boolean][] {
  if (known === undefined) return [[receipt, isCarried]]
  const isBehind = exceeds(finishedOf(known), finishedOf(receipt))
  if (receipt.isForgotten) return isBehind || known.isForgotten ? [] : [[receipt, false]]
  if (isCarried) return [[receipt, isBehind || !exceeds(finishedOf(receipt), finishedOf(known))]]
  if (!exceeds(handledOf(known), handledOf(receipt))) return [[receipt, false]]
  const reader = readerKeyOf(splitReaderKey(known.reader).node, NO_FOLDER)
  return [
    [{ ...known, reader, isForgotten: true }, true],
    [receipt, false],
  ]
}

function exceeds(one: readonly Range[], other: readonly Range[]): boolean {
  return subtract(one, other).length > 0
}

function finishedOf({ trails }: Receipt): Range[] {
  return unite(trails.flatMap(({ ranges }) => ranges))
}

function handledOf({ trails }: Receipt): Range[] {
  return unite(trails.flatMap(({ ranges, passed }) => subtract(ranges, passed)))
}
