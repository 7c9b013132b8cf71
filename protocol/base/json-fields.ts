// Reads the JSON that chats and updaters send each other in their channels.

import { fromUtf8 } from './bytes.ts'

/**
 * Parses a message as a JSON object. Returns an empty object if the message is too long or
 * malformed.
 */
export function fieldsOf(
  [frame]: readonly Uint8Array[],
  bytesMax: number,
): Record<string, unknown> {
  if (frame === undefined || frame.length > bytesMax) return {}
  try {
    return Object(JSON.parse(fromUtf8(frame)))
  } catch {
    return {}
  }
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}
