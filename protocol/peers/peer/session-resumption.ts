// Session resumption: counts the messages between this node and a Lyre node, so that their session
// can continue over another connection without lost or duplicate messages.
// Spec: harmony.md 5.7, zmtp.md 8.

import type { Uuid } from '../../base/bytes.ts'
import type { Claim } from '../../devices/device.ts'
import type { SessionNotes, SessionToken } from '../../zmtp/session-mechanism.ts'
import type { Mailbox } from './mailbox.ts'

/** An accepted connection and the identity that it claims. */
export interface InboundIdentity {
  readonly uuid: Uuid
  readonly address: string
  /**
   * Proves later that another connection comes from the same node. Only nodes that can continue a
   * session have one.
   */
  readonly token: SessionToken | undefined
  readonly claim?: Claim | undefined
}

/**
 * What the handshake of a connection negotiated about the session. Only nodes that can resume a
 * session have this.
 */
export interface SessionOffer extends SessionNotes {
  /** Whether this connection continues a session. Otherwise a new one begins. */
  readonly continues: boolean
  /**
   * How many of the peer's messages this node reported as received in the handshake. The peer
   * resumes after them.
   */
  readonly told: number
  /** How many of our messages the peer had received at the time of the handshake. */
  readonly read: number
  /**
   * For a connection that the peer dialled: proves later that another connection comes from the
   * same peer.
   */
  readonly token?: SessionToken | undefined
}

/** What the handshakes with one peer have agreed, and how many of its messages have arrived. */
export class SessionResumption {
  /** How many of our messages the peer has read, if it has told us that before its GOODBYE. */
  finalCount: number | undefined = undefined
  /** How many of them its program has not got. Undefined if the peer does not say that. */
  finalUnhandledCount: number | undefined = undefined
  #isAgreed = false
  #token: SessionToken | undefined = undefined
  #received = 0
  /** How many of the next messages are duplicates to skip. */
  #repeated = 0
  /**
   * The received count that we sent in the handshake of our own connection, if that resumed the
   * session.
   */
  #reportedCount: number | undefined = undefined
  /**
   * The received count that the peer sent in the handshake of its connection, if that resumed the
   * session.
   */
  #read: number | undefined = undefined

  /** Whether the session can continue over another connection. */
  get isAgreed(): boolean {
    return this.#isAgreed
  }

  /**
   * Proves that a connection comes from the peer. Undefined unless its HELLO came over a connection
   * that it dialled.
   */
  get token(): SessionToken | undefined {
    return this.#token
  }

  /** How many messages of the peer have arrived in this session. */
  get received(): number {
    return this.#received
  }

  /** The handshake of our connection is done. */
  handleReached(offer: SessionOffer | undefined): void {
    this.#isAgreed = offer !== undefined
    this.#reportedCount = offer?.continues ? offer.told : undefined
  }

  /** A connection of the peer begins a session. */
  handleAccepted({ token }: InboundIdentity): void {
    this.#isAgreed = token !== undefined
    this.#token = token
    this.#read = undefined
  }

  /**
   * A connection of the peer resumes the session. Messages that arrived after we sent our handshake
   * will come again.
   */
  handleResumed({ told, read }: SessionOffer): void {
    this.#repeated = this.#received - told
    this.#read = read
  }

  /**
   * Call this when the peer begins to send over our connection. It resends the messages that we
   * received over its own connection after our handshake, including its HELLO if our handshake
   * reported no messages.
   * @returns whether its first message resumes the session. Otherwise that message is a HELLO that
   *   begins a new one.
   */
  handleShared({ isHello }: { readonly isHello: boolean }): boolean {
    // The token of the connection that brings the HELLO is used from now on.
    if (isHello) this.#token = undefined
    if (isHello && (this.#received === 0 || this.#reportedCount !== 0)) return false
    this.#repeated = this.#received - (this.#reportedCount ?? 0)
    return true
  }

  /** The HELLO of the peer is the first message of a session. */
  handleHello(): void {
    this.#received = 1
    this.#repeated = 0
  }

  /**
   * Another message has arrived.
   * @returns false if it already arrived over an earlier connection.
   */
  handleMessage(): boolean {
    if (this.#repeated > 0) {
      this.#repeated--
      return false
    }
    this.#received++
    return true
  }

  /**
   * Whether the received count in the peer's last handshake refers to our latest HELLO. If the peer
   * has confirmed nothing since that HELLO, it may have missed it and be counting from an earlier
   * one.
   * @param epoch how many HELLO messages we have sent.
   * @param isNew whether that handshake has just ended.
   */
  hasReportedCount(
    mailbox: Mailbox,
    epoch: number,
    { isNew }: { readonly isNew: boolean },
  ): boolean {
    const read = this.#read
    if (read === undefined) return false
    // If we have no token from the peer, its handshake has proved that it knows the token of our
    // last HELLO.
    const isProved = isNew && this.#token === undefined
    const isAboutLast =
      isProved || read === 0 || epoch <= 1 || (mailbox.resendable?.confirmed ?? 0) > 0
    return isAboutLast && canHaveRead(mailbox, read)
  }

  /** The session is over. */
  reset(): void {
    this.finalCount = undefined
    this.finalUnhandledCount = undefined
    this.#token = undefined
    this.#received = 0
    this.#repeated = 0
  }
}

/**
 * Whether a peer can have this many of our messages: at least those that it confirmed, at most
 * those that were written.
 */
export function canHaveRead({ resendable, writtenCount }: Mailbox, count: number): boolean {
  return count >= (resendable?.confirmed ?? 0) && count <= writtenCount
}
