// Carries messages over a stream of bytes, as ZMTP.
// Spec: zmtp.md.

import { WireError } from '../../../protocol/base/errors.ts'
import type { Claim } from '../../../protocol/devices/device.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/link-state.ts'
import type { KeptMessages } from '../../../protocol/peers/peer/mailbox.ts'
import { isContent } from '../../../protocol/peers/peer/queued-message.ts'
import type { Roll, RollCall } from '../../../protocol/zmtp/indirect-heartbeat-commands.ts'
import {
  AcceptingMechanism,
  DiallingMechanism,
  promisesOf,
} from '../../../protocol/zmtp/session-mechanism.ts'
import { ZmtpConnection, type ZmtpMessage } from '../../../protocol/zmtp/zmtp.ts'
import {
  contentOf,
  decodeIdentity,
  decodeSequence,
  decodeZre,
  encodeIdentity,
  SEQUENCE_PROPERTY,
  writeHeader,
  type ZreCommand,
  type ZreMessage,
} from '../../../protocol/zre/zre.ts'
import type { Host, Stream } from '../../host/host.ts'
import type { Terms } from '../security/gate.ts'
import {
  type ContactWith,
  type CreateLink,
  type Dial,
  dialTimeoutMs,
  Link,
  type LinkEvent,
  type LinkOptions,
  type LinkOwner,
  STRANGER_BYTES_MAX,
} from './link.ts'
import { decodeWithGroup, encodeShout } from './shout-cache.ts'
import { bytesWith } from './traffic-counters.ts'

/** Bytes of the number in a PING. */
const NUMBER_BYTES = 6

/** Creates the links of one node. */
export function zmtpLinks(
  host: Host,
  { uuid, zmtp, membership }: LinkOptions,
  contactWith: ContactWith,
): CreateLink {
  const { clock, allocate, prove, random } = host
  const identity = encodeIdentity(uuid)
  const messageBytesMax = Math.min(STRANGER_BYTES_MAX, zmtp.messageBytesMax)
  const accepted = { ...zmtp, messageBytesMax }
  const dialled = { ...accepted, handshakeTimeoutMs: dialTimeoutMs(zmtp) }
  const handshake = { identity, prove, random, contactWith }

  const begin = (dial: Dial | undefined, terms: Terms) => {
    if (dial === undefined) {
      const contact = new AcceptingMechanism(handshake)
      const mechanism = membership.accept(contact, terms)
      return { contact, options: { socketType: 'ROUTER', mechanism, limits: accepted } } as const
    }

    const { continues, endpoint } = dial
    const known = continues && { ...continues, token: continues.kept.token }
    const contact = new DiallingMechanism(handshake, known)
    const mechanism = membership.dial(contact, endpoint, terms)
    return { contact, options: { socketType: 'DEALER', mechanism, limits: dialled } } as const
  }

  return (owner, connection, dial) => {
    const terms = new ContactTerms()
    const { contact, options } = begin(dial, terms)
    const connected = new ZmtpConnection({ ...options, allocate }, clock.now())
    const parts = { zmtp: connected, contact, terms }
    return new ZmtpLink(owner, connection, dial, parts, zmtp.messageBytesMax)
  }
}

/**
 * The handshake terms of a peer connection. They store the device claim that the handshake has
 * proved.
 */
class ContactTerms implements Terms {
  readonly isContact = true
  claim: Claim | undefined

  handleAccepted(claim: Claim | undefined): void {
    this.claim = claim
  }
}

interface LinkParts {
  readonly zmtp: ZmtpConnection
  readonly contact: ContactMechanism
  readonly terms: ContactTerms
}

type ContactMechanism = DiallingMechanism | AcceptingMechanism

class ZmtpLink extends Link {
  readonly zmtp: ZmtpConnection
  /** Undefined after the handshake. */
  #contact: ContactMechanism | undefined
  #terms: ContactTerms | undefined
  readonly #messageBytesMax: number

  constructor(
    owner: LinkOwner,
    connection: ConnectionId,
    dial: Dial | undefined,
    { zmtp, contact, terms }: LinkParts,
    messageBytesMax: number,
  ) {
    super(owner, connection, dial)
    this.zmtp = zmtp
    this.#contact = contact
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

  poll(now: number): ZreMessage | LinkEvent | undefined {
    const event = this.zmtp.pollEvent(now)
    if (event === undefined) return undefined

    switch (event.type) {
      case 'message':
        return this.#decode(event)

      case 'ready': {
        const uuid = decodeIdentity(event.identity)
        const sequence = decodeSequence(event.metadata.get(SEQUENCE_PROPERTY.toLowerCase()))
        const agreed = this.#contact?.agreement
        const agreement = agreed && Object.assign(promisesOf(event.metadata), agreed)
        const claim = this.#terms?.claim
        this.#contact = undefined
        this.#terms = undefined
        return { type: 'ready', uuid, sequence, agreement, claim }
      }

      case 'pong':
        return { type: 'pong', number: decodeNumber(event.context) }
      case 'roll-call':
      case 'roll':
      case 'closed':
        return event
      default:
        return PASSED
    }
  }

  #decode(event: ZmtpMessage): ZreMessage | LinkEvent {
    this.messageBytes = bytesWith(event.end - event.start, event.rest)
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

  protected ping(number: number): void {
    this.zmtp.ping(encodeNumber(number))
  }

  protected reportProgress(): void {
    this.zmtp.reportProgress()
  }

  sendRoll(command: RollCall | Roll): void {
    this.zmtp.sendRoll(command)
  }

  protected get position(): number {
    return this.zmtp.position
  }

  get keptBytes(): number {
    return this.zmtp.keptBytes
  }

  keep(): void {
    this.zmtp.keep()
  }

  protected free(position: number): void {
    this.zmtp.confirm(position)
  }

  repeat(other: KeptMessages, read: number): number {
    const { zmtp, confirmed } = other as ZmtpLink
    let skip = read - confirmed
    let contentCount = 0
    for (const frames of zmtp.keptMessages()) {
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

const PASSED: LinkEvent = { type: 'passed' }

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
