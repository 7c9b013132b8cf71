/**
 * Loaded into each process of the soak of memory with `--import`. It tells the parent its memory,
 * and ends when the parent does.
 */

import { getHeapCodeStatistics } from 'node:v8'

export interface MemoryUse extends NodeJS.MemoryUsage {
  /** The compiled code in `heapUsed`. V8 drops it and compiles it again at times of its own. */
  readonly codeBytes: number
}

process.on('message', (message) => {
  if (message !== 'measure') return
  // Buffers are freed after a collection, at the latest when the next one starts.
  globalThis.gc?.()
  globalThis.gc?.()
  const usage = process.memoryUsage()
  const code = getHeapCodeStatistics()
  const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size
  process.send?.({ ...usage, codeBytes } satisfies MemoryUse)
})
process.on('disconnect', () => process.exit(1))
