// Splits the bytes of a stream into ZMTP frames. This is the inner loop of the transport.
// Spec: zmtp.md 3, after 37/ZMTP "Framing".

import { NO_BYTES } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { freeBuffer } from '../base/free-buffer.ts'
import type { MemoryBudget } from './memory-budget.ts'

// The bits of a frame's first byte. Other bits are ignored, as by libzmq (zmtp.md 3.1).
/** More frames of the same message follow. */
export const MORE = 1
/** The length of the body takes eight bytes instead of one. */
export const LONG = 2
/** The frame is a command of the connection and no part of a message. */
export const COMMAND = 4

/**
 * The longest command, in bytes. Before the handshake a stranger sends it; later commands are never
 * longer (zmtp.md 3.3).
 */
export const COMMAND_BYTES_MAX = 16_384

/** Size of the header if the length of the body takes one byte. */
export const SHORT_HEADER_BYTES = 2
/** Size of the header if the length of the body takes eight bytes. */
export const LONG_HEADER_BYTES = 9
/**
 * Size limits of the read window, the buffer that a stream is read into. A quiet connection has no
 * window; the size doubles when a read fills it. With half of this maximum, messages of 100 KiB
 * took a fifth longer.
 */
const WINDOW_BYTES_MIN = 4_096
const WINDOW_BYTES_MAX = 131_072
/**
 * After a frame of this size, the read window shrinks, so that the next frame is read directly into
 * its own buffer without a copy. That costs one more read, so the threshold is lower for a program
 * that would copy a view anyway.
 */
const LARGE_BYTES = 65_536
const LARGE_COPIED_BYTES = 32_768
/** After a read of at most this size, the connection counts as quiet and frees its buffer. */
const QUIET_BYTES_MAX = 512
/**
 * An incomplete body of at least this size gets memory of its own. A smaller one stays in the input
 * until the rest arrives.
 */
const GATHER_BYTES_MIN = 512
/** At most this many short frames are copied out of bytes, so that those can be freed. */
const COPIES_MAX = 8
const NO_BUFFER = NO_BYTES.buffer
/**
 * Allocates a Uint8Array with its own ArrayBuffer. The bytes may be uninitialized, because zeroing
 * them made messages of 1 KiB to 1 MiB take 3 to 8 % longer.
 */
export type Allocate = (bytes: number) => Uint8Array
/** Allocates zero-filled memory. */
export const allocateClear: Allocate = (bytes) => new Uint8Array(bytes)

interface Gathered {
  readonly flags: number
  readonly size: number
  body: Uint8Array
  have: number
  /** The bytes that this frame has reserved from the MemoryBudget. */
  aheadBytes: number
}

/**
 * Turns bytes into frames. Streams that can read into given memory use room() and filled(): a small
 * body is then a view of the memory that was read into, a large one is read to its final place, and
 * no chunk has to be joined to the one before it (docs/adr/0007).
 */
export class FrameReader {
  /** The flags of the frame that next() found. */
  flags = 0
  /**
   * The frame's body is in these bytes, from `start` up to, but not including, `end`. Valid until
   * next() is called again.
   */
  octets: Uint8Array = NO_BYTES
  start = 0
  end = 0
  /** Bytes that arrived. Those from #from to before #to are unread. */
  #memory: Uint8Array = NO_BYTES
  /** The cached `buffer` of #memory, because that getter is as slow as creating a view. */
  #buffer: ArrayBufferLike = NO_BUFFER
  #offset = 0
  #from = 0
  #to = 0
  /** Whether #memory is ours, so that more bytes can be read into it. */
  #isWindow = false
  /** The size of the next #memory. */
  #windowBytes = 0
  /** The size of the incomplete frame at #from. */
  #wantedBytes = 0
  /** The incomplete frame that has memory of its own. */
  #gathered: Gathered | undefined
  /**
   * Whether room() returned memory and filled() was not called yet. Frames can be read in between.
   */
  #isLent = false
  /** The frame whose memory room() returned. */
  #target: Gathered | undefined
  #isQuiet = false
  #reusesWindow = false
  /** Above 0 while #memory is disposable, and no view of it was handed out. */
  #copiesLeft = 0
  #bodyStart = 0
  #budget: MemoryBudget | undefined
  #windowBytesMax = WINDOW_BYTES_MIN
  readonly #allocate: Allocate
  readonly #largeBytes: number

  /**
   * @param copiesViews whether the caller copies each body that is a view into a buffer of its own.
   */
  constructor(allocate = allocateClear, copiesViews = false) {
    this.#allocate = allocate
    this.#largeBytes = copiesViews ? LARGE_COPIED_BYTES : LARGE_BYTES
  }

  /**
   * Takes the next bytes. They belong to the reader from now on.
   * @param isDisposable whether the reader may free them if no frame is a view of them.
   */
  add(octets: Uint8Array, isDisposable = false): void {
    if (octets.length === 0) return
    this.#copiesLeft = isDisposable ? COPIES_MAX : 0
    this.#isQuiet = octets.length <= QUIET_BYTES_MAX
    if (!this.#isQuiet) this.#windowBytes = Math.max(this.#windowBytes, WINDOW_BYTES_MIN)
    const left = this.#to - this.#from
    if (left === 0) {
      this.#use(octets)
    } else {
      const joined = new Uint8Array(left + octets.length)
      joined.set(this.#memory.subarray(this.#from, this.#to))
      joined.set(octets, left)
      this.#use(joined)
    }
    this.#isWindow = false
    this.#from = 0
    this.#to = this.#memory.length
  }

  /**
   * Memory for the next bytes. Write them to its beginning and call filled().
   * @returns undefined if little arrives, because add() is cheaper then.
   */
  room(): Uint8Array | undefined {
    const gathered = this.#gathered
    // Read directly into the incomplete body only if no unread bytes precede and it has room. Only
    // next() grows it, as that can fail.
    if (gathered !== undefined && gathered.have < gathered.body.length && this.#from === this.#to) {
      this.#target = gathered
      this.#isLent = true
      return new Uint8Array(gathered.body.buffer, gathered.have)
    }

    this.#target = undefined
    if (this.#reusesWindow) return this.#reusedRoom()
    const left = this.#to - this.#from
    const free = this.#isWindow ? this.#memory.length - this.#to : 0
    if (this.#windowBytes === 0 && free < QUIET_BYTES_MAX) return undefined

    this.#isLent = true
    if (free < this.#windowBytes / 4 || left + free < this.#wantedBytes) {
      // Copy the unread bytes into a new window. Views that were handed out keep the old window
      // alive.
      const bytes = Math.max(this.#windowBytes, this.#wantedBytes, 2 * left)
      const window = this.#allocate(bytes)
      window.set(this.#memory.subarray(this.#from, this.#to))
      this.#use(window)
      this.#isWindow = true
      this.#from = 0
      this.#to = left
      // Halve the next window, down to none, so that a connection that becomes quiet frees its
      // memory.
      this.#windowBytes = this.#windowBytes > WINDOW_BYTES_MIN ? this.#windowBytes / 2 : 0
    }

    return new Uint8Array(this.#memory.buffer, this.#to)
  }

  /**
   * Moves the unread bytes to the front of the window.
   * @returns the memory behind them.
   */
  #reusedRoom(): Uint8Array | undefined {
    const left = this.#to - this.#from
    if (this.#windowBytes === 0 && left === 0) return undefined

    const memory = this.#memory
    const bytes = Math.max(WINDOW_BYTES_MIN, this.#windowBytes, 2 * this.#wantedBytes)
    if (this.#isWindow && memory.length >= bytes && left < memory.length) {
      if (this.#from > 0) memory.copyWithin(0, this.#from, this.#to)
    } else {
      this.#use(this.#allocate(Math.max(bytes, 2 * left)))
      this.#memory.set(memory.subarray(this.#from, this.#to))
      if (this.#isWindow) freeBuffer(memory)
    }

    this.#isWindow = true
    this.#isLent = true
    this.#from = 0
    this.#to = left
    return new Uint8Array(this.#buffer, left)
  }

  /** `count` bytes were read into the memory that room() returned. */
  filled(count: number): void {
    this.#isLent = false
    this.#isQuiet = count <= QUIET_BYTES_MAX
    if (this.#target !== undefined) {
      this.#target.have += count
      // The last few bytes of a record or a large frame do not make a connection quiet, or it would
      // never get a window.
      if (this.#reusesWindow || this.#target.size >= this.#largeBytes) this.#isQuiet = false
      return
    }
    this.#to += count
    // A read that fills half of the memory means that much data is arriving.
    if (2 * count > this.#memory.length) {
      this.#windowBytes = Math.min(this.#windowBytesMax, 2 * this.#memory.length)
    }
  }

  /**
   * The bytes that arrived and were not read. The greeting is read from here, because it has no
   * frames.
   */
  get unread(): Uint8Array {
    return this.#memory.subarray(this.#from, this.#to)
  }

  /**
   * The memory in use: unread bytes, and the buffer of an incomplete frame. A buffer preallocated
   * from the budget counts only as far as it is filled, so that a peer cannot exhaust other limits
   * just by announcing a large frame.
   */
  get size(): number {
    const unreadBytes = this.#to - this.#from
    const gathered = this.#gathered
    if (gathered === undefined) return unreadBytes
    return unreadBytes + (gathered.aheadBytes > 0 ? gathered.have : gathered.body.length)
  }

  /**
   * Whether the reader can be freed: it is empty, no memory from room() is in use, and the last
   * read was small.
   */
  get idle(): boolean {
    const hasNothing = this.#memory.length === 0 && this.#gathered === undefined
    return hasNothing && this.#windowBytes === 0 && !this.#isLent
  }

  skip(count: number): void {
    this.#from += count
  }

  /**
   * Lets the read window grow, because the peer is now known.
   * @param budget allows preallocating a large body when it is announced.
   */
  trust(budget?: MemoryBudget): void {
    this.#budget = budget
    this.#windowBytesMax = WINDOW_BYTES_MAX
  }

  /** Promises that frames are short, and that each body is used at once and never again. */
  reuseWindow(): void {
    this.#reusesWindow = true
  }

  /** Drops the incomplete frame, and gives its memory back to the budget. */
  dropFrame(): void {
    this.#budget?.giveBack(this.#gathered?.aheadBytes ?? 0)
    this.#gathered = undefined
  }

  /**
   * The body of the frame that was found: a view of what arrived, or memory of its own if it
   * arrived in pieces.
   */
  body(): Uint8Array {
    const { octets, start, end } = this
    if (end - start === octets.length) return octets
    return new Uint8Array(octets.buffer, octets.byteOffset + start, end - start)
  }

  /**
   * Finds the next frame.
   * @returns false if more bytes are needed.
   * @throws WireError if the frame is longer than `bytesMax`, or a command longer than
   *   COMMAND_BYTES_MAX. It allocates nothing for such a frame (zmtp.md 3.3). It also throws if
   *   there is no memory for a frame (zmtp.md 3.12).
   */
  next(bytesMax: number): boolean {
    if (this.#gathered !== undefined) return this.#gather(this.#gathered)
    const memory = this.#memory
    const start = this.#from
    const left = this.#to - start
    if (left < SHORT_HEADER_BYTES) return this.#rest()

    const flags = memory[start] as number
    let size = memory[start + 1] as number
    let headerBytes = SHORT_HEADER_BYTES
    if ((flags & LONG) !== 0) {
      if (left < LONG_HEADER_BYTES) return this.#rest()
      size = longSize(memory, start + 1)
      headerBytes = LONG_HEADER_BYTES
    }

    const sizeMax = (flags & COMMAND) !== 0 ? COMMAND_BYTES_MAX : bytesMax
    if (size > sizeMax) {
      throw new WireError(
        'zmtp.md 3.3',
        `a frame of ${size} bytes, limit ${sizeMax}`,
        'frame-too-large',
      )
    }
    if (size >= this.#largeBytes && !this.#reusesWindow) this.#windowBytes = WINDOW_BYTES_MIN

    if (left - headerBytes >= size) {
      this.flags = flags
      this.octets = memory
      this.start = start + headerBytes
      this.end = this.start + size
      this.#from = this.end
      this.#wantedBytes = 0
      if (this.#copiesLeft > 0) this.#copyOut()
      return true
    }

    const waitsBytes = this.#isWindow ? this.#memory.length / 2 : GATHER_BYTES_MIN
    if (size < waitsBytes || (this.#reusesWindow && this.#isWindow)) {
      this.#wantedBytes = headerBytes + size
      return this.#rest()
    }

    this.#gathered = { flags, size, body: NO_BYTES, have: 0, aheadBytes: 0 }
    this.#from = start + headerBytes
    return this.#gather(this.#gathered)
  }

  /**
   * Fast path for a complete two-frame message with a short first frame, which nearly all messages
   * are. Reading the frames one by one took a fifth longer. Afterwards `start` and `end` delimit
   * the first frame, and second() returns the second.
   * @returns false if the next message is different or incomplete: use next().
   */
  pair(bytesMax: number): boolean {
    const memory = this.#memory
    const start = this.#from + SHORT_HEADER_BYTES
    if (start >= this.#to || memory[start - 2] !== MORE) return false

    const end = start + (memory[start - 1] as number)
    let bodyStart = end + SHORT_HEADER_BYTES
    if (bodyStart > this.#to) return false

    let size = memory[end + 1] as number
    const flags = memory[end] as number
    if (flags === LONG) {
      bodyStart = end + LONG_HEADER_BYTES
      if (bodyStart > this.#to) return false
      size = longSize(memory, end + 1)
    } else if (flags !== 0) {
      return false
    }

    const bodyEnd = bodyStart + size
    if (bodyEnd > this.#to || end - start + size > bytesMax || this.#gathered !== undefined) {
      return false
    }

    // Comparing is faster than storing the same value again.
    if (this.octets !== memory) this.octets = memory
    this.start = start
    this.end = end
    this.#copiesLeft = 0
    this.#bodyStart = bodyStart
    this.#from = bodyEnd
    this.#wantedBytes = 0
    return true
  }

  /** Leaves the message that pair() has just found for the next call. */
  unreadPair(): void {
    this.#from = this.start - SHORT_HEADER_BYTES
  }

  /** The second frame of the message that pair() found. */
  second(): Uint8Array {
    const start = this.#bodyStart
    return new Uint8Array(this.#buffer, this.#offset + start, this.#from - start)
  }

  /** Copies a short frame, so that a header between two large bodies does not keep #memory. */
  #copyOut(): void {
    const size = this.end - this.start
    this.#copiesLeft = size < GATHER_BYTES_MIN ? this.#copiesLeft - 1 : 0
    if (this.#copiesLeft === 0) return
    this.octets = this.#memory.slice(this.start, this.end)
    this.start = 0
    this.end = size
  }

  #use(memory: Uint8Array): void {
    this.#memory = memory
    this.#buffer = memory.buffer
    this.#offset = memory.byteOffset
  }

  /** Called when more bytes are needed. Frees the buffer of a quiet connection. */
  #rest(): boolean {
    this.octets = NO_BYTES
    if (this.#from === this.#to && !this.#isLent && (this.#isQuiet || !this.#isWindow)) {
      if (this.#isQuiet) this.#windowBytes = 0
      if (this.#isWindow ? this.#reusesWindow : this.#copiesLeft > 0) freeBuffer(this.#memory)
      this.#memory = NO_BYTES
      this.#buffer = NO_BUFFER
      this.#isWindow = false
      this.#from = 0
      this.#to = 0
    }
    return false
  }

  #gather(gathered: Gathered): boolean {
    const { flags, size } = gathered
    const count = Math.min(size - gathered.have, this.#to - this.#from)
    const have = gathered.have + count
    const { length } = gathered.body
    // A full body grows before the next read, so that room() can offer it.
    if (have >= length && length < size) this.#grow(gathered, have)
    if (count > 0) {
      gathered.body.set(this.#memory.subarray(this.#from, this.#from + count), gathered.have)
      gathered.have = have
      // No frame is a view of the copied bytes, so the next read can overwrite them. Large frames
      // then share one small window, instead of leaving one each to the garbage collector.
      if (have < size && size >= this.#largeBytes && this.#canRewind) this.#to = this.#from
      else this.#from += count
    }
    if (have < size) return this.#rest()
    this.dropFrame()
    this.flags = flags
    this.octets = gathered.body
    this.start = 0
    this.end = size
    return true
  }

  /** A larger window has to be used up, because large frames would be copied out of it. */
  get #canRewind(): boolean {
    return this.#isWindow && !this.#isLent && this.#memory.length === WINDOW_BYTES_MIN
  }

  /**
   * Gives a frame its final memory if the budget allows that, and otherwise twice as much as has
   * arrived (zmtp.md 3.8, 3.11).
   */
  #grow(gathered: Gathered, arrivedBytes: number): void {
    const { size, have, body } = gathered
    const earnedBytes = Math.max(2 * arrivedBytes, this.#windowBytes, WINDOW_BYTES_MIN)
    const missingBytes = size - arrivedBytes
    const isAhead = size > earnedBytes && this.#budget?.take(missingBytes) === true
    if (isAhead) gathered.aheadBytes = missingBytes
    try {
      gathered.body = this.#allocate(isAhead ? size : Math.min(size, earnedBytes))
    } catch {
      throw new WireError('zmtp.md 3.12', `this process has no memory for a frame of ${size} bytes`)
    }
    if (have > 0) gathered.body.set(body.subarray(0, have))
  }
}

/** The frames of each message in bytes that contain only whole messages. */
export function* messagesIn(bytes: Uint8Array): Generator<Uint8Array[]> {
  const reader = new FrameReader()
  let frames: Uint8Array[] = []
  reader.add(bytes)
  while (reader.next(bytes.length)) {
    frames.push(reader.body())
    if ((reader.flags & MORE) !== 0) continue
    yield frames
    frames = []
  }
}

/** Decodes a length of eight bytes. */
export function longSize(octets: Uint8Array, start: number): number {
  let size = 0
  for (let index = start; index < start + 8; index++)
    size = size * 0x100 + (octets[index] as number)
  return size
}
