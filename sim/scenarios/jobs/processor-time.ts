// Measures the processor time of this thread. Call it outside of execution contexts.

/** @returns a function that gives the milliseconds that were used since this call. */
export function measureProcessorTime(): () => number {
  const { threadCpuUsage } = process as { threadCpuUsage?: typeof process.cpuUsage }
  if (threadCpuUsage !== undefined) return measure(threadCpuUsage)

  // Node.js 20 counts all threads together, but one thread cannot use more than the real time.
  const usedMs = measure(process.cpuUsage)
  const beganAt = performance.now()
  return () => Math.min(usedMs(), performance.now() - beganAt)
}

function measure(usage: () => NodeJS.CpuUsage): () => number {
  const before = usage()
  return () => {
    const { user, system } = usage()
    return (user + system - before.user - before.system) / 1_000
  }
}
