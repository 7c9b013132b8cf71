// Formats durations for the texts of the node and the simulator.

/** Milliseconds as seconds with one decimal, such as `12.4 s`. */
export function formatAsSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`
}
