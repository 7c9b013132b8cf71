// Passes the lines of a JSON logger such as pino on to lyre.log().

import { parseForeignJson } from '../../protocol/base/foreign-json.ts'
import { JSON_BYTES_MAX } from '../../protocol/base/json-size.ts'
import type { LogFields, LogLevel } from '../../protocol/logging/log.ts'
import { warnOfUnknownOptions } from '../base/unknown-options.ts'
import type { WarningNode } from '../base/warnings.ts'
import { isNameKey, levelKeysOf, levelOf } from './foreign-levels.ts'

/** A destination for pino and other loggers that write lines of JSON. */
export interface LogStream {
  /** pino recognizes a stream by this. */
  readonly writable: true
  /**
   * Takes lines, or parts of lines.
   * @returns true: there is no need to wait for `drain`.
   */
  write(chunk: string | Uint8Array): boolean
  /** Logs the last line if it had no line feed. */
  end(): void
}

/** The longest part of a line that is kept until its end arrives, in characters. The rest is cut off. */
const LINE_CHARS_MAX = 262_144

/** pino begins each line with its level. A field with the same key may follow, which would replace the level in JSON.parse(). */
const LEADING_LEVEL = /^\{"level":(\d{1,9}|"\w{1,32}"),(?=")/

/**
 * Sends the lines of a JSON logger to `lyre.log()`: `pino(logStream(lyre))`. The level, under a key such as `level` or `severity`,
 * and `msg` or `message` become the level and the text; all other keys except `time` become fields. A line with an unknown level
 * keeps it as a field. A line that is not a JSON object becomes a text. It never throws.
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
  return {
    writable: true,
    write(chunk) {
      const text = typeof chunk === 'string' ? chunk : decoder.decode(chunk, { stream: true })
      // Only the new text is searched, so that a line in many small parts takes linear time.
      const lines = text.split('\n')
      if (begun.length < LINE_CHARS_MAX || lines.length > 1) lines[0] = begun + lines[0]
      else lines[0] = begun
      begun = (lines.pop() as string).slice(0, LINE_CHARS_MAX)
      for (const line of lines) tell(line)
      return true
    },
    end() {
      tell(begun)
      begun = ''
    },
  }
}

/** The level is undefined if the line has an unknown one. */
function recordOf(
  line: string,
  messageKey: string | undefined,
): { readonly level: LogLevel | undefined; readonly text: string; readonly fields: LogFields } {
  const [head = '', word = ''] = LEADING_LEVEL.exec(line) ?? []
  const leading = levelOf(word.replaceAll('"', ''))
  const parsed = parse(leading === undefined ? line : `{${line.slice(head.length)}`)
  if (parsed === undefined) return { level: leading ?? 'info', text: line, fields: {} }
  const { msg, message: other } = parsed
  const textKey = messageKey ?? (msg === undefined && typeof other === 'string' ? 'message' : 'msg')
  const { time, [textKey]: message, ...fields } = parsed
  const text = typeof message === 'string' ? message : (JSON.stringify(message) ?? '')
  const keys = levelKeysOf(fields)
  const key = keys.find((key) => levelOf(fields[key]) !== undefined)
  if (key === undefined || (leading !== undefined && !isNameKey(key))) {
    return { level: leading ?? (keys.length === 0 ? 'info' : undefined), text, fields }
  }
  const { [key]: level, ...rest } = fields
  return { level: levelOf(level), text, fields: rest }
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
