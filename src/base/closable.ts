// The common interface for closing what a library has opened.

/** Something that is open until close(), or until the end of an `await using` block. */
export interface Closable extends AsyncDisposable {
  /** Closes the object. Further calls do nothing. */
  close(): void
}

/** A subscription that is open. Calling it is the same as close(). */
export type Subscription = Closable & (() => void)

export function subscription(close: () => void): Subscription {
  return Object.assign(() => close(), closable(close))
}

export function closable(close: () => void): Closable {
  return { close, [Symbol.asyncDispose]: async () => close() }
}
