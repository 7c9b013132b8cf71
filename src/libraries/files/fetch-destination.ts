// Writes a fetched version into its folder, by running these steps in order: scan, record, write,
// rename, delete, fsync. The classes in receiving/ implement the steps.

import type { FileEntry, Manifest, OfferId, SeriesId } from '../../../protocol/files/files.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import type { PieceTable } from '../../../protocol/files/piece-table.ts'
import type { Proof } from '../../../protocol/files/signatures.ts'
import { leavingLinks } from '../../../protocol/files/symlink-safety.ts'
import { forEachAtOnce, reserveOf, UsageError } from '../kit.ts'
import type { FileStore } from './file-store.ts'
import { AttributeWriter } from './receiving/attribute-writer.ts'
import {
  concernsEntry,
  Failures,
  inTheWay,
  isFull,
  type RetryWhileFull,
} from './receiving/entry-failures.ts'
import type { FetchContext } from './receiving/fetch-context.ts'
import { FilePlacer, type Schedule, type WantedFile } from './receiving/file-placer.ts'
import { type Finding, FolderInspector } from './receiving/folder-inspector.ts'
import { Folders } from './receiving/folder-writer.ts'
import { caseCollisionsAmong, isWithin, whyUnwritable } from './receiving/name-checks.ts'
import { removeFormer } from './receiving/stale-entry-removal.ts'
import { TempFiles } from './receiving/temp-files.ts'
import {
  type EntryState,
  fileStateOf,
  type RecordMemory,
  type WriteRecord,
} from './receiving/write-record.ts'

const HASH_BYTES = 32
const FREE: Finding = { verdict: 'free' }
/** After this many fetches in a row that newer versions have ended, none may ever finish. */
const INTERRUPTIONS_MAX = 2
const NO_ROOM = 'the disk has too little room for both'

/** How a fetch replaces the version that a folder has: normally only when it has all pieces. */
export interface Replacing {
  /** How many fetches in a row a newer version has ended. */
  readonly interruptionCount: number
  /** Called when all pieces are on the disk, and no entry has failed. */
  readonly before: (() => Promise<void>) | undefined
  /** Called if the files are replaced one by one. */
  readonly warn: (reason: string) => void
}

/** Where to write an offer. */
export interface DestinationOptions {
  readonly folder: string
  /** A folder with an earlier version, whose content is reused. That folder is not changed. */
  readonly like: string | undefined
  /** Whether the files keep whatever dates they get, in place of the published ones. */
  readonly omitsDates?: boolean | undefined
  readonly series: SeriesId
  readonly id: OfferId
  /** When the version was published. */
  readonly at: number
  /**
   * The name of the offer. A node with a device key records it together with the proof of the
   * version.
   */
  readonly name?: string | undefined
  readonly proof?: Proof | undefined
  /**
   * Whether to adopt the entries that offers with the same name, but of other series, have written
   * into the folder.
   */
  readonly inherits?: boolean | undefined
  /** Throws unless this version may replace the one that the folder has. */
  readonly checkOrder: (record: WriteRecord) => void
  readonly manifest: Manifest
  /** Whether files of the user may be replaced. */
  readonly overwrite: boolean
  /** Whether entries of earlier versions are removed. */
  readonly delete: boolean
  /** Undefined if the version gets a folder of its own. */
  readonly replacing?: Replacing | undefined
  /**
   * Keeps the write record in memory, so the folder gets neither a record file nor a list of
   * pieces.
   */
  readonly memory?: RecordMemory | undefined
  /** The series in the names of the temporary files. Default: `series`. */
  readonly tempSeries?: SeriesId
  readonly signal: AbortSignal
  readonly retryWhileFull: RetryWhileFull
  readonly schedule: Schedule
  /** Reports how many bytes are already on the disk. Called after each piece that check() reads. */
  readonly onCheck: (bytes: number) => void
}

/**
 * Writes the entries of a version into a folder, and reads its pieces back to serve them to peers.
 */
export class Destination {
  /** The pieces that are here. */
  readonly held: PieceSet
  readonly pieces: PieceTable
  readonly #options: DestinationOptions
  readonly #context: FetchContext
  readonly #tempFiles: TempFiles
  readonly #folders: Folders
  readonly #placer: FilePlacer
  readonly #offered: ReadonlySet<string>
  /**
   * The target state of each entry: files in manifest order, then folders and links. Empty before
   * check() and after close().
   */
  #wanted: EntryState[] = []
  /**
   * What already exists at the version's paths in this folder, by name. `#earlier` is the same for
   * the earlier version.
   */
  readonly #here = new Map<string, Finding>()
  readonly #earlier = new Map<string, Finding>()
  /** The names under which earlier fetches have recorded each content. Only begin() needs it. */
  #recorded = new Map<string, string[]>()
  #foundBytes = 0

  constructor(store: FileStore, options: DestinationOptions) {
    const { folder, like, series, manifest, overwrite } = options
    const inspector = new FolderInspector(store, folder, series, options.memory)
    const entries = [...manifest.files, ...manifest.folders, ...manifest.links]

    this.#options = options
    this.#offered = new Set(entries.map(({ name }) => name))
    this.#context = {
      store,
      inspector,
      like: like === undefined ? undefined : new FolderInspector(store, like, series),
      attributes: new AttributeWriter(store, folder, series),
      failures: new Failures((act) => options.retryWhileFull(() => this.#makingRoom(act))),
      overwrite,
    }

    this.#tempFiles = new TempFiles(store, inspector, {
      ...options,
      series: options.tempSeries ?? series,
      offered: this.#offered,
      hasList: options.memory === undefined,
    })
    this.#folders = new Folders(this.#context)
    this.#placer = new FilePlacer(this.#context, this.#tempFiles, options.schedule)
    this.held = this.#tempFiles.held
    this.pieces = this.#tempFiles.pieces
  }

  /** The paths of all files, and then of all links. */
  get paths(): string[] {
    const { files, links } = this.#options.manifest
    return [...files, ...links].map(({ name }) => this.#context.inspector.pathOf(name))
  }

  /**
   * Compares the version with what is already in the folder. It writes nothing.
   * @throws UsageError if something is in the way, or the folder has a later version.
   */
  async check(): Promise<void> {
    const { folder, name, inherits, checkOrder } = this.#options
    const { store, inspector, like, failures } = this.#context
    // Only a file is refused, because the user may name a symlink to a folder.
    if ((await store.stat(folder))?.kind === 'file') {
      throw new UsageError(`${folder} is a file: name a folder`)
    }
    await inspector.record.load()
    if (inherits && name !== undefined) await inspector.record.inherit(name)
    checkOrder(inspector.record)
    await like?.record.load()
    this.#wanted = this.#describe()
    for (const wanted of this.#wanted) {
      const reason = whyUnwritable(store, wanted)
      if (reason !== undefined) failures.add(wanted.name, reason)
    }
    await this.#compareAll(inspector, this.#here, folder)
    if (like !== undefined) await this.#compareAll(like, this.#earlier, this.#options.like ?? '')
    const needed = this.#options.manifest.files.flatMap(({ name }, index) =>
      this.#isNeeded(name) ? [index] : [],
    )
    await this.#tempFiles.check(needed, (bytes) => this.#handleFound(bytes))
  }

  /** Whether the folder has each entry of the version. Call it after check(). */
  get isInPlace(): boolean {
    return this.#wanted.every(({ name }) => this.#here.get(name)?.verdict === 'same')
  }

  /** Whether the disk has each piece, so that end() needs no peer. Call it after check(). */
  get isDownloaded(): boolean {
    const isHere = ({ name }: FileEntry, index: number): boolean =>
      !this.#isNeeded(name) || this.#tempFiles.isComplete(index)
    return this.#options.manifest.files.every(isHere)
  }

  /**
   * Saves the write record, creates the folders, and reuses existing content.
   * @returns the pieces that need not be fetched.
   */
  async begin(): Promise<PieceSet> {
    const { retryWhileFull, signal, manifest } = this.#options
    const { inspector, like, attributes, failures } = this.#context
    const settled = new Set(this.#wanted.filter((wanted) => inspector.record.isSettled(wanted)))
    const needed = (): EntryState[] =>
      this.#writable('file').filter(({ name }) => this.#isNeeded(name))
    if (this.#options.replacing && needed().length > 0)
      this.#recorded = inspector.record.filesByContent()

    await retryWhileFull(() => this.#refuseCaseCollisions())
    await retryWhileFull(() => this.#folders.plan(this.#writable('folder')))

    for (const wanted of this.#writable()) {
      const { name, kind } = wanted
      // Record an existing untracked entry with the default mode, so that any other mode counts as
      // the user's choice.
      const isUnknown = inspector.record.statesOf(name, kind).length === 0
      if (isUnknown && this.#here.get(name)?.entry?.kind === kind) {
        inspector.record.expect({ name, kind })
      }
      inspector.record.expect(wanted)
    }

    // Keep tracking our copies of entries that the publisher left out: the switch moves them here,
    // and a later version may replace them.
    const leftOut = new Set(manifest.leftOut.map(({ name }) => name))
    for (const name of like?.record.names() ?? []) {
      if (like !== undefined && isWithin(name, leftOut)) inspector.record.adopt(like.record, name)
    }

    inspector.record.begin(this.#options)
    // On a full disk, the record may need their room.
    await this.#tempFiles.removeUseless()
    await retryWhileFull(() => inspector.record.save())

    this.#placer.begin(needed())
    await this.#folders.open(signal)
    // A folder may have been read-only until now.
    await this.#tempFiles.removeUseless()
    await retryWhileFull(() => this.#tempFiles.begin(attributes))
    await this.#planReplacing(needed())
    await forEachAtOnce(manifest.files.keys(), (index) => {
      const file = this.#fileAt(index)
      return failures.attempt(file.wanted.name, () => this.#prepare(file, settled.has(file.wanted)))
    })
    this.#recorded.clear()

    const needless = PieceSet.from(this.held.bits, this.pieces.count)
    for (const [index, { name }] of manifest.files.entries()) {
      const [first, end] = failures.has(name) ? this.pieces.rangeOf(index) : [0, 0]
      for (let piece = first; piece < end; piece++) needless.add(piece)
    }
    return needless
  }

  /** Writes a verified piece, unless its file has already failed. */
  async write(piece: number, content: Uint8Array): Promise<void> {
    const file = this.#fileAt(this.pieces.placeOf(piece).file)
    let isLast = false
    await this.#context.failures.attempt(file.wanted.name, async () => {
      if (!this.held.has(piece)) {
        if (await this.#placer.addWhole(file, content)) return
        isLast = await this.#tempFiles.write(piece, content)
        if (!isLast) await this.#placer.handleGrowth(file, content.length)
      }
      if (isLast) await this.#placer.add(file)
    })
  }

  /**
   * Call it when all pieces have arrived. Resolves when the version is fsynced.
   * @throws IncompleteFetchError if entries are missing.
   */
  async end(): Promise<void> {
    const { folder, manifest, retryWhileFull, signal } = this.#options
    const { inspector, failures } = this.#context
    await this.#placer.settled()
    if (failures.isEmpty) await this.#announceReplacing()
    await this.#placer.release()
    const folders = manifest.folders.filter(({ name }) => !failures.has(name))
    for (const { name, reason } of leavingLinks({ ...manifest, folders }))
      failures.add(name, reason)
    await forEachAtOnce(this.#writable('link'), (link) =>
      failures.attempt(link.name, () => this.#placer.link(link)),
    )
    signal.throwIfAborted()
    const deletes = this.#options.delete && failures.isEmpty
    const gone = await removeFormer(this.#context, manifest, this.#offered, deletes)
    if (failures.isEmpty) await this.#tempFiles.end()
    await this.#folders.close((paths) => this.#sync(paths))
    for (const wanted of this.#writable()) {
      // After a failure, leave folders unconfirmed for the next fetch, because a folder may have
      // caused the failure.
      if (failures.isEmpty || wanted.kind !== 'folder') inspector.record.settle(wanted)
    }
    for (const name of gone) inspector.record.forget(name)
    if (failures.isEmpty) inspector.record.end()
    await retryWhileFull(() => inspector.record.save())
    failures.check(folder, this.#offered)
  }

  /** Ends all writing, also after an error, and frees what read() does not need. */
  async close(): Promise<void> {
    await this.#placer.close()
    await this.#folders.close().catch(() => undefined)
    this.#wanted = []
    this.#here.clear()
    this.#earlier.clear()
    for (const inspector of [this.#context.inspector, this.#context.like]) inspector?.record.clear()
  }

  /**
   * Reads a piece.
   * @returns undefined if it is not there any more.
   */
  read(piece: number): Promise<Uint8Array | undefined> {
    return this.#tempFiles.read(piece)
  }

  /**
   * Builds the target state of each entry. If the publisher gives no mode, the entry keeps its last
   * recorded one.
   */
  #describe(): EntryState[] {
    const { files, folders, links, hashes } = this.#options.manifest
    const { store, inspector, like } = this.#context
    const withMode = (state: EntryState): EntryState => {
      const { name, kind } = state
      const mode =
        state.mode ?? inspector.record.modeOf(name, kind) ?? like?.record.modeOf(name, kind)
      return mode === state.mode || mode === undefined ? state : { ...state, mode }
    }
    return [
      ...files.map((file, index) => {
        const [first, end] = this.pieces.rangeOf(index)
        const own = hashes.subarray(HASH_BYTES * first, HASH_BYTES * end)
        const { modifiedAt: _, ...undated } = file
        const entry = this.#options.omitsDates ? undated : file
        return withMode(fileStateOf(store, entry, own, (like ?? inspector).record))
      }),
      ...folders.map((folder) => withMode({ ...folder, kind: 'folder' })),
      ...links.map(
        ({ target, ...link }): EntryState => ({ ...link, kind: 'link', content: target }),
      ),
    ]
  }

  /** The entries that have not failed. */
  #writable(kind?: EntryState['kind']): EntryState[] {
    const { failures } = this.#context
    return this.#wanted.filter((one) => (kind ?? one.kind) === one.kind && !failures.has(one.name))
  }

  /**
   * Whether a file has to be fetched, because neither this folder nor the earlier version has its
   * content.
   */
  #isNeeded(name: string): boolean {
    return this.#here.get(name)?.verdict !== 'same' && this.#earlier.get(name)?.verdict !== 'same'
  }

  #fileAt(index: number): WantedFile {
    const wanted = this.#wanted[index] as EntryState
    return { index, wanted, found: this.#here.get(wanted.name) ?? FREE }
  }

  #handleFound(bytes: number): void {
    this.#options.signal.throwIfAborted()
    this.#foundBytes += bytes
    if (bytes > 0) this.#options.onCheck(this.#foundBytes)
  }

  async #compareAll(
    inspector: FolderInspector,
    findings: Map<string, Finding>,
    folder: string,
  ): Promise<void> {
    const { signal, overwrite } = this.#options
    await forEachAtOnce(this.#writable(), async (wanted) => {
      signal.throwIfAborted()
      let readBytes = 0
      const onRead = (bytes: number) => {
        readBytes += bytes
        this.#handleFound(bytes)
      }

      const found = await inspector
        .compare(wanted, { overwrite, onRead })
        .catch((error: unknown) => {
          // Treat the name as unused: writing the entry will fail, unless its folder has become
          // accessible by then.
          if (signal.aborted || !concernsEntry(error)) throw error
          return FREE
        })
      if (found.verdict !== 'same' || findings === this.#earlier) this.#foundBytes -= readBytes
      if (found.verdict !== 'free') findings.set(wanted.name, found)
    })

    const blocked = [...findings].filter(([, { verdict }]) => verdict === 'blocked')
    if (blocked.length === 0) return
    throw inTheWay(
      folder,
      blocked.map(([name]) => name),
    )
  }

  async #refuseCaseCollisions(): Promise<void> {
    const collisions = caseCollisionsAmong(this.#wanted)
    if (collisions.length === 0 || !(await this.#context.attributes.traits()).ignoresCase) return
    for (const { name, reason } of collisions) this.#context.failures.add(name, reason)
  }

  /** Holds back the files that replace others, unless the fetch might then never end. */
  async #planReplacing(needed: readonly EntryState[]): Promise<void> {
    const { folder, replacing } = this.#options
    if (replacing === undefined || !needed.some(({ name }) => this.#here.has(name))) return

    let missingBytes = needed.reduce((sum, { bytes = 0 }) => sum + bytes, 0)
    for (let piece = 0; piece < this.pieces.count; piece++) {
      if (this.held.has(piece)) missingBytes -= this.pieces.bytesOf(piece)
    }
    const space = await this.#context.store.disk.spaceOf?.(folder).catch(() => undefined)
    const lacksRoom = space && space.freeBytes - missingBytes < reserveOf(space.totalBytes)

    // A single file is replaced last anyway.
    if (needed.length === 1 || missingBytes === 0) this.#placer.holdBack()
    else if (lacksRoom) replacing.warn(NO_ROOM)
    else if (replacing.interruptionCount >= INTERRUPTIONS_MAX)
      replacing.warn('new versions come faster than they can be fetched')
    else this.#placer.holdBack()
  }

  /** If `act` finds the disk full, the files that are held back free the room of the old ones. */
  async #makingRoom(act: () => Promise<unknown>): Promise<void> {
    try {
      await act()
    } catch (error) {
      if (isFull(error) && this.#placer.isHoldingBack) {
        this.#options.replacing?.warn(NO_ROOM)
        await this.#placer.release()
      }
      throw error
    }
  }

  /** After a power failure, the names of the temporary files have to be there too. */
  async #announceReplacing(): Promise<void> {
    const { manifest, replacing, retryWhileFull } = this.#options
    const { store, inspector } = this.#context
    if (replacing?.before === undefined) return
    const folders = manifest.folders.map(({ name }) => inspector.pathOf(name))
    await store.syncAll([...folders, inspector.pathOf('.')])
    await retryWhileFull(replacing.before)
  }

  /** Reuses as much of a file as is already on this disk. */
  async #prepare(file: WantedFile, isSettled: boolean): Promise<void> {
    const { inspector, like } = this.#context
    const { index, wanted, found } = file
    const { name } = wanted
    this.#options.signal.throwIfAborted()
    const earlier = this.#earlier.get(name) ?? FREE
    const isPlaced =
      found.verdict === 'same'
        ? await this.#placer.keep(file, found.entry, isSettled)
        : earlier.verdict === 'same' &&
          (await this.#placer.share(file, earlier.entry, like?.pathOf(name) ?? ''))
    if (isPlaced) return this.#tempFiles.handlePlaced(index)
    const onFound = (bytes: number) => this.#handleFound(found.verdict === 'same' ? 0 : bytes)
    if (found.entry?.kind === 'file')
      await this.#tempFiles.reuse(index, inspector.pathOf(name), onFound)
    if (earlier.entry?.kind === 'file') {
      await this.#tempFiles.reuse(index, like?.pathOf(name) ?? '', onFound)
    }
    // The publisher may have renamed or copied the file. reuse() checks the hash of each piece.
    for (const other of this.#recorded.get(wanted.content ?? '') ?? []) {
      if (this.#tempFiles.isComplete(index)) break
      if (other !== name && (await inspector.stat(other).catch(() => undefined))?.kind === 'file')
        await this.#tempFiles.reuse(index, inspector.pathOf(other), onFound)
    }
    if (this.#tempFiles.isComplete(index)) await this.#placer.add(file)
  }

  async #sync(folders: readonly string[]): Promise<void> {
    const { store, inspector } = this.#context
    await store.syncAll([...this.#placer.unsynced.splice(0), ...folders, inspector.pathOf('.')])
    await store.syncFolder(inspector.pathOf('..'))
  }
}
