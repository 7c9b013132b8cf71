/**
 * Three ways to split a stream: a decoder must give the same result however TCP splits the bytes.
 * Every chunk is an array of its own, so that no decoder works only because two chunks share
 * memory.
 */

export type ThreeFeeds<T> = {
  /** All bytes in one chunk. */
  readonly whole: T
  /** One chunk for each byte. */
  readonly byOctet: T
  /**
   * All bytes, then the tail in the same chunk: the beginning of the next message on the stream.
   */
  readonly withTail: T
}

/**
 * Reads `bytes` in the three ways, and returns the three results for comparison.
 * `read` is called three times, each time for a new decoder, with the chunks in order. It returns
 * the decoded content of `bytes`, without that of the tail.
 */
export function feedThree<T>(
  bytes: Uint8Array,
  tail: Uint8Array,
  read: (chunks: readonly Uint8Array[]) => T,
): ThreeFeeds<T> {
  const joined = new Uint8Array(bytes.length + tail.length)
  joined.set(bytes)
  joined.set(tail, bytes.length)
  return {
    whole: read([bytes.slice()]),
    byOctet: read(Array.from(bytes, (octet) => Uint8Array.of(octet))),
    withTail: read([joined]),
  }
}
