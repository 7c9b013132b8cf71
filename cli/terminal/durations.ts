// Durations for people. formatDuration() in flag-options.ts writes them as they are typed in flags.

const DAY_MS = 86_400_000
const YEAR_MS = 365.25 * DAY_MS

/** Rounded down: `59 s`, `1 min`, `2 h`, `2 days`. */
export function formatAge(ms: number): string {
  const minutes = Math.floor(ms / 60_000)
  if (minutes < 1) return `${Math.floor(ms / 1_000)} s`
  if (minutes < 120) return `${minutes} min`
  return minutes < 48 * 60 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1_440)} days`
}

/** Rounded up: `99 s`, `2 min`, `2 h`. */
export function formatTimeLeft(ms: number): string {
  const seconds = Math.ceil(ms / 1_000)
  if (seconds < 100) return `${seconds} s`
  const minutes = Math.ceil(seconds / 60)
  return minutes < 100 ? `${minutes} min` : `${Math.ceil(minutes / 60)} h`
}

/** To the second: `59 s`, `1 min`, `1 min 5 s`. */
export function formatCountdown(ms: number): string {
  const seconds = Math.round(ms / 1_000)
  const minutes = Math.floor(seconds / 60)
  return minutes === 0 ? `${seconds} s` : `${minutes} min ${seconds % 60} s`.replace(/ 0 s$/, '')
}

/** With decimals, for measurements: `0.25 ms`, `1.5 s`, `2.0 years`. */
export function formatPreciseDuration(ms: number): string {
  if (ms < 1_000) return `${ms < 10 ? Number(ms.toFixed(2)) : Math.round(ms)} ms`
  if (ms < 120_000) return `${(ms / 1_000).toFixed(1)} s`
  if (ms < 7_200_000) return `${(ms / 60_000).toFixed(1)} min`
  if (ms < 2 * DAY_MS) return `${(ms / 3_600_000).toFixed(1)} h`
  if (ms < 2 * YEAR_MS) return `${(ms / DAY_MS).toFixed(1)} days`
  return `${(ms / YEAR_MS).toFixed(1)} years`
}

/** Rounded to the nearest, and never in hours: `119 s`, `2 min`, `600 min`. */
export function formatSecondsOrMinutes(ms: number): string {
  const seconds = Math.round(ms / 1_000)
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`
}

/** Takes seconds, and never changes the unit: `9.5 s`, `600 s`. */
export function formatSeconds(seconds: number): string {
  return `${seconds.toFixed(seconds < 10 ? 1 : 0)} s`
}
