// Events and messages as lines of JSON, for `lyre pipe` and the flag --json of other subcommands.
// The format is documented in docs/reference/pipe.md.

import { isUtf8 } from 'node:buffer'
import {
  type LyreEvent,
  type OverrunEvent,
  type Peer,
  type PeerValue,
  UsageError,
} from '../index.ts'
import { bytesFromJson, bytesToJson, valueToJson } from './data.ts'
import { asBuffer } from './json-reader.ts'
import { encodeJson, type LongJson, longText, PIECE_BYTES, piecesOf } from './json-writer.ts'

/** A frame in JSON: a string if it is UTF-8, else its bytes. */
export type JsonFrame = string | { readonly base64: string }

/** One line. */
export type JsonLine = Readonly<Record<string, unknown>>

const NO_CONTENT = 'content is a string, an array of strings, or {"base64":"..."} in place of one'

/**
 * An event at `time`, in milliseconds since the epoch. Write it with encodeLine(), because it may
 * contain a LongJson.
 */
export function eventToJson(event: LyreEvent | OverrunEvent, time: number): JsonLine {
  const head = { event: event.type, time }

  switch (event.type) {
    case 'enter': {
      const { endpoint, headers } = event.peer
      return { ...head, ...identityOf(event.peer), endpoint, headers }
    }
    case 'exit':
      return { ...head, ...identityOf(event.peer), cause: event.cause, lost: event.lost }
    case 'join':
    case 'leave':
    case 'leader':
      return { ...head, ...identityOf(event.peer), group: event.group }

    case 'shout': {
      const { peer, group, content } = event
      return { ...head, ...identityOf(peer), group, content: contentToJson(content) }
    }
    case 'whisper':
      return { ...head, ...identityOf(event.peer), content: contentToJson(event.content) }
    case 'value': {
      const { peer, key, value, previous } = event
      const values = { value: valueToJson(value), previous: valueToJson(previous) }
      return { ...head, ...identityOf(peer), key, ...values, ...termsToJson(event) }
    }

    case 'evasive':
    case 'silent':
      return { ...head, ...identityOf(event.peer) }
    case 'warning': {
      const { type: _, ...warning } = event
      return { ...head, ...warning }
    }
    case 'overrun':
      return { ...head, count: event.count }
    case 'stop':
      return head
  }
}

/** One line of JSON, with its line feed. Control characters are escaped. */
export function encodeLine(line: JsonLine): string | LongJson {
  return encodeJson(line, '', '\n')
}

/** Like encodeLine(), for a line that is known to fit into the heap. */
export function formatLine(line: JsonLine): string {
  return [...piecesOf(encodeLine(line))].join('')
}

/**
 * Reads the content of a command: a string, an array of strings, or bytes in place of a string.
 * @throws UsageError if it is anything else.
 */
export function contentFromJson(content: unknown): (string | Uint8Array)[] {
  return Array.isArray(content) ? content.map(frameFromJson) : [frameFromJson(content)]
}

/**
 * Decodes the live value given in a command.
 * @throws UsageError if it is `{"base64":...}` with invalid base64.
 */
export function valueFromJson(value: unknown): unknown {
  return bytesFromJson(value, NO_CONTENT) ?? value
}

/** A live value of a peer as JSON. */
export function peerValueToJson(known: PeerValue): JsonLine {
  const { peer, key, value, ageMs, isOld } = known
  return {
    ...identityOf(peer),
    key,
    value: valueToJson(value),
    ageMs,
    isOld,
    ...termsToJson(known),
  }
}

/** The options `group` and `keepMs` of a value, if its owner has set them. */
function termsToJson({ group, keepMs }: Pick<PeerValue, 'group' | 'keepMs'>): JsonLine {
  return { ...(group !== undefined && { group }), ...(keepMs > 0 && { keepMs }) }
}

/** The fields that identify a node. */
export function identityOf({
  uuid,
  name,
  device,
}: Pick<Peer, 'uuid' | 'name' | 'device'>): JsonLine {
  return device === undefined ? { uuid, name } : { uuid, name, device }
}

/** The bytes of all frames. */
export function bytesOfContent(content: readonly Uint8Array[]): number {
  return content.reduce((sum, { length }) => sum + length, 0)
}

/** A frame as JSON. */
export function jsonFrame(frame: Uint8Array): JsonFrame {
  const bytes = asBuffer(frame)
  return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') }
}

function contentToJson(content: readonly Uint8Array[]): unknown[] {
  if (bytesOfContent(content) <= PIECE_BYTES) return content.map(jsonFrame)
  return content.map((frame) =>
    isUtf8(frame) ? longText(asBuffer(frame)) : bytesToJson(frame, true),
  )
}

function frameFromJson(json: unknown): string | Uint8Array {
  const frame = typeof json === 'string' ? json : bytesFromJson(json, NO_CONTENT)
  if (frame === undefined) throw new UsageError(NO_CONTENT)
  return frame
}
