// Reads the files and folders that the user shares.

import { concatenate, isEqual } from '../../../protocol/base/bytes.ts'
import { conflictIn, isFileName } from '../../../protocol/files/file-names.ts'
import {
  encodeManifest,
  FILES_MAX,
  isShortName,
  MANIFEST_BYTES_MAX,
  PIECE_BYTES,
} from '../../../protocol/files/files.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import { PieceTable } from '../../../protocol/files/piece-table.ts'
import { UsageError } from '../../errors.ts'
import type { FileStore } from './store.ts'

/** How many names an error lists. */
const NAMES_MAX = 5

/** How much of the files has been read. */
export interface ReadProgress {
  readonly bytes: number
  readonly total: number
}

interface SourceFile {
  readonly name: string
  readonly path: string
  readonly bytes: number
  readonly version: string
}

/** What is in the folders. */
interface Found {
  readonly files: SourceFile[]
  readonly forbidden: string[]
  readonly leftOut: string[]
}

/** The files at one moment. */
export interface SourceState {
  readonly files: readonly SourceFile[]
  readonly bytes: number
  /** Names of links, devices and so on. */
  readonly leftOut: readonly string[]
  /** Differs after each change. */
  readonly fingerprint: string
}

/** What can be offered. */
export interface Snapshot {
  readonly manifest: Uint8Array
  readonly held: PieceSet
  /** Reads a piece. @returns undefined if the file has changed. @throws if the disk fails. */
  read(piece: number): Promise<Uint8Array | undefined>
}

/** Files and folders by the paths that the user gave. */
export class Sources {
  readonly #disk: FileStore
  readonly #paths: readonly string[]
  /** The hashes of files that have not changed since the last read, by path and version. */
  #hashes = new Map<string, Uint8Array>()

  constructor(disk: FileStore, paths: readonly string[]) {
    this.#disk = disk
    this.#paths = paths
  }

  /** Finds all files. @throws UsageError if there are none, or a name is not allowed. */
  async look(signal?: AbortSignal | undefined): Promise<SourceState> {
    const files: SourceFile[] = []
    const found: Found = { files, forbidden: [], leftOut: [] }
    const seen = new Set<string>()
    for (const typed of this.#paths) {
      // The user may name a link. Links in folders could lead to files that the user does not know of.
      const path = await this.#resolve(typed)
      const name = this.#disk.nameOf(typed)
      if (!seen.has(`${name}\0${path}`)) await this.#add(found, { name, path }, signal)
      seen.add(`${name}\0${path}`)
    }
    const { forbidden, leftOut } = found
    if (forbidden.length > 0) {
      const more = forbidden.length > NAMES_MAX ? ` and ${forbidden.length - NAMES_MAX} more` : ''
      const names = forbidden.slice(0, NAMES_MAX).map((name) => JSON.stringify(name))
      throw new UsageError(
        `some systems do not allow these names: ${names.join(', ')}${more}. Rename them`,
      )
    }
    if (files.length === 0) throw new UsageError('there are no files to share')
    files.sort((one, other) => (one.name < other.name ? -1 : 1))
    const conflict = conflictIn(files.map(({ name }) => name))
    if (conflict !== undefined) {
      throw new UsageError(
        `${conflict} and another of these files would need the same place on some systems: rename one`,
      )
    }
    const states = files.map(({ name, path, version }) => `${name}\0${path}\0${version}`)
    const fingerprint = this.#disk.hash(new TextEncoder().encode(states.join('\0'))).join()
    return { files, bytes: files.reduce((sum, { bytes }) => sum + bytes, 0), leftOut, fingerprint }
  }

  /** Reads all files that have changed. @returns undefined if one changes meanwhile. */
  async read(
    { files, bytes: total }: SourceState,
    {
      signal,
      onProgress,
    }: {
      readonly signal?: AbortSignal | undefined
      readonly onProgress?: ((progress: ReadProgress) => void) | undefined
    },
  ): Promise<Snapshot | undefined> {
    let bytes = 0
    const report = (read: number) => {
      signal?.throwIfAborted()
      bytes += read
      onProgress?.({ bytes, total })
    }
    report(0)
    const known = new Map<string, Uint8Array>()
    const hashes: Uint8Array[] = []
    for (const file of files) {
      const key = `${file.version} ${file.path}`
      const hash = known.get(key) ?? this.#hashes.get(key) ?? (await this.#hash(file, report))
      if (hash === undefined) return undefined
      known.set(key, hash)
      hashes.push(hash)
    }
    this.#hashes = known
    const manifest = { files, hashes: concatenate(hashes) }
    const encoded = encodeManifest(manifest)
    if (encoded.length > MANIFEST_BYTES_MAX) {
      throw new UsageError('these files are too many or too large: share them in several offers')
    }
    const pieces = new PieceTable(manifest)
    const read = async (piece: number) => {
      const { file, offset, bytes } = pieces.placeOf(piece)
      const { path, version } = files[file] as SourceFile
      const content = await this.#disk.read(path, offset, bytes)
      if (isEqual(this.#disk.hash(content), pieces.hashOf(piece))) return content
      if ((await this.#disk.look(path))?.version !== version) return undefined
      throw new Error(`${path} is damaged on the disk: replace it with a good copy`)
    }
    return { manifest: encoded, held: PieceSet.full(pieces.count), read }
  }

  /** @returns the hashes of all pieces, or undefined if the file has changed. */
  async #hash(
    { path, bytes, version }: SourceFile,
    report: (read: number) => void,
  ): Promise<Uint8Array | undefined> {
    const hashes: Uint8Array[] = []
    for (let offset = 0; offset < bytes; offset += PIECE_BYTES) {
      const content = await this.#disk.read(path, offset, Math.min(PIECE_BYTES, bytes - offset))
      hashes.push(this.#disk.hash(content))
      this.#disk.release(content)
      report(content.length)
    }
    const after = await this.#disk.look(path)
    return after?.version === version ? concatenate(hashes) : undefined
  }

  async #resolve(path: string): Promise<string> {
    try {
      return await this.#disk.resolve(path)
    } catch (error) {
      throw new UsageError(`cannot share ${path}: ${(error as Error).message}`)
    }
  }

  async #add(
    found: Found,
    { name, path }: { readonly name: string; readonly path: string },
    signal: AbortSignal | undefined,
  ): Promise<void> {
    signal?.throwIfAborted()
    const entry = await this.#disk.look(path)
    if (entry?.kind === 'folder') {
      for (const inner of await this.#disk.list(path)) {
        const place = { name: `${name}/${inner}`, path: this.#disk.join(path, inner) }
        await this.#add(found, place, signal)
      }
    } else if (entry?.kind === 'file') {
      if (found.files.length === FILES_MAX) {
        throw new UsageError(`an offer has at most ${FILES_MAX} files`)
      }
      if (!isFileName(name) || !isShortName(name)) found.forbidden.push(name)
      found.files.push({ name, path, bytes: entry.bytes, version: entry.version })
    } else if (entry !== undefined) found.leftOut.push(name)
  }
}
