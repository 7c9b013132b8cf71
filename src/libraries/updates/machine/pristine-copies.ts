// Pristine copies ("originals") of published versions, which are served to peers. No program runs
// from them, so they can share hard links.

import { concatenate } from '../../../../protocol/base/bytes.ts'
import { JSON_BYTES_MAX } from '../../../../protocol/base/json-size.ts'
import { sortOutPlain } from '../../../../protocol/files/file-names.ts'
import {
  bytesToId,
  decodeManifest,
  encodeManifest,
  type FileEntry,
  idToBytes,
  type Manifest,
  piecesOf,
  plainManifestIn,
} from '../../../../protocol/files/files.ts'
import { PieceSet } from '../../../../protocol/files/piece-set.ts'
import { PieceTable } from '../../../../protocol/files/piece-table.ts'
import { decodeFacts, FACTS_FILE, type VersionFacts } from '../../../../protocol/updates/facts.ts'
import { innerName } from '../../../../protocol/updates/project-files.ts'
import { nameOf, type Version } from '../../../../protocol/updates/update-state.ts'
import type { FileStore } from '../../files/file-store.ts'
import { type EntryState, WriteRecord } from '../../files/receiving/write-record.ts'
import type { Holding } from '../../files/served-version.ts'
import { forEachAtOnce } from '../../kit.ts'
import { copyFile, hashesOf, OWNER, orAbsent, orUnreachable, USUAL_MODES } from './fs-helpers.ts'
import { type InstallRoot, placeOf } from './install-root.ts'

/** The part of a served version (Holding) that comes from the disk. */
export type Served = Pick<Holding, 'manifest' | 'held' | 'read' | 'release'>

/** The facts of a version that has been fetched into the folder `originals`. */
export async function factsIn(
  store: FileStore,
  originals: string,
  { files }: Pick<Manifest, 'files'>,
): Promise<VersionFacts> {
  const file = files.find(({ name }) => innerName(name) === FACTS_FILE)
  if (file === undefined || file.bytes > JSON_BYTES_MAX) return {}
  return decodeFacts(await store.disk.readFile(store.join(originals, file.name)))
}

/**
 * The originals and manifests in an install root. A version that an earlier Lyre has installed has
 * neither.
 */
export class PristineCopies {
  readonly #root: InstallRoot

  constructor(root: InstallRoot) {
    this.#root = root
  }

  /** The fact `ignored` of a version. Damaged originals have none, so that an update can go on. */
  async ignoredIn(version: Version | undefined): Promise<Set<string>> {
    const encoded = version && (await this.readManifest(version))
    if (version === undefined || encoded === undefined) return new Set()
    const reading = factsIn(this.#root.store, this.folderOf(version), decodeManifest(encoded))
    return new Set((await reading.catch(() => undefined))?.ignored)
  }

  folderOf(version: Version): string {
    return this.#root.at(`${nameOf(version)}.original`)
  }

  async has(version: Version): Promise<boolean> {
    return (await this.#root.store.stat(this.folderOf(version))) !== undefined
  }

  /**
   * Creates the folder for a version's originals, seeded with files of the right size from
   * `releaseFolders`. The fetch verifies them.
   */
  async begin(
    version: Version,
    { files }: Manifest,
    releaseFolders: readonly string[],
  ): Promise<void> {
    const { store, disk } = this.#root
    const folder = this.folderOf(version)
    if (await this.has(version)) return
    await disk.mkdir(folder, OWNER)
    const copy = async ({ name, bytes }: FileEntry): Promise<void> => {
      for (const releaseFolder of releaseFolders) {
        const from = store.join(releaseFolder, name)
        const to = store.join(folder, name)
        const stats = await orAbsent(disk.stat(from))
        if (!stats?.isFile() || stats.size !== bytes) continue
        await disk.mkdir(disk.path.dirname(to), { recursive: true })
        await copyFile(store, from, to)
        return await disk.chmod(to, USUAL_MODES.file)
      }
    }
    // Ignore copy errors, because the fetch downloads those files, and reports its own errors.
    await forEachAtOnce(files, (file) => copy(file).catch(() => undefined))
  }

  async saveManifest(version: Version, encoded: Uint8Array): Promise<void> {
    const { disk, path } = this.#root
    if ((await this.readManifest(version)) === undefined) {
      await disk.writeFile(this.#manifestPath(version), encoded, { mode: 0o600 })
    }
    await disk.sync(this.#manifestPath(version))
    await disk.sync(path)
  }

  /**
   * The encoded manifest whose hash is the id of the version, if it is available. It never rejects.
   */
  async manifestOf(version: Version): Promise<Uint8Array | undefined> {
    const stored = await this.readManifest(version)
    if (stored !== undefined) return stored
    // Rebuilding fails if the release folder was changed or removed. Peers then have to send the
    // manifest.
    const rebuilt = await this.#rebuildManifest(version).catch(() => undefined)
    // Save the result, because rebuilding reads all large files.
    if (rebuilt !== undefined) {
      await this.#root.bestEffort.attempt(
        `write ${this.#manifestPath(version)}`,
        this.saveManifest(version, rebuilt),
      )
    }
    return rebuilt
  }

  /**
   * Finds the pieces of a version that this machine can serve. Their content is verified only when
   * read() is called.
   */
  async serve(version: Version): Promise<Served | undefined> {
    const { store } = this.#root
    const manifest = await this.manifestOf(version)
    if (manifest === undefined) return undefined
    const { files, hashes } = decodeManifest(manifest)
    const pieces = new PieceTable({ files, hashes })
    const held = new PieceSet(pieces.count)
    const paths: string[] = []
    await forEachAtOnce(files.entries(), async ([index, file]) => {
      const path = await orUnreachable(this.#find(version, file))
      if (path === undefined) return
      paths[index] = path
      const [first, end] = pieces.rangeOf(index)
      for (let piece = first; piece < end; piece++) held.add(piece)
    })
    const read = async (piece: number): Promise<Uint8Array | undefined> => {
      const { file, offset, bytes } = pieces.placeOf(piece)
      const reading = orAbsent(store.read(paths[file] ?? '', offset, bytes))
      const content = await this.#root.bestEffort.attempt('read a version for its peers', reading)
      const hash = content && bytesToId(store.hash(content))
      return hash === bytesToId(pieces.hashOf(piece)) ? content : undefined
    }
    return { manifest, held, read, release: store.release }
  }

  /** The original of a file, or else the file in the release folder if it seems unchanged. */
  async #find(version: Version, file: FileEntry): Promise<string | undefined> {
    const { store } = this.#root
    const original = store.join(this.folderOf(version), file.name)
    if ((await store.stat(original))?.bytes === file.bytes) return original
    const path = this.#root.at(nameOf(version), file.name)
    const { bytes, modifiedAt } = (await store.stat(path)) ?? {}
    return bytes === file.bytes && modifiedAt === (file.modifiedAt ?? modifiedAt) ? path : undefined
  }

  async readManifest(version: Version): Promise<Uint8Array | undefined> {
    const { bestEffort, disk } = this.#root
    const path = this.#manifestPath(version)
    const encoded = await bestEffort.attempt(`read ${path}`, orAbsent(disk.readFile(path)))
    return encoded && this.#isOf(version, encoded) ? encoded : undefined
  }

  /**
   * Rebuilds a manifest from the release folder's write record, which has the same order but lacks
   * the entries that were left out.
   */
  async #rebuildManifest(version: Version): Promise<Uint8Array | undefined> {
    const { store, seriesPrefix } = this.#root
    const folder = this.#root.at(nameOf(version))
    const record = new WriteRecord(store, folder, seriesPrefix)
    await record.load()

    const all = (kind: string): EntryState[] =>
      record.names().flatMap((name) => record.statesOf(name, kind).slice(0, 1))
    const files = all('file').map((state) => ({ ...state, bytes: state.bytes ?? 0 }))
    const hashes: Uint8Array[] = []
    for (const { name, bytes, content = '' } of files) {
      const isSingle = piecesOf(bytes) === 1
      hashes.push(
        isSingle ? idToBytes(content) : await hashesOf(store, store.join(folder, name), bytes),
      )
    }

    const links = all('link')
      .map((state) => ({ ...state, target: state.content ?? '' }))
      .filter(({ name, target }) => placeOf(name, target) === undefined)
    const manifest = {
      files,
      hashes: concatenate(hashes),
      folders: all('folder'),
      links,
      leftOut: [],
    }
    const whole = encodeManifest(manifest as Manifest, sortOutPlain(files).plain.length)
    return [whole, plainManifestIn(whole)].find((encoded) => this.#isOf(version, encoded))
  }

  #isOf({ id }: Version, encoded: Uint8Array): boolean {
    return bytesToId(this.#root.store.hash(encoded)).startsWith(id)
  }

  #manifestPath(version: Version): string {
    return this.#root.at(`${nameOf(version)}.manifest`)
  }
}
