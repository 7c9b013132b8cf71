// Passes the lines of a JSON logger such as pino on to lyre.log().

import { EventEmitter } from 'eventemitter3'
import { parseForeignJson } from '../../protocol/base/foreign-json.ts'
import { JSON_BYTES_MAX } from '../../protocol/base/json-size.ts'
import type { LogFields, LogLevel } from '../../protocol/logging/log.ts'
import { warnOfUnknownOptions } from '../base/unknown-options.ts'
import type { WarningNode } from '../base/warnings.ts'
import { isNameKey, levelKeysOf, levelOf } from './foreign-levels.ts'

/** A destination for pino and other loggers that write lines of JSON, and for `pipe()` of a stream. */
export interface LogStream extends EventEmitter {
  /** pino recognizes a stream by this. */
  readonly writable: true
  /**
   * Takes lines, or parts of lines.
   * @returns true: there is no need to wait for `drain`.
   */
  write(chunk: string | Uint8Array): boolean
  /** Logs the last line if it had no line feed, and emits `finish`. */
  end(chunk?: string | Uint8Array | (() => void)): this
  /** Streams of Node.js expect this and the following methods. The order and the number of listeners do not matter here. */
  prependListener(event: string | symbol, listener: EventEmitter.ListenerFn): this
  prependOnceListener(event: string | symbol, listener: EventEmitter.ListenerFn): this
  rawListeners(event: string | symbol): EventEmitter.ListenerFn[]
  setMaxListeners(count: number): this
  getMaxListeners(): number
}

/** The longest part of a line that is kept until its end arrives, in characters. The rest is cut off. */
const LINE_CHARS_MAX = 262_144

/** pino begins each line with its level. A field with the same key may follow, which would replace the level in JSON.parse(). */
const LEADING_LEVEL = /^\{"level":(\d{1,9}|"\w{1,32}"),(?=")/

/** pino writes its timestamp behind the level. Here, too, a field with the same key may follow. */
const LEADING_TIME = /^"time":(?:\d{10,19}|"\d{4}-\d\d-\d\dT[^"]{1,32}"),(?=")/
/** Seconds or smaller units since 1970, or a date with a time. */
const TIMESTAMP = /^(?:\d{10,19}(?:\.\d+)?$|\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d)/
/** If a line has one of these keys, `time` is a field of the program. */
const TIMESTAMP_KEYS: readonly string[] = ['timestamp', '@timestamp', '@t', 'ts', 'asctime']

/**
 * Sends the lines of a JSON logger to `lyre.log()`: `pino(logStream(lyre))`. The level, under a key such as `level` or `severity`,
 * and `msg` or `message` become the level and the text; all other keys except the logger's timestamp in `time` become fields. A line with
 * an unknown level keeps it as a field. A line that is not a JSON object becomes a text. It never throws.
 * @param options `messageKey`: the key of the text. Default: `msg`, or else `message`.
 */
export function logStream(
  lyre: { log(level: LogLevel, text: string, fields?: LogFields): void },
  options: { readonly messageKey?: string } = {},
): LogStream {
  warnOfUnknownOptions(isNode(lyre) ? lyre : undefined, 'logStream()', options, {
    messageKey: true,
  })
  const { messageKey } = options
  const decoder = new TextDecoder()
  let begun = ''
  const tell = (line: string) => {
    if (line.trim() === '') return
    const { level, text, fields } = recordOf(line, messageKey)
    const has = Object.keys(fields).length > 0
    lyre.log(level ?? recordedLevelOf(lyre), text, has ? fields : undefined)
  }
  const emitter = new EventEmitter()
  const stream: LogStream = Object.assign(emitter as LogStream, {
    writable: true,
    write(chunk: string | Uint8Array) {
      const text = typeof chunk === 'string' ? chunk : decoder.decode(chunk, { stream: true })
      // Only the new text is searched, so that a line in many small parts takes linear time.
      const lines = text.split('\n')
      if (begun.length < LINE_CHARS_MAX || lines.length > 1) lines[0] = begun + lines[0]
      else lines[0] = begun
      begun = (lines.pop() as string).slice(0, LINE_CHARS_MAX)
      for (const line of lines) tell(line)
      return true
    },
    end(chunk?: unknown) {
      if (typeof chunk === 'string' || chunk instanceof Uint8Array) stream.write(chunk)
      tell(begun)
      begun = ''
      emitter.emit('finish')
      if (typeof chunk === 'function') chunk()
      return stream
    },
    prependListener: emitter.on,
    prependOnceListener: emitter.once,
    rawListeners: emitter.listeners,
    setMaxListeners: () => stream,
    getMaxListeners: () => Number.POSITIVE_INFINITY,
  })
  return stream
}

/** The level is undefined if the line has an unknown one. */
function recordOf(
  line: string,
  messageKey: string | undefined,
): { readonly level: LogLevel | undefined; readonly text: string; readonly fields: LogFields } {
  const [head = '', word = ''] = LEADING_LEVEL.exec(line) ?? []
  const leading = levelOf(word.replaceAll('"', ''))
  const [stamp = ''] = (leading && LEADING_TIME.exec(line.slice(head.length))) ?? []
  const parsed = parse(leading === undefined ? line : `{${line.slice(head.length + stamp.length)}`)
  if (parsed === undefined) return { level: leading ?? 'info', text: line, fields: {} }
  const { msg, message: other } = parsed
  const textKey = messageKey ?? (msg === undefined && typeof other === 'string' ? 'message' : 'msg')
  const { [textKey]: message, ...fields } = stamp === '' ? withoutTimestamp(parsed) : parsed
  const text = typeof message === 'string' ? message : (JSON.stringify(message) ?? '')
  const keys = levelKeysOf(fields)
  const key = keys.find((key) => levelOf(fields[key]) !== undefined)
  const nested = (key ?? leading) === undefined ? nestedLevelOf(fields) : undefined
  if (nested !== undefined) return { ...nested, text }
  if (key === undefined || (leading !== undefined && !isNameKey(key))) {
    return { level: leading ?? (keys.length === 0 ? 'info' : undefined), text, fields }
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
  try {
    const value: unknown = parseForeignJson(line, JSON_BYTES_MAX)
    const isObject = typeof value === 'object' && value !== null && !Array.isArray(value)
    if (isObject) return value as Record<string, unknown>
  } catch {}
  return undefined
}

/** `info`, unless the node would leave that out. */
function recordedLevelOf(lyre: object): LogLevel {
  const { logLevel } = lyre as { readonly logLevel?: unknown }
  return logLevel === 'error' || logLevel === 'warning' ? logLevel : 'info'
}

/** A program may pass any object with log(). */
function isNode(lyre: object): lyre is WarningNode {
  return typeof (lyre as Partial<WarningNode> | undefined)?.clock?.defer === 'function'
}
