// Batches several messages about small pieces into one, because the overhead of a message each
// would exceed the content.
// Spec: files.md.

import { Reader, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import type { Frames } from '../zre/zre.ts'
import { bytesToId, type FilesMessage, idToBytes, type OfferId, PART_BYTES } from './files.ts'

/** The largest piece in a bundle. */
export const BUNDLED_BYTES_MAX = 16_384

const BUNDLE = 9
const KINDS = { request: 3, part: 4, taken: 7 } as const
/** The header of an item: its kind, its piece number and, for a `part`, its size. */
const HEAD_BYTES = 9
const ID_BYTES = 32

/** The messages that fit into a bundle. In a bundle, a `part` always contains a whole piece. */
export type BundledMessage =
  | { readonly type: 'request' | 'taken'; readonly id: OfferId; readonly piece: number }
  | Extract<FilesMessage, { readonly type: 'part' }>

/** Messages about one version, on their way to one peer. */
export class Bundle {
  readonly #id: OfferId
  readonly #writer: Writer

  constructor(id: OfferId) {
    this.#id = id
    this.#writer = new Writer().u8(BUNDLE).bytes(idToBytes(id))
  }

  /** @returns false if the message needs another bundle. */
  add(message: BundledMessage): boolean {
    const bytes = message.type === 'part' ? message.content.length : 0
    if (message.id !== this.#id || this.#writer.size + HEAD_BYTES + bytes > PART_BYTES) return false
    this.#writer.u8(KINDS[message.type]).u32(message.piece)
    if (message.type === 'part') this.#writer.u32(bytes).bytes(message.content)
    return true
  }

  finish(): Frames {
    return [this.#writer.finish()]
  }
}

/**
 * The messages in a bundle. Their content is a view.
 * @returns undefined if this is no bundle.
 * @throws WireError unless it matches the grammar (files.md 3.1).
 */
export function decodeBundle([frame, ...others]: Frames): BundledMessage[] | undefined {
  if (frame?.[0] !== BUNDLE) return undefined
  const rule = 'files.md 3.1'
  if (others.length > 0 || frame.length > PART_BYTES) {
    throw new WireError(rule, `a bundle is one frame of at most ${PART_BYTES} bytes`)
  }
  const reader = new Reader(frame.subarray(1), rule)
  const id = bytesToId(reader.bytes(ID_BYTES))
  const messages: BundledMessage[] = []
  while (reader.left > 0) {
    const kind = reader.u8()
    const piece = reader.u32()
    const size = kind === KINDS.part ? reader.u32() : 0
    if (kind === KINDS.request) messages.push({ type: 'request', id, piece })
    else if (kind === KINDS.taken) messages.push({ type: 'taken', id, piece })
    else if (size === 0) throw new WireError(rule, 'a bundle has an empty or unknown message')
    else messages.push({ type: 'part', id, piece, offset: 0, size, content: reader.bytes(size) })
  }
  return messages
}
