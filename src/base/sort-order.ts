// The sort order of all lists that the command prints. It matches the dashboard, and does not
// depend on the locale.

import type { Peer } from '../../protocol/peers/peer/peer-record.ts'

/** Created lazily, because that takes some milliseconds and most subcommands list nothing. */
let collator: Intl.Collator | undefined

/** Compares as a dictionary does, and numbers by their value: ada, Bob, pi-2, pi-10. */
export function compareTexts(one: string, other: string): number {
  collator ??= new Intl.Collator('en', { numeric: true })
  return collator.compare(one, other) || Number(one > other) - Number(one < other)
}

/** Compares by name, and peers with the same name by uuid. */
export function comparePeers(
  one: Pick<Peer, 'name' | 'uuid'>,
  other: Pick<Peer, 'name' | 'uuid'>,
): number {
  return compareTexts(one.name, other.name) || compareTexts(one.uuid, other.uuid)
}

/** A sorted copy. */
export function sorted(texts: readonly string[]): string[] {
  return texts.toSorted(compareTexts)
}

/** A copy that is sorted by name, and offers with the same name by their publisher. */
export function sortedOffers<Item extends { readonly name: string; readonly from: string }>(
  offers: readonly Item[],
): Item[] {
  return offers.toSorted(
    (one, other) => compareTexts(one.name, other.name) || compareTexts(one.from, other.from),
  )
}
