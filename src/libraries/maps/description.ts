// Adds the keys of a map to the description of its node.

import type { SettingDescription } from '../../../protocol/descriptions/descriptions.ts'
import { describerOf, jsonSchemaOf, type Scope } from '../kit.ts'
import type { MapSettings } from './options.ts'

/** The keys stay in the description until the map closes. */
export function describeMap(
  scope: Scope,
  map: string,
  { validators, defaults }: MapSettings,
): void {
  if (validators === undefined) return
  const describe = (key: string): SettingDescription => {
    const schema = jsonSchemaOf(validators.declaredFor(key))
    return { map, key, schema, default: defaults?.inputOf(key, schema) }
  }
  const describer = describerOf(scope.lyre)
  describer?.set(`map ${map}`, () => ({ settings: validators.patterns.map(describe) }))
  scope.own(() => describer?.delete(`map ${map}`))
}
