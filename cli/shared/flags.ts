// The flags that subcommands share, the options of a node that they set, and the name by which this
// command is called.

import { type Command, InvalidArgumentError } from 'commander'
import { parseDate } from '../../src/base/times.ts'
import type { LyreOptions } from '../../src/index.ts'
import {
  formatDuration,
  parseDuration,
  TEXT_OPTIONS,
  type TextOption,
  type TextSettings,
  withOption,
} from '../../src/node/options/flag-options.ts'
import { parseTimeoutMs } from '../../src/project/setting-parsers.ts'
import { withDev } from './dev-flag.ts'
import { type KeySettings, withKey } from './key-flags.ts'
import type { HttpAddress, MetricsSettings } from './metrics-server.ts'
import { createFlag, NodeFlag, repeated, SharedFlag } from './subcommand.ts'

export { formatDuration, parseDuration, parseTimeoutMs }

/** The settings of a node, from command-line flags and environment variables. */
export interface NodeSettings extends TextSettings, KeySettings, MetricsSettings {
  readonly group?: readonly string[]
  readonly header?: readonly Header[]
  readonly json?: true
  /** Set if `lyre dev` runs the project, and the command lacks --dev. */
  readonly isBesideDev?: true
}

type Header = readonly [key: string, value: string]

const ROWS = Object.entries(TEXT_OPTIONS) as [keyof TextSettings, TextOption][]

/** Converts flags into the options of a node. */
export function nodeOptions(settings: NodeSettings): LyreOptions {
  const { header } = settings
  let options: LyreOptions = header === undefined ? {} : { headers: Object.fromEntries(header) }
  // A key in the settings replaces this.
  if (settings.open) options = { ...options, networkKey: false }
  for (const [key, row] of ROWS) {
    if (settings[key] !== undefined) options = withOption(options, row, settings[key])
  }
  return options
}

/** Maps the name of a node option to its flag. */
const FLAGS: ReadonlyMap<string, string> = new Map([
  ...ROWS.map(([, { option, flag }]) => [option, flag.replace(/ .*/, '')] as const),
  ['headers', '--header'],
  ['want', '--want'],
])

/**
 * Changes the name of an option at the beginning of an error message into that of its flag: `seeds`
 * into `--connect`.
 */
export function nameFlag(message: string): string {
  return message.replace(/^\w+(?= has to be )/, (option) => FLAGS.get(option) ?? option)
}

/** Adds --name. */
export function withName(command: Command, what?: string): Command {
  return command.addOption(new NodeFlag(TEXT_OPTIONS.name, what))
}

/** The help text of --name for subcommands that use defaultName(). */
export const USER_NAME = 'public name (default user@host)'

/** The heading of the network's flags in --help. */
const NETWORK = 'Network:'

/**
 * How long subcommands look for peers with --scan, unless --wait is given. One scan of a /24 subnet
 * takes 13 s.
 */
export const SCAN_WAIT_MS = 15_000

/**
 * Adds --wait, the time to look for peers.
 * @param options `prefix`: as for createFlag().
 */
export function withWait(
  command: Command,
  what: string,
  { ms, prefix }: { readonly ms: number; readonly prefix?: readonly string[] },
): Command {
  const text = `${what} (default ${formatDuration(ms)}; ${formatDuration(SCAN_WAIT_MS)} with --scan)`
  command.addOption(createFlag('--wait <duration>', text, prefix).argParser(parseTimeoutMs))
  return command.hook('preAction', () => {
    const { scan, wait } = command.opts<{ scan?: boolean; wait?: number }>()
    command.setOptionValue('wait', wait ?? (scan ? SCAN_WAIT_MS : ms))
  })
}

/** The flag of withWait(). */
export interface WaitSettings {
  /** Milliseconds. */
  readonly wait: number
}

/**
 * Adds --wait to a subcommand that prints a list as soon as all nodes have answered.
 * @param prefix as for createFlag().
 */
export function withMinimumWait(command: Command, prefix?: readonly string[]): Command {
  const text = 'look for at least this long (default: until all nodes have answered)'
  return command.addOption(createFlag('--wait <duration>', text, prefix).argParser(parseTimeoutMs))
}

/** The flag of withMinimumWait(). */
export interface MinimumWaitSettings {
  /** Milliseconds. */
  readonly wait?: number
}

/** Adds the flags that choose the network. --help lists them below all others. */
export function withNetwork(command: Command): Command {
  withDev(command.optionsGroup(NETWORK))
  for (const [key, row] of ROWS) {
    if (key === 'key') withKey(command)
    else if (key !== 'name') command.addOption(new NodeFlag(row))
  }
  return command.optionsGroup('Options:')
}

/** Adds --group, as a list of groups to join. */
export function withGroups(command: Command, what = 'group to join'): Command {
  return shared(command, '--group <group>', `${what}; can be given several times`, listed)
}

/** Adds --header. */
export function withHeaders(command: Command): Command {
  return shared(
    command,
    '--header <key=value>',
    'header that peers see; can be given several times',
    repeated(parseHeader),
  )
}

/**
 * Adds --metrics and --in-the-clear.
 * @param inTheClear the help text of --in-the-clear.
 */
export function withMetrics(
  command: Command,
  inTheClear = 'serve metrics of a sealed network to other machines',
): Command {
  shared(command, '--in-the-clear', inTheClear)
  return shared(
    command,
    '--metrics <place>',
    'serve metrics for Prometheus at [HOST:]PORT; needs the package @prometheus-io/client or prom-client',
    parseHttpAddress,
  )
}

/** Adds --json. */
export function withJson(command: Command, what = 'write lines of JSON, for programs'): Command {
  return shared(command, '--json', what)
}

/** Adds a flag that several subcommands share, along with its environment variable. */
function shared<Value>(
  command: Command,
  flag: string,
  what: string,
  parse?: (text: string, previous: Value | undefined) => Value,
): Command {
  const option = new SharedFlag(flag, what)
  if (parse !== undefined) option.argParser(parse)
  return command.addOption(option)
}

/** The parser of a flag that takes any text, and can be given several times. */
export const listed = repeated(String)

/** Parses the name of a group or a node. */
export function parseText(text: string): string {
  const { length } = new TextEncoder().encode(text)
  if (length >= 1 && length <= 255) return text
  throw new InvalidArgumentError('It has to be a string of 1 to 255 bytes of UTF-8.')
}

/** Parses the path of a file or a folder. */
export function parsePath(text: string): string {
  if (text !== '') return text
  throw new InvalidArgumentError('It has to be the name of a file or a folder.')
}

/** A parser of integers in a range. */
export function integer(min: number, max = Number.MAX_SAFE_INTEGER): (text: string) => number {
  return (text) => {
    const number = /^\d+$/.test(text) ? Number(text) : -1
    if (number >= min && number <= max) return number
    throw new InvalidArgumentError(`It has to be an integer from ${min} to ${max}.`)
  }
}

/** The address of an HTTP server. The host is loopback unless the text names one. */
export function parseHttpAddress(text: string): HttpAddress {
  const { host = '127.0.0.1', port } = parseHostAndPort(text)
  return { host, port }
}

/** Parses `[HOST:]PORT`. */
export function parseHostAndPort(text: string): { host: string | undefined; port: number } {
  const [, bracketed, host = bracketed, digits = ''] =
    /^(?:(?:\[([0-9a-f:.%]+)\]|([^:[\]]+)):)?(\d{1,5})$/i.exec(text) ?? []
  const port = Number(digits)
  if (digits !== '' && port <= 65_535) return { host, port }
  throw new InvalidArgumentError('It has to be PORT or HOST:PORT, such as 9464 or 0.0.0.0:9464.')
}

function parseHeader(header: string): Header {
  const at = header.indexOf('=')
  if (at > 0) return [header.slice(0, at), header.slice(at + 1)]
  throw new InvalidArgumentError('A header is KEY=VALUE, such as kind=thermometer.')
}

/** The value of --since or --until, in milliseconds since 1970. */
export function parseTime(text: string): number {
  if (/^[\d.]+(ms|s|m|h|d)$/.test(text)) return Date.now() - parseDuration(text)
  const time = parseDate(text)
  if (time !== undefined) return time
  throw new InvalidArgumentError(
    'A time is a date, such as 2026-11-27T16:00, or how long ago, such as 10m or 2d.',
  )
}
