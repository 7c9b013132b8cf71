// CURVE, the ZMTP mechanism that encrypts a connection and authenticates both ends, compatible with
// libzmq. It wraps an inner NULL mechanism, which creates and reads the properties; CURVE only
// encrypts the inner mechanism's commands.
// Spec: curve.md, after 26/CURVEZMQ.

import { assert } from '../base/assert.ts'
import { concatenate, fromUtf8, isEqual, Reader, utf8, Writer } from '../base/bytes.ts'
import { KeyMismatchError, TamperError, WireError } from '../base/errors.ts'
import { type Allocate, COMMAND } from '../zmtp/frame-reader.ts'
import {
  begins,
  type Command,
  commandName,
  decodeMetadata,
  type Mechanism,
  type Metadata,
  printable,
  type Seal,
} from '../zmtp/mechanism.ts'
import type { Cipher, Ciphers, KeyPair } from './ciphers.ts'
import {
  CurveRecords,
  RECORDS_PROPERTY,
  RECORDS_VERSION,
  type RecordSession,
} from './curve-batch-encryption.ts'
import {
  CurveMessages,
  type CurveSession,
  type DoubtSize,
  nonceOf,
  writeHeader,
} from './curve-messages.ts'

/** The size of a public or secret key. */
export const KEY_BYTES = 32

/** Options of both sides. */
export interface CurveOptions {
  readonly ciphers: Ciphers
  /**
   * Creates our properties and reads those of the other side: NULL, or one that extends it. CURVE
   * encrypts its commands.
   */
  readonly inner: Mechanism
  /** Whether to use records if the other side is a Lyre node, too (curve.md 6.1). Default: true. */
  readonly records?: boolean
  /** Returns memory to read into. */
  readonly allocate?: Allocate | undefined
  /**
   * Whether the keys are still valid. Checked whenever traffic arrives or leaves. Default: they
   * always are.
   */
  readonly isValid?: (() => boolean) | undefined
  /**
   * Called with the transient public keys of the client and the server, before `inner` creates or
   * reads properties.
   */
  readonly bind?: ((transientKeys: Uint8Array) => void) | undefined
  /**
   * Whether a size above the limit may have been changed on its way, so that the peer is not blamed
   * (curve.md 5.6). Default: only if no peer can send that much.
   */
  readonly doubtSize?: ((bytes: number) => boolean) | undefined
}

/** Options of the side that dials. */
export interface CurveClientOptions extends CurveOptions {
  /** Our permanent keys. */
  readonly keyPair: KeyPair
  /** The permanent public key of the other side, which has to be known before. */
  readonly serverKey: Uint8Array
}

/** Options of the side that is dialled. */
export interface CurveServerOptions extends CurveOptions {
  /** Our permanent keys. There are several while an old key is being replaced. */
  readonly keyPairs: readonly KeyPair[]
  /** The only public key that clients may have, or a function that decides about a key. */
  readonly clients: Uint8Array | ((publicKey: Uint8Array) => boolean)
}

const HELLO = commandName('HELLO')
const WELCOME = commandName('WELCOME')
const INITIATE = commandName('INITIATE')
const READY = commandName('READY')
const VERSION = Uint8Array.of(1, 0)
/**
 * Makes HELLO longer than WELCOME, so that a server never sends more than it received from a
 * stranger.
 */
const PADDING = new Uint8Array(72)
const SIGNATURE = new Uint8Array(64)
const COOKIE_BYTES = 96
const LONG_NONCE_BYTES = 16
const VOUCH_BYTES = 80
// The first bytes of the nonces (curve.md 2.2).
const OF_HELLO = utf8('CurveZMQHELLO---')
const OF_WELCOME = utf8('WELCOME-')
const OF_COOKIE = utf8('COOKIE--')
const OF_INITIATE = utf8('CurveZMQINITIATE')
const OF_VOUCH = utf8('VOUCH---')
const OF_READY = utf8('CurveZMQREADY---')
/** The counters in the nonces of the handshake. */
const HELLO_COUNT = 1
const INITIATE_COUNT = 2
const READY_COUNT = 1

const LAPSED = 'the key of the connection is no longer valid'

/** The keys and counters of a connection. */
type Session = CurveSession & RecordSession

/** The seal of a connection. The handshake sets the keys. */
class LateSeal implements Seal {
  traffic: Seal | undefined
  readonly #isValid: (() => boolean) | undefined
  #hasLapsed = false

  constructor(isValid: (() => boolean) | undefined) {
    this.#isValid = isValid
  }

  get unreadBytes(): number {
    return this.traffic?.unreadBytes ?? 0
  }

  get returnsNewMemory(): boolean {
    return this.traffic?.returnsNewMemory === true
  }

  /** Once true, it stays true, because the dropped frames would leave a gap in the stream. */
  get hasLapsed(): boolean {
    this.#hasLapsed ||= this.#isValid?.() === false
    return this.#hasLapsed
  }

  seal(frames: Uint8Array): readonly Uint8Array[] {
    if (!this.hasLapsed) return this.#ready.seal(frames)
    // The key has lapsed, so send an unencrypted ERROR, which makes the other side close the
    // connection.
    const error = new Writer().text1('ERROR').text1(LAPSED).finish()
    return [writeHeader(new Writer(), COMMAND, error.length).bytes(error).finish()]
  }

  add(bytes: Uint8Array): void {
    this.#ready.add(bytes)
  }

  room(): Uint8Array | undefined {
    return this.#ready.room?.()
  }

  filled(count: number): void {
    this.#ready.filled?.(count)
  }

  open(frameBytesMax: number): Uint8Array | undefined {
    // A TamperError ends only the connection, without blaming the peer, which may have another
    // valid key by now.
    if (this.hasLapsed) throw new TamperError('curve.md 7', LAPSED)
    return this.#ready.open(frameBytesMax)
  }

  get #ready(): Seal {
    assert(this.traffic !== undefined, 'there is traffic before the keys')
    return this.traffic
  }
}

/** The part that is the same on both sides. */
abstract class CurveMechanism implements Mechanism {
  readonly name = 'CURVE'
  readonly #seal: LateSeal
  protected readonly ciphers: Ciphers
  protected readonly inner: Mechanism
  /** Our next command. */
  protected next: Uint8Array | undefined
  /** Encrypts what follows READY, unless both sides use records. */
  protected messages: CurveMessages | undefined
  /** The cipher for records. Undefined if we use none. */
  readonly #record: Cipher | undefined
  readonly #allocate: Allocate | undefined
  readonly #doubtSize: DoubtSize | undefined

  constructor({ ciphers, inner, records = true, allocate, isValid, doubtSize }: CurveOptions) {
    this.#doubtSize = doubtSize
    this.#seal = new LateSeal(isValid)
    this.#allocate = allocate
    this.ciphers = ciphers
    this.inner = inner
    this.#record = records ? ciphers.record : undefined
  }

  get peer(): Metadata | undefined {
    return this.inner.peer
  }

  get seal(): Seal {
    return this.#seal
  }

  handleCommand(command: Command): void {
    if (this.messages === undefined) this.handleOwnCommand(command)
    else {
      const data = dataOf(command, 'MESSAGE', 'curve.md 4.6')
      this.inner.handleCommand(this.messages.openCommand(data))
    }
  }

  /** Handles a command of CURVE itself. */
  protected abstract handleOwnCommand(command: Command): void

  pollCommand(): Uint8Array | undefined {
    const { next } = this
    this.next = undefined
    if (next !== undefined || this.messages === undefined) return next
    const last = this.inner.pollCommand()
    return last && this.messages.sealCommand(last)
  }

  /**
   * Passes the other side's properties to the inner mechanism, and starts to encrypt traffic with
   * the session's keys.
   */
  protected begin(properties: Uint8Array, session: Session): void {
    this.inner.handleCommand({ name: 'READY', data: properties })
    this.messages = new CurveMessages(this.ciphers, session, this.#doubtSize)
    this.#seal.traffic =
      this.#record !== undefined && offersRecords(properties)
        ? new CurveRecords(this.#record, this.ciphers.prove, session, this.#allocate)
        : this.messages
  }

  /**
   * Our encoded properties: the body of the inner READY without its name.
   * @param theirs on a server, the client's properties.
   */
  protected properties(theirs?: Uint8Array): Uint8Array {
    const ready = this.inner.pollCommand()
    assert(ready !== undefined && begins(ready, READY), 'the inner mechanism has no READY')
    const properties = ready.subarray(READY.length)
    const isAsked = theirs === undefined || offersRecords(theirs)
    if (this.#record === undefined || !isAsked) return properties
    return new Writer().bytes(properties).text1(RECORDS_PROPERTY).text4(RECORDS_VERSION).finish()
  }

  /**
   * Encrypts a message with a nonce made of `prefix` and random bytes.
   * @returns the random bytes, followed by the box.
   */
  protected box(prefix: Uint8Array, key: Uint8Array, message: Uint8Array): Uint8Array {
    const tail = this.ciphers.random(LONG_NONCE_BYTES)
    const box = this.ciphers.box.seal(message, concatenate([prefix, tail]), key)
    return concatenate([tail, box])
  }

  /** Opens the result of box(). */
  protected unbox(prefix: Uint8Array, key: Uint8Array, sealed: Uint8Array): Uint8Array | undefined {
    if (sealed.length < LONG_NONCE_BYTES) return undefined
    const nonce = concatenate([prefix, sealed.subarray(0, LONG_NONCE_BYTES)])
    return this.ciphers.box.open(sealed.subarray(LONG_NONCE_BYTES), nonce, key)
  }

  /** The key that we share with the owner of a public key. */
  protected agree(ours: KeyPair, theirs: Uint8Array): Uint8Array {
    const key = this.ciphers.agree(ours, theirs)
    if (key === undefined) throw new WireError('curve.md 2.3', 'the peer sent a weak public key')
    return key
  }
}

/** Our side of a connection that we dialled. */
export class CurveClient extends CurveMechanism {
  readonly #options: CurveClientOptions
  readonly #transient: KeyPair
  /** The key for HELLO and WELCOME. */
  #helloKey: Uint8Array | undefined
  /** The keys and counters, known after WELCOME. */
  #session: Session | undefined

  constructor(options: CurveClientOptions) {
    super(options)
    this.#options = options
    this.#transient = options.ciphers.createKeyPair()
  }

  override pollCommand(): Uint8Array | undefined {
    if (this.#helloKey !== undefined) return super.pollCommand()
    const key = this.agree(this.#transient, this.#options.serverKey)
    this.#helloKey = key
    return new Writer()
      .bytes(HELLO)
      .bytes(VERSION)
      .bytes(PADDING)
      .bytes(this.#transient.publicKey)
      .u64(HELLO_COUNT)
      .bytes(this.ciphers.box.seal(SIGNATURE, nonceOf(OF_HELLO, HELLO_COUNT), key))
      .finish()
  }

  protected handleOwnCommand(command: Command): void {
    if (this.#session !== undefined) {
      this.#handleReady(dataOf(command, 'READY', 'curve.md 4.5'), this.#session)
    } else {
      assert(this.#helloKey !== undefined, 'the peer was read before HELLO')
      this.#handleWelcome(dataOf(command, 'WELCOME', 'curve.md 4.2'), this.#helloKey)
    }
  }

  #handleWelcome(data: Uint8Array, helloKey: Uint8Array): void {
    const welcome = this.unbox(OF_WELCOME, helloKey, data)
    if (welcome?.length !== KEY_BYTES + COOKIE_BYTES) {
      throw new KeyMismatchError('curve.md 4.2', 'the peer does not have the key that we expected')
    }

    const { ciphers, keyPair, serverKey } = this.#options
    const theirs = welcome.subarray(0, KEY_BYTES)
    const key = this.agree(this.#transient, theirs)
    this.#options.bind?.(concatenate([this.#transient.publicKey, theirs]))

    const vouch = concatenate([this.#transient.publicKey, serverKey])
    const content = new Writer()
      .bytes(keyPair.publicKey)
      .bytes(this.box(OF_VOUCH, this.agree(keyPair, theirs), vouch))
      .bytes(this.properties())
      .finish()
    this.next = new Writer()
      .bytes(INITIATE)
      .bytes(welcome.subarray(KEY_BYTES))
      .u64(INITIATE_COUNT)
      .bytes(ciphers.box.seal(content, nonceOf(OF_INITIATE, INITIATE_COUNT), key))
      .finish()

    this.#session = {
      side: 'client',
      key,
      clientKey: this.#transient.publicKey,
      serverKey: theirs,
      sent: INITIATE_COUNT,
      received: 0,
    }
  }

  #handleReady(data: Uint8Array, session: Session): void {
    const reader = new Reader(data, 'curve.md 4.5')
    const received = reader.u64()
    const nonce = nonceOf(OF_READY, received)
    const properties = this.ciphers.box.open(reader.bytes(reader.left), nonce, session.key)
    if (properties === undefined) {
      throw new WireError('curve.md 4.5', 'READY was changed on its way')
    }
    this.begin(properties, { ...session, received })
  }
}

/** Our side of a connection that the other side dialled. */
export class CurveServer extends CurveMechanism {
  readonly #options: CurveServerOptions
  /**
   * What we remember between WELCOME and INITIATE. The client sends its transient key back in the
   * cookie.
   */
  #welcomed: Welcomed | undefined

  constructor(options: CurveServerOptions) {
    super(options)
    this.#options = options
  }

  protected handleOwnCommand(command: Command): void {
    if (this.#welcomed === undefined) {
      this.#handleHello(dataOf(command, 'HELLO', 'curve.md 4.1'))
    } else {
      this.#handleInitiate(dataOf(command, 'INITIATE', 'curve.md 4.3'), this.#welcomed)
    }
  }

  #handleHello(data: Uint8Array): void {
    const { ciphers } = this
    const reader = new Reader(data, 'curve.md 4.1')
    const major = reader.u8()
    const minor = reader.u8()
    if (major !== 1 || minor !== 0) {
      throw new WireError('curve.md 4.1', `the peer speaks CURVE ${major}.${minor}, we need 1.0`)
    }

    reader.skip(PADDING.length)
    const theirs = reader.bytes(KEY_BYTES)
    const nonce = nonceOf(OF_HELLO, reader.u64())
    const signature = reader.bytes(reader.left)

    for (const keyPair of this.#options.keyPairs) {
      const key = this.agree(keyPair, theirs)
      const zeros = ciphers.box.open(signature, nonce, key)
      if (zeros === undefined) continue
      if (!isEqual(zeros, SIGNATURE)) {
        throw new WireError('curve.md 4.1', 'the box of HELLO does not contain 64 zeros')
      }

      const transient = ciphers.createKeyPair()
      const cookieKey = ciphers.random(KEY_BYTES)
      const cookie = this.box(OF_COOKIE, cookieKey, concatenate([theirs, transient.secretKey]))
      const welcome = this.box(OF_WELCOME, key, concatenate([transient.publicKey, cookie]))
      this.next = concatenate([WELCOME, welcome])
      this.#welcomed = { cookieKey, transient, serverKey: keyPair.publicKey }
      return
    }

    throw new KeyMismatchError('curve.md 4.1', 'the peer expects that this node has another key')
  }

  #handleInitiate(data: Uint8Array, { cookieKey, transient, serverKey }: Welcomed): void {
    const reader = new Reader(data, 'curve.md 4.3')
    const cookie = this.unbox(OF_COOKIE, cookieKey, reader.bytes(COOKIE_BYTES))
    if (cookie === undefined) {
      throw new WireError('curve.md 4.3', 'the peer did not return our cookie')
    }

    const theirs = cookie.subarray(0, KEY_BYTES)
    const key = this.agree(transient, theirs)
    const received = reader.u64()
    const nonce = nonceOf(OF_INITIATE, received)
    const content = this.ciphers.box.open(reader.bytes(reader.left), nonce, key)
    if (content === undefined) {
      throw new WireError('curve.md 4.3', 'INITIATE was changed on its way')
    }

    const initiate = new Reader(content, 'curve.md 4.3')
    const clientKey = initiate.bytes(KEY_BYTES)
    const sealed = initiate.bytes(LONG_NONCE_BYTES + VOUCH_BYTES)
    const vouch = this.unbox(OF_VOUCH, this.agree(transient, clientKey), sealed)
    if (vouch === undefined || !isEqual(vouch, concatenate([theirs, serverKey]))) {
      throw new KeyMismatchError('curve.md 4.4', 'the peer does not own the key that it names')
    }
    if (!this.#accepts(clientKey)) {
      throw new KeyMismatchError(
        'curve.md 4.4',
        'the peer has a key that this node does not accept',
      )
    }

    this.#options.bind?.(concatenate([theirs, transient.publicKey]))
    const keys = { key, clientKey: theirs, serverKey: transient.publicKey }
    const session: Session = { side: 'server', ...keys, sent: READY_COUNT, received }
    this.#sendReady(initiate.bytes(initiate.left), session)
    this.#welcomed = undefined
  }

  #sendReady(theirs: Uint8Array, session: Session): void {
    this.begin(theirs, session)
    const nonce = nonceOf(OF_READY, READY_COUNT)
    const ready = this.ciphers.box.seal(this.properties(theirs), nonce, session.key)
    this.next = new Writer().bytes(READY).u64(READY_COUNT).bytes(ready).finish()
  }

  #accepts(clientKey: Uint8Array): boolean {
    const { clients } = this.#options
    return typeof clients === 'function' ? clients(clientKey) : isEqual(clients, clientKey)
  }
}

/** Whether the other side can use the records that we know. */
function offersRecords(properties: Uint8Array): boolean {
  const version = decodeMetadata(properties).get(RECORDS_PROPERTY.toLowerCase())
  return version !== undefined && fromUtf8(version) === RECORDS_VERSION
}

interface Welcomed {
  readonly cookieKey: Uint8Array
  /**
   * Our transient key pair. The cookie also contains the secret key, as in libzmq, whose server
   * does not store it.
   */
  readonly transient: KeyPair
  /** The permanent key that the client wants to talk to. */
  readonly serverKey: Uint8Array
}

/** The data of the only command that is allowed now. */
function dataOf({ name, data }: Command, expected: string, rule: string): Uint8Array {
  if (name === expected) return data
  throw new WireError(rule, `the peer sent ${printable(name)} instead of ${expected}`)
}
