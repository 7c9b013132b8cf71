// The probation of a version, in a deploy and in `lyre install`.

const CHECK_INTERVAL_MS = 2_000

interface Waiting {
  now(): number
  pause(ms: number): Promise<unknown>
}

/**
 * Calls `check` until it fails or the time is over, and at least once.
 * @param check returns why the version fails, or throws.
 */
export async function runProbation<Failure>(
  probationMs: number,
  { now, pause }: Waiting,
  check: () => Promise<Failure | undefined>,
): Promise<Failure | undefined> {
  const endAt = now() + probationMs
  for (let leftMs = probationMs; ; leftMs = endAt - now()) {
    // Pause before the first check too, because without a trial, another program needs a moment to
    // start the version.
    if (leftMs > 0) await pause(Math.min(CHECK_INTERVAL_MS, leftMs))
    const failure = await check()
    if (failure !== undefined || Math.round(leftMs) <= CHECK_INTERVAL_MS) return failure
  }
}
