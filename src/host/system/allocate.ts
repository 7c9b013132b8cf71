// Memory to read into. Nodes and sockets use this one function, so they share one budget (zmtp.md 3.11).

/** A `Buffer` is allocated without clearing its memory. protocol/zmtp/frame-reader.ts says how much time that saves. */
export function allocate(bytes: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer)
}
