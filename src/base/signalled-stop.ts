// Whether a signal has asked for the end of a node. Such an end expects more losses than one that
// the program has chosen.

import { internalsOf } from './internals.ts'

interface WithSignal {
  readonly shutdown: { isSignalled: boolean }
}

/** The running or next stop of this node follows a signal. */
export function noteSignal(node: object): void {
  const internals = internalsOf<WithSignal>(node)
  if (internals !== undefined) internals.shutdown.isSignalled = true
}

/** Frameworks such as Next.js exit with 130 at SIGINT, and with 143 at SIGTERM. */
export function isSignalCode(exitCode: number): boolean {
  return exitCode === 130 || exitCode === 143
}
