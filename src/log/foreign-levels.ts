// The levels of other loggers, such as pino, winston, syslog, Python and Java, as levels of Lyre.

import type { LogLevel } from '../../protocol/logging/log.ts'

const NAME_KEY = /^level_?name$/i
const KEY = /^(?:(?:log[._]?)?level|lvl|severity(?:_?text)?|@l)$/i

const WORDS: readonly (readonly [LogLevel, string])[] = [
  ['error', 'emergency emerg panic dpanic fatal ftl alert critical crit severe error err eror'],
  ['warning', 'warning warn wrn'],
  ['info', 'notice informational information info inf log'],
  ['debug', 'http verbose config debug dbug dbg fine finer finest trace trc silly'],
]
const NAMES: ReadonlyMap<string, LogLevel> = new Map(
  WORDS.flatMap(([level, words]) => words.split(' ').map((word) => [word, level] as const)),
)

/** The numbers of syslog, from 0 on. */
const SYSLOG = ['emerg', 'alert', 'crit', 'err', 'warning', 'notice', 'info', 'debug']

/** The lowest number of each level in pino. Custom levels count as the next one below. */
const NUMBERS: readonly (readonly [from: number, level: LogLevel])[] = [
  [50, 'error'],
  [40, 'warning'],
  [30, 'info'],
  [10, 'debug'],
]

/** Whether a key is for the name of a level. Loggers that have such a key give their numbers other meanings than pino. */
export function isNameKey(key: string): boolean {
  return NAME_KEY.test(key)
}

/** The keys of a line that may have its level, the most likely first. */
export function levelKeysOf(line: object): string[] {
  const keys = Object.keys(line)
  return [...keys.filter(isNameKey), ...keys.filter((key) => KEY.test(key))]
}

/** Reads a name or a number. @returns undefined if it is no known level. */
export function levelOf(level: unknown): LogLevel | undefined {
  if (typeof level !== 'string' && typeof level !== 'number') return undefined
  const word = String(level).trim().toLowerCase()
  if (!/^\d+(\.\d+)?$/.test(word)) return NAMES.get(word)
  const number = Number(word)
  return NAMES.get(SYSLOG[number] ?? '') ?? NUMBERS.find(([from]) => number >= from)?.[1]
}
