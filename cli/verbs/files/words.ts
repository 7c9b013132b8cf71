// Describes entries of a folder that do not arrive.

import type { FailedEntry } from '../../../src/libraries/files/index.ts'
import { sorted } from '../../shared/order.ts'
import { clean } from '../../terminal/controls.ts'

const NAMES_MAX = 5

/** A line for each reason why entries are not offered. */
export function describeOmissions(entries: readonly FailedEntry[]): string[] {
  const namesByReason = new Map<string, string[]>()
  for (const { name, reason } of entries) {
    const names = namesByReason.get(reason) ?? []
    names.push(name)
    namesByReason.set(reason, names)
  }
  return [...namesByReason].map(([reason, names]) => `left out ${listOf(names)}: ${clean(reason)}`)
}

/** The first names, and how many more there are. */
export function listOf(names: readonly string[]): string {
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : ''
  return clean(sorted(names).slice(0, NAMES_MAX).join(', ')) + more
}
