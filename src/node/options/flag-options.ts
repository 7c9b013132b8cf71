// The options of a node that flags and environment variables can set, and their parsers.
// startLyre() and the command share this file, so a variable means the same for both. The command
// loads it for --version too, so it must not import the node.

import { unquoted } from '../../base/boolean-settings.ts'
import { copyOptions } from '../../base/copy-options.ts'
import { UsageError } from '../../errors.ts'
import type { LyreOptions } from './options.ts'

export { readSwitch } from '../../base/boolean-settings.ts'

/** The variables of an environment. */
export type Environment = Readonly<Record<string, string | undefined>>

/** An option of a node with its flag and its variable. */
export interface TextOption {
  readonly option: keyof LyreOptions | 'log.level'
  readonly flag: string
  readonly variable: string
  /** The text of --help. */
  readonly what: string
  /**
   * Parses one value; resolveOptions() validates it later. Undefined for a boolean switch.
   * @throws UsageError
   */
  readonly parse?: (text: string) => unknown
  /** The flag can be given several times, and the variable is a list. */
  readonly repeats?: true
}

/** In the order of --help. The key of a row is its flag in camel case, as Commander stores it. */
export const TEXT_OPTIONS = {
  name: {
    option: 'name',
    flag: '--name <name>',
    variable: 'LYRE_NAME',
    what: 'public name (default the first digits of its uuid)',
    parse: String,
  },
  interface: {
    option: 'interface',
    flag: '--interface <name>',
    variable: 'LYRE_INTERFACE',
    what: 'network interface: name, address or pattern (default all that reach a network)',
    parse: String,
    repeats: true,
  },
  awaitInterface: {
    option: 'awaitInterface',
    flag: '--await-interface',
    variable: 'LYRE_AWAIT_INTERFACE',
    what: 'wait until the interface is there',
  },
  port: {
    option: 'beaconPort',
    flag: '--port <port>',
    variable: 'LYRE_PORT',
    what: 'UDP port of the beacons (default 5670)',
    parse: parsePort,
  },
  mailboxPort: {
    option: 'mailboxPort',
    flag: '--mailbox-port <port>',
    variable: 'LYRE_MAILBOX_PORT',
    what: 'TCP port to listen at, or a range (default any free one)',
    parse: parsePorts,
  },
  advertise: {
    option: 'advertise',
    flag: '--advertise <endpoint>',
    variable: 'LYRE_ADVERTISE',
    what: 'address that peers connect to, if it is not that of this node (NAT)',
    parse: parseEndpoint,
  },
  connect: {
    option: 'seeds',
    flag: '--connect <endpoint>',
    variable: 'LYRE_CONNECT',
    what: 'seed address of a node, HOST:PORT',
    parse: parseEndpoint,
    repeats: true,
  },
  state: {
    option: 'state',
    flag: '--state <folder>',
    variable: 'LYRE_STATE',
    what: 'keep the identity of this node in a folder',
    parse: String,
  },
  remember: {
    option: 'remember',
    flag: '--remember',
    variable: 'LYRE_REMEMBER',
    what: 'with --state: reconnect to earlier peers',
  },
  allowVolatile: {
    option: 'allowVolatile',
    flag: '--allow-volatile',
    variable: 'LYRE_ALLOW_VOLATILE',
    what: 'do not report folders that a reboot empties',
  },
  gossipBind: {
    option: 'gossipBind',
    flag: '--gossip-bind <endpoint>',
    variable: 'LYRE_GOSSIP_BIND',
    what: 'be a gossip hub, *:PORT',
    parse: parseEndpoint,
  },
  gossipConnect: {
    option: 'gossipConnect',
    flag: '--gossip-connect <endpoint>',
    variable: 'LYRE_GOSSIP_CONNECT',
    what: 'use a gossip hub, HOST:PORT',
    parse: parseEndpoint,
    repeats: true,
  },
  beaconInterval: {
    option: 'beaconIntervalMs',
    flag: '--beacon-interval <duration>',
    variable: 'LYRE_BEACON_INTERVAL',
    what: 'time between beacons (default 1s)',
    parse: parseInterval,
  },
  key: {
    option: 'networkKey',
    flag: '--key <file>',
    variable: 'LYRE_KEY_FILE',
    what: 'key of a sealed network; by default that of lyre secure',
    parse: String,
  },
  deviceKey: {
    option: 'deviceKey',
    flag: '--device-key <file>',
    variable: 'LYRE_DEVICE_KEY',
    what: 'key of this device; by default beside that of --key',
    parse: String,
  },
  mdns: {
    option: 'mdns',
    flag: '--mdns',
    variable: 'LYRE_MDNS',
    what: 'also find nodes by multicast DNS',
  },
  scan: {
    option: 'scan',
    flag: '--scan',
    variable: 'LYRE_SCAN',
    what: 'also send beacons to each address of the subnet',
  },
  ipv6: { option: 'ipv6', flag: '--ipv6', variable: 'LYRE_IPV6', what: 'also use IPv6' },
  logLevel: {
    option: 'log.level',
    flag: '--log-level <level>',
    variable: 'LYRE_LOG_LEVEL',
    what: 'send logs to lyre log (default off)',
    parse: parseLogLevel,
  },
} as const satisfies Readonly<Record<string, TextOption>>

/** Names a node that has no name from its program, a flag or LYRE_NAME. */
export const DEFAULT_NAME_VARIABLE = 'LYRE_DEFAULT_NAME'

/** `lyre dev` sets it for its programs, to the port and the key file of its network as JSON. */
export const DEV_NETWORK_VARIABLE = 'LYRE_DEV_NETWORK'

type ValueOf<Row> = Row extends { readonly parse: (text: string) => infer Value }
  ? Row extends { readonly repeats: true }
    ? readonly Value[]
    : Value
  : boolean

/** The parsed values of the flags and variables in TEXT_OPTIONS. */
export type TextSettings = {
  readonly [Key in keyof typeof TEXT_OPTIONS]?: ValueOf<(typeof TEXT_OPTIONS)[Key]>
}

/**
 * Returns a copy of `options` in which the option of one TEXT_OPTIONS row is set to `value`.
 * @param options a plain object.
 */
export function withOption(
  options: LyreOptions,
  { option }: TextOption,
  value: unknown,
): LyreOptions {
  if (option !== 'log.level') return { ...options, [option]: value }
  const log: object = {
    ...copyOptions(options.log ?? {}, { publish: true, readable: true }),
    level: value,
  }
  return { ...options, log }
}

/**
 * Quotes are not stripped from these variables: a secret can contain any character, and a shell
 * parses the quotes of a command.
 */
const VERBATIM = /_(PASSWORD|TOKEN|THEN)$/
/** Names that people guess for LYRE_KEY_FILE. */
const STRAY_KEY = /^LYRE_(NETWORK_?)?KEY(_?(FILE|PATH))?$/

/**
 * Call it before a node starts without a key.
 * @throws UsageError if a misnamed variable shows that the user meant to give a key.
 */
export function refuseStrayKey(variables: Environment): void {
  const stray = Object.keys(variables).find(
    (name) => STRAY_KEY.test(name) && readVariable(variables, name) !== undefined,
  )
  if (stray === undefined) return
  throw new UsageError(
    `Lyre does not read the variable ${stray}, so the network would be open: rename it to LYRE_KEY_FILE, or set LYRE_OPEN=1`,
  )
}

/** The text of a variable. Undefined if it is empty, or not meant for Lyre. */
export function readVariable(variables: Environment, name: string): string | undefined {
  const given = variables[name] ?? ''
  const text = VERBATIM.test(name) ? withoutReturn(given) : unquoted(given)
  return text === '' || isAboutService(name, text) ? undefined : text
}

/** Each line of a script or an env file that was saved on Windows ends with a carriage return. */
export function withoutReturn(text: string): string {
  return text.replace(/\r+$/, '')
}

/**
 * Whether Kubernetes or Docker set a variable to describe a service called `lyre`. Kubernetes sets
 * LYRE_PORT=tcp://10.43.7.9:5671, and links of Docker also set LYRE_NAME=/web/lyre. Their other
 * variables have names that no flag has.
 */
function isAboutService(variable: string, value: string): boolean {
  if (variable.endsWith('_PORT')) return /^(tcp|udp|sctp):\/\//.test(value)
  const [, service] = /^\/[^/]+\/([^/]+)$/.exec(value) ?? []
  return service !== undefined && variable === `${service.toUpperCase().replaceAll('-', '_')}_NAME`
}

/**
 * The values between commas, without the spaces and quotes around them. `\,` is a comma inside a
 * value.
 */
export function splitList(text: string): string[] {
  return text.split(/(?<!\\),/).map((value) => unquoted(value).replaceAll('\\,', ','))
}

/**
 * Parses the variable of a flag that repeats. Empty items are ignored, like an empty variable.
 * @throws UsageError
 */
export function parseList<Value>(text: string, parse: (text: string) => Value): Value[] {
  const values = splitList(text).filter((value) => value !== '')
  if (values.length === 0) throw new UsageError('A list needs at least one value.')
  return values.map((value) => parse(value))
}

/** An endpoint. `tcp://` can be left out. */
export function parseEndpoint(text: string): string {
  return text.includes('://') ? text : `tcp://${text}`
}

/** @throws UsageError */
export function parsePort(text: string): number {
  const port = /^\d+$/.test(text) ? Number(text) : 0
  if (port >= 1 && port <= 65_535) return port
  throw new UsageError('A port is an integer from 1 to 65535. The port of ZRE is 5670.')
}

/** A port, or a range. */
function parsePorts(text: string): { readonly from: number; readonly to: number } {
  const [, first, last] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? []
  const from = Number(first ?? 0)
  const to = last === undefined ? from : Number(last)
  if (from >= 1 && from <= to && to <= 65_535) return { from, to }
  throw new UsageError('It has to be a port from 1 to 65535, or a range such as 49152-49160.')
}

const UNITS: ReadonlyMap<string, number> = new Map([
  ['ms', 1],
  ['s', 1_000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
])

/**
 * A duration in milliseconds.
 * @throws UsageError
 */
export function parseDuration(text: string): number {
  const [, digits, unit = ''] = /^(\d+(?:\.\d+)?)(\D+)$/.exec(text) ?? []
  const size = UNITS.get(unit)
  if (size !== undefined) return Math.round(Number(digits) * size)
  throw new UsageError('A duration is a number with ms, s, m, h or d, such as 8m.')
}

/** A duration as users type it, in its largest whole unit. One day is `24h`. */
export function formatDuration(ms: number): string {
  const [unit, size] = [...UNITS].findLast(
    ([unit, size]) => ms % size === 0 && ms > (unit === 'd' ? size : 0),
  ) ?? ['ms', 1]
  return `${ms / size}${unit}`
}

function parseInterval(text: string): number {
  const ms = parseDuration(text)
  if (ms >= 10 && ms <= 60_000) return ms
  throw new UsageError('It has to be a duration from 10ms to 60s.')
}

const LOG_LEVELS = ['off', 'error', 'warning', 'info', 'debug'] as const

function parseLogLevel(text: string): (typeof LOG_LEVELS)[number] {
  const level = LOG_LEVELS.find((level) => level === text)
  if (level !== undefined) return level
  throw new UsageError(`A level is ${LOG_LEVELS.join(', ')}.`)
}
