// Encodes ZMTP frames, and joins small ones so that they leave in few writes. This is the inner
// loop of the transport.
// Spec: zmtp.md 3, after 37/ZMTP "Framing".

import type { Writer } from '../base/bytes.ts'
import { concatenate, NO_BYTES } from '../base/bytes.ts'
import { COMMAND, LONG, LONG_HEADER_BYTES, MORE, SHORT_HEADER_BYTES } from './frame-reader.ts'
import { ResendBuffer } from './resend-buffer.ts'

/**
 * Bodies up to this size are copied behind their header, so that many small frames leave in one
 * write (docs/adr/0003).
 */
export const COPY_BYTES_MAX = 4_096
/**
 * Sizes of the chunks of memory into which frames are written. The first chunk is small, because
 * most connections write little, and many of them may write in the same turn. Each further chunk is
 * twice as large, up to the size of a few hundred small messages.
 */
const CHUNK_BYTES_MIN = 256
export const CHUNK_BYTES_MAX = 65_536
/**
 * A pool of free chunks for all writers. Allocating a chunk takes as long as ten messages, and so
 * does garbage-collecting it. The pool is limited to what one busy connection uses while it waits
 * for confirmations.
 */
const spares: Uint8Array[] = []
const SPARES_MAX = 128
const smallSpares: Uint8Array[] = []
const SMALL_SPARES_MAX = 1_024
/**
 * Written parts are removed from the list in steps of this size, because the list of a busy
 * connection never becomes empty.
 */
const WRITTEN_PARTS_MAX = 1_024
/** All idle writers share this list, which never changes. */
const NOTHING: Uint8Array[] = []

/** Turns frames into bytes. */
export class FrameWriter {
  /** The parts that wait for poll(), except the last one, which is in #chunk. */
  #parts = NOTHING
  /** The index of the part that poll() returns next. */
  #partIndex = 0
  /** The memory for the next frames. */
  #chunk: Uint8Array = NO_BYTES
  /** Where the last part begins in #chunk. */
  #start = 0
  /** Where the free memory begins in #chunk. */
  #end = 0
  /** The size of the next chunk. */
  #chunkBytes = CHUNK_BYTES_MIN
  /** How many bytes of the earlier chunks poll() returned. */
  #givenBytes = 0
  /** Chunks that can be used again once the stream has written them. */
  #lent = NOTHING
  /**
   * How many chunks at the front of #lent were handed to the stream by release(), and can be reused
   * in drained().
   */
  #lentCount = 0
  /** Bytes that wait for poll(). */
  #size = 0
  /** Bytes of the commands after the last message. They need no confirmation. */
  #commandBytes = 0
  /**
   * Everything that was written since the last confirmation. Undefined if nothing has to be kept.
   */
  #resendBuffer: ResendBuffer | undefined

  /** @param keeps whether everything that is written is kept until confirm(). */
  constructor(keeps = false) {
    this.#resendBuffer = keeps ? new ResendBuffer() : undefined
  }

  /**
   * Whether the writer can be freed: nothing waits, all chunks are free, all messages are
   * confirmed, and little was written last.
   */
  get idle(): boolean {
    const isEmpty = this.#size === 0 && this.#lent === NOTHING
    return isEmpty && this.#isConfirmed && this.#chunkBytes === CHUNK_BYTES_MIN
  }

  /** Whether no message that poll() returned has to be kept. */
  get #isConfirmed(): boolean {
    return (this.#resendBuffer?.unconfirmedBytes ?? 0) <= this.#commandBytes
  }

  /** From now on, everything that is written is kept until confirm(). */
  startResendBuffer(): void {
    this.#resendBuffer ??= new ResendBuffer()
  }

  /** How many bytes were queued since startResendBuffer(). */
  get position(): number {
    return (this.#resendBuffer?.position ?? 0) + this.#size
  }

  /** Bytes that poll() returned and that are still kept. */
  get resendBytes(): number {
    return this.#resendBuffer?.bytes ?? 0
  }

  /** The other side has everything up to a position. */
  confirm(position: number): void {
    if (this.#resendBuffer === undefined) return
    for (const chunk of this.#resendBuffer.confirm(position)) reuse(chunk)
    if (this.#size > 0 || !this.#isConfirmed) return
    this.#leaveChunk()
    this.#shrink()
  }

  /** The unconfirmed messages, each as its frames. Nothing can be written afterwards. */
  messagesToResend(): Iterable<Uint8Array[]> {
    // Messages that are still queued are not confirmed either.
    while (this.poll() !== undefined);
    return this.#resendBuffer?.messages() ?? []
  }

  /** Bytes that wait for poll(). */
  get size(): number {
    return this.#size
  }

  /**
   * Queues the frames of one message.
   * @param head contains the first frame, which is copied.
   */
  message(frames: readonly Uint8Array[], head?: Writer): void {
    if (head !== undefined) this.copy(frames.length > 0 ? MORE : 0, head.octets, head.size)
    const last = frames.length - 1
    for (let index = 0; index <= last; index++) {
      this.frame(index < last ? MORE : 0, frames[index] as Uint8Array)
    }
  }

  /** Makes room for this many bytes, so that they leave in one write. */
  reserve(bytes: number): void {
    this.#ensureCapacity(bytes)
  }

  /** Like reserve(), for a chunk of the largest size, which comes from the pool. */
  reserveChunk(): void {
    this.#chunkBytes = CHUNK_BYTES_MAX
    this.#ensureCapacity(CHUNK_BYTES_MAX)
  }

  /** Queues bytes as they are: encoded frames, or the greeting. */
  raw(bytes: Uint8Array): void {
    this.#ensureCapacity(bytes.length)
    this.#chunk.set(bytes, this.#end)
    this.#end += bytes.length
    this.#size += bytes.length
    this.#commandBytes = 0
  }

  /**
   * Queues one frame. A body above 4,096 bytes is not copied and must not change until it is
   * written.
   */
  frame(flags: number, body: Uint8Array): void {
    const size = body.length
    const headerBytes = size > 0xff ? LONG_HEADER_BYTES : SHORT_HEADER_BYTES
    const copied = size <= COPY_BYTES_MAX
    this.#ensureCapacity(copied ? headerBytes + size : headerBytes)

    const chunk = this.#chunk
    const start = this.#end
    if (size > 0xff) {
      chunk[start] = flags | LONG
      writeLongSize(chunk, start + 1, size)
    } else {
      chunk[start] = flags
      chunk[start + 1] = size
    }

    this.#end = start + headerBytes
    this.#size += headerBytes + size
    this.#commandBytes = 0

    if (copied) {
      chunk.set(body, this.#end)
      this.#end += size
    } else {
      this.#cut()
      this.#add(body)
    }
  }

  /** Queues one frame with the first `size` of these bytes. They are copied. */
  copy(flags: number, bytes: Uint8Array, size: number): void {
    if (size > 0xff) {
      this.frame(flags, bytes.slice(0, size))
      return
    }
    this.#open(flags, size)
    this.#put(bytes, size)
  }

  /**
   * Queues a command.
   * @param head the name of the command, and the part of its data that never changes.
   */
  command(head: Uint8Array, data: Uint8Array): void {
    const size = head.length + data.length
    const commandBytes = this.#commandBytes
    const position = this.position
    if (size > 0xff) this.frame(COMMAND, concatenate([head, data]))
    else {
      this.#open(COMMAND, size)
      this.#put(head, head.length)
      this.#put(data, data.length)
    }
    this.#commandBytes = commandBytes + this.position - position
  }

  /** The next bytes to write, or undefined. They must not change until release(). */
  poll(): Uint8Array | undefined {
    if (this.#partIndex === this.#parts.length) {
      // Usually there is one part, which needs no list.
      if (this.#end > this.#start) {
        const part = this.#take()
        this.#resendBuffer?.add(part)
        return part
      }
      this.#parts = NOTHING
      this.#partIndex = 0
      return undefined
    }
    const part = this.#parts[this.#partIndex] as Uint8Array
    this.#parts[this.#partIndex++] = NO_BYTES
    this.#size -= part.length
    this.#resendBuffer?.add(part)
    if (this.#partIndex >= WRITTEN_PARTS_MAX && 2 * this.#partIndex >= this.#parts.length) {
      this.#parts.splice(0, this.#partIndex)
      this.#partIndex = 0
    }
    return part
  }

  /**
   * Everything that poll() returned was passed to the stream. The writer gives up its chunks, so
   * that quiet connections keep no memory. Messages of 1 KiB would take a fifth longer if chunks
   * were not used again.
   * @param isTaken whether the stream no longer needs that memory. Otherwise, call drained() later.
   */
  release(isTaken: boolean): void {
    // A chunk that is retained for resending stays in use, and later frames are appended to it.
    if (this.#resendBuffer === undefined) this.#leaveChunk()
    this.#lentCount = this.#lent.length
    if (isTaken) this.drained()
    // Do not shrink the chunk size while messages are unconfirmed, so that many small writes share
    // few chunks.
    if (this.#isConfirmed) this.#shrink()
  }

  /**
   * The next chunk becomes smaller if less than half of its size was written since the last call.
   */
  #shrink(): void {
    const bytes = this.#chunkBytes
    this.#chunkBytes = this.#givenBytes > bytes / 2 ? bytes : Math.max(CHUNK_BYTES_MIN, bytes / 2)
    this.#givenBytes = 0
  }

  /**
   * The stream no longer needs the memory that poll() returned before release(), so these chunks
   * can be used again.
   */
  drained(): void {
    if (this.#lentCount === 0) return
    for (let index = 0; index < this.#lentCount; index++) reuse(this.#lent[index] as Uint8Array)
    this.#lent = this.#lent.length > this.#lentCount ? this.#lent.slice(this.#lentCount) : NOTHING
    this.#lentCount = 0
  }

  /** Begins a frame of at most 255 bytes and makes room for its body. */
  #open(flags: number, size: number): void {
    this.#ensureCapacity(SHORT_HEADER_BYTES + size)
    this.#chunk[this.#end++] = flags
    this.#chunk[this.#end++] = size
    this.#size += SHORT_HEADER_BYTES + size
    this.#commandBytes = 0
  }

  /** Copies byte by byte, because that is faster than set() for a dozen bytes. */
  #put(bytes: Uint8Array, size: number): void {
    const chunk = this.#chunk
    const end = this.#end
    for (let index = 0; index < size; index++) chunk[end + index] = bytes[index] as number
    this.#end = end + size
  }

  /** Makes room for `count` bytes in #chunk, which may have to be a new one. */
  #ensureCapacity(count: number): void {
    if (this.#chunk.length - this.#end >= count) return
    this.#cut()
    this.#lend()
    this.#chunk =
      spareOf(this.#chunkBytes, count) ?? new Uint8Array(Math.max(count, this.#chunkBytes))
    this.#chunkBytes = Math.min(CHUNK_BYTES_MAX, 2 * this.#chunkBytes)
    this.#start = 0
    this.#end = 0
  }

  /**
   * Marks the current chunk for later reuse. Only chunks of the minimum or maximum size are pooled,
   * because most connections use those sizes.
   */
  #lend(): void {
    const { length } = this.#chunk
    if (length !== CHUNK_BYTES_MIN && length !== CHUNK_BYTES_MAX) return
    if (this.#resendBuffer !== undefined) {
      this.#resendBuffer.addChunk(this.#chunk, this.position)
      return
    }
    if (this.#lent === NOTHING) this.#lent = [this.#chunk]
    else this.#lent.push(this.#chunk)
  }

  #leaveChunk(): void {
    this.#lend()
    this.#chunk = NO_BYTES
    this.#start = 0
    this.#end = 0
  }

  #take(): Uint8Array {
    const part = new Uint8Array(this.#chunk.buffer, this.#start, this.#end - this.#start)
    this.#start = this.#end
    this.#size -= part.length
    this.#givenBytes += part.length
    return part
  }

  /** Moves the last part from #chunk to #parts. */
  #cut(): void {
    if (this.#end === this.#start) return
    const part = this.#take()
    this.#add(part)
    this.#size += part.length
  }

  #add(part: Uint8Array): void {
    if (this.#parts === NOTHING) this.#parts = [part]
    else this.#parts.push(part)
  }
}

const encoder = new FrameWriter()

/**
 * Encodes one message. The result is valid until the next call.
 * @param bytes the size of all frames.
 */
export function encodeMessage(
  frames: readonly Uint8Array[],
  head: Writer,
  bytes: number,
): Uint8Array {
  encoder.release(true)
  encoder.reserve(bytes + (1 + frames.length) * LONG_HEADER_BYTES)
  encoder.message(frames, head)
  return encoder.poll() as Uint8Array
}

/** Keeps a free chunk for the next writer. */
function reuse(chunk: Uint8Array): void {
  const isSmall = chunk.length === CHUNK_BYTES_MIN
  if (isSmall && smallSpares.length < SMALL_SPARES_MAX) smallSpares.push(chunk)
  else if (!isSmall && spares.length < SPARES_MAX) spares.push(chunk)
}

/** A used chunk of this size, if there is one and it has room for `count` bytes. */
function spareOf(bytes: number, count: number): Uint8Array | undefined {
  if (count > bytes) return undefined
  if (bytes === CHUNK_BYTES_MIN) return smallSpares.pop()
  return bytes === CHUNK_BYTES_MAX ? spares.pop() : undefined
}

function writeLongSize(bytes: Uint8Array, start: number, size: number): void {
  // Shifts are faster than divisions, but have only 32 bits.
  const high = size / 2 ** 32
  for (let index = 0; index < 4; index++) {
    const shift = 24 - 8 * index
    bytes[start + index] = high >>> shift
    bytes[start + 4 + index] = size >>> shift
  }
}
