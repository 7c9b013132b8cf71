// Tracks the received pieces of a version. Each file is written to a temporary file that only its
// owner can read, and then renamed. A resumed fetch verifies the temporary files, so it does not
// matter what happened to them meanwhile.

import { isEqual } from '../../../../protocol/base/bytes.ts'
import { parentOf } from '../../../../protocol/files/file-names.ts'
import {
  type FileEntry,
  type Manifest,
  type OfferId,
  PIECE_BYTES,
  type SeriesId,
} from '../../../../protocol/files/files.ts'
import { PieceSet } from '../../../../protocol/files/piece-set.ts'
import { PieceTable } from '../../../../protocol/files/piece-table.ts'
import { forEachAtOnce, isMissing, UsageError } from '../../kit.ts'
import type { FileStore } from '../file-store.ts'
import type { AttributeWriter } from './attribute-writer.ts'
import type { FolderInspector } from './folder-inspector.ts'
import { isTempName, tempNameOf } from './name-checks.ts'
import { PieceListFile } from './piece-list.ts'
import { seriesPrefixOf } from './write-record.ts'

/** The version that the temporary files belong to. */
export interface TempFilesOptions {
  readonly series: SeriesId
  readonly id: OfferId
  readonly manifest: Manifest
  /** The names of all entries in the version. */
  readonly offered: ReadonlySet<string>
  /**
   * Whether a list of the received pieces is kept on disk. Without it, a resumed fetch reads each
   * temporary file in full.
   */
  readonly hasList: boolean
}

/**
 * Called after each piece is read, with the number of reusable bytes found. It may throw to end the
 * reading.
 */
type OnFound = (bytes: number) => void

/** The pieces of one fetch. A `file` is an index in the manifest. */
export class TempFiles {
  readonly pieces: PieceTable
  readonly held: PieceSet
  readonly #store: FileStore
  readonly #inspector: FolderInspector
  readonly #options: TempFilesOptions
  readonly #list: PieceListFile | undefined
  /** The number of received pieces, by file index. */
  readonly #counts: Uint32Array
  /** The files that are at their final path. */
  readonly #placed = new Set<number>()
  /** The temporary files of earlier fetches, and whether each has reusable pieces. */
  readonly #found = new Map<string, boolean>()

  constructor(store: FileStore, inspector: FolderInspector, options: TempFilesOptions) {
    const { manifest, series, id } = options
    this.pieces = new PieceTable(manifest)
    this.held = new PieceSet(this.pieces.count)
    this.#store = store
    this.#inspector = inspector
    this.#options = options
    const path = inspector.pathOf(`.lyre-${seriesPrefixOf(series)}.pieces`)
    this.#list = options.hasList ? new PieceListFile(store, path, id) : undefined
    this.#counts = new Uint32Array(manifest.files.length)
  }

  /** The path of the temporary file of a file or link. */
  pathOf(name: string): string {
    return this.#inspector.pathOf(this.#nameOf(name))
  }

  /** Whether all pieces of a file are here. */
  isComplete(file: number): boolean {
    const [first, end] = this.pieces.rangeOf(file)
    return this.#counts[file] === end - first
  }

  /** Records that all pieces of a file were written without write(), as by the bulk writer. */
  handleWritten(file: number): void {
    const [first, end] = this.pieces.rangeOf(file)
    for (let piece = first; piece < end; piece++) this.#add(file, piece)
  }

  /** Records that a file is at its final path. */
  handlePlaced(file: number): void {
    this.handleWritten(file)
    this.#placed.add(file)
  }

  /**
   * Finds temporary files left by earlier fetches, and the reusable pieces of the `needed` files.
   * It writes nothing.
   */
  async check(needed: readonly number[], onFound: OnFound): Promise<void> {
    const { offered, series } = this.#options
    const { record } = this.#inspector
    const folders = new Set([...offered, ...record.names()].map(parentOf))
    await forEachAtOnce(folders, async (folder) => {
      for (const inner of await this.#namesIn(folder).catch(() => [])) {
        const name = folder === '' ? inner : `${folder}/${inner}`
        if (!isTempName(name, series) || offered.has(name)) continue
        if (record.statesOf(name, 'file').length === 0) this.#found.set(name, false)
      }
    })
    if (this.#found.size === 0) return
    const listed = await this.#list?.read()
    await forEachAtOnce(needed, (file) => this.#checkTempFile(file, listed, onFound))
  }

  /** Removes the temporary files that this version has no use for. */
  async removeUseless(): Promise<void> {
    await this.#forEachFound(false, (path) => this.#store.remove(path))
  }

  /** Makes the temporary files private that this version goes on with. */
  async begin(attributes: AttributeWriter): Promise<void> {
    await this.#forEachFound(true, (path) => attributes.set(path, { mode: 0o600 }))
    this.#found.clear()
    const inTempFile: number[] = []
    for (let piece = 0; piece < this.pieces.count; piece++) {
      if (this.held.has(piece)) inTempFile.push(piece)
    }
    await this.#list?.begin(inTempFile)
  }

  /** An error is ignored here, because writing the file will then fail and report it. */
  async #forEachFound(isOfUse: boolean, act: (path: string) => Promise<unknown>): Promise<void> {
    await forEachAtOnce(this.#found, async ([name, hasUse]) => {
      if (hasUse === isOfUse) await act(this.#inspector.pathOf(name)).catch(() => undefined)
    })
  }

  /**
   * Writes a verified piece. It can be retried after a failure.
   * @returns whether the piece has completed its file.
   */
  async write(piece: number, content: Uint8Array): Promise<boolean> {
    const { file, offset } = this.pieces.placeOf(piece)
    const { name, bytes } = this.#fileAt(file)
    try {
      if (this.#counts[file] === 0) await this.#store.write(this.pathOf(name), offset, content)
      else await this.#store.change(this.pathOf(name), offset, content)
    } catch (error) {
      if (!isMissing(error)) throw error
      throw new UsageError(`${this.#nameOf(name)} was removed during the fetch`)
    }
    if (bytes > PIECE_BYTES) await this.#list?.add([piece])
    this.#add(file, piece)
    return this.isComplete(file)
  }

  /** Copies the matching pieces from another version of the file, at `path`. */
  async reuse(file: number, path: string, onFound: OnFound): Promise<void> {
    const [first, end] = this.pieces.rangeOf(file)
    for (let piece = first; piece < end; piece++) {
      if (this.held.has(piece)) continue
      const content = await this.#readFrom(path, piece).catch(() => undefined)
      if (content !== undefined) {
        await this.write(piece, content)
        this.#store.release(content)
      }
      onFound(content?.length ?? 0)
    }
  }

  /**
   * Reads a piece.
   * @returns undefined if it is not there any more.
   */
  async read(piece: number): Promise<Uint8Array | undefined> {
    const { file } = this.pieces.placeOf(piece)
    const { name } = this.#fileAt(file)
    const inTempFile = this.#placed.has(file) ? undefined : this.#readFrom(this.pathOf(name), piece)
    // Fall back to the final path, because the temporary file may be renamed during the read.
    return (await inTempFile) ?? this.#readFrom(this.#inspector.pathOf(name), piece)
  }

  /** Call it when all files are at their final paths. */
  async end(): Promise<void> {
    await this.#list?.remove()
  }

  #fileAt(file: number): FileEntry {
    return this.#options.manifest.files[file] as FileEntry
  }

  #nameOf(name: string): string {
    return tempNameOf(this.#store, name, this.#options.series, this.#options.offered)
  }

  async #namesIn(folder: string): Promise<readonly string[]> {
    const inspector = this.#inspector
    return (await inspector.isFolder(folder)) ? this.#store.list(inspector.pathOf(folder)) : []
  }

  #add(file: number, piece: number): void {
    if (this.held.has(piece)) return
    this.held.add(piece)
    this.#counts[file] = (this.#counts[file] as number) + 1
  }

  /**
   * Verifies the listed pieces of a leftover temporary file. Hashes all if there is no list, or the
   * file has only one piece.
   */
  async #checkTempFile(
    file: number,
    listed: ReadonlySet<number> | undefined,
    onFound: OnFound,
  ): Promise<void> {
    const { name, bytes } = this.#fileAt(file)
    if (!this.#found.has(this.#nameOf(name))) return
    const path = this.pathOf(name)
    const entry = await this.#store.stat(path)
    if (entry?.kind !== 'file' || entry.isLinked || entry.bytes > bytes) return
    const [first, end] = this.pieces.rangeOf(file)
    for (let piece = first; piece < end && (piece - first) * PIECE_BYTES < entry.bytes; piece++) {
      if (bytes > PIECE_BYTES && listed?.has(piece) === false) continue
      const content = await this.#readFrom(path, piece).catch(() => undefined)
      if (content !== undefined) {
        this.#store.release(content)
        this.#add(file, piece)
        this.#found.set(this.#nameOf(name), true)
      }
      onFound(content?.length ?? 0)
    }
  }

  async #readFrom(path: string, piece: number): Promise<Uint8Array | undefined> {
    const { offset, bytes } = this.pieces.placeOf(piece)
    try {
      const content = await this.#store.read(path, offset, bytes)
      if (isEqual(this.#store.hash(content), this.pieces.hashOf(piece))) return content
      this.#store.release(content)
    } catch (error) {
      if (!isMissing(error)) throw error
    }
    return undefined
  }
}
