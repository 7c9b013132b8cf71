// The interface of security mechanisms, which accept or refuse a peer in the handshake, and the
// NULL mechanism, which accepts everybody.
// Spec: zmtp.md 4, after 37/ZMTP "The NULL Security Mechanism".

import { assert } from '../base/assert.ts'
import { fromUtf8, NO_BYTES, Reader, utf8, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'

/** The types of the sockets of nodes. */
export type SocketType = 'ROUTER' | 'DEALER' | 'PUB' | 'SUB'

/** All socket types of ZMTP. */
export type AnySocketType = SocketType | 'REQ' | 'REP' | 'XPUB' | 'XSUB' | 'PUSH' | 'PULL' | 'PAIR'

/**
 * Properties that a side sends in its handshake. Keys are lower case; of duplicate keys, the last
 * wins.
 */
export type Metadata = ReadonlyMap<string, Uint8Array>

/** The longest identity, in bytes (zmtp.md 4.4). */
export const IDENTITY_BYTES_MAX = 255

/** The most properties in a handshake, because each takes much more memory than its bytes. */
const PROPERTIES_MAX = 64
const READY = commandName('READY')

/** Transforms all traffic after the handshake, for instance by encrypting it. */
export interface Seal {
  /**
   * @param frames the next bytes of our frames.
   * @returns the bytes to send: none if the rest of a frame is needed first.
   */
  seal(frames: Uint8Array): readonly Uint8Array[]
  /** Takes the next bytes that arrived, in pieces of any size. */
  add(bytes: Uint8Array): void
  /**
   * Optional, to save a copy: room() returns memory to read into, and filled() reports how many
   * bytes were read.
   */
  room?(): Uint8Array | undefined
  filled?(count: number): void
  /**
   * @param frameBytesMax the limit for a frame.
   * @returns the next frames that arrived, or undefined if more bytes are needed.
   * @throws WireError if a frame is too long, or the other side did not seal these bytes.
   */
  open(frameBytesMax: number): Uint8Array | undefined
  /** Memory of the bytes that arrived and were not opened. Default: 0. */
  readonly unreadBytes?: number
  /**
   * Whether the other side has lost its permission since the handshake. No traffic passes then.
   * Default: false.
   */
  readonly hasLapsed?: boolean
  /** Whether the connection may free the results of seal() and open(). Default: false. */
  readonly returnsNewMemory?: boolean
}

/**
 * The security mechanism of a connection: NULL here, CURVE in curve.ts. It receives the commands of
 * the other side and returns ours. `peer` is set when the handshake has ended.
 */
export interface Mechanism {
  /** As in the greeting: at most 20 upper-case ASCII characters. */
  readonly name: string
  /** The other side's properties, once it is accepted. */
  readonly peer: Metadata | undefined
  /** Only for mechanisms that change the traffic after the handshake. */
  readonly seal?: Seal
  /** @throws WireError if the handshake does not allow this command. */
  handleCommand(command: Command): void
  /**
   * Our next command, or undefined if we have to wait. A mechanism that waits for its owner may
   * throw a WireError here.
   */
  pollCommand(): Uint8Array | undefined
}

/** A command: its name, and its data as a view. */
export interface Command {
  readonly name: string
  readonly data: Uint8Array
}

/** Accepts everybody. Each side sends READY with its properties (zmtp.md 4.3). */
export class NullMechanism implements Mechanism {
  readonly name = 'NULL'
  #ready: Uint8Array | undefined
  #peer: Metadata | undefined

  /**
   * @param properties our properties: `Socket-Type`; for ROUTER, DEALER and REQ an `Identity` of 0
   *   to 255 bytes; and properties of the application, whose names begin with `X-`.
   */
  constructor(properties: {
    readonly socketType: AnySocketType
    readonly identity?: Uint8Array
    readonly others?: Metadata
  }) {
    const { socketType, identity = NO_BYTES, others = [] } = properties
    assert(identity.length <= IDENTITY_BYTES_MAX, 'our identity is too long')
    const writer = new Writer().bytes(READY).text1('Socket-Type').text4(socketType)
    if (socketType === 'ROUTER' || socketType === 'DEALER' || socketType === 'REQ') {
      writer.text1('Identity').u32(identity.length).bytes(identity)
    }
    for (const [name, value] of others) writer.text1(name).u32(value.length).bytes(value)
    this.#ready = writer.finish()
  }

  get peer(): Metadata | undefined {
    return this.#peer
  }

  handleCommand(command: Command): void {
    if (command.name !== 'READY') {
      throw new WireError(
        'zmtp.md 4.3',
        `the peer sent ${printable(command.name)} instead of READY`,
        'invalid-metadata',
      )
    }
    this.#peer = decodeMetadata(command.data)
  }

  pollCommand(): Uint8Array | undefined {
    const ready = this.#ready
    this.#ready = undefined
    return ready
  }
}

/**
 * Names ignore case (zmtp.md 4.8).
 * @throws WireError if the bytes are anything but whole properties.
 */
export function decodeMetadata(data: Uint8Array): Metadata {
  const reader = new Reader(data, 'zmtp.md 4.3', { code: 'invalid-metadata' })
  const metadata = new Map<string, Uint8Array>()
  while (reader.left > 0) {
    if (metadata.size >= PROPERTIES_MAX)
      throw new WireError('zmtp.md 4.3', 'too many properties', 'invalid-metadata')
    const name = reader.text1().toLowerCase()
    metadata.set(name, reader.bytes(reader.u32()))
  }
  return metadata
}

/** Whether the body of a command begins with this encoded name. */
export function begins(body: Uint8Array, name: Uint8Array): boolean {
  for (let index = 0; index < name.length; index++) if (body[index] !== name[index]) return false
  return true
}

/** Encodes the name of a command, with which its body begins. */
export function commandName(name: string): Uint8Array {
  return utf8(String.fromCharCode(name.length) + name)
}

/** Splits the body of a command. Undefined if it has no complete name. */
export function decodeCommand(body: Uint8Array): Command | undefined {
  const size = body[0]
  if (size === undefined || size >= body.length) return undefined
  return { name: fromUtf8(body.subarray(1, 1 + size)), data: body.subarray(1 + size) }
}

/** Makes a peer's text safe for logs and terminals: short, without control characters. */
export function printable(text: string): string {
  return JSON.stringify(text.slice(0, 64)).replace(/[^\x20-\x7e]/g, '?')
}
