// Assertions, which detect bugs in Lyre itself.

/**
 * Stops the program if Lyre itself is broken. Never used for data from the network or from the
 * caller.
 * @throws Error if `condition` is false.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(`Lyre is broken, please report this: ${message}`)
}
