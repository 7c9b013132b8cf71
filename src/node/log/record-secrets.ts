// Hides credentials and the values of the program's secrets in a record, because each member can
// read the log.
// Spec: log.md 5.10 and 5.11.

import type { Hide } from '../../../protocol/log/field-conversion.ts'
import { convertedJsonFor, type LogFields } from '../../../protocol/log/fields.ts'
import { type Credentials, MASK } from '../../base/credentials.ts'
import { withoutOwnSecrets } from '../../base/secret-redaction.ts'
import { withoutColours } from './foreign-levels.ts'

/** A line that has only strings, of a list or of a long text as Node.js prints them. */
const STRINGS_LINE = /^( +)["'].*["'](?:,| \+)?\r?$/

interface Content {
  readonly text?: string
  readonly fields?: LogFields | undefined
}

export type Hider = Hide & Required<Pick<Hide, 'field' | 'item'>>

/** The rules of one node, for the conversion of fields. */
export function hiderOf(credentials: Credentials): Hider {
  const field = (key: string, value: unknown): unknown => {
    if (credentials.maskField(key, value) === value) return value
    // `$NAME` says more than a mask.
    return credentials.maskField(key, typeof value === 'string' ? withoutOwnSecrets(value) : value)
  }
  const item = (previous: unknown, value: unknown): unknown =>
    typeof previous === 'string' && credentials.isHeader(previous) ? field(previous, value) : value
  const text = (given: string): string => {
    const coloured = withoutOwnSecrets(given)
    // Colours stand between a name and its value, so a text with a credential loses them.
    const plain = withoutColours(coloured)
    const masked = credentials.maskText(plain)
    return masked === plain ? coloured : masked
  }
  return Object.assign(text, { field, item })
}

/**
 * Returns a function for the lines of one source. It masks those that continue a credential,
 * because their own records would lack its name.
 */
export function continuationHider(credentials: Credentials): (line: string) => string {
  let opening = ''
  let previous = ''
  return (line) => {
    const plain = withoutColours(line)
    const indent = STRINGS_LINE.exec(plain)?.[1]
    const context = `${opening}\n${previous}`
    if (indent === undefined) opening = plain
    previous = indent === undefined ? '' : plain
    if (indent === undefined) return line

    const inContext = credentials.maskText(`${context}\n${plain}`)
    return inContext.endsWith(credentials.maskText(plain)) ? line : indent + MASK
  }
}

/** Returns a record with `$NAME` or a mask in place of each secret. The given one is unchanged. */
export function withoutSecrets<Given extends Content>(record: Given, hide: Hider): Given {
  const { text = '', fields } = record
  return { ...record, text: hide(text), fields: fields && hideInFields(fields, hide) }
}

/** Fields without a secret are not copied, so diagnostics channels get their errors as errors. */
function hideInFields(fields: LogFields, hide: Hider): LogFields {
  if (isFlatAndClean(fields, hide)) return fields

  let hasSecret = false
  const noted = <Value>(given: Value, hidden: Value): Value => {
    hasSecret ||= !Object.is(given, hidden)
    return hidden
  }
  const json = convertedJsonFor(
    fields,
    Object.assign((text: string) => noted(text, hide(text)), {
      field: (key: string, value: unknown) => noted(value, hide.field(key, value)),
      item: (previous: unknown, value: unknown) => noted(value, hide.item(previous, value)),
    }),
  )
  return hasSecret ? JSON.parse(json) : fields
}

/** The fast path for nearly all records, which needs no conversion. */
function isFlatAndClean(fields: LogFields, hide: Hider): boolean {
  try {
    if (Object.getPrototypeOf(fields) !== Object.prototype) return false
    return Object.entries(fields).every(([key, value]) => {
      if (Object(value) === value || !Object.is(hide.field(key, value), value)) return false
      const text = String(value)
      return hide(key) === key && hide(text) === text
    })
  } catch {
    // A getter has thrown. The conversion copes with that.
    return false
  }
}
