// The encoded messages of a row (sending/open-row.ts). They differ only in their content and their
// sequence, which each recipient gets last.

import { Writer } from '../../base/bytes.ts'
import { SHORT_HEADER_BYTES } from '../../zmtp/frame-reader.ts'
import { CHUNK_BYTES_MAX, FrameWriter } from '../../zmtp/frame-writer.ts'
import { type Frames, setSequence, writeHeader, type ZreCommand } from '../../zre/zre.ts'

/** A row fits into one chunk of a frame writer. */
export const ROW_BYTES_MAX = CHUNK_BYTES_MAX

type Command = Extract<ZreCommand, { readonly type: 'whisper' | 'shout' }>

export class Row {
  readonly type: Command['type']
  count = 0
  /** The bytes of all contents, as the mailbox counts them. */
  bytes = 0
  /** The bytes of all frames, without the framing of ZMTP. */
  frameBytes = 0
  readonly #header: Writer
  readonly #writer = new FrameWriter()
  /** Where each message begins. */
  readonly #starts: number[] = []
  #encoded: Uint8Array | undefined = undefined

  /** Undefined if the name of the group is so long that its header frame is not a short one. */
  static of(command: Command): Row | undefined {
    const header = writeHeader(command, 0).finish()
    return header.length > 0xff ? undefined : new Row(command, header)
  }

  private constructor({ type }: Command, header: Uint8Array) {
    this.type = type
    this.#header = new Writer().bytes(header)
  }

  get headerBytes(): number {
    return this.#header.size
  }

  get encodedBytes(): number {
    return this.#writer.size
  }

  /** The content is copied. */
  add(content: Frames, bytes: number): void {
    const writer = this.#writer
    if (this.count++ === 0) writer.reserveChunk()
    this.#starts.push(writer.size)
    writer.message(content, this.#header)
    this.bytes += bytes
    this.frameBytes += this.#header.size
    for (let index = 0; index < content.length; index++)
      this.frameBytes += (content[index] as Uint8Array).length
  }

  /** @returns all messages. The bytes are valid until the next call of any method. */
  encode(firstSequence: number): Uint8Array {
    this.#encoded ??= this.#writer.poll() as Uint8Array
    const encoded = this.#encoded
    const starts = this.#starts
    for (let index = 0; index < starts.length; index++)
      setSequence(encoded, (starts[index] as number) + SHORT_HEADER_BYTES, firstSequence + index)
    return encoded
  }

  /** Lets the next writer use the memory. */
  release(): void {
    this.#writer.release(true)
  }
}
