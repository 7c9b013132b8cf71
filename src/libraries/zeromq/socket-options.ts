// How each option of a socket is checked and where it is kept.

import { decodeZ85, encodeZ85 } from '../../../protocol/security/certificate.ts'
import { SocketError } from '../../../protocol/sockets/errors.ts'
import {
  INT32_MAX,
  ignored,
  type Property,
  textOf,
  toBoolean,
  toBytes,
  toNumber,
} from './properties.ts'
import type { CoreSocket } from './sockets/core-socket.ts'
import type { SocketSettings } from './sockets/options.ts'

type Option = Property<CoreSocket>
type NameOf<Value> = {
  [Name in keyof SocketSettings]: SocketSettings[Name] extends Value ? Name : never
}[keyof SocketSettings]

const KEY_BYTES = 32
const ANY_NUMBER = toNumber(Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY)

/** An option that takes effect at once. */
function live<Name extends keyof SocketSettings>(
  name: Name,
  check: (value: unknown) => SocketSettings[Name],
): Required<Option> {
  return {
    get: ({ settings }) => settings[name],
    set(socket, value) {
      socket.checkOpen()
      socket.settings[name] = check(value)
      socket.handleChange()
    },
  }
}

/** An option that only applies to later calls of bind() and connect(). */
function early({ get, set }: Required<Option>): Required<Option> {
  return {
    get,
    set(socket, value) {
      set(socket, value)
      if (!socket.hasEndpoints) return
      process.emitWarning('Socket option will not take effect until next connect/bind.')
    },
  }
}

function earlyNumber(name: NameOf<number>, min: number, max?: number): Option {
  return early(live(name, toNumber(min, max)))
}

function text(name: NameOf<Uint8Array>): Required<Option> {
  return { set: live(name, toBytes).set, get: ({ settings }) => textOf(settings[name]) }
}

/** An option that also chooses the mechanism, as in libzmq. The last such option decides. */
function choosing(
  { get, set }: Required<Option>,
  choose: (settings: SocketSettings) => Partial<SocketSettings>,
): Option {
  return early({
    get,
    set(socket, value) {
      set(socket, value)
      Object.assign(socket.settings, choose(socket.settings))
    },
  })
}

/**
 * The option `plainServer` or `curveServer`. Unlike in libzmq, `false` has an effect only if this
 * option was true, so that it cannot switch off the security that other options have chosen.
 */
function server(mechanism: 'PLAIN' | 'CURVE'): Option {
  const get = ({ settings }: CoreSocket): boolean =>
    settings.isServer && settings.mechanism === mechanism
  return early({
    get,
    set(socket, value) {
      socket.checkOpen()
      const isServer = toBoolean(value)
      if (isServer === get(socket)) return
      Object.assign(socket.settings, { isServer, mechanism: isServer ? mechanism : 'NULL' })
    },
  })
}

/**
 * The option `plainUsername` or `plainPassword`. Clearing both switches off PLAIN on a client, but
 * never another mechanism.
 */
function login(name: 'plainUsername' | 'plainPassword'): Option {
  return choosing(text(name), ({ plainUsername, plainPassword, mechanism, isServer }) => {
    if (plainUsername.length + plainPassword.length > 0) {
      return { mechanism: 'PLAIN', isServer: false }
    }
    return mechanism === 'PLAIN' && !isServer ? { mechanism: 'NULL' } : {}
  })
}

function key(name: 'curvePublicKey' | 'curveSecretKey' | 'curveServerKey'): Option {
  const { set } = live(name, (value) => {
    const given = toBytes(value)
    const bytes = given.length === KEY_BYTES ? given : decodeZ85(textOf(given) ?? '')
    if (bytes?.length !== KEY_BYTES) throw new SocketError('EINVAL')
    return bytes
  })
  return choosing({ set, get: ({ settings }) => encodeZ85(settings[name]) || null }, () => ({
    mechanism: 'CURVE',
    ...(name === 'curveServerKey' && { isServer: false }),
  }))
}

/** An unsupported option. It throws, because ignoring it would change who gets data. */
function refused(name: string, initial: null | false): Option {
  return {
    get: () => initial,
    set(_, value) {
      if (value !== initial && value !== '') {
        throw new SocketError('ENOTSUP', `Lyre does not support the option ${name}`)
      }
    },
  }
}

function toVerbosity(value: unknown): SocketSettings['verbosity'] {
  if (value === null || value === 'allSubs' || value === 'allSubsUnsubs') return value
  throw new SocketError('EINVAL')
}

/** The options of all sockets. */
export const COMMON_OPTIONS: Readonly<Record<string, Option>> = {
  linger: live('linger', toNumber(-1)),
  immediate: early(live('immediate', toBoolean)),
  ipv6: early(live('ipv6', toBoolean)),
  reconnectInterval: earlyNumber('reconnectInterval', -1),
  reconnectMaxInterval: earlyNumber('reconnectMaxInterval', 0),
  connectTimeout: earlyNumber('connectTimeout', 0),
  handshakeInterval: earlyNumber('handshakeInterval', 0),
  heartbeatInterval: earlyNumber('heartbeatInterval', 0),
  heartbeatTimeout: earlyNumber('heartbeatTimeout', -1),
  heartbeatTimeToLive: earlyNumber('heartbeatTimeToLive', 0, 6_553_599),
  maxMessageSize: earlyNumber('maxMessageSize', -1, Number.MAX_SAFE_INTEGER),
  backlog: earlyNumber('backlog', 0),
  tcpKeepalive: earlyNumber('tcpKeepalive', -1, 1),
  tcpKeepaliveIdle: earlyNumber('tcpKeepaliveIdle', -1),
  plainServer: server('PLAIN'),
  plainUsername: login('plainUsername'),
  plainPassword: login('plainPassword'),
  curveServer: server('CURVE'),
  curvePublicKey: key('curvePublicKey'),
  curveSecretKey: key('curveSecretKey'),
  curveServerKey: key('curveServerKey'),
  zapDomain: early(text('zapDomain')),
  zapEnforceDomain: early(live('zapEnforceDomain', toBoolean)),
  securityMechanism: {
    get: ({ settings: { mechanism } }) => (mechanism === 'NULL' ? null : mechanism.toLowerCase()),
  },
  lastEndpoint: { get: ({ lastEndpoint }) => lastEndpoint ?? null },
  threadSafe: { get: () => false },
  socksProxy: refused('socksProxy', null),
  interface: refused('interface', null),
  tcpAcceptFilter: refused('tcpAcceptFilter', null),
  affinity: ignored(0, ANY_NUMBER),
  rate: ignored(100, ANY_NUMBER),
  recoveryInterval: ignored(10_000, ANY_NUMBER),
  tcpKeepaliveCount: ignored(-1, ANY_NUMBER),
  tcpKeepaliveInterval: ignored(-1, ANY_NUMBER),
  tcpMaxRetransmitTimeout: ignored(0, ANY_NUMBER),
  typeOfService: ignored(0, ANY_NUMBER),
  multicastMaxTransportDataUnit: ignored(1_500, ANY_NUMBER),
  vmciBufferSize: ignored(0, ANY_NUMBER),
  vmciBufferMinSize: ignored(0, ANY_NUMBER),
  vmciBufferMaxSize: ignored(0, ANY_NUMBER),
  vmciConnectTimeout: ignored(-1, ANY_NUMBER),
  loopbackFastPath: ignored(false, toBoolean),
}

export const SEND_OPTIONS: Readonly<Record<string, Option>> = {
  sendHighWaterMark: live('sendHighWaterMark', toNumber(0)),
  sendTimeout: live('sendTimeout', toNumber(-1)),
  sendBufferSize: ignored(-1, ANY_NUMBER),
  multicastHops: ignored(1, ANY_NUMBER),
}

export const RECEIVE_OPTIONS: Readonly<Record<string, Option>> = {
  receiveHighWaterMark: live('receiveHighWaterMark', toNumber(0)),
  receiveTimeout: live('receiveTimeout', toNumber(-1)),
  receiveBufferSize: ignored(-1, ANY_NUMBER),
}

/** The options that only some types have. */
export const TYPE_OPTIONS: Readonly<Record<string, Option>> = {
  routingId: early(text('routingId')),
  conflate: early(live('conflate', toBoolean)),
  correlate: live('correlate', toBoolean),
  relaxed: live('relaxed', toBoolean),
  mandatory: live('mandatory', toBoolean),
  handover: live('handover', toBoolean),
  probeRouter: live('probeRouter', toBoolean),
  noDrop: live('noDrop', toBoolean),
  invertMatching: live('invertMatching', toBoolean),
  notify: live('notify', toBoolean),
  verbosity: live('verbosity', toVerbosity),
  manual: refused('manual', false),
  welcomeMessage: {
    get: ({ settings }) => textOf(settings.welcomeMessage),
    set: live('welcomeMessage', (value) => {
      const bytes = toBytes(value, INT32_MAX)
      return bytes.length > 0 ? bytes : null
    }).set,
  },
}
