// The traffic between two Lyre nodes behind the mechanism CURVE: everything that is written at once
// is encrypted at once, because a box for each frame would take most of the time of a small message
// (docs/adr/0013).
// Spec: curve.md 6.

import { utf8, Writer } from '../base/bytes.ts'
import { TamperError, WireError } from '../base/errors.ts'
import { CAN_FREE, freeBuffer } from '../base/free-buffer.ts'
import { type Allocate, FrameReader } from '../zmtp/frame-reader.ts'
import type { Seal } from '../zmtp/mechanism.ts'
import type { Prove } from '../zmtp/session-mechanism.ts'
import type { Cipher } from './ciphers.ts'
import { type CurveSide, writeHeader } from './curve-messages.ts'

/** The property with which a side offers records (curve.md 6.1). */
export const RECORDS_PROPERTY = 'X-LYRE-RECORDS'
/** The only version of records. */
export const RECORDS_VERSION = '1'

/** The most bytes of frames in one record. */
export const RECORD_BYTES_MAX = 65_536
const TAG_BYTES = 16
/**
 * A record up to this size is copied behind its header, because that is faster than writing it as a
 * separate part.
 */
const COPY_BYTES_MAX = 4_096
const NONCE_BYTES = 12
/** The offset of the counter in the nonce. The bytes before it are zero. */
const COUNTER_START = 4
const INFO = utf8(`${RECORDS_PROPERTY} ${RECORDS_VERSION}`)

/** The secrets and public keys of one connection. */
export interface RecordSession {
  readonly side: CurveSide
  /** The key that the two transient key pairs share. */
  readonly key: Uint8Array
  /** The transient public keys. */
  readonly clientKey: Uint8Array
  readonly serverKey: Uint8Array
}

/** Encrypts one direction, or decrypts the other. */
interface Direction {
  readonly key: Uint8Array
  /** Contains the number of the next record. */
  readonly nonce: Uint8Array
}

/** Puts our bytes into records, and takes those of the other side out. */
export class CurveRecords implements Seal {
  readonly returnsNewMemory: boolean
  readonly #cipher: Cipher
  readonly #output: Direction
  readonly #input: Direction
  readonly #reader: FrameReader

  /** @param cipher the value of `Ciphers.record`. */
  constructor(cipher: Cipher, prove: Prove, session: RecordSession, allocate?: Allocate) {
    this.#cipher = cipher
    this.#reader = new FrameReader(allocate)
    // The other side has proved its key, and records are short.
    this.#reader.trust()
    this.returnsNewMemory = cipher.returnsNewMemory === true
    if (this.returnsNewMemory) this.#reader.reuseWindow()
    const { client, server } = keysOf(prove, session)
    const isClient = session.side === 'client'
    this.#output = { key: isClient ? client : server, nonce: new Uint8Array(NONCE_BYTES) }
    this.#input = { key: isClient ? server : client, nonce: new Uint8Array(NONCE_BYTES) }
  }

  get unreadBytes(): number {
    return this.#reader.size
  }

  seal(frames: Uint8Array): readonly Uint8Array[] {
    const { key, nonce } = this.#output
    const parts: Uint8Array[] = []
    for (let start = 0; start < frames.length; start += RECORD_BYTES_MAX) {
      const part = frames.subarray(start, start + RECORD_BYTES_MAX)
      const header = writeHeader(new Writer(), 0, part.length + TAG_BYTES)
      if (part.length <= COPY_BYTES_MAX) {
        parts.push(header.bytes(this.#cipher.seal(part, nonce, key)).finish())
      } else {
        const sealed = this.#cipher.sealParts?.(part, nonce, key)
        parts.push(header.finish(), ...(sealed ?? [this.#cipher.seal(part, nonce, key)]))
      }
      increment(nonce)
    }
    return parts
  }

  add(bytes: Uint8Array): void {
    this.#reader.add(bytes)
  }

  room(): Uint8Array | undefined {
    return this.#reader.room()
  }

  filled(count: number): void {
    this.#reader.filled(count)
  }

  open(): Uint8Array | undefined {
    if (!this.#next()) return undefined
    const { key, nonce } = this.#input
    const record = this.#reader.body()
    const frames = this.#cipher.open(record, nonce, key)
    // A record that arrived in pieces has a buffer of its own.
    if (CAN_FREE && this.returnsNewMemory) freeBuffer(record)
    if (frames === undefined) {
      throw new TamperError('curve.md 6.4', 'encrypted data was changed on its way')
    }
    increment(nonce)
    return frames
  }

  /** The size of a record is not authenticated, so an invalid one counts as tampering. */
  #next(): boolean {
    try {
      return this.#reader.next(RECORD_BYTES_MAX + TAG_BYTES)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      throw new TamperError('curve.md 6.5', 'the size of encrypted data was changed on its way')
    }
  }
}

/** Derives a key for each direction with HKDF-SHA256 (curve.md 6.2). */
function keysOf(
  prove: Prove,
  { key, clientKey, serverKey }: RecordSession,
): Readonly<Record<CurveSide, Uint8Array>> {
  const secret = prove(new Writer().bytes(clientKey).bytes(serverKey).finish(), key)
  const client = prove(secret, new Writer().bytes(INFO).u8(1).finish())
  const server = prove(secret, new Writer().bytes(client).bytes(INFO).u8(2).finish())
  return { client, server }
}

/**
 * Adds 1 to the counter, whose lowest byte comes first. No connection lives long enough to use all
 * 64 bits.
 */
function increment(nonce: Uint8Array): void {
  for (let index = COUNTER_START; index < NONCE_BYTES; index++) {
    const octet = ((nonce[index] as number) + 1) & 0xff
    nonce[index] = octet
    if (octet !== 0) return
  }
}
