// Hides credentials and the values of the program's secrets in a record, because each member can
// read the log.
// Spec: log.md 5.10 to 5.13.

import type { Hide } from '../../../protocol/log/field-conversion.ts'
import { convertedJsonFor, type LogFields } from '../../../protocol/log/fields.ts'
import { plainJsonOf } from '../../../protocol/log/plain-fields.ts'
import { type Credentials, MASK } from '../../base/credentials.ts'
import { isMessageKey, withoutStatement } from '../../base/error-fields.ts'
import { rereadOwnSecrets, withoutKnownSecrets } from '../../base/secret-redaction.ts'
import { hasHttpUrl, replacePathTokens } from '../../base/url-secrets.ts'
import { withoutColours } from './foreign-levels.ts'

/** A line that has only strings, of a list or of a long text as Node.js prints them. */
const STRINGS_LINE = /^( +)["'].*["'](?:,| \+)?\r?$/

interface Content {
  readonly text: string
  readonly fields: LogFields | undefined
  /** The fields as the record has them. */
  readonly json: string | undefined
}

type HideText = (text: string) => string

export interface Hider extends Required<Pick<Hide, 'field' | 'item'>> {
  (text: string): string
  /** The strictest rules, for the message of an error and for a text that may quote one. */
  readonly message: HideText
  /** Absent if these already are the rules for an error. */
  readonly forError?: (() => Hider) | undefined
  /** The rules for a warning or an error record, whose fields may hold the message of an error. */
  readonly inFailure?: Hider | undefined
}

/**
 * The rules of one node, for the conversion of fields.
 * @param reread is called for each error.
 */
export function hiderOf(credentials: Credentials, reread = rereadOwnSecrets): Hider {
  const field = (key: string, value: unknown): unknown => {
    if (credentials.maskField(key, value) === value) return value
    // `$NAME` says more than a mask.
    return credentials.maskField(
      key,
      typeof value === 'string' ? withoutKnownSecrets(value) : value,
    )
  }
  const item = (previous: unknown, value: unknown): unknown =>
    typeof previous === 'string' && credentials.isHeader(previous) ? field(previous, value) : value

  const detail = textHiderOf((text) => credentials.maskErrorDetail(text))
  const message = (text: string): string => replacePathTokens(detail(text), MASK)
  // A message without a URL needs only the rules that each string passes.
  const isMessage = (key: string, value: unknown): value is string =>
    typeof value === 'string' && isMessageKey(key) && hasHttpUrl(value)
  const fieldOfError = (key: string, value: unknown): unknown =>
    isMessage(key, value) ? message(value) : field(key, withoutStatement(key, value))
  const fieldOfFailure = (key: string, value: unknown): unknown =>
    isMessage(key, value) ? message(value) : field(key, value)
  const inErrors = Object.assign(detail, { field: fieldOfError, item, message })
  const forError = (): Hider => {
    reread()
    return inErrors
  }

  const mask = (text: string): string => credentials.maskText(text)
  const rules = { item, message, forError }
  const inFailure = Object.assign(textHiderOf(mask), { ...rules, field: fieldOfFailure })
  return Object.assign(textHiderOf(mask), { ...rules, field, inFailure })
}

function textHiderOf(mask: HideText): HideText {
  return (given) => {
    const coloured = withoutKnownSecrets(given)
    // Colours stand between a name and its value, so a text with a credential loses them.
    const plain = withoutColours(coloured)
    const masked = mask(plain)
    return masked === plain ? coloured : masked
  }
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

/**
 * Returns the content with `$NAME` or a mask in place of each secret. The record is unchanged.
 * @param isFailure whether its text counts as the message of an error.
 */
export function withoutSecrets(record: Partial<Content>, hider: Hider, isFailure = false): Content {
  const { text = '', fields } = record
  const hide = (isFailure && hider.inFailure) || hider
  let hideText = isFailure ? hide.message : hide
  const plainJson = fields && plainJsonOf(fields, hide)
  if (!fields || plainJson !== undefined) return { text: hideText(text), fields, json: plainJson }

  let hasSecret = false
  const noting = (rules: Hider): Hide => {
    const { field, item, forError } = rules
    const noted = <Value>(given: Value, hidden: Value): Value => {
      if (Object.is(given, hidden)) return hidden
      hasSecret = true
      const isOfError = rules !== hide && typeof given === 'string'
      // The text may quote the message of an error in the fields, or be part of its stack.
      if (isOfError && (text.includes(given) || given.includes(text))) hideText = hide.message
      return hidden
    }
    return Object.assign((given: string) => noted(given, rules(given)), {
      field: (key: string, value: unknown) => noted(value, field(key, value)),
      item: (previous: unknown, value: unknown) => noted(value, item(previous, value)),
      forError: forError && (() => noting(forError())),
    })
  }

  const json = convertedJsonFor(fields, noting(hide))
  // Fields without a secret are not copied, so diagnostics channels get their errors as errors.
  return { text: hideText(text), fields: hasSecret ? JSON.parse(json) : fields, json }
}
