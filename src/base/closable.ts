// The one way to end what a library has opened.

/** Something that is open until close(), or until the end of an `await using` block. */
export interface Closable extends AsyncDisposable {
  /** It is idempotent. */
  close(): void
}

export function closable(close: () => void): Closable {
  return { close, [Symbol.asyncDispose]: async () => close() }
}
