// The one way in which a warning reaches a program that may listen to none.

import { sanitize } from './wording.ts'

interface Warning {
  readonly type: 'warning'
  readonly text: string
}

/**
 * Emits a warning, and prints it if nothing listens.
 * @param node undefined for a function that has no node.
 * @returns whether something has listened.
 */
export function warn<Event extends Warning>(
  node: { emit(type: 'warning', warning: Event): boolean } | undefined,
  warning: Event,
  label = 'lyre',
): boolean {
  const isHeard = node?.emit('warning', warning) === true
  // biome-ignore lint/style/noRestrictedGlobals: a program may listen to no warning.
  if (!isHeard) console.warn(sanitize(`${label}: ${warning.text}`))
  return isHeard
}
