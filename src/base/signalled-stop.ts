// Whether a signal has asked for the end of a node. Such an end expects more losses than one that
// the program has chosen.

/**
 * These are the exit codes after SIGHUP, SIGINT and SIGTERM, also of frameworks such as Next.js.
 */
export function isSignalCode(exitCode: number): boolean {
  return exitCode === 129 || exitCode === 130 || exitCode === 143
}
