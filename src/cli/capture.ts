// A capture of ZRE messages as lines of JSON.
// The format is documented in docs/guide/observability.md.

import { createReadStream } from 'node:fs'
import { UsageError, type WireEvent, type ZreMessage } from '../index.ts'
import { formatLine, type JsonFrame, type JsonLine, jsonFrame } from '../pipe/json.ts'
import { type BadLine, isBlank, readLines } from './lines.ts'

/** The fields of every line except the first. */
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
      /** Bytes of each frame behind the header. */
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
/** The largest HELLO, escaped. */
const LINE_BYTES_MAX = 4_194_304

/** The first line of a file. */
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
 * Reads a file line by line. An incomplete last line is skipped, because its writer was killed. It also reads the output of
 * `--json`, which has no first line of its own.
 * @throws UsageError if the file is not a capture, or has an unknown version.
 */
export async function* readCapture(file: string): AsyncGenerator<Captured> {
  const input = createReadStream(file)
  let number = 0
  let isBegun = false
  let broken: string | undefined
  try {
    for await (const batch of readLines(input, LINE_BYTES_MAX, file)) {
      for (const line of batch) {
        number++
        if (isBlank(line)) continue
        if (broken !== undefined) throw new UsageError(broken)
        const parsed = typeof line === 'string' ? parse(line) : undefined
        if (isCaptured(parsed)) yield parsed
        else if (!isBegun) checkHead(file, parsed)
        else broken = `line ${number} of ${file} does not belong to a capture${reasonOf(line)}`
        isBegun = true
      }
    }
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && 'syscall' in error)) throw error
    throw new UsageError(`${file} cannot be read: ${error.message}`)
  }
  if (!isBegun) throw new UsageError(`${file} is not a capture of lyre trace: it is empty`)
}

function reasonOf(line: string | BadLine): string {
  return typeof line === 'string' ? '' : `: ${line.message}`
}

function checkHead(file: string, head: unknown): void {
  const { lyre, version } = (head ?? {}) as JsonLine
  if (lyre !== 'trace') {
    const remedy = 'each message has to be one line of JSON; with jq, use -c'
    throw new UsageError(`${file} is not a capture of lyre trace: ${remedy}`)
  }
  if (version === VERSION) return
  const found = version === undefined ? 'no version' : `version ${JSON.stringify(version)}`
  throw new UsageError(`${file} has ${found}, but this command only reads version ${VERSION}`)
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line)
  } catch {
    return undefined
  }
}

/** Checks the fields that are drawn, and ignores others. */
function isCaptured(value: unknown): value is Captured {
  if (typeof value !== 'object' || value === null) return false
  const line = value as Record<string, unknown>
  const { type, time, node, peer, connection, sequence, change, reason } = line
  if (typeof time !== 'number' || Number.isNaN(new Date(time).getTime())) return false
  if (typeof node !== 'string') return false
  if (typeof connection !== 'number' || !(peer === null || typeof peer === 'string')) return false
  if (type === 'link') {
    return typeof change === 'string' && (reason === null || typeof reason === 'string')
  }
  if (typeof sequence !== 'number') return false
  return type === 'confirmed' || (type === 'message' && isMessage(line))
}

function isMessage(line: Readonly<Record<string, unknown>>): boolean {
  const { direction, command, bytes, frames, group = '', name = '', content = [] } = line
  return (
    (direction === 'in' || direction === 'out') &&
    [command, group, name].every((text) => typeof text === 'string') &&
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
