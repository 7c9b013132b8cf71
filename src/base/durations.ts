// Formats durations for the texts of the node, the simulator, the command and the dashboard.

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
] as const

/** Milliseconds as seconds with one decimal, such as `12.4 s`. */
export function formatAsSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`
}

/** Rounded down, in the largest unit that fits twice: `119 s`, `2 min`, `2 h`, `2 d`. */
export function formatCompactAge(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, unitMs]) => ms >= 2 * unitMs) ?? ['s', 1_000]
  return `${Math.max(0, Math.floor(ms / unitMs))} ${unit}`
}
