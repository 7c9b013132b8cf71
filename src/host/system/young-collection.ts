// Lets received buffers die young. V8 collects young objects when its own heap fills, and the bytes
// of a buffer lie outside of it. So dead buffers would pile up until they start a full collection,
// which halves the rate of large messages (docs/adr/0034).

/** After a few full collections, twice as many dead bytes already start the next full one. */
const COLLECTION_BYTES = 2_097_152
/** A process that needs longer for COLLECTION_BYTES gains nothing, and is left alone. */
const SLOW_MS = 1_000
/**
 * A collection takes longer if the program has many young objects of its own. The next one then
 * waits this many times the excess, so that such a program loses little time.
 */
const USUAL_MS = 1
const PAUSE_FACTOR = 200
/**
 * Only the quickest of this many collections counts, because one is also slow if another process
 * has interrupted it, or if it is the first after a pause.
 */
const SAMPLE_COUNT = 4
/**
 * When glibc frees a block of this size, it raises its thresholds, and stops returning the memory
 * of dead buffers to the kernel after each collection. Its pages are never touched, so it costs
 * nothing with other allocators.
 */
const BALLAST_BYTES = 31_457_280

type Collect = (options: { readonly type: 'minor' }) => void

interface Heap {
  readonly collect: Collect
  usedBytes(): number
}

let receivedBytes = 0
let countedSince = 0
let pausedUntil = 0
const durations: number[] = []
/** Null if the runtime offers no collection of young objects. */
let heap: Heap | null | undefined
let usedBytes = 0

/** Call it before each allocation for received data. */
export function noteReceiveBuffer(bytes: number): void {
  receivedBytes += bytes
  if (receivedBytes < COLLECTION_BYTES) return

  const now = performance.now()
  const isSlow = now - countedSince > SLOW_MS
  receivedBytes = 0
  countedSince = now
  if (isSlow || now < pausedUntil) return

  if (heap === undefined) heap = prepare()
  if (heap === null) return

  // Small messages fill the heap faster than their buffers do, so V8 collects often enough.
  const grownBytes = heap.usedBytes() - usedBytes
  usedBytes += grownBytes
  if (grownBytes < 0 || grownBytes > COLLECTION_BYTES) return

  heap.collect({ type: 'minor' })
  usedBytes = heap.usedBytes()
  const endedAt = performance.now()
  if (durations.push(endedAt - now) < SAMPLE_COUNT) return
  pausedUntil = endedAt + PAUSE_FACTOR * (Math.min(...durations.splice(0)) - USUAL_MS)
}

function prepare(): Heap | null {
  try {
    const collect = 'bun' in process.versions ? undefined : findCollect()
    if (collect === undefined) return null
    Buffer.allocUnsafeSlow(BALLAST_BYTES)
    const { getHeapStatistics } = process.getBuiltinModule('node:v8')
    return { collect, usedBytes: () => getHeapStatistics().used_heap_size }
  } catch {
    return null
  }
}

/**
 * Only contexts that are created while the flag is on have `gc`, so the program sees no new global.
 */
function findCollect(): Collect | undefined {
  const { runInNewContext } = process.getBuiltinModule('node:vm')
  const ofNewContext = (): Collect | undefined => runInNewContext('globalThis.gc')
  // The user has set the flag, so it has to stay on.
  const exposed = ofNewContext()
  if (exposed !== undefined) return exposed

  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  setFlagsFromString('--expose-gc')
  try {
    return ofNewContext()
  } finally {
    setFlagsFromString('--no-expose-gc')
  }
}
