// Formats names, values and times for display.

import type { NodeCondition } from '../../src/node/tracing/simulation-timeline.ts'
import { type Format, isDecimal } from '../shared/values.ts'
import type { ViewNode } from '../shared/view-model.ts'

/** How to show a value, with what its text does not say. */
export interface ShownFormat extends Format {
  readonly isNumber?: boolean | undefined
  readonly isNull?: boolean | undefined
}

export const CONDITIONS: Readonly<Record<NodeCondition, string>> = {
  here: 'online',
  evasive: 'quiet',
  silent: 'not answering',
  asleep: 'asleep',
  crashed: 'crashed',
  unpowered: 'without power',
  gone: 'gone',
}

/** Significant digits to show. No sensor measures more: a position to the millimetre has 11. */
const DIGITS_MAX = 12

/** Stands for a value without a reading. */
export const NO_READING = '–'
/** That of the browser's language. */
export const DECIMAL_SIGN: string =
  new Intl.NumberFormat().formatToParts(0.5).find(({ type }) => type === 'decimal')?.value ?? '.'

const collator = new Intl.Collator('en', { numeric: true })
export const inOrder: (one: string, other: string) => number = collator.compare

/**
 * Truncates and sanitizes a peer's string: removes control and bidi characters, and long runs of
 * combining marks.
 */
export function plain(text: string, lengthMax = 4_000): string {
  const cut =
    text.length > lengthMax ? `${text.slice(0, lengthMax - 1).replace(/\p{Cs}$/u, '')}…` : text
  return cut
    .replace(/(?![\n\t])[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu, '')
    .replace(/(\p{M}{4})\p{M}+/gu, '$1')
}

/**
 * The name of a node or a group in one line. A long one loses its middle, because names often
 * differ only at their end.
 */
export function label(name: string, lengthMax = 60): string {
  const line = plain(name).replace(/\s+/g, ' ').trim() || '(no name)'
  if (line.length <= lengthMax) return line
  const end = line.slice(-Math.ceil(lengthMax / 3)).replace(/^\p{Cs}/u, '')
  return plain(line, lengthMax - end.length) + end
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** The time of day. */
export function clockTime(at: number): string {
  return new Date(at).toTimeString().slice(0, 8)
}

/** Removes the noise of floating point, as in 0.30000000000000004. Other texts stay as they are. */
export function rounded(text: string): string {
  const [, whole] = /^-?(\d+)\.\d{4,}(e.*)?$/.exec(text) ?? []
  if (whole === undefined || String(Number(text)) !== text) return text
  return String(Number(Number(text).toPrecision(Math.max(DIGITS_MAX, whole.length + 3))))
}

/** A frost of -0.04 must not read as -0.0. */
export function fixed(number: number, decimals: number): string {
  return number.toFixed(decimals).replace(/^-(?=[0.]+$)/, '')
}

/** A number with the decimal sign of the browser, and all its digits. */
export function localized(number: number | string): string {
  return String(number).replace('.', DECIMAL_SIGN)
}

/** The title of an option. A number without a title of its own is localized. */
export function titleOf(option: { readonly value: unknown; readonly title: string }): string {
  const { value, title } = option
  return typeof value === 'number' && title === String(value) ? localized(title) : title
}

/**
 * A value as its node wants it to be shown. Only numbers have a unit. A string without a hint keeps
 * its point, because it may be a version such as `1.10`.
 */
export function formatted(
  text: string,
  { unit = '', decimals, isNumber, isNull }: ShownFormat,
): [value: string, unit: string] {
  if (isNull && text === 'null') return [NO_READING, '']
  if (!isDecimal(text)) return [plain(text), '']
  const isFixed = decimals !== undefined && Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER
  const digits = isFixed ? fixed(Number(text), decimals) : rounded(text.trim())
  return [isNumber || unit || isFixed ? localized(digits) : digits, plain(unit)]
}

/** The time of day, with the date unless it is today, and with the year unless it is this one. */
export function dayTime(at: number): string {
  const date = new Date(at).toDateString()
  const today = new Date().toDateString()
  if (date === today) return clockTime(at)
  return `${date.slice(4, date.slice(11) === today.slice(11) ? 10 : undefined)}, ${clockTime(at)}`
}

/** The time since a run began: 13:07.412. */
export function runTime(at: number, withMs = true): string {
  const hours = Math.floor(at / 3_600_000)
  return (hours > 0 ? `${hours}:` : '') + new Date(at).toISOString().slice(14, withMs ? 23 : 19)
}

/**
 * The largest groups with their member counts, sorted by name. The server's own node is not
 * counted, because it may join all groups.
 */
export function groupsOf(nodes: readonly ViewNode[], countMax: number): [string, number][] {
  const counts = new Map<string, number>()
  for (const { groups, kind, condition } of nodes) {
    if (kind === 'host' || condition === 'gone') continue
    for (const group of groups) counts.set(group, (counts.get(group) ?? 0) + 1)
  }
  const largest = [...counts].sort((one, other) => other[1] - one[1]).slice(0, countMax)
  return largest.sort(([one], [other]) => inOrder(one, other))
}

/** The roles of a device: `no role`, `the role pump`, `the roles sensor, voter`. */
export function rolesOf(roles: readonly string[]): string {
  if (roles.length === 0) return 'no role'
  return `the ${roles.length === 1 ? 'role' : 'roles'} ${plain(roles.join(', '), 200)}`
}
