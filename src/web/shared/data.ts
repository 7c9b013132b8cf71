// Bytes and errors as JSON, in browsers and in Node.js.

import { hasBytes } from '../../../protocol/codecs/plain-data.ts'
import type { Peer } from '../../../protocol/index.ts'
import { NetworkError, TimeoutError, UsageError } from '../../errors.ts'
import { CallError, describeError } from '../../services/calls/errors.ts'

/** An error without its stack. */
export interface ErrorData {
  readonly code: string
  readonly text: string
  readonly peer?: Peer | undefined
}

const CHUNK_BYTES = 8_192

/** Encodes bytes. */
export function toBase64(bytes: Uint8Array): string {
  let text = ''
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
    text += String.fromCharCode(...bytes.subarray(at, at + CHUNK_BYTES))
  }
  return btoa(text)
}

/** The bytes in an object that has only this key, with base64. Any other value stays as it is. */
export function bytesIn(value: unknown, key: string): unknown {
  const base64 = (value as Readonly<Record<string, unknown>> | null | undefined)?.[key]
  if (typeof base64 !== 'string' || Object.keys(value as object).length > 1) return value
  try {
    return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0))
  } catch {
    return value
  }
}

/** Encodes arguments or a result, with bytes at any depth. @throws TypeError if JSON would change them. */
export function pack(value: unknown): string {
  if (!hasBytes(value)) return JSON.stringify({ value })
  return JSON.stringify({ value }, function (this: Record<string, unknown>, key, json: unknown) {
    const given = this[key]
    return given instanceof Uint8Array ? { '~bytes': toBase64(given) } : json
  })
}

/** Decodes a result of pack(). */
export function unpack(text: string): unknown {
  return JSON.parse(text, (_, value: unknown) => bytesIn(value, '~bytes')).value
}

/** Encodes an error. */
export function errorToData(error: unknown): ErrorData {
  return { ...describeError(error), peer: error instanceof CallError ? error.peer : undefined }
}

/** Creates an error of the same class again. */
export function errorFromData({ code, text, peer }: ErrorData): Error {
  if (peer !== undefined) return new CallError(code, text, peer)
  const errors = [new UsageError(text), new TimeoutError(text), new NetworkError(text)]
  return errors.find((error) => error.code === code) ?? new CallError(code, text)
}
