// The twelve socket types, each with its own options.

import { coreOf } from './core-socket-lookup.ts'
import type { Message, MessageLike } from './messages.ts'
import { defineProperties, INT32_MAX, toBytes } from './properties.ts'
import { DuplexSocket, ReceivingSocket, SendingSocket } from './send-receive-sockets.ts'
import { checkAddress, SOCKET_TYPES, type Socket, type SocketOptions } from './socket.ts'
import { TYPE_OPTIONS } from './socket-options.ts'

/** The options of `connect()` of a `Router`. */
export interface RouterConnectOptions {
  /** The routing id that the peer gets. */
  routingId?: string
}

/** The options of `connect()` of a `Stream`. */
export type StreamConnectOptions = RouterConnectOptions

/** Talks to exactly one other `Pair`. */
export class Pair extends DuplexSocket {
  constructor(options?: SocketOptions<Pair>) {
    super(SOCKET_TYPES.indexOf('PAIR'), options)
  }
}

/**
 * Sends each message to all subscribers that want it. A subscriber whose queue is full misses it.
 */
export class Publisher extends SendingSocket {
  /**
   * Whether `send()` waits for a subscriber whose queue is full, instead of skipping it. Default:
   * false.
   */
  declare noDrop: boolean
  /** Whether each queue keeps only its newest message. Default: false. */
  declare conflate: boolean
  /**
   * Whether topics name the messages that a subscriber does not get. Set it on both sides. Default:
   * false.
   */
  declare invertMatching: boolean

  constructor(options?: SocketOptions<Publisher>) {
    super(SOCKET_TYPES.indexOf('PUB'), options)
  }
}

/** Receives from publishers. It gets nothing before `subscribe()`. */
export class Subscriber extends ReceivingSocket {
  /** Whether each queue keeps only its newest message. Default: false. */
  declare conflate: boolean
  /**
   * Whether topics name the messages that a subscriber does not get. Set it on both sides. Default:
   * false.
   */
  declare invertMatching: boolean

  constructor(options?: SocketOptions<Subscriber>) {
    super(SOCKET_TYPES.indexOf('SUB'), options)
  }

  /**
   * Asks for the messages whose first frame begins with one of the topics. Without a topic, it asks
   * for all.
   */
  subscribe(...topics: (Uint8Array | string)[]): void {
    changeTopics(this, 'subscribe', topics)
  }

  /** Ends one `subscribe()` for each topic. */
  unsubscribe(...topics: (Uint8Array | string)[]): void {
    changeTopics(this, 'cancel', topics)
  }
}

/** Sends a request to one of its peers in turn, and then receives the reply. */
export class Request extends DuplexSocket {
  /**
   * The name by which a ROUTER knows this socket: at most 255 bytes. Default: the ROUTER chooses
   * one.
   */
  declare routingId: string | null
  /**
   * Whether each connection begins with an empty message, so that a ROUTER learns of this socket.
   * Default: false.
   */
  declare probeRouter: boolean
  /**
   * Whether each request has a number, so that a late reply to an earlier one is dropped. Default:
   * false.
   */
  declare correlate: boolean
  /**
   * Whether a new request may replace one that has no reply yet. Use it with `correlate`. Default:
   * false.
   */
  declare relaxed: boolean

  constructor(options?: SocketOptions<Request>) {
    super(SOCKET_TYPES.indexOf('REQ'), options)
  }
}

/** Receives a request, and then sends the reply to the same peer. */
export class Reply extends DuplexSocket {
  /**
   * The name by which a ROUTER knows this socket: at most 255 bytes. Default: the ROUTER chooses
   * one.
   */
  declare routingId: string | null

  constructor(options?: SocketOptions<Reply>) {
    super(SOCKET_TYPES.indexOf('REP'), options)
  }
}

/** Sends to its peers in turn and receives from all of them, in any order. */
export class Dealer extends DuplexSocket {
  /**
   * The name by which a ROUTER knows this socket: at most 255 bytes. Default: the ROUTER chooses
   * one.
   */
  declare routingId: string | null
  /**
   * Whether each connection begins with an empty message, so that a ROUTER learns of this socket.
   * Default: false.
   */
  declare probeRouter: boolean
  /** Whether each queue keeps only its newest message. Default: false. */
  declare conflate: boolean

  constructor(options?: SocketOptions<Dealer>) {
    super(SOCKET_TYPES.indexOf('DEALER'), options)
  }
}

/** The first frame of each message, sent or received, is the routing id of the peer. */
export class Router extends DuplexSocket {
  /**
   * The name by which a ROUTER knows this socket: at most 255 bytes. Default: the ROUTER chooses
   * one.
   */
  declare routingId: string | null
  /**
   * Whether `send()` fails with `EHOSTUNREACH` for an unknown peer and waits for a full one,
   * instead of dropping. Default: false.
   */
  declare mandatory: boolean
  /**
   * Whether each connection begins with an empty message, so that a ROUTER learns of this socket.
   * Default: false.
   */
  declare probeRouter: boolean
  /**
   * Whether a new peer replaces one with the same routing id, instead of being refused. Default:
   * false.
   */
  declare handover: boolean

  constructor(options?: SocketOptions<Router>) {
    super(SOCKET_TYPES.indexOf('ROUTER'), options)
  }

  /**
   * Like `connect()` of other sockets. With `routingId`, messages can be sent to the peer at once.
   */
  override connect(address: string, options: RouterConnectOptions = {}): void {
    connectAs(this, address, options)
  }
}

/** Receives from `Push` sockets in turn. */
export class Pull extends ReceivingSocket {
  /** Whether each queue keeps only its newest message. Default: false. */
  declare conflate: boolean

  constructor(options?: SocketOptions<Pull>) {
    super(SOCKET_TYPES.indexOf('PULL'), options)
  }
}

/** Sends to `Pull` sockets in turn, and waits while all of them are full. */
export class Push extends SendingSocket {
  /** Whether each queue keeps only its newest message. Default: false. */
  declare conflate: boolean

  constructor(options?: SocketOptions<Push>) {
    super(SOCKET_TYPES.indexOf('PUSH'), options)
  }
}

/**
 * A `Publisher` that also receives the subscriptions: a byte 1 or 0 for subscribe or cancel, and
 * then the topic.
 */
export class XPublisher extends DuplexSocket {
  /**
   * Whether `send()` waits for a subscriber whose queue is full, instead of skipping it. Default:
   * false.
   */
  declare noDrop: boolean
  /** Not supported: setting it throws. */
  declare manual: boolean
  /** The first message of each connection. Subscribers need a topic that matches it. */
  declare welcomeMessage: string | null
  /**
   * Whether topics name the messages that a subscriber does not get. Set it on both sides. Default:
   * false.
   */
  declare invertMatching: boolean
  /**
   * Which subscriptions are reported. Default: null, only the first subscription and the last
   * cancel of each topic.
   */
  declare verbosity: null | 'allSubs' | 'allSubsUnsubs'

  constructor(options?: SocketOptions<XPublisher>) {
    super(SOCKET_TYPES.indexOf('XPUB'), options)
  }
}

/** A `Subscriber` that subscribes by sending the messages that an `XPublisher` receives. */
export class XSubscriber extends DuplexSocket {
  constructor(options?: SocketOptions<XSubscriber>) {
    super(SOCKET_TYPES.indexOf('XSUB'), options)
  }
}

/**
 * Talks plain TCP. Each message is a routing id and some bytes. Sending no bytes closes that
 * connection.
 */
export class Stream extends DuplexSocket<[MessageLike, MessageLike], [Message, Message]> {
  /** Whether an empty frame reports the beginning and the end of each connection. Default: true. */
  declare notify: boolean

  constructor(options?: SocketOptions<Stream>) {
    super(SOCKET_TYPES.indexOf('STREAM'), options)
  }

  /**
   * Like `connect()` of other sockets. With `routingId`, messages can be sent to the peer at once.
   */
  override connect(address: string, options: StreamConnectOptions = {}): void {
    connectAs(this, address, options)
  }
}

addOptions(Publisher, ['noDrop', 'conflate', 'invertMatching'])
addOptions(Subscriber, ['conflate', 'invertMatching'])
addOptions(Request, ['routingId', 'probeRouter', 'correlate', 'relaxed'])
addOptions(Reply, ['routingId'])
addOptions(Dealer, ['routingId', 'probeRouter', 'conflate'])
addOptions(Router, ['routingId', 'mandatory', 'probeRouter', 'handover'])
addOptions(Pull, ['conflate'])
addOptions(Push, ['conflate'])
addOptions(XPublisher, ['noDrop', 'manual', 'welcomeMessage', 'invertMatching', 'verbosity'])
addOptions(Stream, ['notify'])

function addOptions<Type extends Socket>(
  type: { readonly prototype: Type; readonly name: string },
  names: readonly (keyof Type & string)[],
): void {
  const own = Object.entries(TYPE_OPTIONS).filter(([name]) => names.some((one) => one === name))
  defineProperties(type, Object.fromEntries(own), coreOf)
}

function connectAs(socket: Socket, address: string, { routingId }: RouterConnectOptions): void {
  coreOf(socket).connect(checkAddress(address), routingId ? toBytes(routingId) : undefined)
}

function changeTopics(
  socket: Socket,
  type: 'subscribe' | 'cancel',
  topics: readonly unknown[],
): void {
  for (const topic of topics.length > 0 ? topics : [null]) {
    coreOf(socket).subscribe({ type, topic: toBytes(topic, INT32_MAX) })
  }
}
