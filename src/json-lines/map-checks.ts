// Finds out whether programs would ignore a setting, for `lyre map set` and the dashboard.

import { matches } from '../../protocol/base/glob-patterns.ts'
import { similarNames, suggestName } from '../base/nearest-name.ts'
import type { Lyre } from '../index.ts'
import type { MapCheck, MapEntry, SharedMap } from '../libraries/maps/index.ts'
import { type DescriptionWatch, watchDescriptions } from '../libraries/services/index.ts'

/** It is short, because a holder answers from memory. */
const CHECK_MS = 10_000
/** An import may have thousands of unused keys. */
const UNUSED_MAX = 10
/** The names come from peers, and no valid key is longer. */
const KEY_LENGTH_MAX = 255

export interface WriteCheck extends MapCheck {
  /** A warning for each of the first keys that no program uses. */
  readonly unused: readonly string[]
}

/**
 * Asks the holders about values and their keys. It writes nothing.
 * @throws as `map.check()`
 */
export async function checkWrites(
  lyre: Lyre,
  map: SharedMap,
  entries: readonly Pick<MapEntry, 'key' | 'value'>[],
  signal?: AbortSignal,
): Promise<WriteCheck> {
  if (entries.length === 0) return { refusals: [], unknown: [], unused: [] }

  // Holders answer in order, so their descriptions arrive before their verdicts.
  const descriptions = watchDescriptions(lyre)
  try {
    const check = await map.check(entries, { timeoutMs: CHECK_MS, signal })
    const { patterns, isComplete } = declaredKeys(lyre, map, descriptions)
    const unused = entries
      .filter(({ key }) => !patterns.some((pattern) => matches(pattern, key)))
      .slice(0, UNUSED_MAX)
      // A holder that declares no keys may use any, so only a likely typo is worth a warning.
      .filter(({ key }) => isComplete || similarNames(key, patterns).length > 0)
      .map(({ key }) => {
        const verb = isComplete ? 'uses' : 'declares'
        return `no present program ${verb} the key ${key}: ${suggestName(key, patterns, 'key')}`
      })
    return { ...check, unused }
  } finally {
    descriptions.close()
  }
}

/** `isComplete` says whether each present holder has named all its keys. */
function declaredKeys(
  lyre: Lyre,
  map: SharedMap,
  descriptions: DescriptionWatch,
): { patterns: string[]; isComplete: boolean } {
  const patterns = new Set<string>()
  const silent = new Set(map.status().holders)
  for (const { uuid, name } of lyre.peers()) {
    const { settings = [], isPartial } = descriptions.get(uuid) ?? {}
    for (const { key } of settings.filter((setting) => setting.map === map.name)) {
      patterns.add(key.slice(0, KEY_LENGTH_MAX))
      if (!isPartial) silent.delete(name)
    }
  }
  return { patterns: [...patterns], isComplete: patterns.size > 0 && silent.size === 0 }
}
