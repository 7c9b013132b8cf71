// The traffic of a connection with the mechanism CURVE: each frame travels in a box of its own.
// Spec: curve.md 5, after 26/CURVEZMQ "MESSAGE".

import { utf8, Writer } from '../base/bytes.ts'
import { TamperError, WireError } from '../base/errors.ts'
import { COMMAND, FrameReader, LONG, longSize, MORE } from '../zmtp/frame-reader.ts'
import { begins, type Command, commandName, decodeCommand, type Seal } from '../zmtp/mechanism.ts'
import type { Ciphers } from './ciphers.ts'

/** The side of a connection: the client dialled. */
export type CurveSide = 'client' | 'server'

/** The keys and counters that the handshake leaves for the traffic. */
export interface CurveSession {
  readonly side: CurveSide
  /** The key that the two transient key pairs share. */
  readonly key: Uint8Array
  /** The last counter that each side used in the handshake. */
  readonly sent: number
  readonly received: number
}

/**
 * Decides about the size of a MESSAGE that exceeds the limit. Sizes are not authenticated.
 * @returns true if it may have been changed on its way, so that the peer is not blamed.
 */
export type DoubtSize = (bytes: number) => boolean

const MESSAGE = commandName('MESSAGE')
const PREFIXES: Readonly<Record<CurveSide, Uint8Array>> = {
  client: utf8('CurveZMQMESSAGEC'),
  server: utf8('CurveZMQMESSAGES'),
}
/** The flags inside a box (curve.md 5.2). */
const BOXED_MORE = 1
const BOXED_COMMAND = 2
const COUNTER_BYTES = 8
/**
 * The size of a MESSAGE around an empty frame: its name, the counter, the overhead of the box, and
 * the flags.
 */
const MESSAGE_BYTES_MIN = MESSAGE.length + COUNTER_BYTES + 16 + 1
/** No peer can fill a frame of this size, so the size was changed on its way. */
const IMPOSSIBLE_BYTES = 2 ** 40

/** Holds a small frame while it is sealed, because allocations take most of its time. */
const plaintext = new Uint8Array(4_096)

/** Puts our frames into boxes, and takes those of the other side out. */
export class CurveMessages implements Seal {
  readonly #ciphers: Ciphers
  readonly #key: Uint8Array
  readonly #ourPrefix: Uint8Array
  readonly #theirPrefix: Uint8Array
  readonly #doubtSize: DoubtSize | undefined
  #sent: number
  #received: number
  readonly #output = new FrameReader()
  readonly #input = new FrameReader()

  constructor(
    ciphers: Ciphers,
    { side, key, sent, received }: CurveSession,
    doubtSize?: DoubtSize,
  ) {
    this.#doubtSize = doubtSize
    this.#ciphers = ciphers
    this.#key = key
    this.#ourPrefix = PREFIXES[side]
    this.#theirPrefix = PREFIXES[side === 'client' ? 'server' : 'client']
    this.#sent = sent
    this.#received = received
  }

  get unreadBytes(): number {
    return this.#input.size
  }

  seal(frames: Uint8Array): readonly Uint8Array[] {
    const reader = this.#output
    const sealed = new Writer()
    reader.add(frames)
    while (reader.next(Number.POSITIVE_INFINITY)) {
      const body = reader.body()
      writeHeader(sealed, 0, MESSAGE_BYTES_MIN + body.length)
      this.#sealFrame(sealed, reader.flags, body)
    }
    // Copy the unread rest, because the connection reuses the memory of `frames`.
    const rest = reader.unread.slice()
    reader.skip(rest.length)
    reader.add(rest)
    return [sealed.finish()]
  }

  add(bytes: Uint8Array): void {
    this.#input.add(bytes)
  }

  open(frameBytesMax: number): Uint8Array | undefined {
    if (!this.#next(frameBytesMax + MESSAGE_BYTES_MIN)) return undefined
    const body = this.#input.body()
    if (!begins(body, MESSAGE)) {
      throw new TamperError('curve.md 5.1', 'the peer sent a frame without encryption')
    }
    const { flags, content } = this.#openFrame(body.subarray(MESSAGE.length))
    return writeHeader(new Writer(), flags, content.length).bytes(content).finish()
  }

  /**
   * Encrypts a command of the handshake.
   * @returns the body of another command.
   */
  sealCommand(body: Uint8Array): Uint8Array {
    return this.#sealFrame(new Writer(), COMMAND, body).finish()
  }

  /**
   * Decrypts the data of a MESSAGE that is part of the handshake.
   * @returns the command in it.
   */
  openCommand(data: Uint8Array): Command {
    const { flags, content } = this.#openFrame(data)
    const command = (flags & COMMAND) === 0 ? undefined : decodeCommand(content)
    if (command !== undefined) return command
    throw new WireError('curve.md 4.6', 'the peer sent a message before the end of the handshake')
  }

  #next(bytesMax: number): boolean {
    try {
      return this.#input.next(bytesMax)
    } catch (error) {
      if (!(error instanceof WireError) || error.code !== 'frame-too-large') throw error
      const header = this.#input.unread
      const size = (header[0] as number) & LONG ? longSize(header, 1) : (header[1] as number)
      if (size < IMPOSSIBLE_BYTES && !this.#doubtSize?.(size)) throw error
      throw new TamperError(
        'curve.md 5.6',
        'an encrypted message is too long, or its size was changed',
      )
    }
  }

  #sealFrame(into: Writer, flags: number, body: Uint8Array): Writer {
    const size = 1 + body.length
    const boxed = size <= plaintext.length ? plaintext.subarray(0, size) : new Uint8Array(size)
    boxed[0] = (flags & MORE && BOXED_MORE) | (flags & COMMAND && BOXED_COMMAND)
    boxed.set(body, 1)
    this.#sent++
    const box = this.#ciphers.box.seal(boxed, nonceOf(this.#ourPrefix, this.#sent), this.#key)
    return into.bytes(MESSAGE).u64(this.#sent).bytes(box)
  }

  #openFrame(data: Uint8Array): { readonly flags: number; readonly content: Uint8Array } {
    if (data.length < COUNTER_BYTES) {
      throw new TamperError('curve.md 5.4', 'an encrypted message was cut on its way')
    }
    const count = longSize(data, 0)
    if (!Number.isSafeInteger(count)) {
      throw new TamperError('curve.md 5.3', 'the counter of a message was changed on its way')
    }
    if (count <= this.#received) {
      throw new TamperError('curve.md 5.3', 'the peer sent a message twice, or in another order')
    }
    const nonce = nonceOf(this.#theirPrefix, count)
    const boxed = this.#ciphers.box.open(data.subarray(COUNTER_BYTES), nonce, this.#key)
    const first = boxed?.[0]
    if (boxed === undefined || first === undefined) {
      throw new TamperError('curve.md 5.4', 'an encrypted message was changed on its way')
    }
    if (first > (BOXED_MORE | BOXED_COMMAND)) {
      throw new WireError('curve.md 5.2', 'the peer set a reserved flag of a message')
    }
    this.#received = count
    const flags = (first & BOXED_MORE && MORE) | (first & BOXED_COMMAND && COMMAND)
    return { flags, content: boxed.subarray(1) }
  }
}

/** A nonce of 24 bytes with a counter in the last 8. */
export function nonceOf(prefix: Uint8Array, count: number): Uint8Array {
  return new Writer().bytes(prefix).u64(count).finish()
}

/** Writes the header of a frame in its shortest form. */
export function writeHeader(writer: Writer, flags: number, size: number): Writer {
  return size > 255 ? writer.u8(flags | LONG).u64(size) : writer.u8(flags).u8(size)
}
