// A capture of ZRE messages as lines of JSON.
// The format is documented in docs/reference/observability.md.

import { createReadStream } from 'node:fs'
import { sanitize } from '../../../src/base/wording.ts'
import { UsageError, type WireEvent, type ZreMessage } from '../../../src/index.ts'
import {
  formatLine,
  type JsonFrame,
  type JsonLine,
  jsonFrame,
} from '../../../src/json-lines/event-lines.ts'
import { type Damage, readEntries } from '../../../src/json-lines/ndjson-reader.ts'
import { parseSavedObject } from '../../../src/json-lines/saved-json.ts'

/** The fields shared by all lines of a capture, except its header line. */
interface Moment {
  readonly time: number
  readonly node: string
  readonly peer: string | null
  readonly connection: number
}

/** A line of a capture. */
export type Captured =
  | (Moment & {
      readonly type: 'message'
      readonly direction: 'in' | 'out'
      readonly command: ZreMessage['type']
      readonly sequence: number
      /** Bytes of all frames. */
      readonly bytes: number
      /** The size of each content frame, in bytes. */
      readonly frames: readonly number[]
      /** The first bytes of these frames, up to the limit of --content. */
      readonly content?: readonly JsonFrame[]
      readonly group?: string
      readonly status?: number
      /** Only in a HELLO. */
      readonly name?: string
      readonly endpoint?: string
      readonly groups?: readonly string[]
      readonly headers?: Readonly<Record<string, string>>
    })
  | (Moment & { readonly type: 'link'; readonly change: string; readonly reason: string | null })
  | (Moment & { readonly type: 'confirmed'; readonly sequence: number })

/** The default of --content. */
export const CONTENT_BYTES = 256
const VERSION = 1
/** Enough for the largest HELLO or --content after JSON escaping. */
const LINE_BYTES_MAX = 8_388_608
const NAME_LENGTH_MAX = 255

/** The header line of a capture file. */
export function captureHead(contentBytes: number): string {
  return formatLine({ lyre: 'trace', version: VERSION, contentBytes })
}

/** @param contentBytes how many bytes of each message are kept. */
export function captured(event: WireEvent, contentBytes: number): Captured {
  const { time, node, peer, connection } = event
  const moment = { time, node, peer, connection }
  if (event.type === 'link') {
    return { ...moment, type: 'link', change: event.change, reason: event.reason }
  }
  if (event.type === 'confirmed') return { ...moment, type: 'confirmed', sequence: event.sequence }

  const { direction, bytes, message } = event
  const { type: command, sequence } = message
  const frames = 'content' in message ? message.content.map(({ length }) => length) : []
  const head = { ...moment, type: 'message', direction, command, sequence, bytes, frames } as const

  switch (message.type) {
    case 'hello': {
      const { name, endpoint, groups, status, headers } = message
      return { ...head, name, endpoint, groups, status, headers: { ...headers } }
    }
    case 'whisper':
      return { ...head, content: cut(message.content, contentBytes) }
    case 'shout':
      return { ...head, group: message.group, content: cut(message.content, contentBytes) }
    case 'join':
    case 'leave':
      return { ...head, group: message.group, status: message.status }
    case 'elect':
    case 'leader':
      return { ...head, group: message.group }
    default:
      return head
  }
}

/** A line of a file. */
export function captureLine(line: Captured): string {
  return formatLine({ ...line } satisfies JsonLine)
}

/**
 * Reads a capture file line by line. It also accepts the output of `--json`, which has no header
 * line.
 * @param damaged called for each line that is skipped.
 * @throws UsageError if the file is not a capture, or has an unknown version.
 */
export async function* readCapture(
  file: string,
  damaged: (damage: Damage) => void = () => {},
): AsyncGenerator<Captured> {
  let isCapture = false
  let isEmpty = true
  const parse = (text: string) => {
    const line = parseSavedObject(text, LINE_BYTES_MAX)
    return isCaptured(line) ? line : headOf(file, line)
  }

  const batches = readEntries(
    createReadStream(file),
    { lineBytesMax: LINE_BYTES_MAX, beginning: '{"time":', parse },
    {
      file,
      damaged: (damage) => {
        isEmpty = false
        damaged(damage)
      },
    },
  )

  try {
    for await (const batch of batches) {
      isCapture ||= batch.length > 0
      for (const line of batch) if (line !== 'head') yield line
    }
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && 'syscall' in error)) throw error
    throw new UsageError(`${file} cannot be read: ${error.message}`)
  }

  if (isCapture) return
  const why = isEmpty ? 'it is empty' : 'each message has to be one line of JSON; with jq, use -c'
  throw new UsageError(`${file} is not a capture of lyre trace: ${why}`)
}

/**
 * Recognizes the header line of a capture.
 * @throws UsageError if it has another version.
 */
function headOf(file: string, line: unknown): 'head' | undefined {
  const { lyre, version } = (line ?? {}) as JsonLine
  if (lyre !== 'trace') return undefined
  if (version === VERSION) return 'head'
  const found =
    version === undefined ? 'no version' : `version ${sanitize(JSON.stringify(version), 40)}`
  throw new UsageError(`${file} has ${found}, but this command only reads version ${VERSION}`)
}

/** Limits the length of names, groups and uuids, because many of them are kept in memory. */
function isName(value: unknown): value is string {
  return typeof value === 'string' && value.length <= NAME_LENGTH_MAX
}

/** Checks the fields that are drawn, and ignores others. */
function isCaptured(value: unknown): value is Captured {
  if (typeof value !== 'object' || value === null) return false
  const line = value as Record<string, unknown>
  const { type, time, node, peer, connection, sequence, change, reason } = line
  if (typeof time !== 'number' || Number.isNaN(new Date(time).getTime())) return false
  if (!isName(node)) return false
  if (typeof connection !== 'number' || !(peer === null || isName(peer))) return false
  if (type === 'link') {
    return isName(change) && (reason === null || typeof reason === 'string')
  }
  if (typeof sequence !== 'number') return false
  return type === 'confirmed' || (type === 'message' && isMessage(line))
}

function isMessage(line: Readonly<Record<string, unknown>>): boolean {
  const { direction, command, bytes, frames, group = '', name = '', content = [] } = line
  return (
    (direction === 'in' || direction === 'out') &&
    [command, group, name].every(isName) &&
    typeof bytes === 'number' &&
    Array.isArray(frames) &&
    Array.isArray(content)
  )
}

function cut(content: readonly Uint8Array[], bytesMax: number): JsonFrame[] {
  let left = bytesMax
  const kept: JsonFrame[] = []
  for (const frame of content) {
    if (left <= 0) break
    kept.push(jsonFrame(frame.subarray(0, left)))
    left -= frame.length
  }
  return kept
}
