// Reads data that a person has typed for `lyre call` or `lyre set`: JSON, or else a plain string.

import { UsageError } from '../index.ts'
import { parseJson } from './json-reader.ts'

/** The parsed argument. */
export interface TypedData {
  readonly value: unknown
  /**
   * Set if the value is a string that was probably meant as another type. A sentence without its
   * subject: "is not JSON, ...".
   */
  readonly warning?: string
}

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i
/** A line of a log, such as `[INFO] started`. */
const TAGGED = /^\[[^[\]{"]*\][\s:]*[\p{L}\p{N}[]/u
/** Texts that are almost JSON, and how to mend each. */
const MISTAKES: readonly (readonly [pattern: RegExp, remedy: string, aboutShells?: string])[] = [
  [/^(\/\/|#|\/\*)[\s\S]*(\n|\*\/)\s*[{["\d][\s\S]*$/, 'JSON has no comments'],
  [/^(-?[\d.]+|true|false|null)\s+(\/\/|\/\*)/, 'JSON has no comments'],
  [
    /^['‘]?[{[]/,
    'check its commas, and put keys and strings in double quotes',
    ', which a shell may have removed',
  ],
  [/^("|[“„].*[”“]$)/s, 'a string in JSON stands between two plain double quotes'],
  [/^['‘].*['’]$/s, 'its single quotes are part of it', '; in cmd.exe, use double quotes'],
  [/^(\$?(true|false|null)|None|undefined)$/i, 'write true, false or null in lower case'],
  [
    /^([+-]?(\.\d+|\d+\.|\d+,\d+|NaN|Infinity)|(\+|−)\d+(\.\d+)?|-?0\d+\.\d+)$/,
    'write a number as in -0.5 or 12',
  ],
]

/**
 * Reads a word or a line.
 * @param isFromShell false leaves out the advice about quoting in shells.
 * @throws UsageError if it is JSON that exceeds a limit, or has a number inside that would lose
 *   digits.
 */
export function parseData(word: string, bytesMax: number, isFromShell = true): TypedData {
  // This also removes the byte order mark of a file.
  const plain = word.trim()
  try {
    return { value: parseJson(Buffer.from(plain), bytesMax) }
  } catch (error) {
    if (error instanceof UsageError && NUMBER.test(plain)) {
      return { value: plain, warning: 'is sent as a string, because a number would lose digits' }
    }
    if (!(error instanceof SyntaxError)) throw error
  }
  const [, remedy, aboutShells = ''] = MISTAKES.find(([pattern]) => pattern.test(plain)) ?? []
  if (remedy === undefined || TAGGED.test(plain)) return { value: word }
  const advice = isFromShell ? remedy + aboutShells : remedy
  return { value: word, warning: `is not JSON, and is sent as a string: ${advice}` }
}
