// Bytes and errors as JSON, in browsers and in Node.js.

import { fromBase64, toBase64 } from '../../protocol/base/base64.ts'
import { fromExactData, toExactData } from '../../protocol/base/tagged-json.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import { NetworkError, TimeoutError, UsageError } from '../../src/errors.ts'
import { CallError, describeError } from '../../src/libraries/services/errors.ts'
import { encodeThrown, withCause } from '../../src/libraries/services/thrown-errors.ts'

/** An error without its stack. */
export interface ErrorData {
  readonly code: string
  readonly text: string
  /** The `reason` of a CallError. Undefined for other errors. */
  readonly reason?: string | undefined
  readonly peer?: Peer | undefined
  /** What a handler has thrown, from encodeThrown(). */
  readonly thrown?: string | undefined
}

/**
 * Binary data beyond this total goes into separate frames, because one non-Latin-1 character
 * doubles the memory of the JSON string.
 */
const INLINE_BYTES_MAX = 4_194_304
const CLASSES = new Map<string, new (message: string) => Error>([
  ['ERR_LYRE_USAGE', UsageError],
  ['ERR_LYRE_TIMEOUT', TimeoutError],
  ['ERR_LYRE_NETWORK', NetworkError],
])

/**
 * Decodes an object of the form `{ [key]: base64 }` to bytes. Any other value is returned
 * unchanged.
 */
export function bytesIn(value: unknown, key: string): unknown {
  const base64 = (value as Readonly<Record<string, unknown>> | null | undefined)?.[key]
  if (typeof base64 !== 'string' || Object.keys(value as object).length > 1) return value
  try {
    return fromBase64(base64)
  } catch {
    return value
  }
}

/**
 * Encodes arguments or a result as JSON, with bytes at any depth.
 * @param frames collects large binary data as base64. The JSON then has an index into `frames`
 *   instead.
 * @throws TypeError if the value cannot be serialized.
 */
export function pack(value: unknown, frames?: string[]): string {
  let count = 0
  const place = (bytes: Uint8Array): string | number => {
    count += bytes.length
    return frames && count > INLINE_BYTES_MAX ? frames.push(toBase64(bytes)) - 1 : toBase64(bytes)
  }
  return JSON.stringify({ exact: toExactData(value, place) })
}

/** Decodes a result of pack(), or plain JSON, in which the other end may send its errors. */
export function unpack(text: string, frames: readonly string[] = []): unknown {
  const frameAt = (index: unknown): string | undefined =>
    typeof index === 'number' ? frames[index] : undefined
  if (text.startsWith('{"exact":')) {
    return fromExactData(JSON.parse(text).exact, (place) =>
      fromBase64(frameAt(place) ?? (place as string)),
    )
  }
  return JSON.parse(text, (key, value: unknown) =>
    key === '~bytes' ? (frameAt(value) ?? value) : bytesIn(value, '~bytes'),
  ).value
}

/** Encodes an error. */
export function errorToData(error: unknown): ErrorData {
  const { peer, reason } = error instanceof CallError ? error : ({} as Partial<CallError>)
  const thrown = encodeThrown(error instanceof CallError ? error.cause : error)
  return { ...describeError(error), peer, reason, thrown }
}

/** Encodes an error of Lyre itself, which has no secret to remove. */
export function ownErrorToData(error: Error): ErrorData {
  const { code = 'failed', message: text, peer, reason } = error as Partial<CallError> & Error
  return { code, text, peer, reason }
}

/** Creates an error of the same class again. */
export function errorFromData({ code, text, peer, reason = text, thrown }: ErrorData): Error {
  const Class = peer === undefined ? CLASSES.get(code) : undefined
  if (Class !== undefined) return new Class(text)
  return withCause(Object.assign(new CallError(code, text, peer), { reason }), thrown)
}
