// Remembers which unit a line had at which time.

/** An older change is forgotten, and the points before the next one have no unit. */
const CHANGES_MAX = 16
/** A program may set a value first, and its hint right after it. */
const TOGETHER_MS = 50

/** The changes of a unit, the oldest first. An empty unit is none. */
export type Units = readonly (readonly [fromAt: number, unit: string])[]

/** Most lines never have a unit. */
export const NO_UNITS: Units = []

/** The first unit also counts for the points before it, and one that returns fills the time without a unit. */
export function withUnit(units: Units, at: number, unit: string): Units {
  const last = units.at(-1)?.[1] ?? ''
  if (unit === last) return units
  if (units.length === 0) return [[Number.NEGATIVE_INFINITY, unit]]
  if (last === '' && units.at(-2)?.[1] === unit) return units.slice(0, -1)
  return [...units.slice(1 - CHANGES_MAX), [at - TOGETHER_MS, unit]]
}

/** The units of a line that another one continues from `at` on. */
export function joinUnits(earlier: Units, later: Units, at: number): Units {
  let units = withUnit(earlier, at, unitAt(later, at))
  for (const [fromAt, unit] of later)
    if (fromAt > at) units = withUnit(units, fromAt + TOGETHER_MS, unit)
  return units
}

export function unitAt(units: Units, at: number): string {
  return units.findLast(([fromAt]) => fromAt <= at)?.[1] ?? ''
}
