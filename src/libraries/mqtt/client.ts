// The adapter for mqtt.js: it loads the package, builds the connection options, and explains
// connection failures.

import { utf8 } from '../../../protocol/base/bytes.ts'
import type { Body, Properties } from '../../../protocol/mqtt/payloads.ts'
import { hideSecrets, UsageError } from '../kit.ts'
import type { Broker } from './options.ts'
import type { MqttConnect } from './types.ts'

/** The MQTT keepalive. The broker publishes the last will after 1.5 times this much silence. */
export const KEEPALIVE_SECONDS = 10
/**
 * The Maximum Packet Size that we announce. The broker silently drops larger packets; smaller ones
 * that exceed the bridge's payload limit cause a warning.
 */
const PACKET_BYTES_MAX = 16_777_216
const SESSION_TAKEN_OVER = 142

/** The limits that a broker announces in its CONNACK. */
export interface BrokerLimits {
  readonly receiveMaximum?: number
  readonly serverKeepAlive?: number
  readonly maximumPacketSize?: number
  readonly subscriptionIdentifiersAvailable?: boolean
}

/** A message as mqtt.js parses it. */
export interface Packet {
  readonly retain: boolean
  readonly properties?: Properties & { readonly subscriptionIdentifier?: number | number[] }
}

/** MqttClient with the types that a bridge relies on. */
export interface Client {
  on(event: 'connect', listener: (packet: { readonly properties?: BrokerLimits }) => void): void
  on(event: 'message', listener: (topic: string, payload: Uint8Array, packet: Packet) => void): void
  on(event: 'disconnect', listener: (packet: { readonly reasonCode?: number }) => void): void
  on(event: 'error' | 'close', listener: (error?: unknown) => void): void
  publish(topic: string, payload: Uint8Array, options: object, done?: Done): void
  subscribe(filter: string, options: object, done: Done): void
  unsubscribe(filter: string, options: object, done: Done): void
  end(force: boolean): void
  getLastMessageId?(): number
  removeOutgoingMessage?(messageId: number): void
  readonly options?: { keepalive?: number }
  readonly stream?: {
    on?(event: 'data', listener: () => void): void
    readonly writableLength: number
    write?(bytes: Uint8Array): void
    setNoDelay?(isOn: boolean): void
    destroy?(): void
  }
}

type Done = (error?: Error | null) => void

/** Why a connection has ended or never began. */
export interface Failure {
  /**
   * `refused`: trying again does not help until a person changes something. `evicted`: another
   * client has taken the id.
   */
  readonly kind: 'refused' | 'lost' | 'evicted'
  /** Whether we closed the connection because the broker did not answer. */
  readonly isSilence?: boolean
  /** A sentence that names the broker, and has no password. */
  readonly text: string
}

/** @throws UsageError if the package is not installed. */
export async function loadConnect(): Promise<MqttConnect> {
  try {
    return withoutLeaks((await import('mqtt')).default.connect)
  } catch (error) {
    if (!String(Object(error).code).endsWith('MODULE_NOT_FOUND')) throw error
    throw new UsageError('a bridge to MQTT needs the package mqtt: npm install mqtt')
  }
}

/**
 * Keeps the password out of debug logs: with DEBUG=*, mqtt.js prints each packet, and its encoder
 * prints each string.
 */
function withoutLeaks(connect: MqttConnect): MqttConnect {
  return (url, options) => {
    const { password } = options as { readonly password?: string }
    const bytes = password === undefined ? undefined : asBuffer(utf8(password))
    return connect(url, { ...options, password: bytes, log: () => {} })
  }
}

/**
 * Starts one connection. The client never reconnects and queues nothing.
 * @param will the topic of the last will, `offline`.
 */
export function createClient(broker: Broker, clientId: string, will?: string): Client {
  const { url, username, password, ca, cert, key, serverName: servername } = broker
  const options = {
    clientId,
    // MQTT 5 allows a password without a user, but mqtt.js does not.
    username: username ?? (password === undefined ? undefined : ''),
    password,
    ca,
    cert,
    key,
    ...(servername !== undefined && { servername, wsOptions: { servername } }),
    protocolVersion: 5,
    clean: true,
    keepalive: KEEPALIVE_SECONDS,
    reconnectPeriod: 0,
    resubscribe: false,
    queueQoSZero: false,
    properties: { maximumPacketSize: PACKET_BYTES_MAX },
    will: will && { topic: will, payload: 'offline', qos: 1, retain: true },
  }

  const client = broker.connect(url, options) as unknown as Client
  // The CONNECT already has the keepalive. Turn off the pings of mqtt.js, because keepalive.ts
  // sends them.
  if (client.options && client.stream?.write && client.stream.on) client.options.keepalive = 0
  return client
}

/** Wraps bytes in a Buffer without copying them. */
export function asBuffer(bytes: Uint8Array): Uint8Array {
  // biome-ignore lint/style/noRestrictedGlobals: mqtt.js refuses other bytes.
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** The properties of a body as options of publish(). */
export function propertiesOf({ properties }: Body): { readonly properties?: object } {
  if (properties === undefined) return {}
  const { correlationData } = properties
  return {
    properties: correlationData
      ? { ...properties, correlationData: asBuffer(correlationData) }
      : properties,
  }
}

/** The failure behind an error of the client. */
export function failureOf(broker: Broker, error: unknown, wasConnected: boolean): Failure {
  const { code, reason, message } = Object(error)
  const detail = hideSecrets(String(reason || message || code), secretsOf(broker)).trim()
  const name = `the broker at ${broker.url}`
  const refused = (text: string): Failure => ({ kind: 'refused', text: `${name} ${text}` })
  const lost = (text: string): Failure => ({ kind: 'lost', text })

  if (wasConnected) return lost(`the connection to ${name} is lost: ${detail}`)

  if (code === 1 || code === 132)
    return refused('does not speak MQTT 5: update it, or turn MQTT 5 on')
  if (code === 4 || code === 5 || code === 134 || code === 135) {
    const hasLogin = broker.username !== undefined || broker.password !== undefined
    return refused(
      hasLogin ? 'refuses the user name or the password' : 'needs a user name and a password',
    )
  }
  if (code === 129) return refused('does not answer in MQTT 5: check its port and its version')
  // Unavailable, busy, or above a quota.
  if ([3, 136, 137, 151, 159].includes(code)) return lost(`${name} is not ready: ${detail}`)
  if (typeof code === 'number') return refused(`refuses this client: ${detail}`)

  // A machine without a real-time clock boots with an old date until NTP sets it, so retrying can
  // help.
  if (code === 'CERT_NOT_YET_VALID') {
    return lost(`the certificate of ${name} is not yet valid: check the clock of this machine`)
  }
  if (/ALERT/.test(code)) {
    return refused(
      `refuses the TLS connection, and may need a certificate of this client: ${detail}`,
    )
  }
  if (/SELF_SIGNED|UNABLE_TO_/.test(code)) {
    return refused(
      `has a certificate of an unknown authority (${detail}): set the option ca (--ca)`,
    )
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return refused(
      `has a wrong certificate (${detail}): use a name in it, or set the option serverName (--server-name)`,
    )
  }
  if (/CERT|ERR_TLS/.test(code)) return refused(`has a wrong certificate: ${detail}`)
  if (/ERR_SSL|EPROTO/.test(code)) return refused(`does not speak TLS on this port: ${detail}`)

  if (error === undefined || code === 'ECONNRESET') {
    return lost(
      `${name} closes the connection without an answer: check that this port is for ${broker.isTls ? 'TLS' : 'MQTT without TLS'}, and that it speaks MQTT 5`,
    )
  }
  return lost(`${name} is unreachable: ${detail}`)
}

/** The failure behind a DISCONNECT of the broker. */
export function failureOfReason(broker: Broker, reasonCode = 0): Failure {
  if (reasonCode === SESSION_TAKEN_OVER) return evictionOf(broker)
  const reason = REASONS[reasonCode] ?? `reason code ${reasonCode}`
  return { kind: 'lost', text: `the broker at ${broker.url} has closed the connection: ${reason}` }
}

/** Another bridge has connected with the client id of the site. */
export function evictionOf({ url, site }: Broker): Failure {
  const cause = 'either this network is split, or another network has the same site name'
  return {
    kind: 'evicted',
    text: `another bridge has taken over the site ${site} at ${url}: ${cause}`,
  }
}

/**
 * The failure if the bridge's connection ends while a second connection probes the broker's size
 * limit.
 */
export function lossInTrial({ url }: Broker): Failure {
  const advice =
    'if that happens again, let its user connect twice (use_username_as_clientid false)'
  return {
    kind: 'lost',
    text: `the connection to the broker at ${url} has ended while a second one tried the size of a message: ${advice}`,
  }
}

const REASONS: Readonly<Record<number, string>> = {
  135: 'this client is not authorized',
  139: 'it shuts down',
  141: 'it has not heard this client in time',
  149: 'a packet was too large',
  150: 'there were too many messages',
  151: 'a quota is exceeded',
}

/**
 * The strings to redact from mqtt.js errors. A very short password is left out, because the
 * redacted spots would reveal its letters.
 */
export function secretsOf({ password = '' }: Broker): string[] {
  return password.length < 4 ? [] : [password]
}
