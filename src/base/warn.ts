// Creates each event `warning`, and gets it to a program that may listen to none.

import { sanitize } from './wording.ts'

interface Warning {
  readonly type: 'warning'
  readonly text: string
}

/** @param causes the likeliest first. */
export function createWarning<Code extends string, Cause = never>(
  code: Code,
  text: string,
  causes: readonly Cause[] = [],
): Warning & { readonly code: Code; readonly causes: readonly Cause[] } {
  return { type: 'warning', code, text, causes }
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
