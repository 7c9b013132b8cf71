// The description of a node, and how the node encodes it.
// Spec: descriptions.md.

import { utf8 } from '../base/bytes.ts'
import { measureJson } from '../base/json-size.ts'

export const DESCRIPTIONS_CHANNEL = 'lyre/descriptions'
export const DESCRIPTION_BYTES_MAX = 262_144
export const DESCRIPTION_DEPTH_MAX = 32
/** For each list. */
export const DESCRIPTION_ENTRIES_MAX = 1_024

const SCHEMA_BYTES_MAX = 32_768
/** The message, a list and an entry lie around a schema. */
const SCHEMA_DEPTH_MAX = DESCRIPTION_DEPTH_MAX - 3
/** The size of a message without entries, rounded up. */
const EMPTY_BYTES = 64

/** A method whose arguments have a validator. */
export interface MethodDescription {
  readonly service: string
  readonly method: string
  /** The JSON Schema of the array of all arguments, unchecked. */
  readonly schema?: unknown
}

/** A live value that has a validator. */
export interface ValueDescription {
  /** A key, or a pattern with `*`. */
  readonly key: string
  /** The JSON Schema, unchecked. Missing if the validator cannot be converted. */
  readonly schema?: unknown
}

/** A key of a map that has a validator. */
export interface SettingDescription extends ValueDescription {
  readonly map: string
  /** Present only if the map returns this while the key is not set. */
  readonly default?: unknown
}

/** The validators of a node, as JSON Schema. */
export interface Description {
  readonly methods: readonly MethodDescription[]
  readonly values: readonly ValueDescription[]
  readonly settings: readonly SettingDescription[]
  /** Whether entries were left out because of a limit. */
  readonly isPartial: boolean
}

/** The entries of one service, map or value. */
export type DescriptionPart = Partial<Omit<Description, 'isPartial'>>

type Entry = { schema?: unknown; default?: unknown }

/** Joins parts into one message, and leaves out what does not fit (descriptions.md 2.2). */
export function encodeDescription(parts: readonly DescriptionPart[], bytesMax: number): Uint8Array {
  let roomBytes = Math.min(bytesMax, DESCRIPTION_BYTES_MAX) - EMPTY_BYTES
  const takeRoom = (json: object): boolean => {
    const bytes = utf8(JSON.stringify(json)).length + 1
    if (bytes > roomBytes) return false
    roomBytes -= bytes
    return true
  }

  const lists = { values: [] as Entry[], settings: [] as Entry[], methods: [] as Entry[] }
  const originals = new Map<Entry, Entry>()
  let isPartial = false
  for (const [name, list] of Object.entries(lists)) {
    for (const original of parts.flatMap<Entry>((part) => part[name as keyof typeof lists] ?? [])) {
      const entry = { ...original, schema: undefined, default: undefined }
      if (list.length < DESCRIPTION_ENTRIES_MAX && takeRoom(entry)) {
        list.push(entry)
        originals.set(entry, original)
      } else isPartial = true
    }
  }

  for (const [entry, original] of originals) {
    for (const field of ['schema', 'default'] as const) {
      const json = boundedJson(original[field])
      if (json !== undefined && takeRoom({ [field]: json })) entry[field] = json
    }
  }
  return utf8(JSON.stringify({ ...lists, isPartial }))
}

/** A copy of a schema or a default. Undefined if it is no JSON, or exceeds a limit. */
export function boundedJson(value: unknown): unknown {
  if (value === undefined) return undefined
  try {
    const text = JSON.stringify(value)
    const { bytes, depth } = measureJson(utf8(text))
    return bytes > SCHEMA_BYTES_MAX || depth > SCHEMA_DEPTH_MAX ? undefined : JSON.parse(text)
  } catch {
    return undefined
  }
}
