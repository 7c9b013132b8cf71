// Counts of the ZRE messages between a node and its peers, and the type of functions that observe
// each message. A count is only two numbers, because a node may count a million messages a second.

import { PIECE_GROUP } from '../../../protocol/links/pieces.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import type { Frames, ZreCommand, ZreMessage } from '../../../protocol/zre/zre.ts'

/**
 * The commands of ZRE, with the names that metrics use. `unknown` is a received command that this
 * version does not know.
 */
export const COMMANDS = [
  'hello',
  'whisper',
  'shout',
  'join',
  'leave',
  'ping',
  'ping-ok',
  'elect',
  'leader',
  'goodbye',
  'unknown',
] as const satisfies readonly ZreMessage['type'][]

/** The number of messages, and the bytes of their frames without the framing of ZMTP. */
export interface Count {
  messages: number
  bytes: number
}

/** A count for each command. */
export type Counts = { readonly [Command in ZreMessage['type']]: Count }

/** The messages of one node since its first start, in each direction. */
export interface Traffic {
  readonly received: Counts
  readonly sent: Counts
}

/** A message that was received or sent. */
export interface Passage {
  readonly direction: 'in' | 'out'
  readonly connection: ConnectionId
  readonly message: ZreMessage
  /** The bytes of its frames. Approximate in simulations with fidelity `message`. */
  readonly bytes: number
}

/** Observes each message before the node acts on it. It must not change the message. */
export type Tap = (passage: Passage) => void

/** Creates counts that are all zero. */
export function createTraffic(): Traffic {
  return { received: createCounts(), sent: createCounts() }
}

/** Counts a message. All pieces of a shout count as one. */
export function countMessage(
  counts: Counts,
  message: ZreCommand | ZreMessage,
  bytes: number,
): void {
  const { type } = message
  // Most messages are whispers or shouts, and a fixed property access is faster than
  // `counts[type]`.
  const count = type === 'whisper' ? counts.whisper : type === 'shout' ? counts.shout : counts[type]
  if (type !== 'shout' || message.group !== PIECE_GROUP) count.messages++
  count.bytes += bytes
}

/** Adds the bytes of frames to `bytes`. */
export function bytesWith(bytes: number, frames: Frames): number {
  let sum = bytes
  for (let index = 0; index < frames.length; index++) sum += (frames[index] as Uint8Array).length
  return sum
}

function createCounts(): Counts {
  const none = (): Count => ({ messages: 0, bytes: 0 })
  return {
    hello: none(),
    whisper: none(),
    shout: none(),
    join: none(),
    leave: none(),
    ping: none(),
    'ping-ok': none(),
    elect: none(),
    leader: none(),
    goodbye: none(),
    unknown: none(),
  }
}
