// Sets of the numbers of entries. A set is a list of ranges in ascending order that neither overlap
// nor touch.

/** The numbers from `first` to `last`, both included. */
export interface Range {
  readonly first: number
  readonly last: number
}

/** The set of all numbers in these ranges, which may overlap, be empty, and come in any order. */
export function unite(ranges: readonly Range[]): Range[] {
  const united: Range[] = []
  for (const { first, last } of [...ranges].sort((one, other) => one.first - other.first)) {
    if (last < first) continue
    const before = united.at(-1)
    if (before === undefined || first > before.last + 1) united.push({ first, last })
    else united[united.length - 1] = { first: before.first, last: Math.max(before.last, last) }
  }
  return united
}

/** The numbers of the set `from` that are not in the set `without`. */
export function subtract(from: readonly Range[], without: readonly Range[]): Range[] {
  const rest: Range[] = []
  for (let { first, last } of from) {
    for (const hole of without) {
      if (hole.last < first || hole.first > last) continue
      if (hole.first > first) rest.push({ first, last: hole.first - 1 })
      first = hole.last + 1
    }
    if (first <= last) rest.push({ first, last })
  }
  return rest
}

/** The numbers that are in both sets. */
export function intersect(one: readonly Range[], other: readonly Range[]): Range[] {
  return subtract(one, subtract(one, other))
}

/** The range that contains this number. */
export function rangeAt<Kind extends Range>(
  ranges: readonly Kind[],
  number: number,
): Kind | undefined {
  return ranges.find(({ first, last }) => first <= number && number <= last)
}

/** How many numbers a set has. */
export function countOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0)
}

/**
 * A superset with at most `countMax` ranges (at least 1), made by merging the lowest ranges and the
 * holes between them.
 */
export function coarsen(ranges: readonly Range[], countMax: number): readonly Range[] {
  const excess = ranges.length - countMax
  if (excess <= 0) return ranges
  const joined = { first: (ranges[0] as Range).first, last: (ranges[excess] as Range).last }
  return [joined, ...ranges.slice(excess + 1)]
}
