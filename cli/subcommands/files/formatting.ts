// Formats versions, machines and omitted entries for the terminal.

import { andMore } from '../../../protocol/base/short-lists.ts'
import { compareTexts, sorted } from '../../../src/base/sort-order.ts'
import { sanitize } from '../../../src/base/wording.ts'
import type { FailedEntry } from '../../../src/libraries/files/index.ts'
import { tableOf } from '../../terminal/table.ts'

const NAMES_MAX = 5
/** How many digits of a version id are shown. */
const VERSION_LENGTH = 8

/** A line for each reason why entries are not offered. */
export function describeOmissions(entries: readonly FailedEntry[]): string[] {
  const namesByReason = new Map<string, string[]>()
  for (const { name, reason } of entries) {
    const names = namesByReason.get(reason) ?? []
    names.push(name)
    namesByReason.set(reason, names)
  }
  return [...namesByReason].map(
    ([reason, names]) => `left out ${listOf(names)}: ${sanitize(reason)}`,
  )
}

/** The first names, and how many more there are. */
export function listOf(names: readonly string[]): string {
  const more = andMore(names.length - NAMES_MAX)
  return sanitize(sorted(names).slice(0, NAMES_MAX).join(', ')) + more
}

/** The abbreviated id of a version. */
export function shortOf(id: string | undefined): string {
  return id?.slice(0, VERSION_LENGTH) ?? '-'
}

/**
 * A row for each machine.
 * @param missing the expected names that match no known machine.
 */
export function tableOfMachines(
  machines: readonly { name: string; version: string | undefined; state: string }[],
  missing: readonly string[],
): string {
  const absent = missing.map((name) => ({ name, version: undefined, state: 'missing' }))
  const rows = [...machines, ...absent].map(({ name, version, state }) => [
    sanitize(name),
    shortOf(version),
    state,
  ])
  rows.sort(([one = ''], [other = '']) => compareTexts(one, other))
  return tableOf(['MACHINE', 'VERSION', 'STATE'], rows)
}
