// Carries messages as objects instead of bytes, which makes large simulations fast. Like
// ZmtpMeshConnection, it writes in order, counts bytes, and applies the same limits. All receivers
// share one copy of the content.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { KeyMismatchError, WireError } from '../../protocol/base/errors.ts'
import type { Continuation } from '../../protocol/peers/effects.ts'
import type { ResendableMessages } from '../../protocol/peers/peer/mailbox.ts'
import { isContent } from '../../protocol/peers/peer/queued-message.ts'
import {
  type SessionNotes,
  type SessionToken,
  TOKEN_BYTES,
  tokenOf,
} from '../../protocol/zmtp/session-mechanism.ts'
import type { PeerCommand } from '../../protocol/zmtp/zmtp.ts'
import type { ZreCommand, ZreMessage } from '../../protocol/zre/zre.ts'
import type { Host } from '../../src/host/host.ts'
import type { Membership } from '../../src/node/security/membership.ts'
import {
  type ConnectionEvent,
  type ConnectionOptions,
  type ConnectionOwner,
  type CreateConnection,
  type Dial,
  dialTimeoutMs,
  MeshConnection,
  type SessionWith,
  STRANGER_BYTES_MAX,
} from '../../src/node/transport/mesh-connection.ts'
import type { TcpSocket } from './tcp-connections.ts'

/**
 * The first data of a connection, like READY in ZMTP: the node's uuid, and the session that it
 * begins or resumes.
 */
interface Greeting {
  readonly type: 'greeting'
  readonly uuid: Uuid
  readonly token: SessionToken | undefined
  /** The token for a new session, used if the other side does not know `token`. */
  readonly newToken: SessionToken | undefined
  readonly continues: boolean
  readonly received: number
  readonly notes: SessionNotes
  /**
   * Replaces the handshake in which both sides of a sealed network prove that they have the network
   * key.
   */
  readonly membership: Membership
}

/** Data between connections that is not a message. */
type Control = ConnectionEvent | Greeting | { readonly type: 'ping'; readonly number: number }

/** Data that travels in one piece. */
interface Chunk {
  readonly message: ZreMessage | undefined
  readonly control: Control | undefined
  /** Its approximate size as ZMTP. */
  readonly bytes: number
}

/**
 * Approximate sizes as ZMTP: of a greeting with READY, a PING, a ROLL without ids, the header of a
 * message, and the header of a frame.
 */
const READY_BYTES = 130
const PING_BYTES = 11
const ROLL_BYTES = 15
const HEADER_BYTES = 8
const FRAME_BYTES = 2

/** Creates the connections of one node. */
export function simulatedConnections(
  { clock, random }: Host,
  options: ConnectionOptions,
  sessionWith: SessionWith,
): CreateConnection {
  return (owner, id, dial) => {
    const connection = new SimulatedMeshConnection(owner, id, dial, { ...options, sessionWith })
    if (dial !== undefined) connection.greet(greetingOf(options, dial.continues, random))
    connection.restartDeadline(clock.now())
    return connection
  }
}

function greetingOf(
  { uuid, membership }: ConnectionOptions,
  continues: Continuation | undefined,
  random: (count: number) => Uint8Array,
): Greeting {
  const newToken = tokenOf(random(TOKEN_BYTES))
  const token = continues?.resendable.token ?? newToken
  const received = continues?.received ?? 0
  const session = {
    token,
    newToken,
    continues: continues !== undefined,
    received,
    notes: copyNotes(continues),
  }
  return { type: 'greeting', uuid, ...session, membership }
}

interface SimulatedConnectionOptions extends ConnectionOptions {
  readonly sessionWith: SessionWith
}

class SimulatedMeshConnection extends MeshConnection {
  readonly #options: SimulatedConnectionOptions
  #isReady = false
  /** The deadline for the handshake. */
  #deadline: number | undefined
  /** Our greeting. */
  #greeting: Greeting | undefined
  #output: Chunk[] | undefined
  #unread: Chunk[] | undefined
  /** Unconfirmed messages, kept to be sent again. Undefined until startResendBuffer() is called. */
  #resendBuffer: Chunk[] | undefined
  #resendFrom = 0
  outputBytes = 0
  unreadBytes = 0
  resendBytes = 0

  constructor(
    owner: ConnectionOwner,
    id: number,
    dial: Dial | undefined,
    options: SimulatedConnectionOptions,
  ) {
    super(owner, id, dial)
    this.#options = options
  }

  get ready(): boolean {
    return this.#isReady
  }

  get heartbeats(): boolean {
    return this.#isReady
  }

  greet(greeting: Greeting): void {
    this.#greeting = greeting
    this.#queue({ message: undefined, control: greeting, bytes: READY_BYTES })
  }

  /**
   * Handles the peer's greeting. An accepted connection sends its own greeting only now, as a real
   * inbox waits for READY first.
   */
  #handleGreeting(theirs: Greeting): ConnectionEvent {
    const { membership } = this.#options
    if (!membership.sharesKeyWith(theirs.membership)) {
      const text = 'the peer has a key that this node does not accept'
      return { type: 'closed', error: new KeyMismatchError('curve.md 4.4', text) }
    }
    const { claim, refusal } = membership.gate?.meet(theirs.membership.gate) ?? {}
    if (refusal !== undefined) return { type: 'closed', error: refusal }
    this.#isReady = true
    this.#deadline = undefined
    const { uuid } = theirs
    if (this.direction === 'accepted') this.#answer(theirs)
    const ours = this.#greeting as Greeting
    const continues = ours.continues && theirs.continues
    const [told, read] = continues ? [ours.received, theirs.received] : [0, 0]
    const dialled = this.direction === 'dialled' ? ours : theirs
    const token = continues ? dialled.token : dialled.newToken
    const agreement =
      token === undefined ? undefined : { continues, token, told, read, ...theirs.notes }
    return { type: 'ready', uuid, agreement, claim }
  }

  #answer({ uuid, token, continues }: Greeting): void {
    const known = continues ? this.#options.sessionWith(uuid) : undefined
    const isKnown = known !== undefined && known.token === token
    const received = isKnown ? known.received : 0
    const { uuid: own, membership } = this.#options
    const session = {
      token,
      newToken: undefined,
      continues: isKnown,
      received,
      notes: copyNotes(known),
    }
    this.greet({ type: 'greeting', uuid: own, ...session, membership })
    this.writeOutput()
  }

  receive(load: Uint8Array | object): void {
    if (!this.live) return
    const now = this.owner.hear(this)
    const chunk = load instanceof Uint8Array ? NO_ZMTP : (load as Chunk)
    if (this.#unread === undefined) this.#unread = [chunk]
    else this.#unread.push(chunk)
    this.unreadBytes += chunk.bytes
    this.owner.read(this, chunk.bytes, now)
  }

  poll(): ZreMessage | ConnectionEvent | undefined {
    for (;;) {
      const chunk = this.#unread?.shift()
      if (chunk === undefined) {
        this.#unread = undefined
        return undefined
      }
      const { message, control, bytes } = chunk
      this.unreadBytes -= bytes
      if (message !== undefined) return this.#check(message, bytes)
      if (control?.type === 'ping') {
        this.#sendControl({ type: 'pong', number: control.number }, PING_BYTES)
        this.readingSince = undefined
        continue
      }
      return control?.type === 'greeting' ? this.#handleGreeting(control) : control
    }
  }

  #check(message: ZreMessage, bytes: number): ZreMessage | ConnectionEvent {
    const { messageBytesMax, messageFramesMax } = this.#options.zmtp
    const bytesMax = this.known ? messageBytesMax : Math.min(STRANGER_BYTES_MAX, messageBytesMax)
    if (bytes > bytesMax) return closed('zmtp.md 3.3', `a message of ${bytes} bytes`)
    if ('content' in message && message.content.length >= messageFramesMax) {
      return closed('zmtp.md 3.4', 'a message of too many frames')
    }
    const end = this.stream as TcpSocket
    end.process.network.history.message('delivered', end.incoming, message)
    this.messageBytes = bytes
    return message
  }

  protected queue(command: ZreCommand, sequence: number): number {
    const message = messageOf(command, sequence)
    const bytes = bytesOf(message)
    this.#queueMessage({ message, control: undefined, bytes })
    return bytes
  }

  #queueMessage(chunk: Chunk): void {
    this.#queue(chunk)
    if (this.#resendBuffer === undefined) return
    this.#resendBuffer.push(chunk)
    this.resendBytes += chunk.bytes
  }

  protected dequeue(): readonly ZreMessage[] {
    const chunks = this.#output ?? []
    this.#output = undefined
    this.outputBytes = 0
    return chunks.flatMap(({ message }) => message ?? [])
  }

  protected encodePing(number: number): void {
    this.#sendControl({ type: 'ping', number }, PING_BYTES)
  }

  protected reportProgress(): void {
    this.#sendControl({ type: 'pong', number: undefined }, PING_BYTES)
  }

  sendPeerCommand(command: PeerCommand): void {
    this.#sendControl(command, ROLL_BYTES + ('ids' in command ? 4 * command.ids.length : 0))
  }

  protected get position(): number {
    return this.#resendFrom + this.resendBytes
  }

  startResendBuffer(): void {
    this.#resendBuffer = []
  }

  protected free(position: number): void {
    const kept = this.#resendBuffer ?? []
    let count = 0
    for (; count < kept.length && this.#resendFrom < position; count++) {
      const { bytes } = kept[count] as Chunk
      this.#resendFrom += bytes
      this.resendBytes -= bytes
    }
    kept.splice(0, count)
  }

  resend(other: ResendableMessages, read: number): number {
    const { confirmed } = other
    const again = ((other as SimulatedMeshConnection).#resendBuffer ?? []).slice(read - confirmed)
    for (const chunk of again) this.#queueMessage(chunk)
    return again.filter(({ message }) => message !== undefined && isContent(message)).length
  }

  /** Sends a control chunk at once, or queues it behind messages that are still waiting. */
  #sendControl(control: Control, bytes: number): void {
    const chunk: Chunk = { message: undefined, control, bytes }
    if (this.#output === undefined) (this.stream as TcpSocket).send(chunk, bytes)
    else this.#queue(chunk)
  }

  #queue(chunk: Chunk): void {
    if (this.#output === undefined) this.#output = [chunk]
    else this.#output.push(chunk)
    this.outputBytes += chunk.bytes
  }

  writeOutput(): void {
    const chunks = this.#output
    if (chunks === undefined) return
    this.#output = undefined
    this.outputBytes = 0
    const end = this.stream as TcpSocket
    const { history } = end.process.network
    for (const chunk of chunks) {
      if (chunk.message !== undefined) history.message('written', end, chunk.message)
      end.send(chunk, chunk.bytes)
    }
  }

  pollTimeout(): number {
    return this.#deadline ?? Number.POSITIVE_INFINITY
  }

  handleTimeout(now: number): void {
    if (now < this.pollTimeout()) return
    this.#deadline = undefined
    this.#unread = [LATE]
    this.unreadBytes = 0
  }

  restartDeadline(now: number): void {
    if (this.#isReady) return
    const { zmtp } = this.#options
    const timeoutMs = this.direction === 'dialled' ? dialTimeoutMs(zmtp) : zmtp.handshakeTimeoutMs
    this.#deadline = now + timeoutMs
  }
}

function closed(rule: string, text: string): ConnectionEvent {
  return { type: 'closed', error: new WireError(rule, text) }
}

const NO_ZMTP: Chunk = {
  message: undefined,
  control: closed('zmtp.md 2.1', 'this is not ZMTP'),
  bytes: 0,
}
const LATE: Chunk = {
  message: undefined,
  control: closed('zmtp.md 4.5', 'no handshake in time'),
  bytes: 0,
}

/**
 * Builds a message from a command. Each type has its own object literal, because a spread would
 * dominate the cost of a small message.
 */
function messageOf(command: ZreCommand, sequence: number): ZreMessage {
  switch (command.type) {
    case 'whisper':
      return { type: 'whisper', sequence, content: Object.freeze(command.content) }
    case 'shout': {
      const { group, content } = command
      return { type: 'shout', sequence, group, content: Object.freeze(content) }
    }
    case 'join':
    case 'leave': {
      const { type, group, status } = command
      return { type, sequence, group, status }
    }
    case 'ping':
    case 'ping-ok':
    case 'goodbye':
      return { type: command.type, sequence }
    default:
      return { ...command, sequence }
  }
}

/** The approximate size of a message as ZMTP. */
function bytesOf(message: ZreMessage): number {
  let bytes = HEADER_BYTES
  switch (message.type) {
    case 'hello':
      bytes += 11 + message.endpoint.length + message.name.length
      for (const group of message.groups) bytes += 4 + group.length
      for (const key of Object.keys(message.headers)) {
        bytes += 5 + key.length + (message.headers[key] as string).length
      }
      break

    case 'shout':
      bytes += 1 + message.group.length
      for (const frame of message.content) bytes += FRAME_BYTES + frame.length
      break
    case 'whisper':
      for (const frame of message.content) bytes += FRAME_BYTES + frame.length
      break

    case 'join':
    case 'leave':
      bytes += 2 + message.group.length
      break
    default:
      break
  }

  return bytes
}

function copyNotes({ stall, isStopping }: SessionNotes = {}): SessionNotes {
  return { stall, isStopping }
}
