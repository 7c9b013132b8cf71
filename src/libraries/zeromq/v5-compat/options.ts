// The options of version 5, by number and by name. Most are options of version 6, with 0 and 1 in
// place of booleans.

import { SocketError } from '../../../../protocol/sockets/errors.ts'
import { INT32_MAX, type Property, toBytes } from '../properties.ts'
import { SOCKET_TYPES } from '../socket.ts'
import { COMMON_OPTIONS, RECEIVE_OPTIONS, SEND_OPTIONS, TYPE_OPTIONS } from '../socket-options.ts'
import type { CoreSocket } from '../sockets/core-socket.ts'
import * as zmq from './constants.ts'

type Option = Partial<Property<CoreSocket>>

/** The options that are also properties of a socket. Times are in milliseconds. */
export interface NamedOptions {
  affinity: number
  backlog: number
  connect_timeout: number
  curve_publickey: string | Buffer
  curve_secretkey: string | Buffer
  curve_server: number
  curve_serverkey: string | Buffer
  heartbeat_ivl: number
  heartbeat_timeout: number
  heartbeat_ttl: number
  identity: string | Buffer
  readonly last_endpoint: string
  linger: number
  readonly mechanism: number
  plain_password: string | Buffer
  plain_server: number
  plain_username: string | Buffer
  rate: number
  rcvbuf: number
  reconnect_ivl: number
  recovery_ivl: number
  sndbuf: number
  zap_domain: string | Buffer
}

const MECHANISMS = ['NULL', 'PLAIN', 'CURVE']
const VERSION_6 = new Map<string, Property<CoreSocket>>(
  Object.entries({ ...COMMON_OPTIONS, ...RECEIVE_OPTIONS, ...SEND_OPTIONS, ...TYPE_OPTIONS }),
)

/** An option of version 6 whose values are converted in each direction. */
function converted(
  name: string,
  read: (value: unknown) => unknown,
  write: (value: unknown) => unknown,
): Option {
  const { get, set } = VERSION_6.get(name) as Property<CoreSocket>
  return {
    get: (socket) => read(get(socket)),
    ...(set && { set: (socket, value) => set(socket, write(value)) }),
  }
}

function same(name: string): Option {
  return VERSION_6.get(name) as Option
}

function flag(name: string): Option {
  return converted(name, Number, Boolean)
}

function text(name: string): Option {
  return converted(
    name,
    (value) => value ?? '',
    (value) => value,
  )
}

function topic(type: 'subscribe' | 'cancel'): Option {
  return { set: (socket, value) => socket.subscribe({ type, topic: toBytes(value, INT32_MAX) }) }
}

function pollBits({ isReadable, isWritable }: CoreSocket): number {
  return (isReadable ? zmq.ZMQ_POLLIN : 0) | (isWritable ? zmq.ZMQ_POLLOUT : 0)
}

const isZero = (value: unknown): boolean => !value

/** The number of each option, how it works, and its name if it has one. */
const ROWS: readonly (readonly [number, Option, (keyof NamedOptions | `_${string}`)?])[] = [
  [zmq.ZMQ_AFFINITY, same('affinity'), 'affinity'],
  [zmq.ZMQ_BACKLOG, same('backlog'), 'backlog'],
  [zmq.ZMQ_CONNECT_TIMEOUT, same('connectTimeout'), 'connect_timeout'],
  [zmq.ZMQ_CURVE_PUBLICKEY, text('curvePublicKey'), 'curve_publickey'],
  [zmq.ZMQ_CURVE_SECRETKEY, text('curveSecretKey'), 'curve_secretkey'],
  [zmq.ZMQ_CURVE_SERVER, flag('curveServer'), 'curve_server'],
  [zmq.ZMQ_CURVE_SERVERKEY, text('curveServerKey'), 'curve_serverkey'],
  [zmq.ZMQ_DELAY_ATTACH_ON_CONNECT, flag('immediate')],
  [zmq.ZMQ_EVENTS, { get: pollBits }, '_ioevents'],
  [zmq.ZMQ_FD, {}, '_fd'],
  [zmq.ZMQ_HEARTBEAT_IVL, same('heartbeatInterval'), 'heartbeat_ivl'],
  [zmq.ZMQ_HEARTBEAT_TIMEOUT, same('heartbeatTimeout'), 'heartbeat_timeout'],
  [zmq.ZMQ_HEARTBEAT_TTL, same('heartbeatTimeToLive'), 'heartbeat_ttl'],
  [zmq.ZMQ_IDENTITY, text('routingId'), 'identity'],
  [zmq.ZMQ_IPV4ONLY, converted('ipv6', (value) => Number(!value), isZero)],
  [zmq.ZMQ_IPV6, flag('ipv6')],
  [zmq.ZMQ_LAST_ENDPOINT, text('lastEndpoint'), 'last_endpoint'],
  [zmq.ZMQ_LINGER, same('linger'), 'linger'],
  [zmq.ZMQ_MAXMSGSIZE, same('maxMessageSize')],
  [
    zmq.ZMQ_MECHANISM,
    { get: ({ settings }) => MECHANISMS.indexOf(settings.mechanism) },
    'mechanism',
  ],
  [zmq.ZMQ_MULTICAST_HOPS, same('multicastHops')],
  [zmq.ZMQ_PLAIN_PASSWORD, text('plainPassword'), 'plain_password'],
  [zmq.ZMQ_PLAIN_SERVER, flag('plainServer'), 'plain_server'],
  [zmq.ZMQ_PLAIN_USERNAME, text('plainUsername'), 'plain_username'],
  [zmq.ZMQ_RATE, same('rate'), 'rate'],
  [zmq.ZMQ_RCVBUF, same('receiveBufferSize'), 'rcvbuf'],
  [zmq.ZMQ_RCVHWM, same('receiveHighWaterMark')],
  // Messages are only read whole.
  [zmq.ZMQ_RCVMORE, { get: () => 0 }, '_receiveMore'],
  [zmq.ZMQ_RCVTIMEO, same('receiveTimeout')],
  [zmq.ZMQ_RECONNECT_IVL, same('reconnectInterval'), 'reconnect_ivl'],
  [zmq.ZMQ_RECONNECT_IVL_MAX, same('reconnectMaxInterval')],
  [zmq.ZMQ_RECOVERY_IVL, same('recoveryInterval'), 'recovery_ivl'],
  [zmq.ZMQ_ROUTER_HANDOVER, flag('handover')],
  [zmq.ZMQ_ROUTER_MANDATORY, flag('mandatory')],
  [zmq.ZMQ_SNDBUF, same('sendBufferSize'), 'sndbuf'],
  [zmq.ZMQ_SNDHWM, same('sendHighWaterMark')],
  [zmq.ZMQ_SNDTIMEO, same('sendTimeout')],
  [zmq.ZMQ_SUBSCRIBE, topic('subscribe'), '_subscribe'],
  [zmq.ZMQ_TCP_ACCEPT_FILTER, text('tcpAcceptFilter')],
  [zmq.ZMQ_TCP_KEEPALIVE, same('tcpKeepalive')],
  [zmq.ZMQ_TCP_KEEPALIVE_CNT, same('tcpKeepaliveCount')],
  [zmq.ZMQ_TCP_KEEPALIVE_IDLE, same('tcpKeepaliveIdle')],
  [zmq.ZMQ_TCP_KEEPALIVE_INTVL, same('tcpKeepaliveInterval')],
  [zmq.ZMQ_TYPE, { get: ({ type }) => SOCKET_TYPES.indexOf(type) }],
  [zmq.ZMQ_UNSUBSCRIBE, topic('cancel'), '_unsubscribe'],
  [zmq.ZMQ_XPUB_VERBOSE, converted('verbosity', (value) => Number(value !== null), toVerbosity)],
  [zmq.ZMQ_ZAP_DOMAIN, text('zapDomain'), 'zap_domain'],
]

const OPTIONS = new Map<unknown, Option>(
  ROWS.flatMap(([number, option, name]) => [
    [number, option] as const,
    [name ?? number, option] as const,
  ]),
)

/** The number of each option that has a name. */
export const options: Readonly<Record<string, number>> = Object.fromEntries(
  ROWS.flatMap(([number, , name]) => (name === undefined ? [] : [[name, number]])),
)

function toVerbosity(value: unknown): 'allSubs' | null {
  return value ? 'allSubs' : null
}

/** @throws SocketError if there is no such option, or if it cannot be read. */
export function getOption(socket: CoreSocket, option: number | string): unknown {
  const get = OPTIONS.get(option)?.get
  if (get === undefined) throw new SocketError('EINVAL')
  return get(socket)
}

/** @throws SocketError if there is no such option, or if it cannot be set. */
export function setOption(socket: CoreSocket, option: number | string, value: unknown): void {
  const set = OPTIONS.get(option)?.set
  if (set === undefined) throw new SocketError('EINVAL')
  set(socket, value)
}
