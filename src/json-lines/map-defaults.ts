// The defaults that programs use for the keys that a map does not store.

import { matches } from '../../protocol/base/glob-patterns.ts'
import type { Lyre } from '../index.ts'
import type { MapEntry, SharedMap } from '../libraries/maps/index.ts'
import type { DescriptionWatch } from '../libraries/services/index.ts'

/** A key comes once for each program that has a default for it. */
export function defaultsInUse(
  lyre: Lyre,
  descriptions: DescriptionWatch,
  map: SharedMap,
  pattern: string,
): Pick<MapEntry, 'key' | 'value'>[] {
  return lyre
    .peers()
    .flatMap(({ uuid }) => descriptions.get(uuid)?.settings ?? [])
    .filter((setting) => setting.map === map.name && setting.default !== undefined)
    .filter(({ key }) => !key.includes('*') && matches(pattern, key) && map.get(key) === undefined)
    .map((setting) => ({ key: setting.key, value: setting.default }))
}
