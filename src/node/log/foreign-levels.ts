// The levels of other loggers, such as pino, winston, syslog, Python and Java, as levels of Lyre.

import { LOG_LEVELS, type LogLevel } from '../../../protocol/log/log.ts'

const NAME_KEY = /^level_?name$/i
const KEY = /^(?:(?:log[._]?)?level|lvl|@l)$/i
/**
 * Matches `severity` and its variants, which may be a level or an ordinary field of the program.
 */
const SEVERITY_KEY = /^severity(?:_?text)?$/i

/**
 * Matches a level of winston in its text formats, such as `warn: ` or `[WARN]`, also after a
 * timestamp or a label. Other names of levels, such as `http` and `log`, are also labels, or begin
 * ordinary lines.
 */
const TEXT_LEVEL =
  /^(?:(?:\d\S*|\[[^\]]*\]:?|[AP]M|[-|]) +){0,5}?\[?(emerg|alert|crit|error|warn|warning|notice|info|verbose|debug|silly) *(?:\]|:(?!\/))/i
/** The same for the format prettyPrint(). */
const INSPECTED_LEVEL = /^\{.* level: '(\w+)'/
const HEAD_LENGTH = 200
/** Also matches a colour that prettyPrint() has spelled out. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: colours begin with this character.
const COLOUR = /(?:\x1b|\\x1B)\[[\d;]*m/g

const WORDS: readonly (readonly [LogLevel, string])[] = [
  ['error', 'emergency emerg panic dpanic fatal ftl alert critical crit severe error err eror'],
  ['warning', 'warning warn wrn'],
  ['info', 'notice informational information info inf log'],
  ['debug', 'http verbose config debug dbug dbg fine finer finest trace trc silly'],
]
/** Built at its first use, because most programs pass no lines of other loggers. */
let levelsByName: ReadonlyMap<string, LogLevel> | undefined

/** The numbers of syslog, from 0 on. */
const SYSLOG = ['emerg', 'alert', 'crit', 'err', 'warning', 'notice', 'info', 'debug']

/** The lowest number of each level in pino. Custom levels count as the next one below. */
const NUMBERS: readonly (readonly [from: number, level: LogLevel])[] = [
  [50, 'error'],
  [40, 'warning'],
  [30, 'info'],
  [10, 'debug'],
]

/**
 * Whether a key holds the name of a level. Loggers that write such a key number their levels
 * differently from pino.
 */
export function isNameKey(key: string): boolean {
  return NAME_KEY.test(key)
}

/** Whether a key may hold the level of its line. */
export function isLevelKey(key: string): boolean {
  return NAME_KEY.test(key) || KEY.test(key) || SEVERITY_KEY.test(key)
}

/** Whether a key is a variant of `severity`, which is only a fallback for the other level keys. */
export function isSeverityKey(key: string): boolean {
  return SEVERITY_KEY.test(key)
}

/** The key with the level of a line. Undefined if no key has a known level. */
export function levelKeyOf(line: Readonly<Record<string, unknown>>): string | undefined {
  const keys = Object.keys(line).filter((key) => isLevelKey(key) && levelOf(line[key]))
  const [named, plain, severity] = [NAME_KEY, KEY, SEVERITY_KEY].map((kind) =>
    keys.find((key) => kind.test(key)),
  )
  if (named !== undefined || plain === undefined || severity === undefined) {
    return named ?? plain ?? severity
  }
  // A numeric `level` beside `"severity":"ERROR"` may be program data, such as a fill level, so use
  // the more severe of the two.
  const isName = (key: string) => Number.isNaN(Number(line[key]))
  const rankOf = (key: string) => LOG_LEVELS[levelOf(line[key]) as LogLevel]
  return !isName(plain) && isName(severity) && rankOf(severity) < rankOf(plain) ? severity : plain
}

/**
 * Reads a name or a number.
 * @returns undefined if it is no known level.
 */
export function levelOf(level: unknown): LogLevel | undefined {
  if (typeof level !== 'string' && typeof level !== 'number') return undefined
  const word = withoutColours(String(level)).trim().toLowerCase()
  if (!/^\d+(\.\d+)?$/.test(word)) return levelOfName(word)
  const number = Number(word)
  return levelOfName(SYSLOG[number] ?? '') ?? NUMBERS.find(([from]) => number >= from)?.[1]
}

/** winston's colorize() colours the level, or the whole line. */
export function withoutColours(text: string): string {
  return text.includes('[') ? text.replace(COLOUR, '') : text
}

/** The level at the beginning of a line that is not JSON. */
export function levelOfText(line: string): LogLevel | undefined {
  const head = withoutColours(line.slice(0, HEAD_LENGTH))
  return levelOf((TEXT_LEVEL.exec(head) ?? INSPECTED_LEVEL.exec(head))?.[1])
}

/**
 * The level for a record that has none: `info`, or the node's `logLevel` if that would filter out
 * `info`.
 */
export function recordedLevelOf(lyre: object): LogLevel {
  const { logLevel } = lyre as { readonly logLevel?: unknown }
  return logLevel === 'error' || logLevel === 'warning' ? logLevel : 'info'
}

function levelOfName(name: string): LogLevel | undefined {
  levelsByName ??= new Map(
    WORDS.flatMap(([level, words]) => words.split(' ').map((word) => [word, level] as const)),
  )
  return levelsByName.get(name)
}
