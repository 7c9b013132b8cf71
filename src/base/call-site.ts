// Captures the caller's stack for errors that occur later. An error from a timer or a socket has no
// frame of the program in its stack.

/** The stack at the time of the call. It is formatted only if something fails. */
export interface CallSite {
  readonly stack?: string | undefined
}

/**
 * A public method that a program has called, such as `Lyre.prototype.shout`. The frame below it on
 * the stack is the program's own line, which a warning shows.
 */
export type CalledMethod = (...args: never[]) => unknown

/** Not every browser has this function. */
const { captureStackTrace } = Error as {
  readonly captureStackTrace?: (target: object, above?: unknown) => void
}

/**
 * Captures the current stack.
 * @param above a function on the stack. Its frame and those of its callees are omitted.
 */
export function captureSite(above: unknown = captureSite): CallSite {
  if (captureStackTrace === undefined) return new Error()
  const site: CallSite = {}
  captureStackTrace(site, above)
  return site
}

/** Replaces an error's stack with the captured one. */
export function withSite<Thrown extends Error>(error: Thrown, { stack }: CallSite): Thrown {
  // The stack may not be a string if the program has set Error.prepareStackTrace.
  if (typeof stack !== 'string') return error
  error.stack = `${error.name}: ${error.message}\n${stack.replace(/^(Error|\[object Object\]).*\n?/, '')}`
  return error
}
