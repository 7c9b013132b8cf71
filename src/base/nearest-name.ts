// Suggests the intended name for a misspelt one.

/** If no name is similar, a message lists all names if there are at most this many. */
const LISTED_MAX = 16

/**
 * The end of a message about an unknown name.
 * @param noun such as `option`.
 */
export function suggestName(given: string, names: readonly string[], noun: string): string {
  if (names.length === 1) return `the only ${noun} is ${names[0]}`
  const best = similarNames(given, names)
  if (best.length > 0) return `did you mean ${best.join(' or ')}?`
  if (names.length <= LISTED_MAX) return `the ${noun}s are ${names.join(', ')}`
  return `no ${noun} has a similar name`
}

/** The names of which `given` is most likely a misspelling, if any. */
export function similarNames(given: string, names: readonly string[]): string[] {
  const near = rank(given, names)
    .filter(({ distance }) => distance <= 1 / 3)
    .slice(0, 3)
  return near.filter(({ distance }) => distance === near[0]?.distance).map(({ name }) => name)
}

function rank(given: string, names: readonly string[]): { name: string; distance: number }[] {
  return names
    .map((name) => ({ name, distance: distanceOf(given.toLowerCase(), name.toLowerCase()) }))
    .sort((one, other) => one.distance - other.distance)
}

/**
 * The fraction of letters that differ, from 0 to 1. It is capped if one word contains the other, as
 * `beaconPort` contains `port`.
 */
function distanceOf(one: string, other: string): number {
  const [short = '', long = ''] = [one, other].sort((a, b) => a.length - b.length)
  const share = editCountOf(short, long.slice(0, 64)) / Math.max(1, Math.min(64, long.length))
  return short.length > 2 && long.includes(short) ? Math.min(share, 1 / 3) : share
}

/** The Damerau-Levenshtein distance, in which two swapped letters are one edit. */
function editCountOf(one: string, other: string): number {
  const rows = [Array.from({ length: other.length + 1 }, (_, index) => index)]
  const at = (row: number, column: number): number =>
    rows[row]?.[column] ?? Number.POSITIVE_INFINITY
  for (let row = 1; row <= one.length; row++) {
    const counts = [row]
    rows.push(counts)
    for (let column = 1; column <= other.length; column++) {
      const isSwapped = one[row - 1] === other[column - 2] && one[row - 2] === other[column - 1]
      counts.push(
        Math.min(
          at(row - 1, column - 1) + Number(one[row - 1] !== other[column - 1]),
          Math.min(at(row - 1, column), at(row, column - 1)) + 1,
          isSwapped ? at(row - 2, column - 2) + 1 : Number.POSITIVE_INFINITY,
        ),
      )
    }
  }
  return at(one.length, other.length)
}
