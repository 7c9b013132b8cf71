// Reads the output of `lyre map get --json`. People and scripts also write such files, so a field
// that would be ignored is an error: a misspelt expiry would make a key permanent.

import { sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { valueOfEntry } from '../../../src/json-lines/maps.ts'
import type { Write } from './write-helpers.ts'

const REPLY_FIELDS = ['reply', 'map', 'entries', 'stranded', 'holders', 'isComplete', 'missing']
const DATA_FIELDS = ['key', 'value', 'expiresInMs', 'isBytes']
/** These describe the earlier write, so a new write replaces them. */
const ORIGIN_FIELDS = ['writer', 'writtenAt', 'signer', 'isAllowed', 'isStranded']
const ENTRY_FIELDS = [...DATA_FIELDS, ...ORIGIN_FIELDS]
const SHOWN_LENGTH_MAX = 255

export interface Backup {
  readonly entries: readonly Write[]
  readonly strandedKeys: readonly string[]
}

/**
 * @returns undefined unless it is a reply of `lyre map get`.
 * @throws UsageError if it is wrong.
 */
export function backupOf(json: unknown): Backup | undefined {
  const { reply, entries, stranded } = Object(json)
  if (reply !== 'get' || !Array.isArray(entries)) return undefined
  refuseUnknownFields(json, REPLY_FIELDS, 'the JSON')

  const writes = entries.map((entry, index) => writeOf(entry, `entry ${index + 1}`))
  refuseRepeatedKeys(writes)
  const strandedKeys = [stranded ?? []].flat().map((entry) => String(Object(entry).key))
  return { entries: writes, strandedKeys }
}

function writeOf(entry: unknown, name: string): Write {
  const { key, value, expiresInMs, isBytes } = Object(entry)
  const isTime = expiresInMs === undefined || (Number.isSafeInteger(expiresInMs) && expiresInMs > 0)
  if (typeof key !== 'string' || value === undefined || !isTime) {
    throw new UsageError(`${name} needs a key and a value, and its expiresInMs has to be above 0`)
  }
  if (typeof (isBytes ?? false) !== 'boolean') {
    throw new UsageError(`isBytes of ${name} has to be true or false`)
  }
  refuseUnknownFields(entry, ENTRY_FIELDS, name)

  return { key, value: valueOfEntry({ value, isBytes }), ...(expiresInMs && { expiresInMs }) }
}

function refuseUnknownFields(json: unknown, known: readonly string[], name: string): void {
  const unknown = Object.keys(Object(json)).find((field) => !known.includes(field))
  if (unknown === undefined) return
  const shown = sanitize(unknown, SHOWN_LENGTH_MAX)
  throw new UsageError(
    `${name} has the unknown field "${shown}": correct or remove it. Each entry takes ${DATA_FIELDS.join(', ')}`,
  )
}

function refuseRepeatedKeys(writes: readonly Write[]): void {
  const indexes = new Map<string, number>()
  for (const [index, { key }] of writes.entries()) {
    const first = indexes.get(key)
    if (first !== undefined) {
      const shown = sanitize(key, SHOWN_LENGTH_MAX)
      throw new UsageError(
        `entries ${first + 1} and ${index + 1} both have the key ${shown}: remove one`,
      )
    }
    indexes.set(key, index)
  }
}
