// The flags that verbs share, the options of a node that they set, and the name by which this command is called.

import { basename, relative } from 'node:path'
import { type Command, InvalidArgumentError } from 'commander'
import type { LogLevel, LyreOptions } from '../../src/index.ts'
import type { HttpPlace, MetricsSettings } from './exporter.ts'
import { type KeySettings, withKey } from './key-flags.ts'
import { createFlag, SharedFlag } from './verb.ts'

/** Flags of the command line and their variables. */
export interface NodeSettings extends KeySettings, MetricsSettings {
  readonly name?: string
  readonly interface?: string | readonly string[]
  /** The beacons' UDP port. */
  readonly port?: number
  readonly mailboxPort?: { readonly from: number; readonly to: number }
  readonly advertise?: string
  /** Seed addresses. */
  readonly connect?: readonly string[]
  readonly state?: string
  readonly remember?: boolean
  readonly gossipBind?: string
  readonly gossipConnect?: readonly string[]
  /** Milliseconds. */
  readonly beaconInterval?: number
  readonly mdns?: boolean
  readonly scan?: boolean
  readonly ipv6?: boolean
  readonly awaitInterface?: boolean
  readonly logLevel?: LogLevel | 'off'
  readonly group?: readonly string[]
  readonly header?: Readonly<Record<string, string>>
  readonly json?: true
}

/** The names of the API's options for the flags. */
const OPTIONS = {
  name: 'name',
  interface: 'interface',
  port: 'beaconPort',
  mailboxPort: 'mailboxPort',
  advertise: 'advertise',
  connect: 'seeds',
  state: 'state',
  remember: 'remember',
  gossipBind: 'gossipBind',
  gossipConnect: 'gossipConnect',
  beaconInterval: 'beaconIntervalMs',
  mdns: 'mdns',
  scan: 'scan',
  ipv6: 'ipv6',
  awaitInterface: 'awaitInterface',
  header: 'headers',
  key: 'networkKey',
} as const satisfies Partial<Record<keyof NodeSettings, keyof LyreOptions>>

/** Converts flags into the options of a node. */
export function nodeOptions(settings: NodeSettings): LyreOptions {
  const { logLevel } = settings
  const options: LyreOptions = Object.fromEntries(
    Object.entries(OPTIONS)
      .map(([flag, option]) => [option, settings[flag as keyof typeof OPTIONS]])
      .filter(([, value]) => value !== undefined),
  )
  return logLevel === undefined ? options : { ...options, log: { level: logLevel } }
}

/** Changes the name of an option at the beginning of an error message into that of its flag: `seeds` into `--connect`. */
export function nameFlag(message: string): string {
  const [word = ''] = message.split(' ', 1)
  const [flag] =
    Object.entries({ ...OPTIONS, want: 'want' }).find(([, option]) => option === word) ?? []
  if (flag === undefined || !message.startsWith(`${word} has to be `)) return message
  const typed = flag.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
  return `--${typed}${message.slice(word.length)}`
}

/** Adds --name. */
export function withName(
  command: Command,
  what = 'public name (default the first digits of its uuid)',
): Command {
  return shared(command, '--name <name>', what)
}

/** What --name means for verbs that use defaultName(). */
export const USER_NAME = 'public name (default user@host)'

/** The heading of the network's flags in --help. */
const NETWORK = 'Network:'

/** How long verbs look for peers with --scan, unless --wait is given. A round on a /24 takes 13 s. */
export const SCAN_WAIT_MS = 15_000

/** Adds --wait, the time to look for peers. @param options `prefix`: as for createFlag(). */
export function withWait(
  command: Command,
  what: string,
  { ms, prefix }: { readonly ms: number; readonly prefix?: readonly string[] },
): Command {
  const text = `${what} (default ${formatDuration(ms)}; ${formatDuration(SCAN_WAIT_MS)} with --scan)`
  command.addOption(createFlag('--wait <duration>', text, prefix).argParser(parsePatience))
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

/** How long verbs look for peers before they print a list. */
export const LOOK_MS = 2_000

/** Adds the flags that choose the network. --help lists them below all others. */
export function withNetwork(command: Command): Command {
  command.optionsGroup(NETWORK)
  shared(
    command,
    '--interface <name>',
    'network interface: name, address or pattern (default all that reach a network)',
    listed,
  )
  shared(command, '--await-interface', 'wait until the interface is there')
  shared(command, '--port <port>', 'UDP port of the beacons (default 5670)', parsePort)
  shared(
    command,
    '--mailbox-port <port>',
    'TCP port to listen at, or a range (default any free one)',
    parsePorts,
  )
  shared(
    command,
    '--advertise <endpoint>',
    'address that peers connect to, if it is not that of this node (NAT)',
    parseEndpoint,
  )
  shared(command, '--connect <endpoint>', 'seed address of a node, HOST:PORT', listedEndpoints)
  shared(command, '--state <folder>', 'keep the identity of this node in a folder')
  shared(command, '--remember', 'with --state: reconnect to earlier peers')
  shared(command, '--gossip-bind <endpoint>', 'be a gossip hub, *:PORT', parseEndpoint)
  shared(command, '--gossip-connect <endpoint>', 'use a gossip hub, HOST:PORT', listedEndpoints)
  shared(
    command,
    '--beacon-interval <duration>',
    'time between beacons (default 1s)',
    parseInterval,
  )
  withKey(command)
  shared(command, '--mdns', 'also find nodes by multicast DNS')
  shared(command, '--scan', 'also send beacons to each address of the subnet')
  shared(command, '--ipv6', 'also use IPv6')
  shared(command, '--log-level <level>', 'send logs to lyre log (default off)', parseLogLevel)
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
    (header: string, headers: Readonly<Record<string, string>> = {}) => ({
      ...headers,
      ...parseHeader(header),
    }),
  )
}

/** Adds --metrics. @param inTheClear what --in-the-clear allows. */
export function withMetrics(
  command: Command,
  inTheClear = 'serve metrics of a sealed network to other machines',
): Command {
  shared(command, '--in-the-clear', inTheClear)
  return shared(
    command,
    '--metrics <place>',
    'serve metrics for Prometheus at [HOST:]PORT; needs the package prom-client',
    parsePlace,
  )
}

/** Adds --json. */
export function withJson(command: Command, what = 'write lines of JSON, for programs'): Command {
  return shared(command, '--json', what)
}

/** Adds a flag with the same meaning for several verbs, so that they share one variable. */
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

/** Collects the values of a flag that can be given several times. */
export function listed(text: string, others: readonly string[] = []): readonly string[] {
  return [...others, text]
}

/** An endpoint. `tcp://` can be left out. */
function parseEndpoint(text: string): string {
  return text.includes('://') ? text : `tcp://${text}`
}

/** Collects the endpoints of a flag that can be given several times. */
export function listedEndpoints(text: string, others: readonly string[] = []): readonly string[] {
  return [...others, parseEndpoint(text)]
}

/** @throws InvalidArgumentError, which Commander shows. All parsers do. */
export function parsePort(port: string): number {
  const number = /^[0-9]{1,5}$/.test(port) ? Number(port) : 0
  if (number >= 1 && number <= 65_535) return number
  throw new InvalidArgumentError('A port is an integer from 1 to 65535. The port of ZRE is 5670.')
}

/** A duration in milliseconds. */
export function parseDuration(text: string): number {
  const [, digits, unit = ''] = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(text) ?? []
  if (digits !== undefined) return Math.round(Number(digits) * (UNITS[unit] as number))
  throw new InvalidArgumentError('A duration is a number with ms, s, m or h, such as 8m.')
}

/** A duration as users type it, in its largest whole unit. */
export function formatDuration(ms: number): string {
  const [unit, size] = Object.entries(UNITS).findLast(([, size]) => ms % size === 0) ?? ['ms', 1]
  return `${ms / size}${unit}`
}

/** A time to wait. Timers have this limit. */
export function parsePatience(text: string): number {
  const ms = parseDuration(text)
  if (ms <= PATIENCE_MAX_MS) return ms
  throw new InvalidArgumentError('The longest time is 24 days: 576h.')
}

const PATIENCE_MAX_MS = 24 * 24 * 3_600_000

/** A group or a name. */
export function parseText(text: string): string {
  const { length } = new TextEncoder().encode(text)
  if (length >= 1 && length <= 255) return text
  throw new InvalidArgumentError('It has to be a text of 1 to 255 bytes of UTF-8.')
}

/** A file or a folder. */
export function parsePath(text: string): string {
  if (text !== '') return text
  throw new InvalidArgumentError('It has to be the name of a file or a folder.')
}

const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 }

/** A parser of integers in a range. */
export function integer(min: number, max = Number.MAX_SAFE_INTEGER): (text: string) => number {
  return (text) => {
    const number = /^\d+$/.test(text) ? Number(text) : -1
    if (number >= min && number <= max) return number
    throw new InvalidArgumentError(`It has to be an integer from ${min} to ${max}.`)
  }
}

/** The command to type to run this program again. npx finds it only where it is installed, not in a checkout. */
export function ownCommand(): string {
  const [, main = ''] = process.argv
  if (/[\\/]node_modules[\\/]/.test(main)) return 'npx lyre'
  return basename(main) === 'lyre' ? 'lyre' : `node ${relative(process.cwd(), main)}`
}

function parseInterval(text: string): number {
  const ms = parseDuration(text)
  if (ms >= 10 && ms <= 60_000) return ms
  throw new InvalidArgumentError('It has to be a duration from 10ms to 60s.')
}

const LOG_LEVELS: readonly string[] = ['off', 'error', 'warning', 'info', 'debug']

function parseLogLevel(text: string): string {
  if (LOG_LEVELS.includes(text)) return text
  throw new InvalidArgumentError(`A level is ${LOG_LEVELS.join(', ')}.`)
}

/** A port, or a range. */
export function parsePorts(text: string): { readonly from: number; readonly to: number } {
  const [, first, last] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? []
  const from = Number(first ?? 0)
  const to = last === undefined ? from : Number(last)
  if (from >= 1 && from <= to && to <= 65_535) return { from, to }
  throw new InvalidArgumentError(
    'It has to be a port from 1 to 65535, or a range such as 49152-49160.',
  )
}

/** The address of an HTTP server. The host is loopback unless the text names one. */
export function parsePlace(text: string): HttpPlace {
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

function parseHeader(header: string): Record<string, string> {
  const at = header.indexOf('=')
  if (at > 0) return { [header.slice(0, at)]: header.slice(at + 1) }
  throw new InvalidArgumentError('A header is KEY=VALUE, such as kind=thermometer.')
}
