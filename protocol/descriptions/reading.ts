// Reads the description of a peer.
// Spec: descriptions.md.

import { fromUtf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { matches } from '../base/glob-patterns.ts'
import { measureJson } from '../base/json-size.ts'
import {
  DESCRIPTION_BYTES_MAX,
  DESCRIPTION_DEPTH_MAX,
  DESCRIPTION_ENTRIES_MAX,
  type Description,
  type ValueDescription,
} from './descriptions.ts'

/**
 * The schemas stay unchecked: fields.ts reads them.
 * @throws WireError
 */
export function decodeDescription([frame]: readonly Uint8Array[]): Description {
  if (frame === undefined || frame.length > DESCRIPTION_BYTES_MAX) throw wrong('has a wrong size')
  if (measureJson(frame).depth > DESCRIPTION_DEPTH_MAX) throw wrong('is nested too deeply')
  const { methods, values, settings, isPartial } = Object(parse(frame))
  return {
    methods: entriesOf(methods, ['service', 'method']),
    values: entriesOf(values, ['key']),
    settings: entriesOf(settings, ['map', 'key']),
    isPartial: isPartial === true,
  }
}

/** The entry whose validator applies to a key (descriptions.md 3.4). */
export function entryOfKey<Entry extends ValueDescription>(
  entries: readonly Entry[],
  key: string,
): Entry | undefined {
  const lengthOf = (entry: Entry): number => entry.key.replaceAll('*', '').length
  return (
    entries.find((entry) => entry.key === key) ??
    entries.filter((entry) => matches(entry.key, key)).sort((a, b) => lengthOf(b) - lengthOf(a))[0]
  )
}

function parse(frame: Uint8Array): unknown {
  try {
    return JSON.parse(fromUtf8(frame))
  } catch {
    throw wrong('is no JSON')
  }
}

function entriesOf<Entry>(list: unknown, names: readonly (keyof Entry)[]): Entry[] {
  if (!Array.isArray(list)) throw wrong('lacks a list')
  if (list.length > DESCRIPTION_ENTRIES_MAX) throw wrong('has too many entries')
  return list.filter((entry) => names.every((name) => typeof entry?.[name] === 'string'))
}

function wrong(reason: string): WireError {
  return new WireError('descriptions.md 2.1', `a description ${reason}`)
}
