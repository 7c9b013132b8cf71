// Shortens the lists in messages, and says how many items were left out.

/** The first `countMax` items, and how many more there are: `door, pump and 3 more`. */
export function listFirst(items: readonly string[], countMax: number): string {
  return items.slice(0, countMax).join(', ') + andMore(items.length - countMax)
}

/** The end of a shortened list, such as ` and 3 more`. Empty unless the count is positive. */
export function andMore(omittedCount: number, separator = ' '): string {
  return omittedCount > 0 ? `${separator}and ${omittedCount} more` : ''
}

/** Adds `and 3 more` as an item of its own, if the count is positive. */
export function withMore(items: string[], omittedCount: number): string[] {
  return omittedCount > 0 ? [...items, andMore(omittedCount, '')] : items
}
