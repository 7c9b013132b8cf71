// Carries what a handler has thrown to its caller: without stacks, with credentials masked, and
// without the fields that have machinery or cannot be sent.
// Spec: calls.md 5.5.

import { fromBase64, toBase64 } from '../../../protocol/base/base64.ts'
import { fromUtf8, utf8 } from '../../../protocol/base/bytes.ts'
import { hasPlainFields, isCollection } from '../../../protocol/base/data-copies.ts'
import { hasMachinery } from '../../../protocol/base/machinery.ts'
import {
  applyToJson,
  defineField,
  hasCustomToJson,
  isError,
  isObject,
  tagOf,
} from '../../../protocol/base/plain-data.ts'
import { fromExactData, toExactData } from '../../../protocol/base/tagged-json.ts'
import { THROWN_BYTES_MAX } from '../../../protocol/services/calls.ts'
import {
  Credentials,
  isMessageKey,
  rereadOwnSecrets,
  withoutKnownSecrets,
  withoutStatement,
} from '../kit.ts'

const DEPTH_MAX = 16
/** About what a value takes in addition to its text. */
const VALUE_BYTES = 16
/** A line of a stack in a text, as V8 writes it. */
const STACK_LINE = /\n {4}at .*(?::\d+:\d+|\((?:<anonymous>|native|index \d+)\)).*/g
/** The fields that errors may have without listing them, such as the `issues` of a validator. */
const UNLISTED_KEYS = ['name', 'message', 'code', 'cause', 'errors', 'issues']
const LEFT_OUT = Symbol('left out')

/** A text of an error, as it may leave the process. Call rereadOwnSecrets() first. */
export function cleanText(text: string, credentials: Credentials, isMessage = true): string {
  const hidden = withoutKnownSecrets(text.replace(STACK_LINE, ''))
  return isMessage ? credentials.maskErrorText(hidden) : credentials.maskErrorDetail(hidden)
}

/** A copy of what can be sent. Undefined if that is nothing. */
export function cleanThrown(thrown: unknown, credentials: Credentials): unknown {
  rereadOwnSecrets()
  const cleaned = new Cleaner(credentials).clean(() => thrown, true)
  return cleaned === LEFT_OUT ? undefined : cleaned
}

/** Undefined if nothing of it can be sent. */
export function encodeThrown(thrown: unknown, credentials = new Credentials()): string | undefined {
  const cleaned = cleanThrown(thrown, credentials)
  return cleaned === undefined ? undefined : encode(cleaned)
}

/** Gives an error the `cause` that encodeThrown() has encoded, unless that is unreadable. */
export function withCause(error: Error, encoded: string | undefined): Error {
  if (encoded === undefined) return error
  try {
    const cause = fromExactData(JSON.parse(encoded), (place) => fromBase64(place as string))
    defineField(error, 'cause', cause, false)
  } catch {
    // The code and the text still say what has failed.
  }
  return error
}

function encode(value: unknown): string {
  return JSON.stringify(toExactData(value, toBase64))
}

class Cleaner {
  readonly #credentials: Credentials
  readonly #ancestors: object[] = []
  /** The other half is a reserve for tags. */
  #bytesLeft = THROWN_BYTES_MAX / 2

  constructor(credentials: Credentials) {
    this.#credentials = credentials
  }

  /** @param read a getter, toJSON() and a Proxy may all throw. */
  clean(read: () => unknown, isMessage = false): unknown {
    const depth = this.#ancestors.length
    try {
      const value = read()
      if (value === LEFT_OUT) return value
      if (typeof value === 'string')
        return this.#leaf(cleanText(value, this.#credentials, isMessage))
      if (!isObject(value)) return this.#leaf(value)
      if (depth >= DEPTH_MAX || this.#ancestors.includes(value)) return LEFT_OUT
      this.#spend(0)
      this.#ancestors.push(value)
      return this.#cleanObject(value, depth)
    } catch {
      return LEFT_OUT
    } finally {
      this.#ancestors.length = depth
    }
  }

  #cleanObject(value: object, depth: number): unknown {
    if (isError(value)) return this.#cleanError(value)
    if (value instanceof Uint8Array) return this.#leaf(this.#cleanBytes(value))
    if (hasCustomToJson(value)) return this.clean(() => applyToJson(value, []))
    // An instance in a field is mostly a socket or a client, but the thrown one is the message.
    if (hasPlainFields(value) || (depth === 0 && tagOf(value) === 'Object'))
      return this.#copyFields(value, Object.keys(value), {})
    if (!isCollection(value)) return this.#leaf(value)

    const tag = tagOf(value)
    const items = this.#cleanItems([...value].slice(0, this.#bytesLeft / VALUE_BYTES))
    if (tag === 'Map') return new Map(items.filter(isPair).map((pair) => this.#maskPair(pair)))
    return tag === 'Set' ? new Set(items) : items
  }

  /** The error of execSync() has the output of its command as bytes. */
  #cleanBytes(bytes: Uint8Array): Uint8Array {
    const text = fromUtf8(bytes)
    const hidden = withoutKnownSecrets(text)
    // Binary data can look like a query by chance.
    const masked = text.includes('\ufffd') ? hidden : this.#credentials.maskErrorDetail(hidden)
    // A Buffer stays a Buffer.
    return masked === text ? bytes : (bytes.constructor as typeof Uint8Array).from(utf8(masked))
  }

  #cleanError(error: Error): Error {
    const copy = new Error('')
    const keys = new Set([...UNLISTED_KEYS, ...Object.keys(error)])
    const present = [...keys].filter((key) => key in error)
    return this.#copyFields(error, present, copy)
  }

  #copyFields<Copy extends object>(value: object, keys: readonly string[], copy: Copy): Copy {
    for (const key of keys) {
      if (key === 'stack') continue
      const field = this.clean(() => {
        this.#spend(utf8(JSON.stringify(key)).length)
        const given: unknown = Reflect.get(value, key)
        const detail = withoutStatement(key, given)
        const isLeftOut = hasMachinery(given) || (detail === undefined && given !== undefined)
        return isLeftOut ? LEFT_OUT : this.#credentials.maskField(key, detail)
      }, isMessageKey(key))
      if (field !== LEFT_OUT) defineField(copy, key, field)
    }
    return copy
  }

  #cleanItems(items: readonly unknown[]): unknown[] {
    const credentials = this.#credentials
    const cleaned = items.map((item, index) => {
      const before = items[index - 1]
      const isCredential = typeof before === 'string' && credentials.isHeader(before)
      return this.clean(() => (isCredential ? credentials.maskField(before, item) : item))
    })
    return cleaned.filter((item) => item !== LEFT_OUT)
  }

  #maskPair([key, value]: [unknown, unknown]): [unknown, unknown] {
    return [key, typeof key === 'string' ? this.#credentials.maskField(key, value) : value]
  }

  /** @throws if it cannot be sent. */
  #leaf(value: unknown): unknown {
    this.#spend(utf8(encode(value)).length)
    return value
  }

  #spend(bytes: number): void {
    if (bytes + VALUE_BYTES > this.#bytesLeft) throw new RangeError('the error is too large')
    this.#bytesLeft -= bytes + VALUE_BYTES
  }
}

function isPair(item: unknown): item is [unknown, unknown] {
  return Array.isArray(item) && item.length === 2
}
