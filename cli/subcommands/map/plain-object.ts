// Reads a plain JSON object of keys and values for `lyre map import`.

import { sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { valueFromJson } from '../../../src/json-lines/event-lines.ts'
import { repeatedKeyOf } from '../../../src/json-lines/json-reader.ts'
import type { Write } from './write-helpers.ts'

const SHOWN_LENGTH_MAX = 255

/**
 * @param bytes the text from which `json` was parsed.
 * @param name the file in messages.
 * @throws UsageError if it is no such object.
 */
export function writesOfObject(json: unknown, bytes: Uint8Array, name: string): Write[] {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) {
    throw new UsageError(
      `${name} has to be a JSON object of keys and values, such as {"limit":20}, or the output of lyre map get --json`,
    )
  }
  if (isFailedBackup(json)) {
    throw new UsageError(
      `${name} looks like the output of a lyre command, but is no backup: a backup begins with {"reply":"get", and has a list of "entries"`,
    )
  }

  const repeated = repeatedKeyOf(bytes)
  if (repeated !== undefined) {
    const shown = sanitize(repeated, SHOWN_LENGTH_MAX)
    throw new UsageError(`${name} has the key ${shown} twice: remove one`)
  }
  return Object.entries(json).map(([key, value]) => ({ key, value: valueFromJson(value) }))
}

/**
 * Whether it is another reply, the error of a failed `lyre map get --json`, or a backup without its
 * first field. Their fields must not become keys, which a map never frees.
 */
function isFailedBackup(json: object): boolean {
  const { reply, event, time, entries } = Object(json)
  const isReply =
    typeof reply === 'string' && ('map' in json || 'maps' in json || 'entries' in json)
  const isError = event === 'error' && typeof time === 'number'
  const [first] = Array.isArray(entries) ? entries : []
  return isReply || isError || (typeof first?.key === 'string' && 'value' in first)
}
