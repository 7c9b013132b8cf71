// Notices a group whose name has a wildcard of MQTT, which is an ordinary character here.

import type { Mistakes } from './mistakes.ts'

const WILDCARD = /(?:^|\/)[#+](?:\/|$)/

/** @param method the function that the program has called. */
export function warnOfWildcard(mistakes: Mistakes, group: string, method: unknown): void {
  if (!WILDCARD.test(group)) return
  const text = `# and + are no wildcards in the group ${group}, which matches only that very name: name each group, or use live values, where want() takes * as a wildcard`
  mistakes.warnOfCall('group-wildcard', text, method)
}
