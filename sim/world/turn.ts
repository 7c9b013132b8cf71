// Waits for one turn of the real event loop, so that promises of the application can resolve. `setImmediate` comes after all
// promises that are ready, and all that depend on them. A turn takes 2 microseconds (measured with Node.js 20), so a run only
// makes one if an application may be waiting.

/** Resolves after all promises that can resolve without virtual time. */
export function turn(): Promise<void> {
  // biome-ignore lint/style/noRestrictedGlobals: this waits for the real event loop, not for time.
  return new Promise((resolve) => void setImmediate(resolve))
}
