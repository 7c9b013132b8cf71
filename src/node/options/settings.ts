// Checks the options of a node and fills in the defaults.

import { isAddress } from '../../../protocol/base/addresses.ts'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { canonicalEndpoint, parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { BEACON_PORT } from '../../../protocol/discovery/beacon.ts'
import { LEASE_MAX_MS } from '../../../protocol/discovery/gossip.ts'
import { LOG_LEVELS, type LogLevel } from '../../../protocol/log/log.ts'
import { LISTEN_MS, SCAN_ROUND_MS } from '../../../protocol/peers/dialling/discovery-progress.ts'
import type { Trace } from '../../../protocol/peers/effects.ts'
import type { OverflowPolicy } from '../../../protocol/peers/options.ts'
import {
  fits,
  HEADER_VALUE_BYTES_MAX,
  HELLO_HEADERS_MAX,
  type Headers,
  ID_HEADER,
  INCARNATION_HEADER,
  TEXT_BYTES_MAX,
} from '../../../protocol/zre/zre.ts'
import {
  checkInteger,
  checkObject,
  checkText,
  checkType,
  shown,
} from '../../base/argument-checks.ts'
import { copyOptions } from '../../base/copy-options.ts'
import { type OptionNames, refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { Address } from '../../host/host.ts'
import { refuseKey } from '../security/key-text.ts'
import { NetworkKey } from '../security/network-key.ts'
import type { WireEvent } from '../tracing/wire-reporter.ts'
import { checkSubscriptions } from '../values/own-subscriptions.ts'
import type { LogOptions, LyreLimits, LyreOptions } from './options.ts'

export const LIMITS: LyreLimits = {
  peersMax: 1_024,
  peerGroupsMax: 1_024,
  peerGroupsTotalMax: 131_072,
  dialsMax: 32,
  arrivalsMax: 1_024,
  messageBytesMax: 67_108_864,
  messageFramesMax: 1_024,
  queueBytesMax: 33_554_432,
  queueMessagesMax: 131_072,
  queueTotalBytesMax: 268_435_456,
  gossipTuplesMax: 4_096,
  gossipClientsMax: 1_024,
  unreadBytesMax: 268_435_456,
  logRecordsMax: 4_096,
  logBytesMax: 1_048_576,
  eventsMax: Number.MAX_SAFE_INTEGER,
  eventBytesMax: 33_554_432,
  jsonBytesMax: 16_777_216,
}

interface LogSettings {
  readonly level: LogLevel | 'off'
  readonly publish: boolean
  readonly readable: readonly string[]
}

/** Checked options, with all defaults. */
export interface Settings {
  readonly name: string | undefined
  readonly headers: Headers
  /** Undefined: all values, once the application uses any. */
  readonly want: readonly string[] | undefined
  readonly seeds: readonly string[]
  readonly state: string | undefined
  readonly keepUuid: boolean
  readonly remember: boolean
  readonly allowVolatile: boolean
  readonly networkKey: string | NetworkKey | undefined
  readonly deviceKey: string | undefined
  readonly beacon: boolean
  readonly beaconPort: number
  readonly beaconIntervalMs: number
  readonly mdns: boolean
  readonly scan: boolean
  /** Undefined: use IPv6 only where an interface has no IPv4 address. */
  readonly ipv6: boolean | undefined
  readonly awaitInterface: boolean
  readonly interfaces: readonly string[]
  readonly mailboxPorts: { readonly from: number; readonly to: number }
  readonly advertise: string | undefined
  readonly gossipBind: Address | { readonly name: string } | undefined
  readonly gossipConnect: readonly string[]
  readonly gossipTtlMs: number
  readonly evasiveTimeoutMs: number
  readonly silentTimeoutMs: number
  readonly expiredTimeoutMs: number
  /** Infinity turns the warning `nobody-heard` off. */
  readonly lonelyAfterMs: number
  readonly searchMs: number
  /** The limit of the search while a node that a peer names as alive has not answered. */
  readonly searchMsMax: number
  readonly isInternal: boolean
  readonly copy: boolean
  readonly zeroCopy: boolean
  readonly trace: ((trace: Trace) => void) | undefined
  readonly log: LogSettings
  readonly wire: ((event: WireEvent) => void) | undefined
  readonly overflow: ReadonlyMap<string, OverflowPolicy>
  readonly limits: LyreLimits
  /**
   * The limits of the log while a collector awaits its records: only those that the program set.
   */
  readonly awaitedLogLimits: { readonly recordsMax: number; readonly bytesMax: number }
}

/**
 * Copies the options of a node with copyOptions().
 * @throws UsageError if an option is unknown.
 */
export function copyNodeOptions(options: LyreOptions): LyreOptions {
  refuseUnknownOptions('a node', options, OPTIONS)
  return copyOptions(options, OPTIONS)
}

/**
 * Validates options and adds defaults.
 * @param stableId for a sibling, which has no state folder.
 * @throws UsageError if one is wrong.
 */
export function resolveOptions(given: LyreOptions, stableId?: string): Settings {
  const options = copyNodeOptions(given)
  const { mailboxPort = 0 } = options
  if (typeof mailboxPort === 'string') {
    throw new UsageError(
      `mailboxPort has to be a port or { from, to }, such as { from: 49152, to: 49160 }, not ${shown(mailboxPort, 'number')}`,
    )
  }

  const ports =
    typeof mailboxPort === 'object' ? mailboxPort : { from: mailboxPort, to: mailboxPort }
  const portMin = options.mailboxPort === undefined ? 0 : 1
  const from = checkInteger('mailboxPort', ports.from, { min: portMin, max: 65_535 })
  refuseUnknownOptions('mailboxPort', ports, { from: true, to: true })

  const timeouts = resolveTimeouts(options)
  checkType('handleSignals', options.handleSignals, 'boolean')

  return {
    name: options.name === undefined ? undefined : checkText('name', options.name),
    headers: resolveHeaders(options, stableId),
    want: options.want === undefined ? undefined : checkSubscriptions(options.want),
    seeds: resolveSeeds(options.seeds),
    ...resolveState(options),
    networkKey: resolveNetworkKey(options.networkKey),
    deviceKey: resolveDeviceKey(options.deviceKey),
    beacon: checkType('beacon', options.beacon, 'boolean') ?? true,
    beaconPort: checkInteger('beaconPort', options.beaconPort ?? BEACON_PORT, {
      min: 1,
      max: 65_535,
    }),
    beaconIntervalMs: checkInteger('beaconIntervalMs', options.beaconIntervalMs ?? 1_000, {
      min: 10,
      max: 60_000,
    }),
    mdns: checkType('mdns', options.mdns, 'boolean') ?? false,
    scan: resolveScan(options),
    ipv6: checkType('ipv6', options.ipv6, 'boolean'),
    allowVolatile: checkType('allowVolatile', options.allowVolatile, 'boolean') ?? false,
    awaitInterface: checkType('awaitInterface', options.awaitInterface, 'boolean') ?? false,
    interfaces: resolveInterfaces(options.interface ?? []),
    mailboxPorts: { from, to: checkInteger('mailboxPort', ports.to, { min: from, max: 65_535 }) },
    advertise: resolveAdvertise(options.advertise),
    gossipBind: resolveGossipBind(options.gossipBind),
    gossipConnect: resolveGossipConnect(options.gossipConnect),
    gossipTtlMs: checkInteger('gossipTtlMs', options.gossipTtlMs ?? 30_000, {
      min: 1_000,
      max: LEASE_MAX_MS,
    }),
    ...timeouts,
    lonelyAfterMs: resolveLonely(options.lonelyAfterMs ?? 10_000),
    searchMs: resolveSearch(options),
    searchMsMax: options.searchMs ?? Math.max(resolveSearch(options), SEARCH_MS_MAX),
    isInternal: options.isInternal === true,
    copy: checkType('copy', options.copy, 'boolean') ?? false,
    zeroCopy: checkType('zeroCopy', options.zeroCopy, 'boolean') ?? false,
    trace: checkType('trace', options.trace, 'function'),
    log: resolveLog(checkObject('log', options.log ?? {})),
    wire: checkType('wire', options.wire, 'function'),
    overflow: resolveOverflow(checkObject('overflow', options.overflow ?? {})),
    limits: resolveLimits(checkObject('limits', options.limits ?? {})),
    awaitedLogLimits: {
      recordsMax: options.limits?.logRecordsMax ?? Number.POSITIVE_INFINITY,
      bytesMax: options.limits?.logBytesMax ?? Number.POSITIVE_INFINITY,
    },
  }
}

const OPTIONS: OptionNames<LyreOptions> = {
  name: true,
  headers: true,
  want: true,
  seeds: true,
  state: true,
  keepUuid: true,
  remember: true,
  allowVolatile: true,
  networkKey: true,
  deviceKey: true,
  beacon: true,
  beaconPort: true,
  beaconIntervalMs: true,
  mdns: true,
  scan: true,
  ipv6: true,
  interface: true,
  awaitInterface: true,
  handleSignals: true,
  mailboxPort: true,
  advertise: true,
  gossipBind: true,
  gossipConnect: true,
  gossipTtlMs: true,
  evasiveTimeoutMs: true,
  silentTimeoutMs: true,
  expiredTimeoutMs: true,
  lonelyAfterMs: true,
  searchMs: true,
  isInternal: true,
  copy: true,
  zeroCopy: true,
  trace: true,
  log: true,
  wire: true,
  overflow: true,
  limits: true,
}

/** The longest a timeout can be: a day. */
const TIMEOUT_MAX_MS = 86_400_000

function resolveTimeouts(
  options: LyreOptions,
): Pick<Settings, 'evasiveTimeoutMs' | 'silentTimeoutMs' | 'expiredTimeoutMs'> {
  const { evasiveTimeoutMs = 5_000, silentTimeoutMs = 6_000, expiredTimeoutMs = 30_000 } = options
  const range = { min: 10, max: TIMEOUT_MAX_MS }
  checkInteger('evasiveTimeoutMs', evasiveTimeoutMs, range)
  checkInteger('silentTimeoutMs', silentTimeoutMs, range)
  checkInteger('expiredTimeoutMs', expiredTimeoutMs, range)
  if (evasiveTimeoutMs >= silentTimeoutMs || silentTimeoutMs >= expiredTimeoutMs) {
    throw new UsageError(
      `silentTimeoutMs (${silentTimeoutMs}) has to be above evasiveTimeoutMs (${evasiveTimeoutMs}), ` +
        `and expiredTimeoutMs (${expiredTimeoutMs}) above silentTimeoutMs`,
    )
  }
  return { evasiveTimeoutMs, silentTimeoutMs, expiredTimeoutMs }
}

function resolveScan({ scan = false, beacon }: LyreOptions): boolean {
  if (checkType('scan', scan, 'boolean') && beacon === false) {
    throw new UsageError('scan sends beacons: leave out beacon: false')
  }
  return scan
}

/** Long enough for an ordinary dropout of WiFi. */
const SEARCH_MS_MAX = 10_000

function resolveSearch({ searchMs, scan, isInternal }: LyreOptions): number {
  if (searchMs !== undefined)
    return checkInteger('searchMs', searchMs, { min: 0, max: TIMEOUT_MAX_MS })
  if (isInternal) return 0
  return scan ? SCAN_ROUND_MS : LISTEN_MS
}

function resolveLonely(lonelyAfterMs: number): number {
  if (lonelyAfterMs === 0 || lonelyAfterMs === Number.POSITIVE_INFINITY) {
    return Number.POSITIVE_INFINITY
  }
  return checkInteger('lonelyAfterMs', lonelyAfterMs, { min: 10, max: TIMEOUT_MAX_MS })
}

function resolveHeaders(
  { headers: given = {}, state }: LyreOptions,
  stableId: string | undefined,
): Headers {
  const headersMax = HELLO_HEADERS_MAX - ((state ?? stableId) === undefined ? 0 : OWN_HEADERS)
  const headers: Record<string, string> = Object.create(null)
  const entries = Object.entries(checkObject('headers', given))
  if (entries.length > headersMax) {
    throw new UsageError(`headers has ${entries.length} entries, but at most ${headersMax} fit`)
  }

  for (const [key, value] of entries) {
    if (key === '') throw new UsageError('a key of headers is empty')
    if (/^x-lyre-/i.test(key)) {
      throw new UsageError(`rename header ${key}: keys that begin with X-LYRE- are reserved`)
    }
    checkText('the key of a header', key)
    if (typeof value !== 'string' || !fits(value, HEADER_VALUE_BYTES_MAX)) {
      const found = typeof value === 'string' ? `one of ${utf8(value).length}` : shown(value)
      throw new UsageError(
        `header ${key} has to be a string of at most ${HEADER_VALUE_BYTES_MAX} bytes, not ${found}`,
      )
    }
    headers[key] = value
  }

  // If two nodes have the same stable id and start count, peers probe whether the earlier one is
  // still alive (harmony.md 9.2).
  if (stableId !== undefined)
    Object.assign(headers, { [ID_HEADER]: stableId, [INCARNATION_HEADER]: '1' })
  return Object.freeze(headers)
}

/** How many headers a node with a stable id adds itself. */
const OWN_HEADERS = 2

function resolveState(options: LyreOptions): Pick<Settings, 'state' | 'keepUuid' | 'remember'> {
  const { state } = options
  const keepUuid = checkType('keepUuid', options.keepUuid, 'boolean') ?? false
  const remember = checkType('remember', options.remember, 'boolean') ?? false
  if (state !== undefined && (typeof state !== 'string' || state === '' || state.includes('\0'))) {
    throw new UsageError(`state has to be the path of a folder, not ${shown(state)}`)
  }
  if (state !== undefined) refuseKey('state', state)
  if (state === undefined && (keepUuid || remember)) {
    throw new UsageError(`${keepUuid ? 'keepUuid' : 'remember'} needs the option state, a folder`)
  }
  return { state, keepUuid, remember }
}

function resolveNetworkKey(given: LyreOptions['networkKey']): Settings['networkKey'] {
  if (given === false) return undefined
  if (given === undefined || given instanceof NetworkKey) return given
  // Never show what was given: it may be a secret.
  if (typeof given === 'string' && given !== '') return given
  throw new UsageError('networkKey has to be the path of a key file, its text, or a NetworkKey')
}

function resolveDeviceKey(given: unknown): string | undefined {
  if (given === undefined) return undefined
  if (typeof given === 'string' && /^[^{\n\0][^\n\0]*$/.test(given)) return given
  throw new UsageError('deviceKey has to be the path of a file, and not its text')
}

const SEEDS_MAX = 64

function resolveSeeds(given: string | readonly string[] | undefined): readonly string[] {
  const seeds = typeof given === 'string' ? [given] : (given ?? [])
  if (!Array.isArray(seeds) || seeds.length > SEEDS_MAX) {
    throw new UsageError(`seeds has to be one endpoint, or a list of up to ${SEEDS_MAX}`)
  }
  return [...new Set(seeds.map(resolveSeed))]
}

function resolveSeed(seed: unknown): string {
  const endpoint = typeof seed === 'string' ? canonicalEndpoint(seed) : undefined
  if (endpoint === undefined) {
    throw new UsageError(`seeds has to be tcp://HOST:PORT, or a list of these, not ${shown(seed)}`)
  }
  if (endpoint.startsWith('tcp://[fe80:') && !endpoint.includes('%')) {
    const example = endpoint.replace(']', '%eth0]')
    throw new UsageError(`a link-local seed address needs its interface, as in ${example}`)
  }
  if (/^tcp:\/\/(0\.0\.0\.0|\[::\]):/.test(endpoint)) {
    throw new UsageError(`a seed address has to be the address of another node, not ${endpoint}`)
  }
  return endpoint
}

function resolveInterfaces(given: string | readonly string[]): readonly string[] {
  const wanted: unknown = typeof given === 'string' ? [given] : given
  if (Array.isArray(wanted) && wanted.every(isPattern)) {
    // Users write localhost, but no interface has that name.
    return wanted.map((pattern) => pattern.replace(/(?<=^!?)localhost$/i, '127.0.0.1'))
  }
  const wrong: unknown = Array.isArray(wanted) ? wanted.find((one) => !isPattern(one)) : given
  throw new UsageError(
    `interface has to be a name, an address, a network, or a list of these, not ${shown(wrong)}`,
  )
}

function isPattern(pattern: unknown): pattern is string {
  if (typeof pattern !== 'string' || !fits(pattern, TEXT_BYTES_MAX)) return false
  const [, address = '', bits = '0'] = /^!?([\d.]+|[\da-f]*:[\da-f:.]*)\/(.*)$/i.exec(pattern) ?? []
  const bitsMax = address.includes(':') ? 128 : 32
  return /^!?[^!\s]/.test(pattern) && /^\d+$/.test(bits) && Number(bits) <= bitsMax
}

function resolveAdvertise(advertise: string | undefined): string | undefined {
  if (advertise === undefined) return undefined
  if (typeof advertise !== 'string' || parseEndpoint(advertise) === undefined) {
    throw new UsageError(`advertise has to be tcp://HOST:PORT, not ${shown(advertise)}`)
  }
  return checkText('advertise', advertise)
}

const INPROC = /^inproc:\/\/(\S{1,255})$/
const BIND = /^tcp:\/\/(\*|[0-9.]+|\[[^\]]+\]):(\*|[0-9]{1,5})$/
const GOSSIP_HUBS_MAX = 16

function resolveGossipBind(given: string | undefined): Settings['gossipBind'] {
  if (given === undefined) return undefined
  const [, name] = INPROC.exec(String(given)) ?? []
  if (name !== undefined) return { name }
  const at = bindOf(given)
  if (at !== undefined) return at
  throw new UsageError(
    `gossipBind has to be tcp://ADDRESS:PORT, an IP address or *, or inproc://NAME, not ${shown(given)}`,
  )
}

/**
 * Parses an address to listen at: `tcp://ADDRESS:PORT`, with `*` for all addresses or any port.
 * @returns undefined if it is wrong.
 */
export function bindOf(given: string): Address | undefined {
  const [, host = '', digits] = BIND.exec(given) ?? []
  const address = host === '*' ? '0.0.0.0' : host.replace(/[[\]]/g, '')
  const port = digits === '*' ? 0 : Number(digits)
  const isPort = port <= 65_535 && (port > 0 || digits === '*')
  return isAddress(address) && isPort ? { address, port } : undefined
}

function resolveGossipConnect(given: string | readonly string[] | undefined): readonly string[] {
  const hubs = typeof given === 'string' ? [given] : (given ?? [])
  if (!Array.isArray(hubs) || hubs.length > GOSSIP_HUBS_MAX) {
    throw new UsageError(`gossipConnect has to be one hub, or a list of up to ${GOSSIP_HUBS_MAX}`)
  }
  for (const hub of hubs) {
    if (typeof hub === 'string' && (INPROC.test(hub) || parseEndpoint(hub) !== undefined)) continue
    throw new UsageError(
      `gossipConnect has to be tcp://HOST:PORT, or inproc://NAME, not ${shown(hub)}`,
    )
  }
  return [...new Set(hubs)]
}

const POLICIES: readonly string[] = ['drop-newest', 'drop-oldest', 'keep-latest']
const OVERFLOW_GROUPS_MAX = 1_024

function resolveOverflow(
  given: Readonly<Record<string, OverflowPolicy>>,
): ReadonlyMap<string, OverflowPolicy> {
  const policies = new Map(Object.entries(given))
  if (policies.size > OVERFLOW_GROUPS_MAX) {
    throw new UsageError(
      `overflow has ${policies.size} groups; the limit is ${OVERFLOW_GROUPS_MAX}`,
    )
  }
  for (const [group, policy] of policies) {
    checkText('a group of overflow', group)
    if (!POLICIES.includes(policy)) {
      throw new UsageError(
        `overflow.${group} has to be ${POLICIES.slice(0, -1).join(', ')} or ${POLICIES.at(-1)}, not ${shown(policy)}`,
      )
    }
  }
  return policies
}

const LEVELS: readonly string[] = ['off', ...Object.keys(LOG_LEVELS)]

function resolveLog(given: LogOptions): LogSettings {
  refuseUnknownOptions('log', given, { level: true, publish: true, readable: true })
  const publish = checkType('log.publish', given.publish, 'boolean') ?? true
  const { readable = [] } = given
  if (!Array.isArray(readable) || readable.some((name) => typeof name !== 'string')) {
    throw new UsageError(`log.readable has to be a list of names, not ${shown(readable)}`)
  }
  return { level: checkLogLevel(given.level ?? 'off'), publish, readable: [...readable] }
}

/** @throws UsageError if it is neither the name of a level nor `off`. */
export function checkLogLevel(level: LogLevel | 'off'): LogLevel | 'off' {
  if (LEVELS.includes(level)) return level
  throw new UsageError(`the log level has to be one of ${LEVELS.join(', ')}, not ${shown(level)}`)
}

/** Upper bounds for those limits whose memory is allocated up front. */
const MOST: ReadonlyMap<string, number> = new Map([
  ['peerGroupsMax', LIMITS.peerGroupsMax],
  ['logRecordsMax', 1_048_576],
])

function resolveLimits(given: NonNullable<LyreOptions['limits']>): LyreLimits {
  refuseUnknownOptions('limits', given, LIMITS)
  const limits = { ...LIMITS }
  for (const [key, value] of Object.entries(copyOptions(given, LIMITS))) {
    if (value === undefined) continue
    const min = key === 'messageFramesMax' ? 2 : 1
    const max = MOST.get(key) ?? Number.MAX_SAFE_INTEGER
    ;(limits as Record<string, number>)[key] = checkInteger(`limits.${key}`, value, { min, max })
  }
  return limits
}
