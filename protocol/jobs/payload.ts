// The data, the result and the progress of a job as text, in which hosts and workers keep them.
// Spec: jobs.md 1.

import { fromBase64, toBase64 } from '../base/base64.ts'
import { utf8 } from '../base/bytes.ts'
import { isNonArrayObject } from '../base/plain-data.ts'
import { fromExactData, toExactData } from '../base/tagged-json.ts'

/** The longest text of a job or a result. */
export const PAYLOAD_LENGTH_MAX = 2 ** 20
/** The longest text of a progress report, and the longest message of a failure. */
export const NOTE_LENGTH_MAX = 2 ** 12
/** A message takes no further payload once it has this much, so that a slow link can carry it. */
export const BATCH_LENGTH = 2 ** 17
/** The text of `undefined`. */
export const EMPTY_PAYLOAD = '{"~undefined":0}'
const DIGEST_BYTES = 15

/** SHA-256. */
export type Hash = (bytes: Uint8Array) => Uint8Array

/** @throws TypeError if a call could not carry the value; RangeError if the text is too long. */
export function encodePayload(value: unknown, lengthMax = PAYLOAD_LENGTH_MAX): string {
  const text = JSON.stringify(toExactData(value, toBase64))
  if (text.length <= lengthMax) return text
  throw new RangeError(`it has ${text.length} characters as JSON, and the limit is ${lengthMax}`)
}

/** @throws if the text is no result of encodePayload(). */
export function decodePayload(text: string): unknown {
  return fromExactData(JSON.parse(text), (place) => fromBase64(place as string))
}

/** The same for equal data, whatever the order of its fields. */
export function digestOf(hash: Hash, text: string): string {
  const canonical = JSON.stringify(JSON.parse(text), (_, value: unknown) =>
    isNonArrayObject(value) ? Object.fromEntries(Object.entries(value).sort(byKey)) : value,
  )
  return toBase64(hash(utf8(canonical)).subarray(0, DIGEST_BYTES))
}

/** The memory of a text. One character beyond Latin-1 makes each take two bytes. */
export function bytesOfText(text = ''): number {
  return /[\u0100-\uffff]/.test(text) ? 2 * text.length : text.length
}

function byKey([one]: [string, unknown], [other]: [string, unknown]): number {
  return one < other ? -1 : 1
}
