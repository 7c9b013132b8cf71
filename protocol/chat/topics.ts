// The messages by which chats share topics, and say that a person is away. Spec: topics.md.

import { fieldsOf, isCount } from '../base/json-fields.ts'

/** Limit for a topic, and for the reason for being away. */
export const STATUS_LENGTH_MAX = 400
/** Enough for a topic, a name and a group in which JSON escapes each character. */
const MESSAGE_BYTES_MAX = 8_192

/** The topic of a room. */
export interface Topic {
  /** Empty if it was removed. */
  readonly text: string
  /** The name of its author. */
  readonly by: string
  /** A new topic has a higher version than the topic that it replaces. */
  readonly version: number
}

/** `isNew` is set if the sender's user has just made the change. */
export type StatusMessage = { readonly isNew: boolean } & (
  | { readonly type: 'away'; readonly reason: string | undefined }
  | ({ readonly type: 'topic'; readonly room: string } & Topic)
)

/** @returns undefined if the message is too long, malformed or of an unknown type. */
export function decodeStatus(content: readonly Uint8Array[]): StatusMessage | undefined {
  const {
    type,
    reason,
    room,
    text,
    by,
    version,
    isNew: flag,
  } = fieldsOf(content, MESSAGE_BYTES_MAX)
  const isNew = flag === true
  if (type === 'away' && (reason === undefined || isShort(reason))) return { type, reason, isNew }
  if (type === 'topic' && isShort(room) && isShort(text) && isShort(by) && isCount(version)) {
    return { type, room, text, by, version, isNew }
  }
  return undefined
}

function isShort(value: unknown): value is string {
  return typeof value === 'string' && [...value].length <= STATUS_LENGTH_MAX
}
