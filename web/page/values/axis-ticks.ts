// Round numbers for the axis of a plot, whatever the size of the values.

/**
 * If the range of the values is below this fraction of their magnitude, it is floating-point noise,
 * and the plot is flat.
 */
const SPREAD_MIN = 1e-11
const SPACES = 4

/** The ticks are evenly spaced, and enclose all values. */
export interface Ticks {
  readonly labels: readonly string[]
  /** Maps a value to its position on the axis, in ticks: 0 at the first tick, 1 at the second. */
  heightOf(number: number): number
}

export function ticksFor(least: number, most: number): Ticks {
  const size = Math.max(Math.abs(least), Math.abs(most))
  // Divides first, because the difference could overflow to Infinity.
  const spread = most / SPACES - least / SPACES
  const isFlat = spread <= size * SPREAD_MIN
  const rough = Math.max(1e-300, isFlat ? size / 100 || 1 : spread)
  const power = 10 ** Math.floor(Math.log10(rough))
  const step = power * ([1, 2, 5].find((factor) => factor * power >= rough) ?? 10)
  const first = isFlat ? Math.round(least / step) - 1 : Math.floor(least / step)
  const last = isFlat ? first + 2 : Math.ceil(most / step)
  const labels = Array.from({ length: last - first + 1 }, (_, index) =>
    brief((first + index) * step),
  )
  return { labels, heightOf: (number) => number / step - first }
}

function brief(number: number): string {
  const rounded = Number(number.toPrecision(13))
  const plain = String(rounded)
  const scientific = rounded.toExponential()
  return plain.length > scientific.length + 3 ? scientific : plain
}
