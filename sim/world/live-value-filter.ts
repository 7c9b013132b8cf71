// Recognizes the whispers in which nodes exchange live values. The history reports the values
// instead of these whispers.

import { decodeMark } from '../../protocol/channels/channels.ts'
import type { Frames } from '../../protocol/zre/zre.ts'

/**
 * Whether an action, an event or a message is a whisper in the channel of live values (values.md).
 */
export function carriesValues(record: {
  readonly type: string
  readonly content?: Frames
}): boolean {
  if (record.type !== 'whisper' || record.content === undefined) return false
  const prefix = decodeMark(record.content)
  return prefix !== undefined && prefix.type !== 'plain' && prefix.name === 'lyre/values'
}
