import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

setFlagsFromString('--expose-gc')
const gc = runInNewContext('gc') as () => void

/**
 * The bytes of memory of one kind that are in use after garbage collection. Buffers are freed in
 * the background after a collection, at the latest when the next one starts, so it runs twice.
 */
export function memory(kind: 'arrayBuffers' | 'heapUsed'): number {
  gc()
  gc()
  return process.memoryUsage()[kind]
}
