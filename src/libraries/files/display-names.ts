// Formats the names of offers, entries and versions for messages.

import { andMore } from '../../../protocol/base/short-lists.ts'
import type { LeftOutEntry } from '../../../protocol/files/files.ts'

/** Titles are truncated, because they are sent in live values. */
const LENGTH_MAX = 60
/** How many entries a message lists. */
const NAMES_MAX = 5

/**
 * The default title of an offer: `photos, notes.txt`. Do not change the format, because the series
 * id is derived from it.
 */
export function titleOf(names: readonly string[]): string {
  const tops = new Set([...names].sort().map((name) => name.split('/', 1)[0] ?? name))
  const title = [...tops].join(', ')
  return title.length > LENGTH_MAX ? `${title.slice(0, LENGTH_MAX - 1)}…` : title
}

/**
 * Formats the first few entries with their reasons:
 * `app/run.log (it changes all the time) and 2 more`.
 */
export function listOf(entries: readonly LeftOutEntry[]): string {
  const named = entries.slice(0, NAMES_MAX).map(({ name, reason }) => `${name} (${reason})`)
  return named.join(', ') + andMore(entries.length - NAMES_MAX)
}

/** The abbreviated id of a version, for messages. */
export function shortId(id: string): string {
  return id.slice(0, 8)
}
