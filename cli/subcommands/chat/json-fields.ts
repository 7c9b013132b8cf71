// Reads the JSON that chats send each other in their channels.

import { text } from '../../../src/index.ts'

/** The fields of a message. One that is too long or malformed has none. */
export function fieldsOf(
  [frame]: readonly Uint8Array[],
  bytesMax: number,
): Record<string, unknown> {
  if (frame === undefined || frame.length > bytesMax) return {}
  try {
    return Object(JSON.parse(text(frame)))
  } catch {
    return {}
  }
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}
