// Whether a signal has asked for the end of a node. Such an end expects more losses than one that
// the program has chosen.

import { internalsOf } from './internals.ts'

/** The running or next stop of this node follows a signal. */
export function noteSignal(node: object): void {
  internalsOf(node)?.shutdown.noteSignal()
}

/** What the running stop of a node waits for, such as the names of peers. */
export function awaitedBy(node: object): string[] {
  return internalsOf(node)?.shutdown.awaited ?? []
}

/**
 * These are the exit codes after SIGHUP, SIGINT and SIGTERM, also of frameworks such as Next.js.
 */
export function isSignalCode(exitCode: number): boolean {
  return exitCode === 129 || exitCode === 130 || exitCode === 143
}
