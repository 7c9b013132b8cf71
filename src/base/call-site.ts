// Captures the caller's stack for errors that occur later. An error from a timer or a socket has no frame of the program in its stack.

/** The stack at the time of the call. It is formatted only if something fails. */
export interface CallSite {
  readonly stack?: string | undefined
}

/** Not every browser has this function. */
const { captureStackTrace } = Error as {
  readonly captureStackTrace?: (target: object, above?: unknown) => void
}

/** The current stack. @param above a function that runs now. The stack begins with its caller. */
export function captureSite(above: unknown = captureSite): CallSite {
  if (captureStackTrace === undefined) return new Error()
  const site: CallSite = {}
  captureStackTrace(site, above)
  return site
}

/** Gives an error the stack of the site. @param title what the first line says after the name of the error. */
export function withSite<Thrown extends Error>(
  error: Thrown,
  { stack }: CallSite,
  title: string = error.message,
): Thrown {
  // A program can make stacks something else with Error.prepareStackTrace.
  if (typeof stack !== 'string') return error
  error.stack = `${error.name}: ${title}\n${stack.replace(/^(Error|\[object Object\]).*\n?/, '')}`
  return error
}
