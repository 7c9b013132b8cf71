// The messages by which chats pass on the recent lines of a room. Spec: earlier.md.

import { fieldsOf, isCount } from '../base/json-fields.ts'

/** Limit for the stored lines of a room, measured as JSON. */
export const MEMORY_BYTES_MAX = 65_536
/** Enough for all stored lines of a room, plus the name of the room. */
const MESSAGE_BYTES_MAX = MEMORY_BYTES_MAX + 2_048
const UUID = /^[0-9a-f]{32}$/

/** A line with its age instead of a timestamp, because the clocks of two machines differ. */
export interface AgedLine {
  /** The uuid of its author. */
  readonly uuid: string
  readonly name: string
  readonly text: string
  readonly ageMs: number
}

/** A message about one room. */
export type EarlierMessage = { readonly room: string } & (
  | { readonly type: 'ask' }
  | { readonly type: 'has'; readonly count: number }
  | { readonly type: 'get' }
  | { readonly type: 'lines'; readonly lines: readonly AgedLine[] }
)

/** @returns undefined if the message is too long, malformed or of an unknown type. */
export function decodeEarlier(content: readonly Uint8Array[]): EarlierMessage | undefined {
  const { type, room, count, lines } = fieldsOf(content, MESSAGE_BYTES_MAX)
  if (typeof room !== 'string') return undefined
  if (type === 'ask' || type === 'get') return { type, room }
  if (type === 'has' && isCount(count)) return { type, room, count }
  if (type === 'lines' && Array.isArray(lines) && lines.every(isLine)) return { type, room, lines }
  return undefined
}

function isLine(line: unknown): line is AgedLine {
  const { uuid, name, text, ageMs } = Object(line) as Record<string, unknown>
  const hasAuthor = typeof uuid === 'string' && UUID.test(uuid) && typeof name === 'string'
  return hasAuthor && typeof text === 'string' && isCount(ageMs)
}
