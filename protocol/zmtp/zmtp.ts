// ZMTP 3.1, the transport under every connection: a greeting, the handshake of a security
// mechanism, then messages of frames and a few commands. A ZmtpConnection is one end of one byte
// stream. It reads only in pollEvent(), so its owner can stop between two messages. It also talks
// to peers with ZMTP 3.0.
// Spec: zmtp.md, after 37/ZMTP and 23/ZMTP.

import { assert } from '../base/assert.ts'
import { fromUtf8, NO_BYTES, Reader, utf8, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { CAN_FREE } from '../base/free-buffer.ts'
import { EncryptedTraffic } from './encrypted-traffic.ts'
import { type Allocate, COMMAND, COMMAND_BYTES_MAX, FrameReader, MORE } from './frame-reader.ts'
import { encodeMessage, FrameWriter } from './frame-writer.ts'
import { GREETING_BYTES, greetingOf, isMechanism } from './greeting.ts'
import {
  decodeHeartbeatCommand,
  encodeHeartbeatCommand,
  type HeartbeatList,
  type HeartbeatListRequest,
} from './indirect-heartbeat-commands.ts'
import {
  type AnySocketType,
  begins,
  type Command,
  commandName,
  decodeCommand,
  IDENTITY_BYTES_MAX,
  type Mechanism,
  type Metadata,
  printable,
} from './mechanism.ts'
import { MemoryBudget } from './memory-budget.ts'
import { Refusal } from './refusal.ts'
import { ResendBuffer } from './resend-buffer.ts'
import {
  encodeSubscription,
  type Subscription,
  subscriptionInCommand,
  subscriptionInMessage,
  TOPIC_BYTES_MAX,
} from './subscriptions.ts'

export {
  type AnySocketType,
  type Command,
  IDENTITY_BYTES_MAX,
  type Mechanism,
  type Metadata,
  NullMechanism,
  type Seal,
  type SocketType,
} from './mechanism.ts'
export { type Subscription, TOPIC_BYTES_MAX } from './subscriptions.ts'

/** For each socket type of ours, the types that the peer may have (zmtp.md 4.2). */
export const PARTNERS: Readonly<Record<AnySocketType, readonly string[]>> = {
  REQ: ['REP', 'ROUTER'],
  REP: ['REQ', 'DEALER'],
  ROUTER: ['REQ', 'DEALER', 'ROUTER'],
  DEALER: ['REP', 'DEALER', 'ROUTER'],
  PUB: ['SUB', 'XSUB'],
  XPUB: ['SUB', 'XSUB'],
  SUB: ['PUB', 'XPUB'],
  XSUB: ['PUB', 'XPUB'],
  PUSH: ['PULL'],
  PULL: ['PUSH'],
  PAIR: ['PAIR'],
}

/** The limits of one connection, all checked before anything is allocated. */
export interface ZmtpLimits {
  /**
   * How long the other side may take for the greeting, and then for each command of the handshake.
   */
  readonly handshakeTimeoutMs: number
  /** Bytes of all frames of a message. */
  readonly messageBytesMax: number
  /** Frames of a message. */
  readonly messageFramesMax: number
  /** Bytes of a topic in a subscription. Default: 255. */
  readonly topicBytesMax?: number
}

/** The default limits. */
export const ZMTP_LIMITS: ZmtpLimits = {
  handshakeTimeoutMs: 5_000,
  messageBytesMax: 67_108_864,
  messageFramesMax: 1_024,
}

/** A PONG repeats at most this many bytes of the PING's context (zmtp.md 5.2). */
export const PING_CONTEXT_BYTES_MAX = 16

/** A command between Lyre nodes (zmtp.md 9 and 11). */
export type PeerCommand = HeartbeatListRequest | HeartbeatList | { readonly type: 'stopping' }

/** An event of a connection. The message of `error` is written for people. */
export type ZmtpEvent =
  | { readonly type: 'ready'; readonly identity: Uint8Array; readonly metadata: Metadata }
  | ZmtpMessage
  | { readonly type: 'pong'; readonly context: Uint8Array }
  | Subscription
  | PeerCommand
  /**
   * Several frames were read without an event. There may be more to read, but let other connections
   * read first.
   */
  | { readonly type: 'passed' }
  | { readonly type: 'closed'; readonly error: WireError }

/**
 * After this many frames and commands without an event, pollEvent() returns `passed`
 * (zmtp.md 3.10).
 */
const FRAMES_AT_ONCE = 8
/**
 * The most PONGs that may wait. A peer that sends PINGs faster than it reads gets no more answers
 * (zmtp.md 5.3).
 */
const PONGS_MAX = 16
/** Approximate memory of a frame without its bytes. */
const FRAME_COST_BYTES = 256
/** All messages with only one frame share this list, which never changes. */
const NO_FRAMES: Uint8Array[] = []
// Encoded once, because large networks send PING and PONG more often than anything else.
const ERROR = commandName('ERROR')
/**
 * The malformed ERROR that libzmq sends for PLAIN: an escape sequence in its source swallows the
 * length and the E (zmtp.md 6.2, 6.4).
 */
const MISSPELT_ERROR = utf8('\x5eRROR')
const PING = commandName('PING')
/** A PING with a TTL of 0 (zmtp.md 5.1). */
const OUR_PING = new Writer().bytes(PING).u16(0).finish()
const PONG = commandName('PONG')
const ROLL_CALL = commandName('ROLLCALL')
const ROLL = commandName('ROLL')
const STOPPING = commandName('STOPPING')

/**
 * One whole message. Each connection reuses one object, so its content is valid only until the next
 * pollEvent(). The first frame is usually a few bytes that are read at once. So it stays in the
 * memory where it arrived, and only `frames` creates a view of it. Both save a third of the garbage
 * of a small message.
 */
export class ZmtpMessage {
  readonly type = 'message'
  /** The memory that contains the first frame, from `start` up to, but not including, `end`. */
  octets: Uint8Array = NO_BYTES
  start = 0
  end = 0
  /** The frames that follow the first one. */
  rest: Uint8Array[] = NO_FRAMES

  /** All frames, at least one. */
  get frames(): readonly Uint8Array[] {
    return [this.octets.subarray(this.start, this.end), ...this.rest]
  }

  takeFirstFrame({ octets, start, end }: FrameReader): void {
    // Comparing is faster than storing the same value again.
    if (this.octets !== octets) this.octets = octets
    this.start = start
    this.end = end
  }
}

type FirstFrame = Pick<ZmtpMessage, 'octets' | 'start' | 'end'>

type State =
  | { readonly type: 'greeting' | 'handshake'; readonly mechanism: Mechanism }
  | { readonly type: 'ready' }
  /** `error` is undefined if the owner needs no event. */
  | { readonly type: 'closed'; readonly error: WireError | undefined }

const READY_STATE: State = { type: 'ready' }
const ENDED_STATE: State = { type: 'closed', error: undefined }

/**
 * One pooled message object, taken by the next connection that reads, so that quiet connections
 * need not hold their own.
 */
let spareMessage: ZmtpMessage | undefined

function takeMessage(): ZmtpMessage {
  const message = spareMessage ?? new ZmtpMessage()
  spareMessage = undefined
  return message
}

/**
 * One end of a connection. It takes and returns bytes; its owner has the stream, the clock and the
 * timer. It keeps memory only while it needs it.
 *
 * The owner has four duties:
 *
 * 1. Pass the bytes that arrive to handleBytes(), or read them into room() and call filled(). Do
 *    not change them afterwards, because frames are views of them.
 * 2. Call pollEvent() until it returns undefined, because nothing is parsed before that. You may
 *    pause between two events. A message object is valid only until the next call.
 * 3. After the constructor, pollEvent() and each method that queues something, write all that
 *    pollOutput() returns, and call release(). If the stream still holds those buffers, call
 *    drained() once it has finished with them.
 * 4. Set a timer to pollTimeout(). When it fires, call handleTimeout(), and then pollEvent().
 *
 * Send messages only while `ready` is true. Bad input does not throw: it gives the last event,
 * `closed`. Then write the remaining output, and close the stream. Whenever you drop a connection,
 * call close() to free its memory.
 */
export class ZmtpConnection {
  readonly #socketType: AnySocketType
  readonly #publishes: boolean
  readonly #limits: ZmtpLimits
  #messageBytesMax: number
  #isTrusted = false
  readonly #budget: MemoryBudget | undefined
  readonly #allocate: Allocate | undefined
  readonly #copiesViews: boolean | undefined
  #input: FrameReader | undefined
  #output: FrameWriter | undefined
  /** Undefined unless the mechanism changes the traffic, for instance by encryption. */
  readonly #sealed: EncryptedTraffic | undefined
  #state: State
  #isReady = false
  #minor = 0
  /** The message that is arriving. */
  #message: ZmtpMessage | undefined
  #framesCount = 0
  #framesBytes = 0
  /** How many PONGs wait. */
  #pongs = 0
  #hasPinged = false
  /** Whether messages are kept until they are confirmed. */
  #hasResendBuffer = false
  /** The value of `position` when the current FrameWriter was created. */
  #writerStart = 0
  /**
   * The TTL from the other side's PING. Undefined instead of Infinity if there is none, because
   * that takes less memory.
   */
  #ttlMs: number | undefined
  #deadline: number | undefined

  /**
   * Queues our greeting.
   * @param options our side of the connection. The mechanism sends our properties. `allocate`
   *   returns memory to read into. Connections with the same `allocate` share one budget for
   *   preallocating frames (zmtp.md 3.11). Without it, buffers grow only as bytes arrive.
   *   `copiesViews` says that the caller copies each frame into its own buffer, so large frames are
   *   better read directly into one.
   */
  constructor(
    options: {
      readonly socketType: AnySocketType
      readonly mechanism: Mechanism
      readonly limits: ZmtpLimits
      readonly allocate?: Allocate
      readonly copiesViews?: boolean
    },
    now: number,
  ) {
    this.#socketType = options.socketType
    this.#publishes = options.socketType.endsWith('PUB')
    this.#state = { type: 'greeting', mechanism: options.mechanism }
    const { seal } = options.mechanism
    this.#sealed = seal && new EncryptedTraffic(seal)
    this.#limits = options.limits
    this.#messageBytesMax = options.limits.messageBytesMax
    this.#allocate = options.allocate
    this.#copiesViews = options.copiesViews
    this.#budget = options.allocate && MemoryBudget.of(options.allocate)
    this.#deadline = now + options.limits.handshakeTimeoutMs
    this.#writer().raw(greetingOf(options.mechanism.name))
  }

  /** Whether messages can be sent. */
  get ready(): boolean {
    return this.#isReady
  }

  /** Whether the other side has sent a PING. */
  get hasPinged(): boolean {
    return this.#hasPinged
  }

  /** Whether the other side knows PING, which is part of ZMTP since 3.1. */
  get heartbeats(): boolean {
    return this.ready && this.#minor >= 1
  }

  /**
   * Takes bytes of the stream, in pieces of any size. They belong to the connection now: frames are
   * views of them.
   */
  handleBytes(bytes: Uint8Array, now: number): void {
    if (this.#state.type === 'closed') return
    if (this.#sealed === undefined) this.#reader().add(bytes)
    else this.#sealed.add(bytes, this.#reader())
    if (this.#ttlMs !== undefined) this.#deadline = now + this.#ttlMs
  }

  /**
   * Returns memory for the next bytes. Write them to its beginning, and pass their number to
   * filled(). Undefined while little arrives.
   */
  room(): Uint8Array | undefined {
    if (this.#state.type === 'closed') return undefined
    return this.#sealed === undefined ? this.#input?.room() : this.#sealed.room()
  }

  /** Takes the first `count` bytes of the memory that room() returned. */
  filled(count: number, now: number): void {
    if (this.#state.type === 'closed') return
    if (this.#sealed === undefined) this.#reader().filled(count)
    else this.#sealed.filled(count)
    if (this.#ttlMs !== undefined) this.#deadline = now + this.#ttlMs
  }

  /**
   * Restarts the deadline, because the owner did not run and could not read what arrived
   * (zmtp.md 5.4).
   */
  restartDeadline(now: number): void {
    if (this.#deadline !== undefined)
      this.#deadline = now + (this.#ttlMs ?? this.#limits.handshakeTimeoutMs)
  }

  /**
   * Closes the connection if the handshake is late, or if nothing arrived within the TTL of the
   * other side.
   */
  handleTimeout(now: number): void {
    if (now < this.pollTimeout()) return
    this.#fail(
      this.ready
        ? new WireError('zmtp.md 5.4', 'the peer sent nothing within the time that it promised')
        : new WireError(
            'zmtp.md 4.5',
            `no handshake within ${this.#limits.handshakeTimeoutMs} ms`,
            'handshake-timeout',
          ),
    )
  }

  /** When handleTimeout() has something to do; Infinity if never. */
  pollTimeout(): number {
    if (this.#state.type === 'closed') return Number.POSITIVE_INFINITY
    return this.#deadline ?? Number.POSITIVE_INFINITY
  }

  /**
   * Reads until there is an event. Undefined if more bytes are needed. After `closed` there are no
   * more events: write what pollOutput() returns, and close the stream.
   */
  pollEvent(now: number): ZmtpEvent | undefined {
    try {
      for (let count = 0; this.#state.type !== 'closed'; count++) {
        if (count === FRAMES_AT_ONCE) return { type: 'passed' }
        const state = this.#state
        const event =
          state.type === 'ready' ? this.#readTraffic(now) : this.#readHandshake(state, now)
        if (event === 'starved') {
          if (this.#sealed?.open(this.#reader(), this.#messageBytesMax)) continue
          if (this.#framesCount === 0) this.#forget()
          if (this.#input?.idle) this.#input = undefined
          break
        }

        if (event === undefined) continue
        if (event.type !== 'message' || !this.#publishes) return event
        const subscription = subscriptionInMessage(event, this.#limits.topicBytesMax)
        if (subscription !== undefined) return subscription
        if (this.#socketType === 'XPUB') return event
      }
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      // An ERROR of the other side is not answered with an ERROR.
      if (this.#state.type === 'handshake' && error.code !== 'peer-refused') {
        this.#sendError(error, this.#state.mechanism)
      }
      this.#fail(error)
    }

    if (this.#state.type !== 'closed') return undefined
    const { error } = this.#state
    this.#state = ENDED_STATE
    return error && { type: 'closed', error }
  }

  /**
   * A shortcut right after pollEvent() has returned a message, for a next one with two frames.
   * @param follows says whether the first frame of that message is the expected one.
   * @returns its second frame. Undefined if pollEvent() has to read what comes next.
   */
  pollFollower(follows: (last: FirstFrame, next: FirstFrame) => boolean): Uint8Array | undefined {
    const input = this.#input
    const message = this.#message
    if (input === undefined || message === undefined) return undefined
    if (!input.pair(this.#messageBytesMax)) return undefined
    if (!follows(message, input)) {
      input.unreadPair()
      return undefined
    }
    message.takeFirstFrame(input)
    return input.second()
  }

  /**
   * Stops reading, and frees the memory of an incomplete message. Call it when the stream ends or
   * you drop the connection, or that memory stays missing from the budget (zmtp.md 3.11). No event
   * follows. It is idempotent, and changes neither `ready` nor the output.
   */
  close(): void {
    this.#state = ENDED_STATE
    this.#input?.dropFrame()
    this.#input = undefined
    // The owner may still be reading a complete message.
    if (this.#framesCount > 0) this.#forget()
  }

  /**
   * Queues one message of at least one frame. The connection has to be ready. Bodies up to 4,096
   * bytes are copied; longer ones must not change until they are written.
   * @param head contains the first frame, which is copied.
   */
  send(frames: readonly Uint8Array[], head?: Writer): void {
    assert(this.#isReady, 'a message was sent before the handshake')
    this.#writer().message(frames, head)
  }

  /**
   * Encodes one message for sendEncoded(). The result is valid until the next call.
   * @param bytes the size of all frames.
   */
  static encode(frames: readonly Uint8Array[], head: Writer, bytes: number): Uint8Array {
    return encodeMessage(frames, head, bytes)
  }

  /** Queues the result of encode(), which is copied. The connection has to be ready. */
  sendEncoded(bytes: Uint8Array): void {
    assert(this.#isReady, 'a message was sent before the handshake')
    this.#writer().raw(bytes)
  }

  /**
   * Queues a PING, which needs `heartbeats`. The answer is the event `pong` with the same context
   * of 0 to 16 bytes.
   * @param ttlMs promises to send again within this time. Nodes promise nothing (zmtp.md 5.1).
   */
  ping(context: Uint8Array, ttlMs = 0): void {
    assert(this.heartbeats, 'a PING was sent to a peer that does not know it')
    assert(context.length <= PING_CONTEXT_BYTES_MAX, 'the context of a PING is too long')
    const ttl = Math.min(0xffff, Math.floor(ttlMs / 100))
    this.#writer().command(ttl > 0 ? new Writer().bytes(PING).u16(ttl).finish() : OUR_PING, context)
  }

  /**
   * Queues a PONG that answers no PING, which tells the other side that its data arrives
   * (zmtp.md 8.7).
   */
  reportProgress(): void {
    this.#pong(NO_BYTES)
  }

  /** Queues a command for a Lyre node. The connection has to be ready. */
  sendPeerCommand(command: PeerCommand): void {
    if (command.type === 'stopping') {
      this.#writer().command(STOPPING, NO_BYTES)
      return
    }
    this.#writer().command(
      command.type === 'heartbeat-list' ? ROLL : ROLL_CALL,
      encodeHeartbeatCommand(command),
    )
  }

  /**
   * Keeps everything that is written from now on until confirm(), so that it can be written again
   * over another connection.
   */
  startResendBuffer(): void {
    this.#hasResendBuffer = true
    this.#output?.startResendBuffer()
  }

  /**
   * How many bytes were queued since startResendBuffer(). Pass it to confirm() once the other side
   * has answered a PING sent at this position.
   */
  get position(): number {
    return this.#writerStart + (this.#output?.position ?? 0)
  }

  /** Bytes that were written and are still kept. */
  get resendBytes(): number {
    return this.#output?.resendBytes ?? 0
  }

  /** The other side has everything up to a position. */
  confirm(position: number): void {
    this.#output?.confirm(position - this.#writerStart)
    this.#freeOutput()
  }

  /** The unconfirmed messages, each as its frames. */
  messagesToResend(): Iterable<readonly Uint8Array[]> {
    return this.#output?.messagesToResend() ?? []
  }

  /** The messages that wait for pollOutput(), each as its frames. Nothing can be written then. */
  takeUnwritten(): Iterable<readonly Uint8Array[]> {
    const unwritten = new ResendBuffer()
    for (let part = this.#output?.poll(); part !== undefined; part = this.#output?.poll())
      unwritten.add(part)
    return unwritten.messages()
  }

  /**
   * Asks for all messages that begin with these bytes, within the limit for topics. Only for a SUB
   * or XSUB that is ready.
   */
  subscribe(topic: Uint8Array): void {
    this.#ask({ type: 'subscribe', topic })
  }

  /** Ends one subscribe() with the same topic. */
  cancel(topic: Uint8Array): void {
    this.#ask({ type: 'cancel', topic })
  }

  /** The next bytes for the stream, or undefined. They must not change until release(). */
  pollOutput(): Uint8Array | undefined {
    const bytes =
      this.#sealed === undefined ? this.#output?.poll() : this.#sealed.poll(this.#output)
    if (bytes === undefined) this.#pongs = 0
    return bytes
  }

  /**
   * Call this after passing all of pollOutput() to the stream.
   * @param isTaken true if the stream has finished with those buffers.
   */
  release(isTaken: boolean): void {
    if (CAN_FREE) this.#sealed?.release(isTaken)
    if (this.#output === undefined) return
    this.#output.release(isTaken)
    this.#freeOutput()
  }

  /**
   * Frees the writer of a quiet connection. `position` keeps counting, so that a late answer cannot
   * confirm later writes.
   */
  #freeOutput(): void {
    if (!this.#output?.idle) return
    this.#writerStart = this.position
    this.#output = undefined
  }

  /** The stream no longer needs the memory that pollOutput() returned. */
  drained(): void {
    this.#sealed?.drained()
    this.#output?.drained()
  }

  /** Raises the size limit for messages, because the peer is known now (zmtp.md 3.8). */
  allowMessages(messageBytesMax: number): void {
    this.#messageBytesMax = messageBytesMax
    this.#isTrusted = true
    this.#input?.trust(this.#budget)
  }

  /** Approximate memory of everything that arrived and was not returned by pollEvent(). */
  get unreadBytes(): number {
    const sealedBytes = this.#sealed?.unreadBytes ?? 0
    const inputBytes = sealedBytes + (this.#input?.size ?? 0)
    return inputBytes + this.#framesBytes + this.#framesCount * FRAME_COST_BYTES
  }

  /** Bytes that wait for pollOutput(). */
  get outputBytes(): number {
    return this.#output?.size ?? 0
  }

  #ask(subscription: Subscription): void {
    const { topicBytesMax = TOPIC_BYTES_MAX } = this.#limits
    assert(this.#socketType.endsWith('SUB') && this.ready, 'only a SUB can subscribe when ready')
    assert(subscription.topic.length <= topicBytesMax, 'a topic is too long')
    const asMessage = this.#minor === 0
    const body = encodeSubscription(subscription, { asMessage })
    this.#writer().frame(asMessage ? 0 : COMMAND, body)
  }

  #writer(): FrameWriter {
    this.#output ??= new FrameWriter(this.#hasResendBuffer)
    return this.#output
  }

  #reader(): FrameReader {
    if (this.#input !== undefined) return this.#input
    this.#input = new FrameReader(this.#allocate, this.#copiesViews)
    if (this.#isTrusted) this.#input.trust(this.#budget)
    return this.#input
  }

  #readHandshake(
    state: State & { mechanism: Mechanism },
    now: number,
  ): ZmtpEvent | 'starved' | undefined {
    const { mechanism } = state
    const input = this.#reader()
    if (state.type === 'greeting') {
      if (!this.#readGreeting(input, mechanism)) return 'starved'
      this.#state = { type: 'handshake', mechanism }
    }

    // A mechanism may have waited for a decision of its owner (zmtp.md 4.11).
    this.#sendCommands(mechanism)
    if (mechanism.peer !== undefined) return this.#finishHandshake(mechanism.peer)

    if (!input.next(COMMAND_BYTES_MAX)) return 'starved'
    if ((input.flags & COMMAND) === 0) {
      throw new WireError(
        'zmtp.md 4.1',
        'the peer sent a message before the end of the handshake',
        'unexpected-command',
      )
    }
    const command = decodeHandshakeCommand(input.body())
    if (command.name === 'ERROR') throw refusal(command.data)

    mechanism.handleCommand(command)
    this.#deadline = now + this.#limits.handshakeTimeoutMs
    this.#sendCommands(mechanism)
    const metadata = mechanism.peer
    return metadata === undefined ? undefined : this.#finishHandshake(metadata)
  }

  /**
   * Checks each byte as soon as it arrives, because a program with another protocol may never send
   * all 64 bytes.
   */
  #readGreeting(input: FrameReader, { name }: Mechanism): boolean {
    const bytes = input.unread
    if ((bytes[0] ?? 0xff) !== 0xff || (bytes[9] ?? 0x7f) !== 0x7f) {
      throw new WireError('zmtp.md 2.1', 'this is not ZMTP')
    }
    const major = bytes[10] ?? 3
    if (major < 3) {
      throw new WireError(
        'zmtp.md 2.3',
        `the peer speaks ZMTP ${major === 0 ? 1 : 2}, we need 3.0`,
        'old-zmtp',
      )
    }
    if (bytes.length >= 32 && !isMechanism(bytes, name)) {
      const mechanism = fromUtf8(bytes.subarray(12, 32)).replace(/\0+$/, '')
      throw new WireError(
        'zmtp.md 2.4',
        `the peer wants the security mechanism ${printable(mechanism)}, and we use ${name}`,
        'other-mechanism',
      )
    }
    if (bytes.length < GREETING_BYTES) return false
    this.#minor = major > 3 ? 1 : (bytes[11] as number)
    input.skip(GREETING_BYTES)
    return true
  }

  #finishHandshake(metadata: Metadata): ZmtpEvent {
    const type = metadata.get('socket-type')
    // Like libzmq, we accept peers without a socket type.
    if (type !== undefined && !PARTNERS[this.#socketType].includes(fromUtf8(type))) {
      throw new WireError(
        'zmtp.md 4.2',
        `a ${printable(fromUtf8(type))} socket cannot talk to a ${this.#socketType}`,
        'invalid-metadata',
      )
    }
    const identity = metadata.get('identity') ?? NO_BYTES
    if (identity.length > IDENTITY_BYTES_MAX) {
      throw new WireError(
        'zmtp.md 4.4',
        `the identity is too long: ${identity.length} bytes`,
        'invalid-metadata',
      )
    }
    this.#state = READY_STATE
    this.#isReady = true
    this.#deadline = undefined
    this.#sealed?.begin(this.#reader(), this.#output)
    return { type: 'ready', identity, metadata }
  }

  #sendCommands(mechanism: Mechanism): void {
    for (;;) {
      const command = mechanism.pollCommand()
      if (command === undefined) return
      this.#writer().frame(COMMAND, command)
    }
  }

  #readTraffic(now: number): ZmtpEvent | 'starved' | undefined {
    const input = this.#reader()
    this.#message ??= takeMessage()
    const message = this.#message

    if (this.#framesCount === 0 && input.pair(this.#messageBytesMax)) {
      message.takeFirstFrame(input)
      message.rest = [input.second()]
      return message
    }

    if (!input.next(this.#messageBytesMax - this.#framesBytes)) return 'starved'
    if ((input.flags & COMMAND) !== 0) return this.#handleTraffic(input.body(), now)

    if (this.#framesCount === 0) {
      message.takeFirstFrame(input)
      message.rest = NO_FRAMES
    } else if (this.#framesCount === 1) {
      // push() would allocate room for 17 frames, and most messages have two.
      message.rest = [input.body()]
    } else {
      message.rest.push(input.body())
    }

    if ((input.flags & MORE) === 0) {
      this.#framesCount = 0
      this.#framesBytes = 0
      return message
    }

    this.#framesBytes += input.end - input.start
    const { messageFramesMax } = this.#limits
    if (++this.#framesCount >= messageFramesMax) {
      throw new WireError('zmtp.md 3.4', `a message has more than ${messageFramesMax} frames`)
    }
    return undefined
  }

  /** Frees the message object. */
  #forget(): void {
    this.#framesCount = 0
    this.#framesBytes = 0
    const message = this.#message
    if (message === undefined) return
    message.octets = NO_BYTES
    message.rest = NO_FRAMES
    spareMessage = message
    this.#message = undefined
  }

  /** Unknown and unreadable commands are ignored, as by libzmq (zmtp.md 5.5). */
  #handleTraffic(body: Uint8Array, now: number): ZmtpEvent | undefined {
    if (begins(body, PONG)) {
      return { type: 'pong', context: body.subarray(PONG.length) }
    }
    if (begins(body, PING)) {
      this.#handlePing(body, now)
    } else if (begins(body, ERROR)) {
      throw refusal(body.subarray(ERROR.length))
    } else if (this.#publishes) {
      return subscriptionInCommand(body, this.#limits.topicBytesMax)
    } else if (this.#socketType === 'ROUTER' || this.#socketType === 'DEALER') {
      if (begins(body, STOPPING)) return { type: 'stopping' }
      if (begins(body, ROLL))
        return decodeHeartbeatCommand('heartbeat-list', body.subarray(ROLL.length))
      if (begins(body, ROLL_CALL))
        return decodeHeartbeatCommand('heartbeat-list-request', body.subarray(ROLL_CALL.length))
    }
    return undefined
  }

  #handlePing(body: Uint8Array, now: number): void {
    const reader = new Reader(body, 'zmtp.md 5.2')
    reader.skip(PING.length)
    const ttlDeciseconds = reader.u16()
    const context = reader.bytes(Math.min(reader.left, PING_CONTEXT_BYTES_MAX))
    this.#hasPinged = true
    this.#ttlMs = ttlDeciseconds === 0 ? undefined : ttlDeciseconds * 100
    this.#deadline = this.#ttlMs === undefined ? undefined : now + this.#ttlMs
    this.#pong(context)
  }

  #pong(context: Uint8Array): void {
    if (this.#pongs++ < PONGS_MAX) this.#writer().command(PONG, context)
  }

  /** Tells the peer why it is refused, for the log on its side (zmtp.md 4.9). */
  #sendError(error: WireError, mechanism: Mechanism): void {
    const text = error instanceof Refusal ? error.reason : error.message
    if (text === undefined) return
    const reason = utf8(text).subarray(0, 255)
    const isMisspelt = mechanism.name === 'PLAIN' && error instanceof Refusal
    const name = isMisspelt ? MISSPELT_ERROR : ERROR
    const command = new Writer().bytes(name).u8(reason.length).bytes(reason)
    this.#writer().frame(COMMAND, command.finish())
  }

  /**
   * Closes without an ERROR. After an ERROR, libzmq never connects again, and a late peer may only
   * be slow (zmtp.md 6.1).
   */
  #fail(error: WireError): void {
    this.close()
    this.#forget()
    this.#state = { type: 'closed', error }
    this.#isReady = false
  }
}

function decodeHandshakeCommand(body: Uint8Array): Command {
  if (begins(body, MISSPELT_ERROR)) {
    return { name: 'ERROR', data: body.subarray(MISSPELT_ERROR.length) }
  }
  const command = decodeCommand(body)
  if (command === undefined || command.name === '') {
    throw new WireError(
      'zmtp.md 4.1',
      'the peer sent a handshake command without a name',
      'unexpected-command',
    )
  }
  return command
}

/** Creates the error that closes the connection after an ERROR of the peer. */
function refusal(data: Uint8Array): WireError {
  const rule = 'zmtp.md 4.6'
  const code = 'peer-refused'
  const reason = new Reader(data, rule, { code }).text1()
  return new Refusal(rule, `the peer refused the connection: ${printable(reason)}`, reason, code)
}
