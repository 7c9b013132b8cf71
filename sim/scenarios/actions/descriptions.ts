// Describes requests and the arguments of calls without their secrets, because reports end up in
// the logs of CI.

import { inspect, types } from 'node:util'
import { hideSecrets } from '../../../src/base/secret-redaction.ts'

/** The environment of a process. */
export type Variables = Readonly<Record<string, string | undefined>>

const HIDDEN = '[hidden]'
const SECRET_NAME = /key$|token|secret|(?<!by|com)pass(?!ed)|pwd|auth|credential|cookie|signature/i
/** A shorter value of a variable is a switch such as `true`, and would match ordinary text. */
const SECRET_LENGTH_MIN = 6
/** Matches a long word with digits, as in the path of a webhook. */
const TOKEN = /(?=[a-z]*\d)[a-z\d]{20,}|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/gi
/** Matches a part of a path that is long enough for a token. */
const LONG_SEGMENT = /(?<=[/:])[\w-]{16,}/g
/** Matches a change between letters and digits, or to a capital that begins no word. */
const BREAK = /\d(?=[A-Za-z])|[A-Za-z](?=\d)|[a-z](?=[A-Z](?![a-z]{2}))/g
/** Hexadecimal and base64url text has about twice this share of breaks, and names have few. */
const BREAK_SHARE_MIN = 0.18
/** Keys have 16 bytes or more. */
const BYTES_MAX = 15
const MEMBERS_MAX = 5
const STRING_LENGTH_MAX = 60
const DEPTH_MAX = 2

/** Hides passwords and query values in URLs, secret variables, and words that look random. */
export function withoutSecrets(text: string, variables: Variables = {}): string {
  let rest = text
  for (const [name, value = ''] of Object.entries(variables)) {
    if (!SECRET_NAME.test(name) || value.length < SECRET_LENGTH_MIN) continue
    rest = rest.replaceAll(value, HIDDEN).replaceAll(encodeURIComponent(value), HIDDEN)
  }

  return rest
    .replace(/(?<=:\/\/)[^/\s]+(?=@)|(?<=\b(?:Bearer|Basic) )\S+/g, HIDDEN)
    .replace(/(:\/\/[^\s?#]*[?#])\S+/g, `$1${HIDDEN}`)
    .replace(/([\w-]+)("?[=:] ?"?)[^\s"&,;/]+/g, (pair, name: string, sign: string) =>
      SECRET_NAME.test(name) ? `${name}${sign}${HIDDEN}` : pair,
    )
    .replace(/[\w+=-]{16,}/g, (word) => (hideSecrets(word) === word ? word : HIDDEN))
    .replace(LONG_SEGMENT, (segment) => (isToken(segment) ? HIDDEN : segment))
    .replace(TOKEN, HIDDEN)
}

function isToken(segment: string): boolean {
  return (segment.match(BREAK)?.length ?? 0) >= BREAK_SHARE_MIN * segment.length
}

/** A plain `key` usually names an entry of a store, so only the look of its value can hide it. */
function isSecretProperty(name: string, value: unknown): boolean {
  return name !== 'key' && typeof value !== 'boolean' && SECRET_NAME.test(name)
}

/**
 * Copies the arguments of a call, which may change later. It runs no getter or proxy trap.
 * @returns a function that formats them.
 */
export function snapshotArguments(args: ArrayLike<unknown>, variables: Variables): () => string {
  const list = (parts: readonly (() => string)[], count: number): string =>
    [...parts.map((part) => part()), ...(count > parts.length ? ['...'] : [])].join(', ')

  const snapshot = (value: unknown, depth: number): (() => string) => {
    if (typeof value === 'string') return () => describeString(value, variables)
    if (typeof value === 'function') return () => '[function]'
    if (typeof value !== 'object' || value === null) return () => inspect(value)
    if (ArrayBuffer.isView(value)) return snapshotBytes(value)
    if (types.isDate(value)) return snapshotDate(value)
    if (depth === DEPTH_MAX || !isData(value)) return () => '[object]'

    const isArray = Array.isArray(value)
    if (isArray && value.length > MEMBERS_MAX) return () => '[array]'
    const keys = Object.keys(value)
    const members = keys.slice(0, MEMBERS_MAX).map((key) => {
      const member = Object.getOwnPropertyDescriptor(value, key)
      const describe = member?.get ? () => '[getter]' : snapshot(member?.value, depth + 1)
      if (isArray) return describe
      return () => `${key}: ${isSecretProperty(key, member?.value) ? HIDDEN : describe()}`
    })
    return () => (isArray ? `[${list(members, 0)}]` : `{ ${list(members, keys.length)} }`)
  }

  const parts = Array.from(args)
    .slice(0, MEMBERS_MAX)
    .map((value) => snapshot(value, 0))
  return () => list(parts, args.length)
}

/** Like snapshotArguments(), for the value that is assigned to a property. */
export function snapshotProperty(key: string, value: unknown, variables: Variables): () => string {
  return isSecretProperty(key, value) ? () => HIDDEN : snapshotArguments([value], variables)
}

/** Names an object by the arguments of its constructor, such as `Gpio(17)`. */
export function describeInstance(
  type: string,
  args: ArrayLike<unknown>,
  variables: Variables,
): string {
  return args.length === 0 ? type : `${type}(${snapshotArguments(args, variables)()})`
}

/** Turns a name such as `Gpio.write` into `Gpio(17).write`, if the instance is known. */
export function memberOf(instance: string | undefined, name: string): string {
  return instance === undefined ? name : `${instance}.${name.slice(name.indexOf('.') + 1)}`
}

function snapshotBytes({ buffer, byteOffset, byteLength }: ArrayBufferView): () => string {
  if (byteLength === 0 || byteLength > BYTES_MAX) return () => `[${byteLength} bytes]`
  const bytes = [...new Uint8Array(buffer, byteOffset, byteLength)]
  return () => `<${bytes.map((byte) => byte.toString(16).padStart(2, '0')).join(' ')}>`
}

function snapshotDate(date: Date): () => string {
  const ms = Date.prototype.getTime.call(date)
  return () => (Number.isNaN(ms) ? 'Invalid Date' : new Date(ms).toISOString())
}

function isData(value: object): boolean {
  if (types.isProxy(value)) return false
  return Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype
}

function describeString(text: string, variables: Variables): string {
  // Redact more than is shown, because the first half of a secret would not be recognized.
  const safe = withoutSecrets(text.slice(0, 10 * STRING_LENGTH_MAX), variables)
  const shown = safe.length > STRING_LENGTH_MAX ? `${safe.slice(0, STRING_LENGTH_MAX)}...` : safe
  return inspect(shown, { breakLength: Number.POSITIVE_INFINITY })
}
