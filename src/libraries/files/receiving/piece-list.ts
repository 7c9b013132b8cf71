// A file that lists the pieces in the temporary files of a version: the version's id, then the
// number of each piece. It only spares a resumed fetch from reading the other pieces. Each listed
// piece is still verified.

import { isEqual } from '../../../../protocol/base/bytes.ts'
import { idToBytes, type OfferId } from '../../../../protocol/files/files.ts'
import { SerialQueue } from '../../kit.ts'
import type { FileStore } from '../file-store.ts'

const NUMBER_BYTES = 4
const ID_BYTES = 32

/** The on-disk list of the received pieces of one version. */
export class PieceListFile {
  readonly #store: FileStore
  readonly #path: string
  readonly #id: Uint8Array
  readonly #writes = new SerialQueue()
  #bytes = 0
  /** The pieces that are not in the file yet. `#listing` is the write that appends them. */
  #unlisted: number[] = []
  #listing: Promise<void> | undefined

  constructor(store: FileStore, path: string, id: OfferId) {
    this.#store = store
    this.#path = path
    this.#id = idToBytes(id)
  }

  /** @returns undefined if there is no list of this version. */
  async read(): Promise<ReadonlySet<number> | undefined> {
    const entry = await this.#store.stat(this.#path)
    if (entry?.kind !== 'file') return undefined
    // Ignore a partial last number, which a crash can leave.
    const bytes = entry.bytes - (entry.bytes % NUMBER_BYTES)
    const list = await this.#store.read(this.#path, 0, bytes)
    if (!isEqual(list.subarray(0, ID_BYTES), this.#id)) return undefined
    this.#bytes = bytes
    const view = new DataView(list.buffer, list.byteOffset, list.length)
    const numbers = new Set<number>()
    for (let at = ID_BYTES; at < list.length; at += NUMBER_BYTES) numbers.add(view.getUint32(at))
    return numbers
  }

  /** Starts a new list with these pieces, unless read() has found a list of this version. */
  async begin(pieces: readonly number[]): Promise<void> {
    if (this.#bytes > 0) return
    await this.remove()
    await this.add(pieces)
  }

  /**
   * Appends pieces to the list. Those added during a write are batched into the next write. It
   * waits for no later write, because the caller holds the buffer of its piece meanwhile.
   */
  add(pieces: readonly number[]): Promise<void> {
    this.#unlisted = this.#unlisted.concat(pieces)
    this.#listing ??= this.#writes.take(() => this.#write())
    return this.#listing
  }

  remove(): Promise<void> {
    return this.#store.remove(this.#path)
  }

  async #write(): Promise<void> {
    this.#listing = undefined
    const numbers = this.#unlisted
    this.#unlisted = []
    if (numbers.length === 0) return

    const headBytes = this.#bytes === 0 ? ID_BYTES : 0
    const bytes = new Uint8Array(headBytes + NUMBER_BYTES * numbers.length)
    if (headBytes > 0) bytes.set(this.#id)
    const view = new DataView(bytes.buffer, headBytes)
    for (const [index, piece] of numbers.entries()) view.setUint32(index * NUMBER_BYTES, piece)
    await this.#store.write(this.#path, this.#bytes, bytes)
    this.#bytes += bytes.length
  }
}
