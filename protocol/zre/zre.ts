// The ten commands of ZRE version 2, which nodes send to the inboxes of their peers. A message has
// a header frame; WHISPER and SHOUT also have content frames. harmony.ts decides what the messages
// mean.
// Spec: zre.md, after 36/ZRE "Protocol Grammar" and what C Zyre sends.

import { bytesToUuid, Reader, type Uuid, utf8, uuidToBytes, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'

/**
 * The limit for a name, a group, the key of a header and an endpoint, in bytes of UTF-8: their
 * length takes one byte.
 */
export const TEXT_BYTES_MAX = 255
/** The largest HELLO that is accepted, because a stranger may send it (zre.md 2.6). */
export const HELLO_BYTES_MAX = 65_536
/** The most groups in a HELLO (zre.md 2.6). */
export const HELLO_GROUPS_MAX = 1_024
/** The most headers in a HELLO (zre.md 2.6). */
export const HELLO_HEADERS_MAX = 64
/** The header with the id that a node keeps when it restarts (harmony.md 9.1). */
export const ID_HEADER = 'X-LYRE-ID'
/**
 * The header of a short-lived command such as `lyre peers`, which is not part of an installation.
 */
export const VISITOR_HEADER = 'lyre-visitor'

/**
 * Whether a peer is a command such as `lyre web`, `lyre watch` or `lyre send`, which joins the
 * network only to look around or to do one thing.
 */
export function isVisitor({ headers }: { readonly headers: Headers }): boolean {
  return headers[VISITOR_HEADER] === 'yes'
}

/** The header of a node that stands for a person, such as a chat, and so may vanish at any time. */
export const PERSON_HEADER = 'lyre-person'

export function isPerson({ headers }: { readonly headers: Headers }): boolean {
  return headers[PERSON_HEADER] === 'yes'
}

/** The header of a visitor that joins groups which its user has not named, only to display them. */
export const OBSERVER_HEADER = 'lyre-observer'
/**
 * The header that marks a node of a bridge, such as a proxy for something on the broker. A bridge
 * never exports such a node.
 */
export const BRIDGED_HEADER = 'lyre-bridged'

/** Whether a peer is a visitor that does not count as a member of its groups. */
export function isObserver({ headers }: { readonly headers: Headers }): boolean {
  return headers[OBSERVER_HEADER] === 'yes'
}

/**
 * The header that marks the node of a browser tab. Its value is the uuid of the node that serves
 * the page.
 */
export const BROWSER_HEADER = 'lyre-browser'
/** The header with the public key of a node that only speaks CURVE, in Z85. C Zyre has the same. */
export const PUBLIC_KEY_HEADER = 'X-PUBLICKEY'
/** The header that counts how often a node started (harmony.md 9.1). */
export const INCARNATION_HEADER = 'X-LYRE-INCARNATION'
/** The limit for the value of a header, in bytes of UTF-8 (zre.md 2.6). */
export const HEADER_VALUE_BYTES_MAX = 4_096

/** Keys and values that a node publishes about itself. The object has no prototype. */
export type Headers = Readonly<Record<string, string>>

/** The data of a node in its HELLO. `status` is 0 to 255 and counts its joins and leaves. */
export interface Hello {
  readonly endpoint: string
  readonly groups: readonly string[]
  readonly status: number
  readonly name: string
  readonly headers: Headers
}

/** The content of a message: any number of frames, each of any size. */
export type Frames = readonly Uint8Array[]

/** A message of the ZRE protocol, without its sequence. */
export type ZreCommand =
  | ({ readonly type: 'hello' } & Hello)
  | { readonly type: 'whisper'; readonly content: Frames }
  | { readonly type: 'shout'; readonly group: string; readonly content: Frames }
  | { readonly type: 'join' | 'leave'; readonly group: string; readonly status: number }
  | { readonly type: 'ping' | 'ping-ok' | 'goodbye' }
  | { readonly type: 'elect'; readonly group: string; readonly challenger: string }
  | { readonly type: 'leader'; readonly group: string; readonly leader: string }

/**
 * A message of the ZRE protocol with its sequence, 0 to 65,535. `unknown`: a later version may
 * define this id (zre.md 2.8).
 */
export type ZreMessage = (ZreCommand | { readonly type: 'unknown'; readonly id: number }) & {
  readonly sequence: number
}

const SIGNATURE = 0xaaa1
const VERSION = 2
const IDS = {
  hello: 1,
  whisper: 2,
  shout: 3,
  join: 4,
  leave: 5,
  ping: 6,
  'ping-ok': 7,
  elect: 8,
  leader: 9,
  goodbye: 10,
} as const
/** Where the sequence is in each header frame. */
export const SEQUENCE_AT = 4
/** The size of a WHISPER's header, which has no fields of its own. */
const WHISPER_BYTES = 6
const NO_CONTENT: Frames = []
/**
 * Shared by all nodes without headers, because each object without a prototype takes more than a
 * hundred bytes.
 */
export const NO_HEADERS: Headers = /* @__PURE__ */ Object.freeze(Object.create(null))
/**
 * Shared by all messages, so that a small message allocates nothing else. The PURE annotations let
 * a bundler leave these writers out of browser bundles that do not use them.
 */
const writer = /* @__PURE__ */ new Writer()
/** The header of a WHISPER, in which only the sequence changes. Most messages are whispers. */
const whisperWriter = /* @__PURE__ */ whisperHeader()
const GROUP_LIMIT = { bytesMax: TEXT_BYTES_MAX, rule: 'zre.md 2.6' }
const VALUE_LIMIT = { bytesMax: HEADER_VALUE_BYTES_MAX, rule: 'zre.md 2.6' }

/**
 * The ZMTP identity that the dialling side (DEALER) sends: the byte 1, and then the uuid. Lyre also
 * sends it as the accepting side (ROUTER) (zre.md 2.1).
 */
export function encodeIdentity(uuid: Uuid): Uint8Array {
  return new Writer().u8(1).bytes(uuidToBytes(uuid)).finish()
}

/** The uuid in an identity, or undefined if the identity is not one of a ZRE node. */
export function decodeIdentity(identity: Uint8Array): Uuid | undefined {
  return identity.length === 17 && identity[0] === 1 ? bytesToUuid(identity.subarray(1)) : undefined
}

/** Whether this is the header frame of a WHISPER or SHOUT. */
export function isContent(header: Uint8Array): boolean {
  return header[2] === IDS.whisper || header[2] === IDS.shout
}

/**
 * Encodes one message. Content frames are not copied. The caller has checked the limits of the
 * fields.
 */
export function encodeZre(command: ZreCommand, sequence: number): Frames {
  return [writeHeader(command, sequence).finish(), ...contentOf(command)]
}

/**
 * Encodes the header frame of a message, in memory that the next call overwrites. Most headers have
 * 6 bytes, and allocating memory for them took as long as everything else that is done for a small
 * message.
 */
export function writeHeader(command: ZreCommand, sequence: number): Writer {
  if (command.type === 'whisper') {
    setSequence(whisperWriter.octets, 0, sequence)
    return whisperWriter
  }

  writer.clear().u16(SIGNATURE).u8(IDS[command.type]).u8(VERSION).u16(sequence)
  switch (command.type) {
    case 'ping':
    case 'ping-ok':
    case 'goodbye':
      break
    case 'shout':
      writer.text1(command.group)
      break
    case 'hello':
      encodeHello(command)
      break
    case 'join':
    case 'leave':
      writer.text1(command.group).u8(command.status)
      break
    case 'elect':
      writer.text1(command.group).text1(command.challenger)
      break
    case 'leader':
      writer.text1(command.group).text1(command.leader)
      break
  }

  return writer
}

/** Changes the header frame that begins at `start`. A sequence above 65,535 wraps. */
export function setSequence(octets: Uint8Array, start: number, sequence: number): void {
  octets[start + SEQUENCE_AT] = sequence >>> 8
  octets[start + SEQUENCE_AT + 1] = sequence
}

/** A header frame within the bytes that arrived, from `start` to before `end`. */
interface HeaderFrame {
  readonly octets: Uint8Array
  readonly start: number
  readonly end: number
}

/** Whether a header equals the one before it, except that its sequence is one higher. */
export function isNextHeader(last: HeaderFrame, next: HeaderFrame): boolean {
  const size = next.end - next.start
  if (size !== last.end - last.start || sequenceOf(next) !== sequenceOf(last) + 1) return false
  for (let index = 0; index < size; index++) {
    if (index === SEQUENCE_AT) index++
    else if (next.octets[next.start + index] !== last.octets[last.start + index]) return false
  }
  return true
}

export function sequenceOf({ octets, start }: HeaderFrame): number {
  const at = start + SEQUENCE_AT
  return (octets[at] as number) * 0x100 + (octets[at + 1] as number)
}

/** The frames that follow the header. */
export function contentOf(command: ZreCommand): Frames {
  return command.type === 'whisper' || command.type === 'shout' ? command.content : NO_CONTENT
}

/**
 * Reads one whole message. Content frames are not copied.
 * @throws WireError unless it is a message of version 2 with exactly its fields and frames
 *   (zre.md 2.2, 2.3, 2.4, 2.6).
 */
export function decodeZre(frames: Frames): ZreMessage {
  const octets = frames[0]
  if (octets === undefined) throw new WireError('zre.md 2.2', 'a message without frames')
  return decodeMessage({ octets, start: 0, end: octets.length, rest: frames.slice(1) })
}

/**
 * Reads a message whose header is still within the bytes that arrived, from `start` to before
 * `end`.
 */
export function decodeMessage(message: HeaderFrame & { readonly rest: Frames }): ZreMessage {
  const { octets, start, end, rest: content } = message
  if (end - start === WHISPER_BYTES && isWhisper(octets, start))
    return { type: 'whisper', sequence: sequenceOf(message), content: ownOf(content) }

  const reader = new Reader(octets, 'zre.md 2.3', message)
  if (reader.u16() !== SIGNATURE) throw new WireError('zre.md 2.2', 'not a ZRE message')
  const id = reader.u8()
  const version = reader.u8()
  if (version !== VERSION) throw new WireError('zre.md 2.2', `ZRE version ${version}`)
  const sequence = reader.u16()

  if (id === IDS.shout) {
    const group = reader.text1()
    reader.end()
    return { type: 'shout', sequence, group, content: ownOf(content) }
  }

  if (id < IDS.hello || id > IDS.goodbye) return { type: 'unknown', id, sequence }
  if (id !== IDS.whisper && content.length > 0) {
    throw new WireError('zre.md 2.4', `${content.length} frames behind a command that has none`)
  }
  const decoded = decodeFields(id, { reader, sequence })
  reader.end()
  return decoded
}

/**
 * Returns a frame list that the receiver may modify. An empty list is replaced, because the
 * original may be shared.
 */
function ownOf(content: Frames): Frames {
  return content.length === 0 ? [] : content
}

/** Checks the first four bytes. Most messages are WHISPERs. */
export function isWhisper(octets: Uint8Array, start: number): boolean {
  return (
    octets[start] === SIGNATURE >>> 8 &&
    octets[start + 1] === (SIGNATURE & 0xff) &&
    octets[start + 2] === IDS.whisper &&
    octets[start + 3] === VERSION
  )
}

/**
 * Whether `text` can be sent in a field of at most `bytesMax` bytes. Half a surrogate pair has no
 * UTF-8 encoding.
 */
export function fits(text: string, bytesMax: number): boolean {
  // A character is at most three bytes for each of its UTF-16 units, so short texts need no
  // encoding.
  return (
    (text.length * 3 <= bytesMax || utf8(text).length <= bytesMax) && !/\p{Surrogate}/u.test(text)
  )
}

function decodeFields(
  id: number,
  { reader, sequence }: { reader: Reader; sequence: number },
): ZreMessage {
  switch (id) {
    case IDS.hello:
      return { type: 'hello', sequence, ...decodeHello(reader) }
    case IDS.join:
    case IDS.leave: {
      const type = id === IDS.join ? 'join' : 'leave'
      return { type, sequence, group: reader.text1(), status: reader.u8() }
    }
    case IDS.elect:
      return { type: 'elect', sequence, group: reader.text1(), challenger: reader.text1() }
    case IDS.leader:
      return { type: 'leader', sequence, group: reader.text1(), leader: reader.text1() }
    case IDS.whisper:
      // A valid WHISPER was decoded earlier. This one has surplus bytes in its header, so the
      // caller rejects it.
      return { type: 'whisper', sequence, content: NO_CONTENT }
    case IDS.ping:
      return { type: 'ping', sequence }
    case IDS['ping-ok']:
      return { type: 'ping-ok', sequence }
    default:
      return { type: 'goodbye', sequence }
  }
}

function encodeHello(hello: Hello): void {
  writer.text1(hello.endpoint).u32(hello.groups.length)
  for (const group of hello.groups) writer.text4(group)
  const keys = Object.keys(hello.headers)
  writer.u8(hello.status).text1(hello.name).u32(keys.length)
  for (const key of keys) writer.text1(key).text4(hello.headers[key] as string)
}

function decodeHello(reader: Reader): Hello {
  limit(reader.left, { max: HELLO_BYTES_MAX, what: 'octets' })
  const endpoint = reader.text1()
  const groups: string[] = []
  const groupCount = limit(reader.u32(), { max: HELLO_GROUPS_MAX, what: 'groups' })
  for (let index = 0; index < groupCount; index++) {
    groups.push(reader.text4(GROUP_LIMIT))
  }
  const status = reader.u8()
  const name = reader.text1()
  const headerCount = limit(reader.u32(), { max: HELLO_HEADERS_MAX, what: 'headers' })
  if (headerCount === 0) return { endpoint, groups, status, name, headers: NO_HEADERS }
  const headers: Record<string, string> = Object.create(null)
  for (let index = 0; index < headerCount; index++) {
    const key = reader.text1()
    const value = reader.text4(VALUE_LIMIT)
    headers[key] ??= value // The first of two equal keys wins, as in C Zyre (zre.md 2.9).
  }
  return { endpoint, groups, status, name, headers: Object.freeze(headers) }
}

function limit(count: number, { max, what }: { max: number; what: string }): number {
  if (count > max) throw new WireError('zre.md 2.6', `a HELLO with ${count} ${what}, limit ${max}`)
  return count
}

function whisperHeader(): Writer {
  return new Writer().u16(SIGNATURE).u8(IDS.whisper).u8(VERSION).u16(0)
}
