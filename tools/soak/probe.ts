/**
 * Loaded into each process of the soak of memory with `--import`. It tells the parent its memory,
 * and ends when the parent does.
 */

process.on('message', (message) => {
  if (message !== 'measure') return
  // Buffers are freed after a collection, at the latest when the next one starts.
  globalThis.gc?.()
  globalThis.gc?.()
  process.send?.(process.memoryUsage())
})
process.on('disconnect', () => process.exit(1))
