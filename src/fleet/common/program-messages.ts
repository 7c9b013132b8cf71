// The messages between an updater and `lyre output` or `lyre restart`. Spec: programs.md.

import { fieldsOf, isCount } from '../../../protocol/base/json-fields.ts'
import { BRIDGED_HEADER } from '../../../protocol/zre/zre.ts'
import type { Peer } from '../../index.ts'
import { isTab } from '../../visitors/visitor-headers.ts'

export const CHANNEL = 'lyre/programs'
export const LINE_COUNT_MAX = 1_000_000

const REQUEST_BYTES_MAX = 4_096
const REPLY_BYTES_MAX = 1_048_576

/** Which lines of a program to read. */
export interface Range {
  /** How many of the existing lines. */
  readonly count: number
  readonly follow: boolean
  /** The position at which an earlier read has ended. It overrides `count`. */
  readonly after?: string | undefined
}

export interface Line {
  /** Milliseconds since 1970, on the clock of its machine. */
  readonly time: number
  readonly source: 'program' | 'systemd'
  readonly text: string
}

export interface Batch {
  readonly lines: readonly Line[]
  readonly position: string
}

export type Request = { readonly id: number } & (
  | { readonly type: 'list' }
  | { readonly type: 'more' }
  | { readonly type: 'restart'; readonly program: string }
  | ({ readonly type: 'read'; readonly program: string } & Range)
)

/** The fields of all kinds of replies. Those that a reply lacks are empty. */
export interface Reply extends Batch {
  readonly id: number
  readonly error: string | undefined
  readonly app: string
  readonly programs: readonly string[]
}

/** With one shared key there are no devices, but the server of such a node sets its header. */
export function isTabOrBridge(peer: Peer): boolean {
  return (
    peer.device?.via !== undefined || isTab(peer) || Object.hasOwn(peer.headers, BRIDGED_HEADER)
  )
}

/** @returns undefined if it is malformed or unknown. */
export function decodeRequest(content: readonly Uint8Array[]): Request | undefined {
  const { id, type, program, count, follow, after } = fieldsOf(content, REQUEST_BYTES_MAX)
  if (!isCount(id)) return undefined
  if (type === 'list' || type === 'more') return { id, type }

  if (!isString(program)) return undefined
  if (type === 'restart') return { id, type, program }

  if (type !== 'read' || !isCount(count) || count > LINE_COUNT_MAX) return undefined
  if (after !== undefined && !isString(after)) return undefined
  return { id, type, program, count, follow: follow === true, after }
}

/** @returns undefined if it is malformed, or a request. */
export function decodeReply(content: readonly Uint8Array[]): Reply | undefined {
  const { id, type, error, app, programs, lines, position } = fieldsOf(content, REPLY_BYTES_MAX)
  if (!isCount(id) || type !== undefined) return undefined
  return {
    id,
    error: isString(error) ? error : undefined,
    app: isString(app) ? app : '',
    programs: Array.isArray(programs) ? programs.filter(isString) : [],
    lines: Array.isArray(lines) ? lines.filter(isLine) : [],
    position: isString(position) ? position : '',
  }
}

function isString(value: unknown): value is string {
  return typeof value === 'string'
}

function isLine(value: unknown): value is Line {
  const { time, source, text } = Object(value)
  return isCount(time) && isString(text) && (source === 'program' || source === 'systemd')
}
