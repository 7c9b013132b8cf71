// Describes requests and the arguments of calls without their secrets, because reports end up in
// the logs of CI.

import { inspect, types } from 'node:util'
import { hideSecrets } from '../../../src/base/secret-redaction.ts'

/** The environment of a process. */
export type Variables = Readonly<Record<string, string | undefined>>

const HIDDEN = '[hidden]'
const SECRET_NAME = /key$|token|secret|pass(?!ed)|pwd|auth|credential|cookie|signature/i
/** A shorter value of a variable is a switch such as `true`, and would match ordinary text. */
const SECRET_LENGTH_MIN = 6
/** Matches a long word with digits, as in the path of a webhook. */
const TOKEN = /(?=[a-z]*\d)[a-z\d]{20,}|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/gi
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
    .replace(TOKEN, HIDDEN)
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
    if (ArrayBuffer.isView(value)) return () => `[${value.byteLength} bytes]`
    if (depth === DEPTH_MAX || !isData(value)) return () => '[object]'

    const isArray = Array.isArray(value)
    if (isArray && value.length > MEMBERS_MAX) return () => '[array]'
    const keys = Object.keys(value)
    const members = keys.slice(0, MEMBERS_MAX).map((key) => {
      const member = Object.getOwnPropertyDescriptor(value, key)
      const describe = member?.get ? () => '[getter]' : snapshot(member?.value, depth + 1)
      return isArray ? describe : () => `${key}: ${SECRET_NAME.test(key) ? HIDDEN : describe()}`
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
  return SECRET_NAME.test(key) ? () => HIDDEN : snapshotArguments([value], variables)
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
