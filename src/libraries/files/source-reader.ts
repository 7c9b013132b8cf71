// Reads the files that the user shares, and describes them in a manifest.

import { concatenate, cut, isEqual, utf8 } from '../../../protocol/base/bytes.ts'
import { UNSTABLE } from '../../../protocol/files/debounce.ts'
import { parentOf, sortOutPlain } from '../../../protocol/files/file-names.ts'
import {
  type Attributes,
  bytesToId,
  encodeManifest,
  FILES_MAX,
  type LeftOutEntry,
  MANIFEST_BYTES_MAX,
  type Manifest,
  NAME_BYTES_MAX,
  type OfferValue,
  PIECE_BYTES,
  plainManifestIn,
  sizeOf,
} from '../../../protocol/files/files.ts'
import { PieceTable } from '../../../protocol/files/piece-table.ts'
import { leavingLinks } from '../../../protocol/files/symlink-safety.ts'
import { codeOf, forEachAtOnce, hasPrivateKey, isMissing, UsageError } from '../kit.ts'
import { listOf } from './display-names.ts'
import type { FileStore } from './file-store.ts'
import { type Listing, leaveOut, reasonOf, type SourceEntry } from './source-tree.ts'

/** Transient errors: a retry can succeed although the file has not changed. */
const TRANSIENT_CODES: readonly unknown[] = [
  'EBUSY',
  'EMFILE',
  'ENFILE',
  'ENOMEM',
  'EAGAIN',
  'ETIMEDOUT',
]
/**
 * Limits for caching small files in memory, which an offer with many files does. Opening a small
 * file takes longer than sending it, and would be repeated for each receiver.
 */
const KEPT = { filesMin: 256, fileBytesMax: 16_384, bytesMax: 33_554_432 }
const MAYBE_UNMOUNTED = 'it is empty, as if its disk were not mounted'
const EMPTY: Read = { hashes: new Uint8Array(), content: undefined }

/** A file that was read. */
interface Read {
  /** The hashes of all its pieces. */
  readonly hashes: Uint8Array
  /** The file's content, if it is cached in memory. */
  readonly content: Uint8Array | undefined
  /** Whether it begins as a private key. */
  readonly isKey?: boolean
}

/** How much of the files has been read. */
export interface ReadProgress {
  readonly bytes: number
  readonly total: number
}

/** How to read files. */
export interface ReadOptions {
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: ((progress: ReadProgress) => void) | undefined
}

/** The result of reading and hashing the files of a listing. */
export interface Reading {
  /** All entries. A file that could not be read is marked as left out. */
  readonly entries: readonly SourceEntry[]
  /** The files that changed while they were read. */
  readonly changed: readonly SourceEntry[]
  /** The names of the files that begin as a private key. */
  readonly keys: ReadonlySet<string>
  /** Whether a read had a transient error, so that a retry may succeed even if no file changes. */
  readonly isProvisional: boolean
}

/** A version of the shared files that is ready to be offered. */
export interface Snapshot {
  readonly manifest: Uint8Array
  readonly version: Pick<OfferValue, 'id' | 'files' | 'bytes' | 'pieces' | 'plain'>
  readonly leftOut: readonly LeftOutEntry[]
  /**
   * The shared folders that have no entries. The manifest also lists them as left out, so that
   * receivers keep their copies.
   */
  readonly emptyFolders: readonly string[]
  /**
   * Reads a piece.
   * @returns undefined if the file has changed.
   * @throws if the disk fails.
   */
  read(piece: number): Promise<Uint8Array | undefined>
}

/** The shared folders have no entries. */
export class EmptyShareError extends UsageError {}

/** Reads and hashes shared files, and caches the hashes of unchanged ones. */
export class SourceReader {
  readonly #store: FileStore
  /** The results of the last read(), by keyOf(). */
  #reads = new Map<string, Read>()

  constructor(store: FileStore) {
    this.#store = store
  }

  /**
   * Reads the files that have changed since the last call.
   * @throws the signal's reason.
   */
  async read(listing: Listing, { signal, onProgress }: ReadOptions = {}): Promise<Reading> {
    const files = [...listing.values()].filter(({ kind }) => kind === 'file')
    const progress = { bytes: 0, total: sizeOf(files).bytes }
    const report = (bytes: number) => {
      signal?.throwIfAborted()
      progress.bytes += bytes
      onProgress?.({ ...progress })
    }
    report(0)

    const reads = new Map<string, Read>()
    let freeBytes = files.length < KEPT.filesMin ? 0 : KEPT.bytesMax
    const unread = files.filter((file) => {
      const known = file.bytes === 0 ? EMPTY : this.#reads.get(keyOf(file))
      if (known !== undefined) reads.set(keyOf(file), known)
      freeBytes -= known?.content?.length ?? 0
      return known === undefined
    })

    const entries = new Map(listing)
    const changed: SourceEntry[] = []
    let isProvisional = false
    const read = async (file: SourceEntry) => {
      const isKept = file.bytes <= Math.min(KEPT.fileBytesMax, freeBytes)
      if (isKept) freeBytes -= file.bytes
      const result = await this.#readFile(file, isKept, report)
      if (result !== undefined && 'hashes' in result) return void reads.set(keyOf(file), result)
      const hasChanged = result === undefined || isMissing(result.error)
      if (hasChanged) changed.push(file)
      isProvisional ||= TRANSIENT_CODES.includes(codeOf(result?.error))
      entries.set(file.name, leaveOut(file, hasChanged ? UNSTABLE : reasonOf(result.error)))
    }

    await forEachAtOnce(
      unread.filter(({ bytes }) => bytes <= PIECE_BYTES),
      read,
    )
    // Read large files one at a time, because a hard disk is slow if it reads several at once.
    for (const file of unread) if (file.bytes > PIECE_BYTES) await read(file)

    this.#reads = reads
    const keys = files.filter((file) => reads.get(keyOf(file))?.isKey).map(({ name }) => name)
    return { entries: [...entries.values()], changed, keys: new Set(keys), isProvisional }
  }

  /**
   * Builds the manifest from the result of the last read().
   * @param hasModes whether to publish file modes. Off by default on Windows, which has no POSIX
   *   permissions and reports made-up ones.
   * @throws UsageError if there is nothing to offer, or too much.
   */
  describe({ entries }: Reading, hasModes: boolean = this.#store.disk.path.sep === '/'): Snapshot {
    const attributesOf = ({ mode, modifiedAt, isScript }: SourceEntry): Attributes =>
      hasModes || isScript ? { mode, modifiedAt } : { modifiedAt }
    const sorted = [...entries].sort((one, other) => (one.name < other.name ? -1 : 1))
    const all = (kind: SourceEntry['kind']) => sorted.filter((entry) => entry.kind === kind)

    const { plain, others } = sortOutPlain(all('file'))
    const files = [...plain, ...others]
    const folders = all('folder').map((one) => ({ name: one.name, ...attributesOf(one) }))
    const links = all('link').map(({ name, target = '', modifiedAt }) => {
      return { name, target, modifiedAt }
    })
    const leaving = leavingLinks({ folders, links })
    const unsafe = new Set(leaving.map(({ name }) => name))
    const unread = all('other').map(({ name, reason = '' }) => {
      return { name: cut(name, NAME_BYTES_MAX), reason }
    })

    const reads = files.map((file) => this.#reads.get(keyOf(file)) as Read)
    const hashes = concatenate(reads.map((one) => one.hashes))
    const manifest: Manifest = {
      files: files.map((one) => ({ name: one.name, bytes: one.bytes, ...attributesOf(one) })),
      hashes,
      folders,
      links: links.filter(({ name }) => !unsafe.has(name)),
      leftOut: [...unread, ...leaving],
    }
    checkContent(manifest)

    const emptyFolders = emptyTopsOf(sorted)
    const spared = emptyFolders.map((name) => ({ name, reason: MAYBE_UNMOUNTED }))
    const encoded = encodeManifest(
      { ...manifest, leftOut: [...manifest.leftOut, ...spared] },
      plain.length,
    )
    if (encoded.length > MANIFEST_BYTES_MAX || manifest.leftOut.length > FILES_MAX) {
      throw new UsageError('these files are too many or too large: share them in several offers')
    }

    const idOf = (bytes: Uint8Array) => bytesToId(this.#store.hash(bytes))
    const plainVersion = { id: idOf(plainManifestIn(encoded)), ...sizeOf(plain) }
    return {
      manifest: encoded,
      version: { id: idOf(encoded), ...sizeOf(files), plain: plainVersion },
      leftOut: manifest.leftOut,
      emptyFolders,
      read: readerOf(this.#store, files, hashes, reads),
    }
  }

  /**
   * Reads and hashes one file.
   * @returns `{ error }` if the disk fails, or undefined if the file changed during the read.
   */
  async #readFile(
    { path, bytes, version, text }: SourceEntry,
    isKept: boolean,
    report: (read: number) => void,
  ): Promise<Read | { readonly error: unknown } | undefined> {
    const store = this.#store
    if (text !== undefined) return readOf(store, utf8(text))
    const failed = (error: unknown) => ({ error })
    const hashes: Uint8Array[] = []
    let kept: Uint8Array | undefined
    let isKey = false
    for (let offset = 0; offset < bytes; offset += PIECE_BYTES) {
      const size = Math.min(PIECE_BYTES, bytes - offset)
      const content = await store.read(path, offset, size).catch(failed)
      if ('error' in content) return content
      hashes.push(store.hash(content))
      if (offset === 0) isKey = hasPrivateKey(content, path)
      if (isKept) kept = content
      else store.release(content)
      report(content.length)
    }
    const after = await store.stat(path).catch(failed)
    if (after !== undefined && 'error' in after) return after
    return after?.version === version
      ? { hashes: concatenate(hashes), content: kept, isKey }
      : undefined
  }
}

function readOf(store: FileStore, content: Uint8Array): Read {
  const hashes: Uint8Array[] = []
  for (let offset = 0; offset < content.length; offset += PIECE_BYTES) {
    hashes.push(store.hash(content.subarray(offset, offset + PIECE_BYTES)))
  }
  return { hashes: concatenate(hashes), content }
}

function keyOf({ version, path }: SourceEntry): string {
  return `${version} ${path}`
}

function readerOf(
  store: FileStore,
  files: readonly SourceEntry[],
  hashes: Uint8Array,
  reads: readonly Read[],
): Snapshot['read'] {
  const pieces = new PieceTable({ files, hashes })
  return async (piece) => {
    const { file, offset, bytes } = pieces.placeOf(piece)
    const kept = reads[file]?.content
    // Return a copy, because the caller releases the buffer.
    if (kept !== undefined) return kept.slice(offset, offset + bytes)
    const { path, version } = files[file] as SourceEntry
    const content = await store.read(path, offset, bytes).catch((error: unknown) => {
      if (!isMissing(error)) throw error
    })
    if (content && isEqual(store.hash(content), pieces.hashOf(piece))) return content
    if ((await store.stat(path))?.version !== version) return undefined
    throw new Error(`${path} is damaged on the disk: replace it with a good copy`)
  }
}

/**
 * Refuses an empty share, because receivers would delete everything, although the folder may just
 * be refilling or unmounted.
 */
function checkContent({ files, folders, links, leftOut }: Manifest): void {
  if (files.length + links.length > 0) return
  if (leftOut.length > 0) throw new UsageError(`there are no files to share: ${listOf(leftOut)}`)
  if (folders.some(({ name }) => name.includes('/'))) return
  throw new EmptyShareError('there are no files to share')
}

function emptyTopsOf(entries: readonly SourceEntry[]): string[] {
  const filled = new Set(entries.map(({ name }) => parentOf(name)))
  return entries.flatMap(({ name, kind }) =>
    kind === 'folder' && parentOf(name) === '' && !filled.has(name) ? name : [],
  )
}
