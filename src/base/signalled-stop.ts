// Whether a signal has asked for the end of a node. Such an end expects more losses than one that
// the program has chosen.

import { internalsOf } from './internals.ts'

interface WithSignal {
  readonly shutdown: { noteSignal(): void }
}

/** The running or next stop of this node follows a signal. */
export function noteSignal(node: object): void {
  internalsOf<WithSignal>(node)?.shutdown.noteSignal()
}

/** Frameworks such as Next.js exit with 130 at SIGINT, and with 143 at SIGTERM. */
export function isSignalCode(exitCode: number): boolean {
  return exitCode === 130 || exitCode === 143
}
