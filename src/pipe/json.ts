// Events and messages as lines of JSON, for `lyre pipe` and the flag --json of other verbs.
// The format is documented in docs/guide/command-line.md.

import {
  type LyreEvent,
  type OverrunEvent,
  type Peer,
  type PeerValue,
  UsageError,
} from '../index.ts'

/** A frame in JSON: a text if it is UTF-8, else its bytes. */
export type JsonFrame = string | { readonly base64: string }

/** One line. */
export type JsonLine = Readonly<Record<string, unknown>>

// A byte order mark is part of the message.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** An event at `time`, in milliseconds since the epoch. */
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
      return { ...head, ...identityOf(peer), group, content: content.map(jsonFrame) }
    }
    case 'whisper':
      return { ...head, ...identityOf(event.peer), content: event.content.map(jsonFrame) }
    case 'value': {
      const { peer, key, value, previous } = event
      const values = { value: valueToJson(value), previous: valueToJson(previous) }
      return { ...head, ...identityOf(peer), key, ...values }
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
export function formatLine(line: JsonLine): string {
  const json = JSON.stringify(line)
  return `${json.replaceAll(/[\u007f-\u009f\u2028\u2029]/g, escaped)}\n`
}

/**
 * Reads the content of a command: a text, an array of texts, or bytes in place of a text.
 * @throws UsageError if it is anything else.
 */
export function contentFromJson(content: unknown): (string | Uint8Array)[] {
  return Array.isArray(content) ? content.map(frameFromJson) : [frameFromJson(content)]
}

/** A live value as JSON. Bytes are always in base64. */
export function valueToJson(value: unknown): unknown {
  return value instanceof Uint8Array ? { base64: toBase64(value) } : value
}

/** Reads an argument of the command line: JSON, or else a text. */
export function parseData(word: string): unknown {
  try {
    return JSON.parse(word)
  } catch {
    return word
  }
}

/** Reads a live value of a command. @throws UsageError if it is `{"base64":...}` without base64. */
export function valueFromJson(value: unknown): unknown {
  const isBytes =
    typeof value === 'object' && value !== null && Object.keys(value).join() === 'base64'
  return isBytes ? frameFromJson(value) : value
}

/** A live value of a peer as JSON. */
export function peerValueToJson({ peer, key, value, ageMs, isOld }: PeerValue): JsonLine {
  return { ...identityOf(peer), key, value: valueToJson(value), ageMs, isOld }
}

function identityOf({ uuid, name }: Peer): JsonLine {
  return { uuid, name }
}

/** A frame as JSON. */
export function jsonFrame(frame: Uint8Array): JsonFrame {
  try {
    return decoder.decode(frame)
  } catch {
    return { base64: toBase64(frame) }
  }
}

function toBase64({ buffer, byteOffset, byteLength }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString('base64')
}

function frameFromJson(frame: unknown): string | Uint8Array {
  if (typeof frame === 'string') return frame
  if (typeof frame === 'object' && frame !== null && 'base64' in frame) {
    const { base64, ...others } = frame
    const bytes = typeof base64 === 'string' ? Buffer.from(base64, 'base64') : undefined
    // Buffer ignores characters that are no base64, so the result is compared with the input.
    const same = bytes !== undefined && unpadded(bytes.toString('base64')) === unpadded(base64)
    if (same && Object.keys(others).length === 0) return bytes
  }
  throw new UsageError('content is a text, an array of texts, or {"base64":"..."} in place of one')
}

function unpadded(base64: unknown): string {
  return String(base64).replace(/=+$/, '')
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
