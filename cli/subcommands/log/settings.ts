// The flags that the subcommands of `lyre log` share, and the records that they choose.

import { type Command, InvalidArgumentError } from 'commander'
import { LOG_EVENTS } from '../../../protocol/log/log.ts'
import { isShownAs } from '../../../src/base/peer-words.ts'
import { LOG_LEVELS, type LogLevel, type LogLine, UsageError } from '../../../src/index.ts'
import { uncoloured } from '../../../src/json-lines/strip-ansi.ts'
import { parseDuration, parseText, parseTime } from '../../shared/flags.ts'
import { withPeerFilter } from '../../shared/peer-flags.ts'
import { repeated, SharedFlag } from '../../shared/subcommand.ts'
import type { ShownLine } from './unknown-gaps.ts'

/** The flags that select which lines to show. */
export interface LogFilter {
  readonly peer?: readonly string[]
  readonly group?: readonly string[]
  readonly level?: LogLevel
  /** Names of events. */
  readonly event?: readonly string[]
  readonly text?: string
  /** Milliseconds since 1970. */
  readonly since?: number
  readonly until?: number
}

const LEVELS = Object.keys(LOG_LEVELS)

/**
 * A flag that the subcommands of `lyre log` share. Its variable is LYRE_LOG_ and the name of the
 * flag.
 */
export function logOption<Value>(
  command: Command,
  flags: string,
  what: string,
  parse?: (text: string, previous: Value | undefined) => Value,
): Command {
  const option = new SharedFlag(flags, what, ['log'])
  if (parse !== undefined) option.argParser(parse)
  return command.addOption(option)
}

/**
 * Adds --peer and --level.
 * @param usual the level that the subcommand shows by default.
 */
export function withNodes(command: Command, usual = 'all'): Command {
  withPeerFilter(command, 'records of', { alias: '--node <peer>', prefix: ['log'] })
  // LYRE_LOG_LEVEL is the variable of --log-level, which sets what a node logs itself.
  const level = new SharedFlag(
    '--level <level>',
    `records of this level and above (default ${usual})`,
    ['log', 'collect'],
  )
  return command.addOption(level.choices(LEVELS))
}

/** Adds --since and --until. */
export function withTimes(command: Command): Command {
  const since = 'only records after a time: 2026-11-27T16:00, or an age such as 10m or 2d'
  logOption(command, '--since <time>', since, parseTime)
  const until = 'only records before a time; a date alone is the start of that day'
  return logOption(command, '--until <time>', until, parseTime)
}

/** Adds --event and --group. */
export function withTopics(command: Command): Command {
  const event = 'only this event, such as exit or text; several times'
  logOption(command, '--event <event>', event, repeated(parseEvent))
  return logOption(
    command,
    '--group <group>',
    'only this group; several times',
    repeated(parseText),
  )
}

/**
 * Returns a predicate that selects the lines to show. Gaps pass the event, group and text filters,
 * because the missing records might have matched.
 * @throws UsageError if no record can match.
 */
export function filterOf(filter: LogFilter): (line: ShownLine) => boolean {
  const { peer: nodes, group: groups, level, event: events, text, since, until } = filter
  if (since !== undefined && until !== undefined && since > until) {
    throw new UsageError('--since is after --until, so no record matches')
  }
  if (since !== undefined && since === until && since === new Date(since).setHours(0, 0, 0, 0)) {
    throw new UsageError('--since and --until are the same midnight: give --until the next day')
  }
  const wanted = text?.toLowerCase()
  const levelMax = level === undefined ? Number.POSITIVE_INFINITY : LOG_LEVELS[level]
  return (line) => {
    const { node, time } = line
    if (since !== undefined && time < since) return false
    if (until !== undefined && time > until) return false
    if (nodes?.some((called) => isNodeCalled(node, called)) === false) return false
    if (line.event === 'restart') return true
    if (line.event === 'gap') return line.count === null || levelOf(line.level) <= levelMax
    const { record } = line
    if (levelOf(record.level) > levelMax) return false
    if (events?.includes(record.event) === false) return false
    if (groups !== undefined && !groups.includes(record.group ?? '')) return false
    return wanted === undefined || contains([record.text, record.fields ?? ''], wanted)
  }
}

/** Whether any key or value at any depth contains `wanted`, which has to be in lower case. */
function contains(value: unknown, wanted: string): boolean {
  if (typeof value !== 'object' || value === null)
    return uncoloured(String(value)).toLowerCase().includes(wanted)
  const parts: unknown[] = Array.isArray(value) ? value : Object.entries(value)
  return parts.some((part) => contains(part, wanted))
}

/** The numeric value of a level. A level without a name is stored as its number. */
function levelOf(level: string): number {
  return Object.hasOwn(LOG_LEVELS, level) ? LOG_LEVELS[level as LogLevel] : Number(level)
}

/**
 * Whether `called` identifies the node. A node without a uuid also matches its hash, because that
 * is what the output shows.
 */
export function isNodeCalled(node: LogLine['node'], called: string): boolean {
  const hash = node.uuid === undefined ? node.hash?.toString(16).padStart(4, '0') : undefined
  return hash === called || node.stableId === called || isShownAs(node, called)
}

/** The largest age of a file, in milliseconds. */
export function parseAge(text: string): number {
  const ms = parseDuration(text)
  if (ms >= 1_000) return ms
  throw new InvalidArgumentError('The shortest time is 1s.')
}

function parseEvent(text: string): string {
  if (Object.hasOwn(LOG_EVENTS, text) || /^\d{1,3}$/.test(text)) return text
  throw new InvalidArgumentError(`Events are ${Object.keys(LOG_EVENTS).join(', ')}, or a number.`)
}
