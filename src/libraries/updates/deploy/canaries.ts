// Lets one copy of each program try a version before its other copies get it.

/**
 * Whether a machine has to wait, because another one is the first to try one of its programs.
 * @param passed the programs of the machines that have passed.
 * @param trying those of the machines whose turn has begun.
 */
export function awaitsCanary(
  programs: readonly string[],
  passed: readonly string[],
  trying: readonly string[],
): boolean {
  return programs.some((name) => trying.includes(name) && !passed.includes(name))
}
