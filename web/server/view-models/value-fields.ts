// Finds the field that a node's description has for a value, or for a property of one.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { Description, ValueDescription } from '../../../protocol/descriptions/descriptions.ts'
import { type Field, readField } from '../../../protocol/descriptions/fields.ts'
import { entryOfKey } from '../../../protocol/descriptions/reading.ts'

/** As many as a node has rows. */
const KEYS_MAX = 2_000

export class ValueFields {
  readonly description: Description
  readonly #entries: readonly (ValueDescription & { readonly field: Field })[]
  /** Saves matching the patterns for each new value. Null if none matches. */
  readonly #byKey = new RecentMap<string, Field | null>(KEYS_MAX)

  constructor(description: Description) {
    this.description = description
    this.#entries = description.values.map(({ key, schema }) => ({ key, field: readField(schema) }))
  }

  /** @param hintPath empty for the value itself, or a property such as `/humidity`. */
  get(key: string, hintPath: string): Field | undefined {
    let field = this.#byKey.get(key)
    if (field === undefined) {
      field = entryOfKey(this.#entries, key)?.field ?? null
      this.#byKey.set(key, field)
    }

    if (hintPath === '') return field ?? undefined
    if (field?.kind !== 'object') return undefined
    return field.properties.find(({ name }) => `/${name}` === hintPath)?.field
  }
}

/** See `ValueRow.wording`. */
export function wordingOf(field: Field | undefined, text: string): string | undefined {
  const choices = field?.kind === 'choice' ? field.choices : []
  const title = choices.find(({ value }) => String(value) === text)?.title ?? text
  if (title !== text) return title
  if (text === 'true') return 'On'
  return text === 'false' ? 'Off' : undefined
}
