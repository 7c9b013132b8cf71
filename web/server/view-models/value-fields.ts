// Finds the field that a node's description has for a value, or for a property of one.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { Description, ValueDescription } from '../../../protocol/descriptions/descriptions.ts'
import { type Field, readField } from '../../../protocol/descriptions/fields.ts'
import { entryOfKey } from '../../../protocol/descriptions/reading.ts'
import { hasSecret } from '../../shared/secrets.ts'

/** As many as a node has rows. */
const KEYS_MAX = 2_000

export class ValueFields {
  readonly description: Description
  readonly #entries: readonly (ValueDescription & { readonly field: Field })[]
  /** The order of the declaration, with the properties of an object in its place. */
  readonly #places: ReadonlyMap<Field, number>
  /** Saves matching the patterns for each new value. Null if none matches. */
  readonly #byKey = new RecentMap<string, Field | null>(KEYS_MAX)

  constructor(description: Description) {
    this.description = description
    this.#entries = description.values.map(({ key, schema }) => ({ key, field: readField(schema) }))
    const fields = this.#entries.flatMap(({ field }): Field[] =>
      field.kind === 'object' ? [field, ...field.properties.map((one) => one.field)] : [field],
    )
    this.#places = new Map(fields.map((field, index) => [field, index]))
  }

  /** See `ValueRow.place`. A nested field has the place of its value. */
  placeOf(key: string, hintPath: string): number | undefined {
    const field = this.get(key, hintPath) ?? this.get(key, '')
    return field && this.#places.get(field)
  }

  /** Whether a value or a part of it has a secret, or lies within one. */
  isSecret(key: string, hintPath: string): boolean {
    const whole = this.get(key, '')
    if (hintPath === '' || whole?.isSecret) return hasSecret(whole)
    const properties = whole?.kind === 'object' ? whole.properties : []
    return properties.some(
      ({ name, field }) => field.isSecret && `${hintPath}/`.startsWith(`/${name}/`),
    )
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
