// Carries messages over a stream of bytes, as ZMTP.
// Spec: zmtp.md.

import { WireError } from '../../../protocol/base/errors.ts'
import type { Claim } from '../../../protocol/devices/device.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import type { ResendableMessages } from '../../../protocol/peers/peer/mailbox.ts'
import { isContent } from '../../../protocol/peers/peer/queued-message.ts'
import type { Row } from '../../../protocol/peers/peer/row.ts'
import { messagesIn } from '../../../protocol/zmtp/frame-reader.ts'
import {
  AcceptingMechanism,
  DiallingMechanism,
  notesOf,
} from '../../../protocol/zmtp/session-mechanism.ts'
import type { PeerCommand } from '../../../protocol/zmtp/zmtp.ts'
import { ZmtpConnection, type ZmtpMessage } from '../../../protocol/zmtp/zmtp.ts'
import {
  contentOf,
  decodeIdentity,
  decodeZre,
  encodeIdentity,
  isNextHeader,
  writeHeader,
  type ZreCommand,
  type ZreMessage,
} from '../../../protocol/zre/zre.ts'
import type { Host, Stream } from '../../host/host.ts'
import type { Terms } from '../security/gate.ts'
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
} from './mesh-connection.ts'
import { decodeWithGroup, encodeShout } from './shout-cache.ts'
import { bytesWith } from './traffic-counters.ts'

/** Bytes of the number in a PING. */
const NUMBER_BYTES = 6

/** Creates the connections of one node. */
export function zmtpConnections(
  host: Host,
  { uuid, zmtp, membership }: ConnectionOptions,
  sessionWith: SessionWith,
): CreateConnection {
  const { clock, allocate, prove, random } = host
  const identity = encodeIdentity(uuid)
  const messageBytesMax = Math.min(STRANGER_BYTES_MAX, zmtp.messageBytesMax)
  const accepted = { ...zmtp, messageBytesMax }
  const dialled = { ...accepted, handshakeTimeoutMs: dialTimeoutMs(zmtp) }
  const handshake = { identity, prove, random, sessionWith }

  const begin = (dial: Dial | undefined, terms: Terms) => {
    if (dial === undefined) {
      const session = new AcceptingMechanism(handshake)
      const mechanism = membership.accept(session, terms)
      return { session, options: { socketType: 'ROUTER', mechanism, limits: accepted } } as const
    }

    const { continues, endpoint } = dial
    const known = continues && { ...continues, token: continues.resendable.token }
    const session = new DiallingMechanism(handshake, known)
    const mechanism = membership.dial(session, endpoint, terms)
    return { session, options: { socketType: 'DEALER', mechanism, limits: dialled } } as const
  }

  return (owner, id, dial) => {
    const terms = new SessionTerms()
    const { session, options } = begin(dial, terms)
    const connected = new ZmtpConnection({ ...options, allocate }, clock.now())
    const parts = { zmtp: connected, session, terms }
    return new ZmtpMeshConnection(owner, id, dial, parts, zmtp.messageBytesMax)
  }
}

/**
 * The handshake terms of a peer connection. They store the device claim that the handshake has
 * proved.
 */
class SessionTerms implements Terms {
  readonly isPeerSession = true
  claim: Claim | undefined

  handleAccepted(claim: Claim | undefined): void {
    this.claim = claim
  }
}

interface ConnectionParts {
  readonly zmtp: ZmtpConnection
  readonly session: SessionMechanism
  readonly terms: SessionTerms
}

type SessionMechanism = DiallingMechanism | AcceptingMechanism

class ZmtpMeshConnection extends MeshConnection {
  readonly zmtp: ZmtpConnection
  /** Undefined after the handshake. */
  #session: SessionMechanism | undefined
  #terms: SessionTerms | undefined
  readonly #messageBytesMax: number
  /** The size of the header frame of the last message. */
  #headerBytes = 0

  constructor(
    owner: ConnectionOwner,
    id: ConnectionId,
    dial: Dial | undefined,
    { zmtp, session, terms }: ConnectionParts,
    messageBytesMax: number,
  ) {
    super(owner, id, dial)
    this.zmtp = zmtp
    this.#session = session
    this.#terms = terms
    this.#messageBytesMax = messageBytesMax
  }

  get ready(): boolean {
    return this.zmtp.ready
  }

  get heartbeats(): boolean {
    return this.zmtp.heartbeats
  }

  get outputBytes(): number {
    return this.zmtp.outputBytes
  }

  get unreadBytes(): number {
    return this.zmtp.unreadBytes
  }

  receive(bytes: Uint8Array): void {
    if (!this.live) return
    const now = this.owner.hear(this)
    this.zmtp.handleBytes(bytes, now)
    this.owner.read(this, bytes.length, now)
  }

  room(): Uint8Array | undefined {
    return this.zmtp.room()
  }

  filled(count: number): void {
    if (!this.live) return
    const now = this.owner.hear(this)
    this.zmtp.filled(count, now)
    this.owner.read(this, count, now)
  }

  override drain(): void {
    this.zmtp.drained()
    super.drain()
  }

  poll(now: number): ZreMessage | ConnectionEvent | undefined {
    const event = this.zmtp.pollEvent(now)
    if (event === undefined) return undefined

    switch (event.type) {
      case 'message':
        return this.#decode(event)

      case 'ready': {
        const uuid = decodeIdentity(event.identity)
        const agreed = this.#session?.agreement
        const agreement = agreed && { ...agreed, ...notesOf(event.metadata) }
        const claim = this.#terms?.claim
        this.#session = undefined
        this.#terms = undefined
        return { type: 'ready', uuid, agreement, claim }
      }

      case 'pong':
        return { type: 'pong', number: decodeNumber(event.context) }
      case 'stopping':
      case 'heartbeat-list-request':
      case 'heartbeat-list':
      case 'closed':
        return event
      default:
        return PASSED
    }
  }

  override pollRow(): Uint8Array | undefined {
    const frame = this.zmtp.pollFollower(isNextHeader)
    if (frame !== undefined) this.messageBytes = this.#headerBytes + frame.length
    return frame
  }

  #decode(event: ZmtpMessage): ZreMessage | ConnectionEvent {
    this.#headerBytes = event.end - event.start
    this.messageBytes = bytesWith(this.#headerBytes, event.rest)
    try {
      return decodeWithGroup(event)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      return { type: 'closed', error }
    }
  }

  protected queue(command: ZreCommand, sequence: number): number {
    if (command.type === 'shout') {
      const shout = encodeShout(command, sequence)
      if (shout !== undefined) {
        this.zmtp.sendEncoded(shout.octets)
        return shout.bytes
      }
    }
    const head = writeHeader(command, sequence)
    const content = contentOf(command)
    const bytes = bytesWith(head.size, content)
    this.zmtp.send(content, head)
    return bytes
  }

  sendRow(row: Row, firstSequence: number): void {
    const { sent, tap } = this.owner
    sent[row.type].messages += row.count
    sent[row.type].bytes += row.frameBytes
    const encoded = row.encode(firstSequence)
    this.zmtp.sendEncoded(encoded)
    if (tap === undefined) return

    // The tap may keep the frames.
    for (const frames of messagesIn(encoded.slice())) {
      const message = decodeZre(frames)
      tap({ direction: 'out', connection: this.id, message, bytes: bytesWith(0, frames) })
    }
  }

  protected dequeue(): readonly ZreMessage[] {
    return this.outputBytes === 0 ? [] : [...this.zmtp.takeUnwritten()].map((it) => decodeZre(it))
  }

  protected encodePing(number: number): void {
    this.zmtp.ping(encodeNumber(number))
  }

  protected reportProgress(): void {
    this.zmtp.reportProgress()
  }

  sendPeerCommand(command: PeerCommand): void {
    this.zmtp.sendPeerCommand(command)
  }

  protected get position(): number {
    return this.zmtp.position
  }

  get resendBytes(): number {
    return this.zmtp.resendBytes
  }

  startResendBuffer(): void {
    this.zmtp.startResendBuffer()
  }

  protected free(position: number): void {
    this.zmtp.confirm(position)
  }

  resend(other: ResendableMessages, read: number): number {
    const { zmtp, confirmed } = other as ZmtpMeshConnection
    let skip = read - confirmed
    let contentCount = 0
    for (const frames of zmtp.messagesToResend()) {
      if (skip-- > 0) continue
      if (isContent(decodeZre(frames))) contentCount++
      this.zmtp.send(frames)
    }
    return contentCount
  }

  writeOutput(): void {
    writeOutput(this)
  }

  pollTimeout(): number {
    return this.zmtp.pollTimeout()
  }

  handleTimeout(now: number): void {
    this.zmtp.handleTimeout(now)
  }

  restartDeadline(now: number): void {
    this.zmtp.restartDeadline(now)
  }

  override stopReading(): void {
    this.zmtp.close()
  }

  override trust(): void {
    super.trust()
    this.zmtp.allowMessages(this.#messageBytesMax)
  }
}

function encodeNumber(number: number): Uint8Array {
  // A DataView would make V8 move the small array out of its heap, which is slow.
  const bytes = new Uint8Array(NUMBER_BYTES)
  let rest = number
  for (let index = NUMBER_BYTES - 1; index >= 0; index--) {
    bytes[index] = rest
    rest = Math.floor(rest / 256)
  }
  return bytes
}

function decodeNumber(bytes: Uint8Array): number | undefined {
  if (bytes.length !== NUMBER_BYTES) return undefined
  return bytes.reduce((number, byte) => 256 * number + byte, 0)
}

const PASSED: ConnectionEvent = { type: 'passed' }

/** Writes all pending output of a ZMTP connection to its stream, in one call. */
export function writeOutput({
  zmtp,
  stream,
}: {
  readonly zmtp: ZmtpConnection
  readonly stream: Stream
}): void {
  const part = zmtp.pollOutput()
  if (part === undefined) return
  let next = zmtp.pollOutput()
  if (next === undefined) {
    zmtp.release(stream.write(part))
    return
  }
  const parts = [part]
  for (; next !== undefined; next = zmtp.pollOutput()) parts.push(next)
  zmtp.release(stream.write(...parts))
}
