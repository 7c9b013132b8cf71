// Passes the traffic of a connection through a mechanism that encrypts or otherwise changes it.
// Spec: zmtp.md 4.10.

import { WireError } from '../base/errors.ts'
import { CAN_FREE, FREE_BYTES_MIN, freeBuffer } from '../base/free-buffer.ts'
import type { FrameReader } from './frame-reader.ts'
import type { FrameWriter } from './frame-writer.ts'
import type { Seal } from './mechanism.ts'

const joined = new Uint8Array(65_536)
/** A slow stream may never drain, so further parts are left to the garbage collector. */
const LENT_PARTS_MAX = 48

/** Applies a seal to everything that follows the handshake. */
export class EncryptedTraffic {
  readonly #seal: Seal
  #isHandshake = true
  /** Bytes of the handshake that were not sent yet. */
  #plainBytes = 0
  /** Sealed parts for the stream. */
  #parts: readonly Uint8Array[] = []
  #partIndex = 0
  /** An output part that did not fit into the previous batch, and is sealed next. */
  #next: Uint8Array | undefined
  /** Large sealed parts that poll() returned. They are freed once the stream has written them. */
  #lent: Uint8Array[] | undefined
  /** How many parts at the front of #lent were passed to the stream. */
  #releasedCount = 0

  constructor(seal: Seal) {
    this.#seal = seal
  }

  /** Memory of bytes that arrived and cannot be opened yet. */
  get unreadBytes(): number {
    return this.#seal.unreadBytes ?? 0
  }

  /**
   * Call this when the handshake is done. Its last command may still wait in the output, and the
   * input may already have sealed traffic.
   */
  begin(input: FrameReader, output: FrameWriter | undefined): void {
    this.#isHandshake = false
    this.#plainBytes = output?.size ?? 0
    const early = input.unread
    input.skip(early.length)
    this.#seal.add(early)
  }

  /** @returns the next bytes for the stream, or undefined if there are none. */
  poll(output: FrameWriter | undefined): Uint8Array | undefined {
    for (;;) {
      if (this.#partIndex < this.#parts.length) {
        const sealed = this.#parts[this.#partIndex++] as Uint8Array
        if (CAN_FREE && this.#isDisposable(sealed)) this.#lend(sealed)
        return sealed
      }
      const part = this.#next ?? output?.poll()
      this.#next = undefined
      if (part === undefined || this.#isHandshake) return part
      const plain = part.subarray(0, this.#plainBytes)
      this.#plainBytes -= plain.length
      const frames = part.subarray(plain.length)
      this.#parts = frames.length > 0 ? this.#seal.seal(this.#gather(frames, output)) : []
      this.#partIndex = 0
      if (plain.length > 0) return plain
    }
  }

  /**
   * All results of poll() were passed to the stream.
   * @param isTaken whether they have left.
   */
  release(isTaken: boolean): void {
    this.#releasedCount = this.#lent?.length ?? 0
    if (isTaken) this.drained()
  }

  /** The stream has written everything that it got before release(). */
  drained(): void {
    if (this.#releasedCount === 0) return
    this.#lent?.splice(0, this.#releasedCount).forEach(freeBuffer)
    this.#releasedCount = 0
  }

  #lend(sealed: Uint8Array): void {
    this.#lent ??= []
    if (this.#lent.length < LENT_PARTS_MAX) this.#lent.push(sealed)
  }

  #isDisposable(result: Uint8Array): boolean {
    return result.length >= FREE_BYTES_MIN && this.#seal.returnsNewMemory === true
  }

  /**
   * Joins the following output parts to `first`, because one seal is faster than several. The
   * result is valid until the next call.
   */
  #gather(first: Uint8Array, output: FrameWriter | undefined): Uint8Array {
    let size = first.length
    if (size > joined.length) return this.#split(first, size - (size % joined.length))

    for (;;) {
      const part = output?.poll()
      // A large body is split anyway, so its beginning fills this batch. Other parts stay whole,
      // because the receiver would have to join the halves of a small frame.
      if (part !== undefined && part.length >= joined.length && size < joined.length) {
        if (size === first.length) joined.set(first)
        joined.set(this.#split(part, joined.length - size), size)
        return joined
      }
      if (part === undefined || size + part.length > joined.length) {
        this.#next = part
        return size === first.length ? first : joined.subarray(0, size)
      }
      if (size === first.length) joined.set(first)
      joined.set(part, size)
      size += part.length
    }
  }

  /** @returns the first `count` bytes of a part. Its rest is sealed next. */
  #split(part: Uint8Array, count: number): Uint8Array {
    this.#next = part.subarray(count)
    return part.subarray(0, count)
  }

  /** Takes bytes that arrived. */
  add(bytes: Uint8Array, input: FrameReader): void {
    if (this.#isHandshake) input.add(bytes)
    else this.#seal.add(bytes)
  }

  /** Memory for the next bytes that arrive, if the seal has some. */
  room(): Uint8Array | undefined {
    return this.#isHandshake ? undefined : this.#seal.room?.()
  }

  /** `count` bytes were read into the memory that room() returned. */
  filled(count: number): void {
    this.#seal.filled?.(count)
  }

  /**
   * Decrypts the next frames into `input`, which must have no unread frames.
   * @returns false if there are none.
   * @throws WireError
   */
  open(input: FrameReader, frameBytesMax: number): boolean {
    if (this.#isHandshake) return false
    try {
      const frames = this.#seal.open(frameBytesMax)
      if (frames !== undefined) input.add(frames, CAN_FREE && this.#isDisposable(frames))
      return frames !== undefined
    } catch (error) {
      // JavaScript reports a failed allocation as a RangeError.
      if (!(error instanceof RangeError)) throw error
      throw new WireError('zmtp.md 3.12', 'this process has no memory to decrypt a frame')
    }
  }
}
