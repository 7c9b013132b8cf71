// Passes the lines of a JSON logger such as pino on to lyre.log().

import type { EventEmitter } from 'eventemitter3'
import { JSON_BYTES_MAX } from '../../../protocol/base/json-size.ts'
import { parseForeignJson } from '../../../protocol/base/untrusted-json.ts'
import { ELLIPSIS } from '../../../protocol/log/field-conversion.ts'
import { LOG_LEVELS, type LogFields, type LogLevel } from '../../../protocol/log/log.ts'
import { credentialsOf } from '../../base/credentials.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import { removeHttpMachinery } from './foreign-errors.ts'
import {
  isLevelKey,
  isNameKey,
  isSeverityKey,
  levelKeyOf,
  levelOf,
  levelOfText,
  recordedLevelOf,
  withoutColours,
} from './foreign-levels.ts'
import { PartialJsonParser } from './partial-json-parser.ts'
import { continuationHider } from './record-secrets.ts'
import { StreamBackpressure } from './stream-backpressure.ts'

/**
 * A `Writable` of Node.js for pino and other loggers that write lines of JSON, and for `pipe()`.
 * Its type does not need `@types/node`.
 */
export interface LogStream extends EventEmitter {
  /** pino recognizes a stream by this. */
  readonly writable: true
  /**
   * Takes lines, or parts of lines.
   * @returns false if the caller has to wait for `drain`. Without a pipe or a listener for `drain`,
   *   it is always true.
   */
  write(chunk: string | Uint8Array): boolean
  /**
   * Logs the last line if it had no line feed, and emits `finish` when all streams that are piped
   * into this one have ended.
   */
  end(chunk?: string | Uint8Array | (() => void)): this
  prependListener(event: string | symbol, listener: EventEmitter.ListenerFn): this
  prependOnceListener(event: string | symbol, listener: EventEmitter.ListenerFn): this
  rawListeners(event: string | symbol): EventEmitter.ListenerFn[]
  setMaxListeners(count: number): this
  getMaxListeners(): number
}

/**
 * Takes the text of several sources. Each has its own writer, which joins the parts of its lines.
 */
interface LogSink {
  writer(): { write(chunk: string | Uint8Array): void; end(): void }
  /** Turns on backpressure: from now on, lines are queued until the collectors catch up. */
  pace(): void
  readonly isWaiting: boolean
  afterWait(callback: () => void): void
}

/** The longest part of a line that is kept whole until its end arrives, in characters. */
const LINE_CHARS_MAX = 262_144

/**
 * Finds Python's NaN and Infinity, which are invalid JSON. It also matches quotes and escapes, so
 * that strings can be skipped.
 */
const TOKEN = /\\.|"|NaN|-?Infinity/g

/** A line, or what is kept of a long one. */
interface Line {
  readonly text: string
  /** The members of the whole line, if `text` is only its beginning. */
  readonly members?: PartialJsonParser
}

/**
 * A record parsed from another logger's line. `level` is undefined if the line has no known level.
 */
interface ForeignRecord {
  readonly level: LogLevel | undefined
  readonly text: string
  readonly fields: LogFields
}

/**
 * pino begins each line with its level. A field with the same key may follow, which would replace
 * the level in JSON.parse().
 */
const LEADING_LEVEL = /^\{"level":(\d{1,9}|"\w{1,32}"),(?=")/

/** pino writes its timestamp after the level. Here, too, a field with the same key may follow. */
const LEADING_TIME = /^"time":(?:\d{10,19}|"\d{4}-\d\d-\d\dT[^"]{1,32}"),(?=")/
/** Seconds or smaller units since 1970, or a date with a time. */
const TIMESTAMP = /^(?:\d{10,19}(?:\.\d+)?$|\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d)/
/** If a line has one of these keys, `time` is a field of the program. */
const TIMESTAMP_KEYS: readonly string[] = ['timestamp', '@timestamp', '@t', 'ts', 'asctime']

/**
 * Turns the text that logStream() gets into records. src/host/system/line-stream.ts is the stream
 * in front of it.
 */
export function logSink(
  lyre: { log(level: LogLevel, text: string, fields?: LogFields): void },
  options: { readonly messageKey?: string; readonly level?: LogLevel },
): LogSink {
  if (typeof lyre?.log !== 'function') throw new UsageError('logStream() takes a node')
  refuseUnknownOptions('logStream()', options, {
    messageKey: true,
    level: true,
  })
  const { messageKey, level: fallback } = options ?? {}
  if (fallback !== undefined && !Object.hasOwn(LOG_LEVELS, fallback)) {
    const levels = Object.keys(LOG_LEVELS).join(', ')
    throw new UsageError(`level has to be one of ${levels}, not ${String(fallback)}`)
  }

  const credentials = credentialsOf(lyre)
  let isPaced = false
  let backpressure: StreamBackpressure | undefined
  const log = (line: Line) => {
    const { level, text, fields } = recordOf(line, messageKey, fallback)
    removeHttpMachinery(fields)
    const has = Object.keys(fields).length > 0
    lyre.log(level ?? fallback ?? recordedLevelOf(lyre), text, has ? fields : undefined)
  }

  const writer: LogSink['writer'] = () => {
    const decoder = new TextDecoder()
    const hideContinuation = continuationHider(credentials)
    let begun: Line = { text: '' }
    const endLine = (last: string) => {
      const line = begun.members
        ? extended(begun, last, messageKey)
        : { text: hideContinuation(begun.text + last) }
      begun = { text: '' }
      if (line.text.trim() === '') return
      // Look for the StreamBackpressure again, because the node's log level may be turned on after
      // the pipe has begun.
      if (isPaced) backpressure ??= StreamBackpressure.of(lyre)
      if (backpressure === undefined) log(line)
      else backpressure.add({ chars: line.text.length, log: () => log(line) })
    }

    return {
      write(chunk) {
        const text = typeof chunk === 'string' ? chunk : decoder.decode(chunk, { stream: true })
        // Only the new text is searched, so that a line in many small parts takes linear time.
        const parts = text.split('\n')
        const rest = parts.pop() as string
        for (const part of parts) endLine(part)
        begun = extended(begun, rest, messageKey)
      },
      end: () => endLine(''),
    }
  }

  return {
    writer,
    pace() {
      isPaced = true
    },
    get isWaiting() {
      return backpressure?.isWaiting === true
    },
    afterWait: (callback) => backpressure?.afterWait(callback),
  }
}

function extended(line: Line, part: string, messageKey: string | undefined): Line {
  if (line.members !== undefined) {
    line.members.add(part)
    return line
  }
  const text = line.text + part
  if (text.length <= LINE_CHARS_MAX) return { text }
  const members = membersOf(text, messageKey)
  return { text: text.slice(0, LINE_CHARS_MAX - ELLIPSIS.length) + ELLIPSIS, members }
}

function membersOf(text: string, messageKey: string | undefined): PartialJsonParser {
  const keys = [messageKey, 'msg', 'message', 'log']
  return new PartialJsonParser((key) => keys.includes(key) || isLevelKey(key)).add(text)
}

/**
 * A line that is not a JSON object is logged as plain text. Its level comes from those members that
 * can still be parsed, or from its beginning. That is a guess, so it never lowers `fallback`.
 */
function recordOf(line: Line, messageKey: string | undefined, fallback?: LogLevel): ForeignRecord {
  const { text } = line
  const whole = line.members === undefined ? recordOfJson(text, messageKey) : undefined
  if (whole !== undefined) return whole
  const { json, parts } = line.members ?? membersOf(withoutColours(text), messageKey)
  const isLong = line.members !== undefined || text.length > LINE_CHARS_MAX
  const shortened = isLong && json !== undefined ? recordOfJson(json, messageKey) : undefined
  if (shortened !== undefined) return shortened
  const readable = parts
    .filter((part) => parse(part) !== undefined)
    .map((part) => part.slice(1, -1))
  const guess = levelOfText(text)
  const isLower = guess && fallback && LOG_LEVELS[guess] > LOG_LEVELS[fallback]
  const level = recordOfJson(`{${readable}}`, messageKey)?.level ?? (isLower ? fallback : guess)
  return { level, text, fields: {} }
}

/** @returns undefined if the line is no JSON object. */
function recordOfJson(line: string, messageKey: string | undefined): ForeignRecord | undefined {
  const [head = '', word = ''] = LEADING_LEVEL.exec(line) ?? []
  const leading = levelOf(word.replaceAll('"', ''))
  const [stamp = ''] = (leading && LEADING_TIME.exec(line.slice(head.length))) ?? []
  const parsed = parse(leading === undefined ? line : `{${line.slice(head.length + stamp.length)}`)
  if (parsed === undefined) return undefined
  const { msg, message: other } = parsed
  const textKey = messageKey ?? (msg === undefined && typeof other === 'string' ? 'message' : 'msg')
  const { [textKey]: message, ...fields } = stamp === '' ? withoutTimestamp(parsed) : parsed
  const text = typeof message === 'string' ? message : (JSON.stringify(message) ?? '')
  const key = levelKeyOf(fields)
  const isOpen = leading === undefined && (key === undefined || isSeverityKey(key))
  const nested = isOpen ? nestedLevelOf(fields) : undefined
  if (nested !== undefined) return { ...nested, text }
  if (key === undefined || (leading !== undefined && !isNameKey(key))) {
    return { level: leading, text, fields }
  }
  const { [key]: level, ...rest } = fields
  return { level: levelOf(level), text, fields: rest }
}

function withoutTimestamp(line: Record<string, unknown>): Record<string, unknown> {
  const { time, ...others } = line
  const isTime = typeof time !== 'object' && TIMESTAMP.test(String(time))
  return isTime && !TIMESTAMP_KEYS.some((key) => key in line) ? others : line
}

/** The Elastic Common Schema has the level in an object: `{"log":{"level":"error"}}`. */
function nestedLevelOf({
  log,
  ...fields
}: Record<string, unknown>): { readonly level: LogLevel; readonly fields: LogFields } | undefined {
  if (typeof log !== 'object' || log === null) return undefined
  const { level: word, ...rest } = log as Record<string, unknown>
  const level = levelOf(word)
  return (
    level && { level, fields: Object.keys(rest).length > 0 ? { ...fields, log: rest } : fields }
  )
}

function parse(line: string): Record<string, unknown> | undefined {
  if (!line.trimStart().startsWith('{')) return undefined
  try {
    return parseForeignJson(withQuotedNumbers(line), JSON_BYTES_MAX) as Record<string, unknown>
  } catch {
    return undefined
  }
}

function withQuotedNumbers(json: string): string {
  if (!/NaN|Infinity/.test(json)) return json
  let isInString = false
  return json.replace(TOKEN, (token) => {
    if (token === '"') isInString = !isInString
    return isInString || token === '"' ? token : `"${token}"`
  })
}
