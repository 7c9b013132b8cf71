// The NULL mechanism, extended for Lyre: both sides agree whether a connection resumes their
// session. They prove that they know its token, which was sent only on the first
// connection. Other nodes see plain NULL.
// Spec: zmtp.md 8.

import { assert } from '../base/assert.ts'
import { isEqual, NO_BYTES, type Uuid, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { decodeIdentity } from '../zre/zre.ts'
import {
  type Command,
  commandName,
  type Mechanism,
  type Metadata,
  NullMechanism,
} from './mechanism.ts'
import { decodeStallReport, encodeStallReport, type StallReport } from './stall-report.ts'

/** The property of READY that a session uses (zmtp.md 8.1). */
export const SESSION_PROPERTY = 'X-Lyre-Contact'
/** The property by which a side reports a stalled session (zmtp.md 10). */
const STATUS_PROPERTY = 'X-Lyre-Status'
/** The property by which a side says that its program gets no more messages (zmtp.md 11.2). */
const STOPPING_PROPERTY = 'X-Lyre-Stopping'
/** Without this property, Lyre 0.13 sends no shouts in pieces (links.md 9.1). */
const PIECES_PROPERTY = 'X-Lyre-Pieces'
/** The size of a token. */
export const TOKEN_BYTES = 32
const NONCE_BYTES = 16

/** A keyed hash (HMAC-SHA256). */
export type Prove = (key: Uint8Array, data: Uint8Array) => Uint8Array

/**
 * A session token, one character per byte. A short string takes a fifth of the memory of an array,
 * and each peer has two tokens.
 */
export type SessionToken = string

/** What a side says about itself when it resumes a session. */
export interface SessionNotes {
  /** Set if the messages of this side do not get through (zmtp.md 10.2). */
  readonly stall?: StallReport | undefined
  /** Whether its program gets no more messages (zmtp.md 11.2). */
  readonly isStopping?: boolean | undefined
}

/** One side's state of a session. */
export interface KnownSession extends SessionNotes {
  readonly token: SessionToken
  /** How many messages of the other side arrived. */
  readonly received: number
}

/** The result of the handshake. */
export interface Agreement {
  /** Whether the session continues. Otherwise a new one begins, with this token. */
  readonly continues: boolean
  readonly token: SessionToken
  /** How many messages we reported as received in our handshake. */
  readonly told: number
  /** How many of our messages the other side reported as received. */
  readonly read: number
}

const PROOF = commandName('PROOF')
const TOKEN = commandName('TOKEN')
const COUNT_BYTES = 8
const PROOF_BYTES = 32
const OFFER_BYTES = NONCE_BYTES + COUNT_BYTES

/** The options for connections that we dial. */
export interface DiallingOptions {
  readonly identity: Uint8Array
  readonly prove: Prove
  readonly random: (count: number) => Uint8Array
}

/** Our side of a connection that we dialled. */
export class DiallingMechanism implements Mechanism {
  readonly name = 'NULL'
  readonly #null: NullMechanism
  readonly #prove: Prove
  /** The token of a new session. */
  readonly #token: Uint8Array
  readonly #session: KnownSession | undefined
  /** Our request to continue a session. */
  readonly #offer: Uint8Array | undefined
  #last: Uint8Array | undefined
  agreement: Agreement | undefined

  /** @param session the session to resume, or undefined to begin a new one. */
  constructor({ identity, prove, random }: DiallingOptions, session: KnownSession | undefined) {
    this.#prove = prove
    this.#session = session
    this.#token = random(TOKEN_BYTES)
    this.#offer = session && offerOf(random(NONCE_BYTES), session.received)
    const others = propertiesOf(this.#offer ?? this.#token, session)
    this.#null = new NullMechanism({ socketType: 'DEALER', identity, others })
  }

  get peer(): Metadata | undefined {
    return this.#null.peer
  }

  handleCommand(command: Command): void {
    this.#null.handleCommand(command)
    const answer = this.peer?.get(SESSION_PROPERTY.toLowerCase())
    if (answer === undefined) return
    if (this.#offer !== undefined) this.#last = this.#proofFor(this.#offer, answer)
    this.agreement ??= { continues: false, token: tokenOf(this.#token), told: 0, read: 0 }
  }

  /**
   * Builds our reply: a proof that we know the session's token if the other side proved it too,
   * otherwise the token of a new session.
   */
  #proofFor(offer: Uint8Array, answer: Uint8Array): Uint8Array {
    const { token, received } = this.#session as KnownSession
    const theirs = answer.subarray(0, OFFER_BYTES)
    const key = octetsOf(token)
    const isKnown =
      answer.length === OFFER_BYTES + PROOF_BYTES &&
      isEqual(this.#prove(key, proofText('inbox', offer, theirs)), answer.subarray(OFFER_BYTES))
    if (!isKnown) return new Writer().bytes(TOKEN).bytes(this.#token).finish()
    this.agreement = { continues: true, token, told: received, read: countOf(theirs) }
    const proof = this.#prove(key, proofText('mailbox', offer, theirs))
    return new Writer().bytes(PROOF).bytes(proof).finish()
  }

  pollCommand(): Uint8Array | undefined {
    const last = this.#last
    this.#last = undefined
    return last ?? this.#null.pollCommand()
  }
}

/** The options for connections that others dial. */
export interface AcceptingOptions extends DiallingOptions {
  readonly sessionWith: (uuid: Uuid) => KnownSession | undefined
}

/**
 * Our side of a connection that the other side dialled. It reads the other READY before it sends
 * its own.
 */
export class AcceptingMechanism implements Mechanism {
  readonly name = 'NULL'
  readonly #options: AcceptingOptions
  #null: NullMechanism | undefined
  /**
   * Whether the other side still has to send something: the proof, or the token of a new session.
   */
  #isWaiting = false
  #expected: Uint8Array | undefined
  #notes: SessionNotes | undefined
  agreement: Agreement | undefined

  constructor(options: AcceptingOptions) {
    this.#options = options
  }

  get peer(): Metadata | undefined {
    return this.#isWaiting ? undefined : this.#null?.peer
  }

  handleCommand(command: Command): void {
    if (this.#isWaiting) {
      this.#handleLast(command)
      return
    }
    const { identity } = this.#options
    // Our properties depend on theirs, so read theirs first.
    const theirs = new NullMechanism({ socketType: 'ROUTER', identity })
    theirs.handleCommand(command)
    const answer = this.#answer(theirs.peer as Metadata)
    const others = answer && propertiesOf(answer, this.#notes)
    this.#null = new NullMechanism({ socketType: 'ROUTER', identity, ...(others && { others }) })
    this.#null.handleCommand(command)
  }

  pollCommand(): Uint8Array | undefined {
    return this.#null?.pollCommand()
  }

  #handleLast({ name, data }: Command): void {
    this.#isWaiting = false
    if (name === 'TOKEN' && data.length === TOKEN_BYTES) {
      this.agreement = { continues: false, token: tokenOf(data), told: 0, read: 0 }
    } else if (name !== 'PROOF' || !this.#expected || !isEqual(this.#expected, data)) {
      throw new WireError('zmtp.md 8.4', 'the peer does not know this contact')
    }
  }

  #answer(peer: Metadata): Uint8Array | undefined {
    const offer = peer.get(SESSION_PROPERTY.toLowerCase())
    if (offer === undefined) return undefined
    if (offer.length === TOKEN_BYTES) {
      this.agreement = { continues: false, token: tokenOf(offer), told: 0, read: 0 }
      return NO_BYTES
    }
    if (offer.length !== OFFER_BYTES) return undefined
    this.#isWaiting = true
    const { prove, random, sessionWith } = this.#options
    const uuid = decodeIdentity(peer.get('identity') ?? NO_BYTES)
    const session = uuid === undefined ? undefined : sessionWith(uuid)
    if (session === undefined) return NO_BYTES
    const { token, received } = session
    this.#notes = session
    const ours = offerOf(random(NONCE_BYTES), received)
    const key = octetsOf(token)
    this.#expected = prove(key, proofText('mailbox', offer, ours))
    this.agreement = { continues: true, token, told: received, read: countOf(offer) }
    const proof = prove(key, proofText('inbox', offer, ours))
    return new Writer().bytes(ours).bytes(proof).finish()
  }
}

/** What the other side says about itself in its handshake. */
export function notesOf(metadata: Metadata): SessionNotes {
  const status = metadata.get(STATUS_PROPERTY.toLowerCase())
  return {
    stall: status && decodeStallReport(status),
    isStopping: metadata.has(STOPPING_PROPERTY.toLowerCase()),
  }
}

function propertiesOf(session: Uint8Array, notes: SessionNotes = {}): Map<string, Uint8Array> {
  const properties = new Map([
    [SESSION_PROPERTY, session],
    [PIECES_PROPERTY, NO_BYTES],
  ])
  if (notes.stall !== undefined) properties.set(STATUS_PROPERTY, encodeStallReport(notes.stall))
  return notes.isStopping ? properties.set(STOPPING_PROPERTY, NO_BYTES) : properties
}

/** Converts bytes to a token. */
export function tokenOf(octets: Uint8Array): SessionToken {
  // A spread would make an iterator result for each byte.
  return Reflect.apply(String.fromCharCode, undefined, octets)
}

function octetsOf(token: SessionToken): Uint8Array {
  return Uint8Array.from(token, (character) => character.charCodeAt(0))
}

/** Encodes a request to resume a session: a nonce, and how many messages this side has received. */
function offerOf(nonce: Uint8Array, received: number): Uint8Array {
  assert(nonce.length === NONCE_BYTES, 'a nonce has 16 bytes')
  const offer = new Uint8Array(OFFER_BYTES)
  offer.set(nonce)
  new DataView(offer.buffer).setBigUint64(NONCE_BYTES, BigInt(received))
  return offer
}

function countOf(offer: Uint8Array): number {
  const { buffer, byteOffset } = offer
  return Number(new DataView(buffer, byteOffset + NONCE_BYTES, COUNT_BYTES).getBigUint64(0))
}

/**
 * The data that a side hashes to prove that it knows the token: the name of that side, and both
 * sides' requests to resume.
 */
function proofText(
  side: 'mailbox' | 'inbox',
  dialled: Uint8Array,
  accepted: Uint8Array,
): Uint8Array {
  return new Writer().text1(side).bytes(dialled).bytes(accepted).finish()
}
