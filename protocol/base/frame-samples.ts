// Tells cheaply whether bytes have changed. It reads only a few, so it can miss a change.

/** So many bytes are read at each end of a frame, where counters are, and also across it. */
const SAMPLE_BYTES = 16

/** A checksum of a few bytes of each frame. */
export function sampleOf(frames: readonly Uint8Array[]): number {
  let sum = 0
  for (const frame of frames) {
    const { length } = frame
    // An odd step meets each byte of a pixel or a number.
    const step = (length / SAMPLE_BYTES) | 1
    for (let index = 0; index < SAMPLE_BYTES && index < length; index++) {
      const ends = ((frame[index] as number) << 8) | ((frame[length - 1 - index] as number) << 16)
      sum = (Math.imul(sum, 31) + ends + (frame[(index * step) % length] as number)) | 0
    }
  }
  return sum
}
