// Frees large buffers at once. Left to V8, they cause full garbage collections (docs/adr/0034).

/** The members that Node.js 20 lacks. */
interface Detachable {
  readonly detached?: boolean
  transfer?(bytes: number): ArrayBuffer
}

/** Whether this runtime can free a buffer. */
export const CAN_FREE: boolean = 'transfer' in ArrayBuffer.prototype

/** Freeing a smaller buffer takes longer than collecting it. */
export const FREE_BYTES_MIN = 16_384

/**
 * Frees the buffer of `bytes`, which makes all its views empty. The caller has to be its only user,
 * and no read or write of it may be pending. Does nothing if `bytes` is small or only a part of
 * its buffer.
 */
export function freeBuffer(bytes: Uint8Array): void {
  if (bytes.length < FREE_BYTES_MIN || bytes.length !== bytes.buffer.byteLength) return
  const buffer = bytes.buffer as Detachable
  buffer.transfer?.(0)
}

/** Whether the buffer of `bytes` was freed, or moved to another thread. */
export function isFreed(bytes: Uint8Array): boolean {
  return bytes.length === 0 && (bytes.buffer as Detachable).detached === true
}
