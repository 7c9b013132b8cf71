// The folder into which an offer is fetched. Until a file is complete, it is called `NAME.SERIES.part`, and a list says which of its pieces are
// there. SERIES is different for each offer, and the same for all its versions. Drafts and list are checked when a fetch goes on, so it does not
// matter what happened to them meanwhile.

import { isEqual } from '../../../protocol/base/bytes.ts'
import {
  type FileEntry,
  idToBytes,
  type Manifest,
  type OfferId,
  PIECE_BYTES,
  type SeriesId,
} from '../../../protocol/files/files.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import { PieceTable } from '../../../protocol/files/piece-table.ts'
import { UsageError } from '../../errors.ts'
import type { FileStore, StoreEntry } from './store.ts'

/** The bytes of a number in the list of pieces. */
const NUMBER_BYTES = 4
/** The list begins with the id of the version. */
const ID_BYTES = 32
/** How many names an error lists. */
const NAMES_MAX = 5

interface TargetFile {
  readonly path: string
  readonly draft: string
  /** How many pieces it has, and how many of them are missing. */
  readonly total: number
  missing: number
}

/** Where to write an offer. */
export interface DestinationOptions {
  readonly folder: string
  readonly series: SeriesId
  readonly id: OfferId
  readonly manifest: Manifest
  /** Whether files with other content may be replaced. */
  readonly overwrite: boolean
  /** Where the former version was written. Its files may be replaced, unless the user has changed them. */
  readonly former: Destination | undefined
  readonly signal: AbortSignal
  /** Called with the bytes that are there already, after each piece that was read. */
  readonly onCheck: (bytes: number) => void
}

/** Writes the pieces of an offer, and reads them again for others. */
export class Destination {
  readonly held: PieceSet
  readonly pieces: PieceTable
  readonly #disk: FileStore
  readonly #options: Omit<DestinationOptions, 'former'>
  readonly #files: TargetFile[]
  readonly #listPath: string
  /** The files that have their final names, by path, and what the disk says about each. */
  readonly #versions = new Map<string, string>()
  /** The same for all earlier fetches, because the last one may have failed before it replaced a file. */
  readonly #formerVersions: ReadonlyMap<string, string>
  #listBytes = 0
  /** Pieces that are not in the list yet, and the write that adds them. */
  #unlisted: number[] = []
  #listing: Promise<void> | undefined
  /** How many bytes check() has found so far. */
  #foundBytes = 0
  /** Drafts of an earlier version whose files are shorter now, or gone. */
  #useless: string[] = []
  /** Files that will be replaced, and may have some of the same pieces. */
  readonly #replaced: number[] = []

  constructor(disk: FileStore, { former, ...options }: DestinationOptions) {
    const { folder, manifest } = options
    const series = options.series.slice(0, 8)
    this.#disk = disk
    this.#options = options
    this.pieces = new PieceTable(manifest)
    this.held = new PieceSet(this.pieces.count)
    this.#listPath = disk.join(folder, `.lyre-${series}.pieces`)
    this.#files = manifest.files.map(({ name }, index) => {
      const path = disk.join(folder, name)
      const [first, end] = this.pieces.rangeOf(index)
      const total = end - first
      return { path, draft: `${path}.${series}.part`, total, missing: total }
    })
    this.#formerVersions = new Map(former && [...former.#formerVersions, ...former.#versions])
    if (former !== undefined) this.#useless = former.#draftsExcept(new Set(this.paths))
  }

  /** The paths of all files. */
  get paths(): string[] {
    return this.#files.map(({ path }) => path)
  }

  /**
   * Finds out what is there already, and writes nothing.
   * @throws UsageError if something is in the way.
   */
  async check(): Promise<void> {
    const { folder, manifest } = this.#options
    const there = await this.#disk.look(folder)
    if (there === undefined) return
    // The user may name a link to a folder.
    if (there.kind === 'file') throw new UsageError(`${folder} is a file: name a folder`)
    await this.#checkFolders()
    const listed = await this.#readList()
    const inTheWay: string[] = []
    for (const [index, { name }] of manifest.files.entries()) {
      this.#options.signal.throwIfAborted()
      const { path } = this.#files[index] as TargetFile
      const entry = await this.#disk.look(path)
      if (await this.#adopt(index, entry)) continue
      if (entry !== undefined && !this.#mayReplace(path, entry)) inTheWay.push(name)
      else {
        if (entry !== undefined) this.#replaced.push(index)
        await this.#checkDraft(index, listed)
      }
    }
    if (inTheWay.length === 0) return
    const names = inTheWay.slice(0, NAMES_MAX).join(', ')
    const more = inTheWay.length > NAMES_MAX ? ` and ${inTheWay.length - NAMES_MAX} more` : ''
    throw new UsageError(
      `${folder} has other files with these names: ${names}${more}. Choose another folder, or set overwrite (--overwrite); folders and links are never replaced`,
    )
  }

  /** Prepares the files. Those that need no more pieces get their names. */
  async begin(): Promise<void> {
    for (const path of this.#useless) await this.#disk.remove(path)
    // After a full disk this runs again, and new drafts have the same names.
    this.#useless = []
    if (this.#listBytes === 0) {
      await this.#disk.remove(this.#listPath)
      await this.#list(this.#found())
    }
    for (const index of this.#replaced) await this.#reuse(index)
    for (const [index, file] of this.#files.entries()) {
      if (file.missing > 0 || this.#versions.has(file.path)) continue
      if (file.total === 0) await this.#disk.write(file.draft, 0, new Uint8Array())
      await this.#complete(index, { isSynced: file.total === 0 })
    }
  }

  /** Writes a correct piece. If this fails, it can be called again. */
  async write(piece: number, content: Uint8Array): Promise<void> {
    const { file: index, offset } = this.pieces.placeOf(piece)
    const file = this.#files[index] as TargetFile
    // Syncing a small file while it is open saves two calls, which counts for thousands of files.
    const flush = file.total === 1
    if (!this.held.has(piece)) {
      try {
        if (file.missing === file.total)
          await this.#disk.write(file.draft, offset, content, { flush })
        else await this.#disk.change(file.draft, offset, content)
      } catch (error) {
        if (!isMissing(error)) throw error
        // Another program may have fetched the same file.
        if (await this.#adopt(index, await this.#disk.look(file.path))) return
        throw new UsageError(`${file.draft} was removed during the fetch: fetch again`)
      }
      // A file of one piece is complete at once.
      if (file.total > 1) await this.#list([piece])
      this.held.add(piece)
      file.missing--
    }
    if (file.missing === 0 && !this.#versions.has(file.path))
      await this.#complete(index, { isSynced: flush })
  }

  /** All files are complete. Resolves when their names would survive a power cut. */
  async end(): Promise<void> {
    await this.#disk.remove(this.#listPath)
    const { folder } = this.#options
    for (const name of [...this.#folderNames(), '.', '..']) {
      await this.#disk.syncFolder(this.#disk.join(folder, name))
    }
  }

  /** The drafts of files that the next version does not have. */
  #draftsExcept(paths: ReadonlySet<string>): string[] {
    return this.#files.flatMap(({ path, draft, total, missing }) => {
      const hasDraft = missing < total && !this.#versions.has(path)
      return hasDraft && !paths.has(path) ? [draft] : []
    })
  }

  /** Reads a piece. @returns undefined if it is not there any more. */
  async read(piece: number): Promise<Uint8Array | undefined> {
    const file = this.#files[this.pieces.placeOf(piece).file] as TargetFile
    const wasComplete = this.#versions.has(file.path)
    const content = await this.#readFrom(wasComplete ? file.path : file.draft, piece)
    // It may have got its name meanwhile.
    return content ?? (wasComplete ? undefined : this.#readFrom(file.path, piece))
  }

  /** Gives a file its name. */
  async #complete(index: number, { isSynced }: { readonly isSynced: boolean }): Promise<void> {
    const { path, draft } = this.#files[index] as TargetFile
    // Without this, a power cut could leave a part of the file under its name, and that would be in the way of the next fetch.
    if (!isSynced) await this.#disk.sync(draft)
    const entry = await this.#disk.look(path)
    // Another program may have fetched the same file.
    if (await this.#adopt(index, entry)) await this.#disk.remove(draft)
    else if (entry === undefined || this.#mayReplace(path, entry)) {
      await this.#disk.rename(draft, path)
      await this.#remember(path)
    } else throw new UsageError(`${path} is in the way: remove it, then fetch again`)
  }

  /** Whether nothing is lost if a file is replaced. */
  #mayReplace(path: string, { kind, bytes, version }: StoreEntry): boolean {
    if (kind !== 'file') return false
    return this.#options.overwrite || bytes === 0 || this.#formerVersions.get(path) === version
  }

  async #remember(path: string): Promise<void> {
    this.#versions.set(path, (await this.#disk.look(path))?.version ?? '')
  }

  /** The names of all folders in the offer. */
  #folderNames(): Set<string> {
    const names = new Set<string>()
    for (const { name } of this.#options.manifest.files) {
      for (let end = name.lastIndexOf('/'); end > 0; end = name.lastIndexOf('/', end - 1)) {
        names.add(name.slice(0, end))
      }
    }
    return names
  }

  /** A link in place of a folder would lead out of the folder that the user chose. */
  async #checkFolders(): Promise<void> {
    const { folder } = this.#options
    for (const name of this.#folderNames()) {
      const entry = await this.#disk.look(this.#disk.join(folder, name))
      if (entry !== undefined && entry.kind !== 'folder') {
        throw new UsageError(`${this.#disk.join(folder, name)} is no folder: remove it first`)
      }
    }
  }

  /** Takes a file that is there as it should be. @returns whether it is. */
  async #adopt(index: number, entry: StoreEntry | undefined): Promise<boolean> {
    const { bytes } = this.#options.manifest.files[index] as FileEntry
    if (entry?.kind !== 'file' || entry.bytes !== bytes) return false
    const file = this.#files[index] as TargetFile
    const [first, end] = this.pieces.rangeOf(index)
    const foundBefore = this.#foundBytes
    for (let piece = first; piece < end; piece++) {
      if (await this.#find(file.path, piece)) continue
      this.#foundBytes = foundBefore
      return false
    }
    for (let piece = first; piece < end; piece++) this.held.add(piece)
    file.missing = 0
    await this.#remember(file.path)
    return true
  }

  /** Finds the pieces in a draft. Without a list, it may be the draft of an earlier version, and each piece is tried. */
  async #checkDraft(index: number, listed: ReadonlySet<number> | undefined): Promise<void> {
    const file = this.#files[index] as TargetFile
    const entry = await this.#disk.look(file.draft)
    if (entry === undefined) return
    if (entry.kind !== 'file') throw new UsageError(`${file.draft} is in the way: remove it first`)
    if (entry.bytes > (this.#options.manifest.files[index]?.bytes ?? 0)) {
      this.#useless.push(file.draft)
      return
    }
    const [first, end] = this.pieces.rangeOf(index)
    for (let piece = first; piece < end; piece++) {
      if ((piece - first) * PIECE_BYTES >= entry.bytes) break
      if (listed !== undefined && !listed.has(piece)) continue
      if (!(await this.#find(file.draft, piece))) continue
      this.held.add(piece)
      file.missing--
    }
  }

  /** Copies the pieces of the former file that are still right. */
  async #reuse(index: number): Promise<void> {
    const { path } = this.#files[index] as TargetFile
    const [first, end] = this.pieces.rangeOf(index)
    const { signal, onCheck } = this.#options
    for (let piece = first; piece < end; piece++) {
      signal.throwIfAborted()
      if (this.held.has(piece)) continue
      const content = await this.#readFrom(path, piece).catch(() => undefined)
      if (content === undefined) continue
      await this.write(piece, content)
      this.#disk.release(content)
      this.#foundBytes += content.length
      onCheck(this.#foundBytes)
    }
  }

  /** Whether check() finds a piece in a file. */
  async #find(path: string, piece: number): Promise<boolean> {
    const { signal, onCheck } = this.#options
    signal.throwIfAborted()
    const content = await this.#readFrom(path, piece).catch(() => undefined)
    if (content !== undefined) this.#disk.release(content)
    this.#foundBytes += content?.length ?? 0
    onCheck(this.#foundBytes)
    return content !== undefined
  }

  async #readFrom(path: string, piece: number): Promise<Uint8Array | undefined> {
    const { offset, bytes } = this.pieces.placeOf(piece)
    try {
      const content = await this.#disk.read(path, offset, bytes)
      const isRight = isEqual(this.#disk.hash(content), this.pieces.hashOf(piece))
      return isRight ? content : undefined
    } catch (error) {
      if (!isMissing(error)) throw error
      return undefined
    }
  }

  async #readList(): Promise<ReadonlySet<number> | undefined> {
    const entry = await this.#disk.look(this.#listPath)
    if (entry?.kind !== 'file') return undefined
    // A crash can cut the last number.
    const bytes = entry.bytes - (entry.bytes % NUMBER_BYTES)
    const list = await this.#disk.read(this.#listPath, 0, bytes)
    if (!isEqual(list.subarray(0, ID_BYTES), idToBytes(this.#options.id))) return undefined
    this.#listBytes = bytes
    const view = new DataView(list.buffer, list.byteOffset, list.length)
    const numbers = new Set<number>()
    for (let at = ID_BYTES; at < list.length; at += NUMBER_BYTES) numbers.add(view.getUint32(at))
    return numbers
  }

  /** The pieces in drafts. */
  #found(): number[] {
    return this.#files.flatMap(({ total, missing }, index) => {
      if (missing === 0 || missing === total) return []
      const [first] = this.pieces.rangeOf(index)
      return Array.from({ length: total }, (_, at) => first + at).filter((at) => this.held.has(at))
    })
  }

  /** Adds pieces to the list. Those that come meanwhile are written together. */
  #list(pieces: readonly number[]): Promise<void> {
    this.#unlisted = this.#unlisted.concat(pieces)
    this.#listing ??= this.#writeList().finally(() => {
      this.#listing = undefined
    })
    return this.#listing
  }

  async #writeList(): Promise<void> {
    while (this.#unlisted.length > 0) {
      const numbers = this.#unlisted
      this.#unlisted = []
      const headBytes = this.#listBytes === 0 ? ID_BYTES : 0
      const bytes = new Uint8Array(headBytes + NUMBER_BYTES * numbers.length)
      if (headBytes > 0) bytes.set(idToBytes(this.#options.id))
      const view = new DataView(bytes.buffer, headBytes)
      for (const [index, piece] of numbers.entries()) view.setUint32(index * NUMBER_BYTES, piece)
      const at = this.#listBytes
      this.#listBytes += bytes.length
      await this.#disk.write(this.#listPath, at, bytes)
    }
  }
}

function isMissing(error: unknown): boolean {
  return (error as { readonly code?: string }).code === 'ENOENT'
}
