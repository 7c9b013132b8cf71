// Which version of an offer replaces which. No clock decides: each version lists ("names") its ancestors in its ancestry.
// Spec: releases.md.

const DIGITS = 8
const NAMED_MAX = 8
const START = /^(?:[\da-f]{8})?$/

/**
 * The ancestors of a version. Each key is the prefix of a plain id, and covers the versions with that id up to the given `at`.
 * The empty key covers the versions that no longer fit into the list.
 */
export type Ancestry = Readonly<Record<string, number>>

/** The metadata of a version that decides its order among the others. */
export interface Edition {
  readonly id: string
  readonly plain?: { readonly id: string } | undefined
  readonly at: number
  /** Absent if an earlier Lyre has published the version, or has passed it on. */
  readonly replaces?: Ancestry | undefined
}

/** @returns undefined if the value is not a valid ancestry (releases.md 2.1). */
export function readAncestry(value: unknown): Ancestry | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined
  const entries = Object.entries(value)
  const isRight = entries.every(([start, at]) => START.test(start) && Number.isSafeInteger(at))
  return isRight ? joinAncestries([value as Ancestry]) : undefined
}

/** The `at` up to which the ancestry of a version covers `other`, if it lists its id. */
export function namedAt({ replaces }: Edition, other: Edition): number | undefined {
  return replaces?.[startOf(other)]
}

/** Whether a machine that has `other` may switch to `one` (releases.md 2.2 and 2.3). */
export function replaces(one: Edition, other: Edition): boolean {
  if (one.at <= other.at) return false
  if (other.replaces === undefined) return true
  if (one.replaces === undefined) return namedAt(other, one) === undefined
  return other.at <= Math.max(namedAt(one, other) ?? -1, one.replaces[''] ?? -1)
}

/** Raises `at` and extends the ancestry of `own`, so that it also replaces `others` and all their ancestors (releases.md 2.4). */
export function outdo<Own extends Edition>(own: Own, others: readonly Edition[]): Own {
  const named = others.flatMap((other) => [other.replaces ?? {}, { [startOf(other)]: other.at }])
  const at = others.reduce((latest, other) => Math.max(latest, other.at + 1), own.at)
  return {
    ...own,
    at: Math.min(at, Number.MAX_SAFE_INTEGER),
    replaces: joinAncestries([own.replaces ?? {}, ...named]),
  }
}

/** The union of ancestries. Beyond NAMED_MAX ids, the oldest are merged into the empty key. */
export function joinAncestries(ancestries: readonly Ancestry[]): Ancestry {
  const joined = new Map<string, number>()
  for (const [start, at] of ancestries.flatMap((ancestry) => Object.entries(ancestry))) {
    joined.set(start, Math.max(at, joined.get(start) ?? at))
  }
  const named = [...joined]
    .filter(([start]) => start !== '')
    .sort(([one, oneAt], [other, otherAt]) => otherAt - oneAt || (one < other ? -1 : 1))
  const floor = Math.max(joined.get('') ?? -1, named[NAMED_MAX]?.[1] ?? -1)
  const kept = named.slice(0, NAMED_MAX)
  return Object.fromEntries(floor < 0 ? kept : [...kept, ['', floor]])
}

function startOf({ id, plain }: Edition): string {
  return (plain?.id ?? id).slice(0, DIGITS)
}
