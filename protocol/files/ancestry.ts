// Orders the versions of an offer without trusting clocks: each version lists its ancestors, and
// `at` is a logical timestamp.
// Spec: releases.md.

const DIGITS = 8
const ANCESTORS_MAX = 8
const ID_PREFIX = /^(?:[\da-f]{8})?$/

/**
 * The ancestors of a version. Each key is the prefix of a plain id, and covers the versions with
 * that id up to the given `at`. The empty key covers the versions that no longer fit into the list.
 */
export type Ancestry = Readonly<Record<string, number>>

/** The metadata of a version that decides its order among the others. */
export interface VersionMetadata {
  readonly id: string
  readonly plain?: { readonly id: string } | undefined
  readonly at: number
  /** Absent if an earlier release has stored the version without one. */
  readonly replaces?: Ancestry | undefined
}

/** @returns undefined if the value is not a valid ancestry (releases.md 2.1). */
export function readAncestry(value: unknown): Ancestry | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined
  const entries = Object.entries(value)
  const isRight = entries.every(
    ([prefix, at]) => ID_PREFIX.test(prefix) && Number.isSafeInteger(at),
  )
  return isRight ? joinAncestries([value as Ancestry]) : undefined
}

/**
 * The `at` that a version's ancestry lists for the id of `other`. Undefined if that id is not
 * listed.
 */
export function coveredAt(
  { replaces }: VersionMetadata,
  other: VersionMetadata,
): number | undefined {
  return replaces?.[idPrefixOf(other)]
}

/** Whether a machine that has `other` may switch to `one` (releases.md 2.2 and 2.3). */
export function replaces(one: VersionMetadata, other: VersionMetadata): boolean {
  if (one.at <= other.at) return false
  if (other.replaces === undefined) return true
  if (one.replaces === undefined) return coveredAt(other, one) === undefined
  return other.at <= Math.max(coveredAt(one, other) ?? -1, one.replaces[''] ?? -1)
}

/**
 * Raises `at` and extends the ancestry of `own`, so that it also replaces `others` and all their
 * ancestors (releases.md 2.4).
 */
export function supersede<Own extends VersionMetadata>(
  own: Own,
  others: readonly VersionMetadata[],
): Own {
  const named = others.flatMap((other) => [other.replaces ?? {}, { [idPrefixOf(other)]: other.at }])
  const at = others.reduce((latest, other) => Math.max(latest, other.at + 1), own.at)
  return {
    ...own,
    at: Math.min(at, Number.MAX_SAFE_INTEGER),
    replaces: joinAncestries([own.replaces ?? {}, ...named]),
  }
}

/** The union of ancestries. Beyond ANCESTORS_MAX ids, the oldest are merged into the empty key. */
export function joinAncestries(ancestries: readonly Ancestry[]): Ancestry {
  const joined = new Map<string, number>()
  for (const [prefix, at] of ancestries.flatMap((ancestry) => Object.entries(ancestry))) {
    joined.set(prefix, Math.max(at, joined.get(prefix) ?? at))
  }
  const named = [...joined]
    .filter(([prefix]) => prefix !== '')
    .sort(([one, oneAt], [other, otherAt]) => otherAt - oneAt || (one < other ? -1 : 1))
  const floor = Math.max(joined.get('') ?? -1, named[ANCESTORS_MAX]?.[1] ?? -1)
  const kept = named.slice(0, ANCESTORS_MAX)
  return Object.fromEntries(floor < 0 ? kept : [...kept, ['', floor]])
}

function idPrefixOf({ id, plain }: VersionMetadata): string {
  return (plain?.id ?? id).slice(0, DIGITS)
}
