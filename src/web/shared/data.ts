// Bytes and errors as JSON, in browsers and in Node.js.

import { fromExactData, toExactData } from '../../../protocol/codecs/exact-data.ts'
import { toPlainData } from '../../../protocol/codecs/plain-data.ts'
import type { Peer } from '../../../protocol/index.ts'
import { NetworkError, TimeoutError, UsageError } from '../../errors.ts'
import { CallError, describeError } from '../../services/calls/errors.ts'

/** An error without its stack. */
export interface ErrorData {
  readonly code: string
  readonly text: string
  /** Of a CallError. */
  readonly reason?: string | undefined
  readonly peer?: Peer | undefined
}

const CHUNK_BYTES = 8_192
const CLASSES = new Map<string, new (message: string) => Error>([
  ['ERR_LYRE_USAGE', UsageError],
  ['ERR_LYRE_TIMEOUT', TimeoutError],
  ['ERR_LYRE_NETWORK', NetworkError],
])

/** Encodes bytes. */
export function toBase64(bytes: Uint8Array): string {
  let text = ''
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
    text += String.fromCharCode(...bytes.subarray(at, at + CHUNK_BYTES))
  }
  return btoa(text)
}

/** @throws if it is no base64. */
function fromBase64(base64: string): Uint8Array {
  const text = atob(base64)
  // Uint8Array.from() would first make an array of eight times the size.
  const bytes = new Uint8Array(text.length)
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index)
  return bytes
}

/** The bytes in an object that has only this key, with base64. Any other value stays as it is. */
export function bytesIn(value: unknown, key: string): unknown {
  const base64 = (value as Readonly<Record<string, unknown>> | null | undefined)?.[key]
  if (typeof base64 !== 'string' || Object.keys(value as object).length > 1) return value
  try {
    return fromBase64(base64)
  } catch {
    return value
  }
}

/** Encodes arguments or a result, with bytes at any depth. @throws TypeError if they cannot travel. */
export function pack(value: unknown, isExact = false): string {
  if (isExact) return JSON.stringify({ exact: toExactData(value, toBase64).tree })
  return JSON.stringify({ value: toPlainData(value, (bytes) => ({ '~bytes': toBase64(bytes) })) })
}

/** Decodes a result of pack(). */
export function unpack(text: string): unknown {
  if (text.startsWith('{"exact":')) {
    return fromExactData(JSON.parse(text).exact, (base64) => fromBase64(base64 as string))
  }
  return JSON.parse(text, (_, value: unknown) => bytesIn(value, '~bytes')).value
}

/** Encodes an error. */
export function errorToData(error: unknown): ErrorData {
  const { peer, reason } = error instanceof CallError ? error : ({} as Partial<CallError>)
  return { ...describeError(error), peer, reason }
}

/** Creates an error of the same class again. */
export function errorFromData({ code, text, peer, reason = text }: ErrorData): Error {
  const Class = peer === undefined ? CLASSES.get(code) : undefined
  return Class ? new Class(text) : Object.assign(new CallError(code, text, peer), { reason })
}
