// Checks the content of messages and turns it into frames.

import { isFreed } from '../../protocol/base/free-buffer.ts'
import { utf8InSlab } from '../../protocol/base/text-slab.ts'
import { type Frames, TEXT_BYTES_MAX } from '../../protocol/zre/zre.ts'
import { UsageError } from '../errors.ts'

/** The content of a message: one frame, or an array of several. Strings are sent as UTF-8. */
export type Content = string | Uint8Array | readonly (string | Uint8Array)[]

/** The limits of one message, from the limits of a node. */
export interface ContentLimits {
  readonly messageBytesMax: number
  readonly messageFramesMax: number
}

/**
 * The header size of a SHOUT with the longest group name. The header counts towards the message
 * size limit.
 */
const HEADER_BYTES_MAX = 7 + TEXT_BYTES_MAX

const NO_CONTENT = 'content has to be a string, a Uint8Array, or an array of these'
const FREED =
  'this content was transferred to another thread: send it before you transfer its buffer'

/**
 * @param objectAdvice ends the message of the error if the content is or contains a plain object.
 * @throws UsageError if the content has a wrong type or exceeds a limit.
 */
export function framesOf(content: Content, limits: ContentLimits, objectAdvice = ''): Frames {
  // The most common cases.
  const only = typeof content === 'string' ? utf8InSlab(content) : content
  if (only instanceof Uint8Array) {
    const { length } = only
    if (length > 0 && length <= limits.messageBytesMax - HEADER_BYTES_MAX) return [only]
  }
  return checkedFramesOf(only, limits, objectAdvice)
}

function checkedFramesOf(content: Content, limits: ContentLimits, objectAdvice: string): Frames {
  const parts = ArrayBuffer.isView(content) ? [content] : content
  if (!Array.isArray(parts)) throw noContent(parts, objectAdvice)
  const { messageBytesMax, messageFramesMax } = limits
  if (parts.length >= messageFramesMax) {
    throw new UsageError(
      `content has ${parts.length} frames, but limits.messageFramesMax allows ${messageFramesMax - 1}`,
    )
  }

  let bytes = HEADER_BYTES_MAX
  const frames = parts.map((part: unknown) => {
    const frame = typeof part === 'string' ? utf8InSlab(part) : uint8Array(part)
    if (frame === undefined) throw noContent(part, objectAdvice)
    if (frame.length === 0 && isFreed(frame)) throw new UsageError(FREED)
    bytes += frame.length
    return frame
  })
  if (bytes > messageBytesMax) {
    throw new UsageError(
      `a message of ${bytes} bytes is too large: limits.messageBytesMax is ${messageBytesMax}`,
    )
  }

  return frames
}

function noContent(given: unknown, objectAdvice: string): UsageError {
  const isObject = Object.prototype.toString.call(given) === '[object Object]'
  return new UsageError(isObject ? NO_CONTENT + objectAdvice : NO_CONTENT)
}

/**
 * Accepts a `Uint8Array` of another vm context too, such as a Node-RED function, which `instanceof`
 * does not recognize.
 */
function uint8Array(value: unknown): Uint8Array | undefined {
  if (value instanceof Uint8Array) return value
  if (Object.prototype.toString.call(value) !== '[object Uint8Array]') return undefined
  const { buffer, byteOffset, byteLength } = value as Uint8Array
  return new Uint8Array(buffer, byteOffset, byteLength)
}
