// Checks the arguments of `lyre/mqtt`. No message repeats the url, which may have a password in it.

import { isAddress, isLoopback } from '../../../protocol/base/addresses.ts'
import type { DeviceRule } from '../../../protocol/mqtt/device-rules.ts'
import { HOME_ASSISTANT, isFilter, ROOT } from '../../../protocol/mqtt/topics.ts'
import { fits, TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import {
  checkInteger,
  checkSignal,
  checkType,
  decodeLeniently,
  type Lyre,
  type OptionNames,
  UsageError,
} from '../kit.ts'
import { checkDevices } from './device-options.ts'
import type { MqttBridgeOptions, MqttBrokerOptions, MqttConnect } from './types.ts'

/** The longest site name. It has to fit inside the names of roles, proxies and services. */
const SITE_BYTES_MAX = 64

/** The options of forgetMqttNode(). */
export const BROKER_OPTIONS: OptionNames<MqttBrokerOptions> = {
  url: true,
  site: true,
  username: true,
  password: true,
  ca: true,
  cert: true,
  key: true,
  serverName: true,
  discoveryPrefix: true,
  connect: true,
  signal: true,
}

/** The options of bridgeMqtt(). */
export const BRIDGE_OPTIONS: OptionNames<MqttBridgeOptions> = {
  ...BROKER_OPTIONS,
  values: true,
  groups: true,
  calls: true,
  homeAssistant: true,
  devices: true,
  deviceOffline: true,
  deviceCommands: true,
  deviceIgnore: true,
  deviceTimeoutMs: true,
  sites: true,
  proxiesMax: true,
  inTheClear: true,
  onState: true,
}

/** The checked options that say how to reach a broker. */
export interface Broker extends Omit<MqttBrokerOptions, 'signal'> {
  readonly ca: string | undefined
  readonly cert: string | undefined
  readonly key: string | undefined
  /** Without user and password. */
  readonly url: string
  readonly host: string
  readonly isTls: boolean
  readonly connect: MqttConnect
}

/** The checked options that say what is bridged. */
export interface BridgeSettings {
  readonly site: string
  readonly values: readonly string[]
  readonly groups: readonly string[]
  readonly calls: readonly string[]
  readonly homeAssistant: boolean
  readonly discoveryPrefix: string
  /** The entries of all lists of device topics. */
  readonly devices: readonly DeviceRule[]
  readonly deviceTimeoutMs: number
  readonly sites: readonly string[]
  readonly proxiesMax: number
}

/** @throws UsageError if an option is wrong. */
export function checkBroker(options: MqttBrokerOptions): Omit<Broker, 'connect'> {
  const { site, serverName, connect, signal } = options ?? {}
  const url = parseUrl(options?.url)
  const isTls = url.protocol === 'mqtts:' || url.protocol === 'wss:'
  checkSite('site', site)

  // Not checkType(), because its error message would show the value.
  for (const name of ['username', 'password'] as const) {
    if (options[name] !== undefined && typeof options[name] !== 'string') {
      throw new UsageError(`${name} has to be a string`)
    }
  }

  const [ca, cert, key] = [options.ca, options.cert, options.key].map((pem) =>
    ArrayBuffer.isView(pem) ? decodeLeniently(pem) : pem,
  )
  for (const [name, pem] of Object.entries({ ca, cert, key })) {
    if (pem === undefined) continue
    if (!String(pem).includes('-----BEGIN ')) {
      throw new UsageError(
        `${name} has to be the content of a PEM file, which has a line -----BEGIN in UTF-8`,
      )
    }
    if (!isTls) throw new UsageError(`${name} needs TLS: begin the url with mqtts://`)
  }
  if ((cert === undefined) !== (key === undefined))
    throw new UsageError('cert and key need each other')

  if (serverName !== undefined) {
    if (typeof serverName !== 'string' || !/^[\w.-]+$/.test(serverName) || isAddress(serverName)) {
      throw new UsageError('serverName has to be a host name, without a port')
    }
    if (!isTls) throw new UsageError('serverName needs TLS: begin the url with mqtts://')
  }

  if (connect !== undefined && typeof connect !== 'function') {
    throw new UsageError('connect has to be a function')
  }
  checkSignal(signal)

  return {
    url: `${url.protocol}//${url.host}${url.protocol.startsWith('ws') ? url.pathname : ''}`,
    host: url.hostname.replace(/^\[|\]$/g, ''),
    isTls,
    site,
    username: options.username ?? unescaped(url.username),
    password: options.password ?? unescaped(url.password),
    ca,
    cert,
    key,
    serverName,
  }
}

/** @throws UsageError if the option is wrong. */
export function checkDiscoveryPrefix(options: MqttBrokerOptions): string {
  const { discoveryPrefix: prefix = HOME_ASSISTANT } = options
  const isTopic = typeof prefix === 'string' && isFilter(prefix) && !/^[$/]|[+#]|\/$/.test(prefix)
  if (isTopic && prefix.split('/')[0] !== ROOT) return prefix
  throw new UsageError(
    `discoveryPrefix has to be a topic outside of ${ROOT}/, without wildcards or a / at its ends`,
  )
}

function parseUrl(given: unknown): URL {
  const text = String(given).trim()
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url === undefined || !/^(mqtt|ws)s?:$/.test(url.protocol) || url.hostname === '') {
    const hint = text.includes('@') ? '; percent-encode special characters of a password in it' : ''
    throw new UsageError(
      `url has to be mqtt://HOST[:PORT], or begin with mqtts://, ws:// or wss://${hint}`,
    )
  }
  // Refuse text after the host: an unescaped / or # in a password ends the host early, and part of
  // the password is read as the port.
  const path = url.protocol.startsWith('ws') ? url.pathname : '/'
  if (![path, ''].includes(url.pathname + url.search + url.hash) || path.includes('@')) {
    throw new UsageError(
      'url has text after its host; percent-encode special characters of a password in it',
    )
  }
  return url
}

function unescaped(part: string): string | undefined {
  try {
    return decodeURIComponent(part) || undefined
  } catch {
    return part
  }
}

function checkSite(option: string, site: unknown): void {
  if (typeof site === 'string' && /^[^\p{Cc}\p{Cs}]+$/u.test(site) && fits(site, SITE_BYTES_MAX))
    return
  throw new UsageError(
    `${option} has to be a name of 1 to ${SITE_BYTES_MAX} bytes without control characters`,
  )
}

/** @throws UsageError if an option is wrong. */
export function checkBridgeSettings(options: MqttBridgeOptions): BridgeSettings {
  const { site, homeAssistant = false, deviceTimeoutMs = 3_600_000, proxiesMax = 128 } = options

  const list = (
    name: 'values' | 'groups' | 'calls' | 'sites',
    form: string,
    isRight: (item: string) => boolean,
  ) => {
    const items: unknown = options[name] ?? []
    if (!Array.isArray(items)) throw new UsageError(`${name} has to be a list of ${form}`)
    for (const item of items) {
      if (typeof item !== 'string' || item === '' || !isRight(item)) {
        throw new UsageError(`${name} has to list ${form}, not "${String(item)}"`)
      }
    }
    return [...new Set<string>(items)]
  }

  const isText = (item: string) => fits(item, TEXT_BYTES_MAX)
  const sites = list('sites', 'names of other sites', (other) => other !== site)
  for (const other of sites) checkSite('each of sites', other)
  checkType('homeAssistant', homeAssistant, 'boolean')
  if (typeof deviceTimeoutMs !== 'number' || !(deviceTimeoutMs > 0)) {
    throw new UsageError(
      `deviceTimeoutMs has to be a number above 0, not ${String(deviceTimeoutMs)}`,
    )
  }
  checkInteger('proxiesMax', proxiesMax, { min: 1 })
  checkType('onState', options.onState, 'function')

  return {
    site,
    values: list(
      'values',
      'keys, which may end with *',
      (key) => isText(key) && !key.slice(0, -1).includes('*'),
    ),
    groups: list(
      'groups',
      'names of groups, without wildcards',
      (group) => isText(group) && group !== '*',
    ),
    calls: list('calls', 'methods such as lamp.set or lamp.*', (call) =>
      /^[^*]+\.([^*.]+|\*)$/.test(call),
    ),
    devices: checkDevices(options),
    sites,
    homeAssistant,
    discoveryPrefix: checkDiscoveryPrefix(options),
    deviceTimeoutMs,
    proxiesMax,
  }
}

/**
 * @throws UsageError if a sealed network's data would go unencrypted to a broker on another
 *   machine, unless `inTheClear` allows it.
 */
export function checkSeal(
  lyre: Lyre,
  { url, host, isTls }: Omit<Broker, 'connect'>,
  inTheClear: unknown,
): void {
  const isLocal = host === 'localhost' || (isAddress(host) && isLoopback(host))
  if (isTls || isLocal || inTheClear === true || !lyre.isSealed) return
  throw new UsageError(
    `this network is sealed, but ${url} has no TLS: use mqtts://, or set the option inTheClear (--in-the-clear)`,
  )
}
