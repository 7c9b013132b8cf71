// Derives hints for Home Assistant from the description of a node.
// Spec: home-assistant.md 6.

import { isObject } from '../base/plain-data.ts'
import type { Description } from '../descriptions/descriptions.ts'
import { type Field, type NumberField, readField } from '../descriptions/fields.ts'
import { entryOfKey } from '../descriptions/reading.ts'
import { type DescribedNode, methodsInHints } from './home-assistant-entities.ts'
import { CHOICES } from './home-assistant-hints.ts'

/** Home Assistant needs both limits of a number, and takes no finer step. */
const OPEN_LIMIT = 1e15
const STEP_MIN = 0.001

/**
 * The hints of a node, completed by its description.
 * @param calls what the bridge lists.
 */
export function withDescribedHints(
  { values, hints }: Pick<DescribedNode, 'values' | 'hints'>,
  description: Description | undefined,
  calls: readonly string[],
): DescribedNode['hints'] {
  const entries = (description?.values ?? []).map(({ key, schema }) => {
    return { key, field: readField(schema) }
  })
  if (!entries.some(({ field }) => hasOwnKeyword(field))) return hints

  const all = new Map(hints)
  for (const [key, { value }] of values) {
    for (const [path, field] of statesOf(key, value, entryOfKey(entries, key)?.field)) {
      const given = hints.get(path) ?? {}
      if (!isObject(given) || 'platform' in given || 'call' in given) continue
      all.set(path, { ...hintOf(field, calls), ...given })
    }
  }
  return all
}

/** A program may have titles for other reasons, and has to keep the names of its entities. */
function hasOwnKeyword(field: Field): boolean {
  if (field.kind === 'object') return field.properties.some((each) => hasOwnKeyword(each.field))
  return field.call !== undefined || field.unit !== undefined
}

/** The parts of a value that are entities, by the paths of their hints. */
function statesOf(key: string, value: unknown, field: Field | undefined): [string, Field][] {
  if (field === undefined) return []
  if (!isObject(value)) return [[key, field]]
  const properties = field.kind === 'object' ? field.properties : []
  return properties
    .filter(({ name }) => Object.hasOwn(value, name))
    .map(({ name, field }) => [`${key}/${name}`, field])
}

function hintOf(field: Field, calls: readonly string[]): object {
  const { kind, title, unit, call } = field
  const sensor = {
    ...(title !== undefined && { name: title }),
    ...(unit !== undefined && kind === 'number' && { unit_of_measurement: unit }),
  }

  // A control may be meant only for the dashboard, so an unlisted method is no mistake.
  const listed = methodsInHints(new Map([['', field]]), calls)
  if (Object.keys(listed).length === 0) return sensor
  if (kind === 'boolean') return { ...sensor, call, platform: 'switch' }
  if (kind === 'number') return { ...sensor, call, platform: 'number', ...rangeOfField(field) }
  return kind === 'choice' ? { ...sensor, call, [CHOICES]: field.choices } : sensor
}

function rangeOfField(field: NumberField): object {
  const { min = -OPEN_LIMIT, max = OPEN_LIMIT } = field
  const isOpen = field.min === undefined || field.max === undefined
  const hundredth = Number(`1e${Math.floor(Math.log10(max - min)) - 2}`)
  const step = Math.max(STEP_MIN, field.step ?? (isOpen ? 0 : Math.min(1, hundredth)))
  return {
    min: field.excludesMin ? min + step : min,
    max: field.excludesMax ? max - step : max,
    step,
  }
}
