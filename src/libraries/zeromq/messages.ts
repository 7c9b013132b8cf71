// Turns what programs send into frames, and frames into what programs receive.

import { isFreed } from '../../../protocol/base/free-buffer.ts'
import type { Frames } from '../../../protocol/sockets/pipe.ts'
import { IDENTITY_BYTES_MAX } from '../../../protocol/zmtp/mechanism.ts'

/**
 * One received frame: a `Buffer` with its own `ArrayBuffer`. In a project without the types of
 * Node.js, its type is `Uint8Array`.
 */
export type Message = typeof globalThis extends {
  Buffer: { isBuffer(value: unknown): value is infer NodeBuffer }
}
  ? NodeBuffer
  : Uint8Array

/**
 * One frame to send. `null` is an empty frame, and a number is sent as text. A buffer of more than
 * 128 bytes is not copied, so do not modify it after sending.
 */
export type MessageLike = ArrayBufferView | ArrayBuffer | SharedArrayBuffer | string | number | null

const EMPTY = new Uint8Array(0)
/** V8 allocates arrays up to this size on its heap, where zero-filling them costs nothing. */
const HEAP_BYTES_MAX = 64

/** @throws TypeError if there is no frame. */
export function framesOf(message: unknown): Frames {
  if (!Array.isArray(message)) {
    if (message !== undefined) return [frameOf(message)]
  } else if (message.length > 0) {
    const frames: Frames = new Array(message.length)
    for (let index = 0; index < frames.length; index++) frames[index] = frameOf(message[index])
    return frames
  }
  throw new TypeError('Message must be present')
}

export function frameOf(part: unknown): Uint8Array {
  const frame = part instanceof Uint8Array ? part : bytesOf(part)
  if (frame.length === 0 && isFreed(frame)) throw new TypeError('Message was freed or transferred')
  return frame
}

function bytesOf(part: unknown): Uint8Array {
  if (typeof part === 'string') return Buffer.from(part)
  if (part === null) return EMPTY
  if (ArrayBuffer.isView(part)) return new Uint8Array(part.buffer, part.byteOffset, part.byteLength)
  // Unlike `instanceof`, this also knows the buffers of other realms, as in Jest.
  const isMemory = /^\[object (Shared)?ArrayBuffer\]$/.test(Object.prototype.toString.call(part))
  return isMemory ? new Uint8Array(part as ArrayBuffer) : Buffer.from(String(part))
}

/**
 * Converts frames to Buffers in place. Each gets its own ArrayBuffer, because programs read
 * `frame.buffer` directly.
 */
export function messagesOf(frames: Frames): Message[] {
  for (let index = 0; index < frames.length; index++) {
    frames[index] = messageOf(frames[index] as Uint8Array)
  }
  return frames as Message[]
}

function messageOf(frame: Uint8Array): Message {
  const { length } = frame
  // Skip the copy if the frame fills its buffer. Short frames are always copied: one may be a
  // routing id that its pipe still uses.
  if (length > IDENTITY_BYTES_MAX && length === frame.buffer.byteLength) {
    return Buffer.from(frame.buffer)
  }
  const copy = length > HEAP_BYTES_MAX ? Buffer.allocUnsafeSlow(length) : Buffer.alloc(length)
  copy.set(frame)
  return copy
}
