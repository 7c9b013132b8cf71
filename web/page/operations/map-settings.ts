// What the programs have declared about the keys of one map.

import type { SettingDescription } from '../../../protocol/descriptions/descriptions.ts'
import { type Field, readField } from '../../../protocol/descriptions/fields.ts'
import { entryOfKey } from '../../../protocol/descriptions/reading.ts'
import type { DescriptionRow } from '../../shared/operations.ts'
import { groupBy } from '../group-by.ts'

export interface Setting {
  /** A key, or a pattern with `*`. */
  readonly key: string
  readonly field: Field
  /** What the programs read while the key is not set. Undefined if they disagree. */
  readonly default: unknown
}

export class DeclaredSettings {
  /** The declared keys, without patterns. */
  readonly keys: readonly string[]
  readonly patterns: readonly string[]
  /** Whether a present program declares keys. Those of an absent one may still be known. */
  readonly hasProgram: boolean
  readonly #settings: readonly Setting[]

  constructor(map: string, rows: readonly DescriptionRow[]) {
    const declared = rows.flatMap(({ settings }) => settings.filter((each) => each.map === map))
    this.#settings = Array.from(
      groupBy(declared, ({ key }) => key),
      ([key, all]) => merge(key, all),
    )
    this.hasProgram = rows.some(
      ({ nodes, settings }) => nodes.length > 0 && settings.some((each) => each.map === map),
    )
    const names = this.#settings.map(({ key }) => key)
    this.keys = names.filter((name) => !name.includes('*'))
    this.patterns = names.filter((name) => name.includes('*'))
  }

  get(key: string): Setting | undefined {
    return entryOfKey(this.#settings, key)
  }

  /** A pattern has one title for many keys, so these keep their names. */
  titleOf(key: string): string {
    return this.#settings.find((setting) => setting.key === key)?.field.title ?? key
  }
}

/** The first schema makes the form. The other holders can still object before a value is saved. */
function merge(key: string, all: readonly SettingDescription[]): Setting {
  const field = readField(all.find(({ schema }) => schema !== undefined)?.schema)
  const defaults = all.map((each) => each.default).filter((value) => value !== undefined)
  const isAgreed = new Set(defaults.map((value) => JSON.stringify(value))).size === 1
  return {
    key,
    field: { ...field, default: undefined },
    default: isAgreed ? defaults[0] : undefined,
  }
}
