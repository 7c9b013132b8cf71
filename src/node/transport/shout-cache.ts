// Shouts to the members of a group differ only in their sequence number, so a small shout is
// encoded once and copied. A receiver decodes the group name only if it differs from that of the
// last shout. Without these caches, each delivery in a group of 25 took an eighth longer.

import { ZmtpConnection, type ZmtpMessage } from '../../../protocol/zmtp/zmtp.ts'
import {
  decodeMessage,
  SEQUENCE_AT,
  sequenceOf,
  setSequence,
  writeHeader,
  type ZreCommand,
  type ZreMessage,
} from '../../../protocol/zre/zre.ts'
import { bytesWith } from './traffic-counters.ts'

/** Larger contents are not copied. */
const CONTENT_BYTES_MAX = 4_096
/** The longest header frame of a shout, in bytes. */
const HEADER_BYTES_MAX = 262
/** The size of the ZMTP header of a frame up to SHORT_BYTES_MAX. */
const FRAME_HEADER_BYTES = 2
const SHORT_BYTES_MAX = 255

type Shout = ZreCommand & { readonly type: 'shout' }

/** A shout, encoded as frames, and its size without the ZMTP framing. */
interface EncodedShout {
  readonly shout: Shout
  readonly octets: Uint8Array
  readonly bytes: number
}

let encoded: EncodedShout | undefined
/** The header frame of the shout that was received last, and its group. */
const header = new Uint8Array(HEADER_BYTES_MAX)
let headerBytes = 0
let group = ''

/**
 * @returns the bytes of a shout, valid until another one is encoded; undefined if it is too large
 *   to be copied.
 */
export function encodeShout(shout: Shout, sequence: number): EncodedShout | undefined {
  if (encoded?.shout !== shout) {
    const { content } = shout
    const contentBytes = bytesWith(0, content)
    if (contentBytes > CONTENT_BYTES_MAX) return undefined
    const head = writeHeader(shout, sequence)
    if (head.size > SHORT_BYTES_MAX) return undefined
    const bytes = head.size + contentBytes
    encoded = { shout, octets: ZmtpConnection.encode(content, head, bytes), bytes }
  }
  setSequence(encoded.octets, FRAME_HEADER_BYTES, sequence)
  return encoded
}

/** Decodes a message, reusing the group name of the last shout if the header matches. */
export function decodeWithGroup(message: ZmtpMessage): ZreMessage {
  const { octets, start, end, rest: content } = message
  if (isSameGroup(message)) return { type: 'shout', sequence: sequenceOf(message), group, content }
  const decoded = decodeMessage(message)
  if (decoded.type === 'shout') {
    headerBytes = end - start
    for (let index = 0; index < headerBytes; index++)
      header[index] = octets[start + index] as number
    group = decoded.group
  }
  return decoded
}

/** Whether a header frame is equal to that of the last shout, except for its sequence. */
function isSameGroup({ octets, start, end, rest }: ZmtpMessage): boolean {
  if (headerBytes === 0 || end - start !== headerBytes || rest.length === 0) return false
  header[SEQUENCE_AT] = octets[start + SEQUENCE_AT] as number
  header[SEQUENCE_AT + 1] = octets[start + SEQUENCE_AT + 1] as number
  for (let index = end - start - 1; index >= 0; index--) {
    if (octets[start + index] !== header[index]) return false
  }
  return true
}
