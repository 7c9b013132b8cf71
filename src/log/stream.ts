// Passes the lines of a JSON logger such as pino on to lyre.log().

import { parseForeignJson } from '../../protocol/base/foreign-json.ts'
import { JSON_BYTES_MAX } from '../../protocol/base/json-size.ts'
import type { LogFields, LogLevel } from '../../protocol/logging/log.ts'
import { warnOfUnknownOptions } from '../base/unknown-options.ts'
import type { WarningNode } from '../base/warnings.ts'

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

/** The lowest number of each level in pino. Custom levels count as the next one below. */
const NUMBERS: readonly (readonly [from: number, level: LogLevel])[] = [
  [50, 'error'],
  [40, 'warning'],
  [30, 'info'],
]

/** Levels by name, as winston writes them, and pino with `formatters.level`. */
const NAMES: ReadonlyMap<string, LogLevel> = new Map([
  ['fatal', 'error'],
  ['error', 'error'],
  ['warning', 'warning'],
  ['warn', 'warning'],
  ['info', 'info'],
])

/**
 * Sends the lines of a JSON logger to `lyre.log()`: `pino(logStream(lyre))`. `level` and `msg` become the level and the text;
 * all other keys except `time` become fields. A line that is not a JSON object becomes a text of level `info`. It never throws.
 * @param options `messageKey`: the key of the text. Default: `msg`.
 */
export function logStream(
  lyre: { log(level: LogLevel, text: string, fields?: LogFields): void },
  options: { readonly messageKey?: string } = {},
): LogStream {
  warnOfUnknownOptions(isNode(lyre) ? lyre : undefined, 'logStream()', options, {
    messageKey: true,
  })
  const { messageKey = 'msg' } = options
  const decoder = new TextDecoder()
  let begun = ''
  const tell = (line: string) => {
    if (line.trim() === '') return
    const { level, time, [messageKey]: message, ...fields } = parse(line, messageKey)
    const text = typeof message === 'string' ? message : (JSON.stringify(message) ?? '')
    const has = Object.keys(fields).length > 0
    lyre.log(levelOf(level), text, has ? fields : undefined)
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

function parse(line: string, messageKey: string): Record<string, unknown> {
  try {
    const value: unknown = parseForeignJson(line, JSON_BYTES_MAX)
    const isObject = typeof value === 'object' && value !== null && !Array.isArray(value)
    if (isObject) return value as Record<string, unknown>
  } catch {}
  return { level: 'info', [messageKey]: line }
}

function levelOf(level: unknown): LogLevel {
  if (level === undefined) return 'info'
  if (typeof level === 'string') return NAMES.get(level.toLowerCase()) ?? 'debug'
  return NUMBERS.find(([from]) => Number(level) >= from)?.[1] ?? 'debug'
}

/** A program may pass any object with log(). */
function isNode(lyre: object): lyre is WarningNode {
  return typeof (lyre as Partial<WarningNode> | undefined)?.clock?.defer === 'function'
}
