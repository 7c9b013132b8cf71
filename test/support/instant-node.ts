import { Lyre } from '../../src/node/lyre.ts'

/** A node whose start does not wait for the search, because the test moves the clock itself. */
export function instantNode(options, host) {
  return new Lyre({ searchMs: 0, ...options }, host)
}
