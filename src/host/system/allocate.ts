// Memory to read into. Nodes and sockets use this one function, so they share one budget
// (zmtp.md 3.11).

import { noteReceiveBuffer } from './young-collection.ts'

/**
 * Allocates uninitialized memory, which is faster than zeroed memory. protocol/zmtp/frame-reader.ts
 * says by how much.
 */
export function allocate(bytes: number): Uint8Array {
  noteReceiveBuffer(bytes)
  return new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer)
}
