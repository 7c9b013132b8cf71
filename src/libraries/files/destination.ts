// The folder into which a version is fetched, and the order of the steps: scan, record, write, rename, delete, fsync. The parts in
// target/ do them.

import type { Manifest, OfferId, SeriesId } from '../../../protocol/files/files.ts'
import { leavingLinks } from '../../../protocol/files/links.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import type { PieceTable } from '../../../protocol/files/piece-table.ts'
import type { Proof } from '../../../protocol/files/signatures.ts'
import { forEachAtOnce, UsageError } from '../kit.ts'
import { AttributeWriter } from './receiving/attributes.ts'
import { Drafts } from './receiving/drafts.ts'
import { concernsEntry, Failures, type Insist, inTheWay } from './receiving/failures.ts'
import { Folders } from './receiving/folders.ts'
import { isWithin, misfitOf, twinsAmong } from './receiving/names.ts'
import { Placing, type Schedule, type WantedFile } from './receiving/placing.ts'
import {
  type EntryState,
  fileStateOf,
  type RecordMemory,
  type WriteRecord,
} from './receiving/record.ts'
import { removeFormer } from './receiving/removal.ts'
import type { Site } from './receiving/site.ts'
import { type Finding, Survey } from './receiving/survey.ts'
import type { FileStore } from './store.ts'

const HASH_BYTES = 32
const FREE: Finding = { verdict: 'free' }

/** Where to write an offer. */
export interface DestinationOptions {
  readonly folder: string
  /** A folder with an earlier version, which is not changed. */
  readonly like: string | undefined
  readonly series: SeriesId
  readonly id: OfferId
  /** When the version was published. */
  readonly at: number
  /** The name of the offer. A node with a device key records it together with the proof of the version. */
  readonly name?: string | undefined
  readonly proof?: Proof | undefined
  /** Whether this fetch takes over the entries that offers of that name have written in other series. */
  readonly inherits?: boolean | undefined
  /** Throws unless this version may replace the one that the folder has. */
  readonly checkOrder: (record: WriteRecord) => void
  readonly manifest: Manifest
  /** Whether files of the user may be replaced. */
  readonly overwrite: boolean
  /** Whether entries of earlier versions are removed. */
  readonly delete: boolean
  /** Keeps the write record in memory, so the folder gets neither a record file nor a list of pieces. */
  readonly memory?: RecordMemory | undefined
  /** The series in the names of the temporary files (drafts). Default: `series`. */
  readonly draftSeries?: SeriesId
  readonly signal: AbortSignal
  readonly insist: Insist
  readonly schedule: Schedule
  /** Called with the bytes that are there already, after each piece that was read. */
  readonly onCheck: (bytes: number) => void
}

/** Writes the entries of a version, and reads its pieces again for others. */
export class Destination {
  /** The pieces that are here. */
  readonly held: PieceSet
  readonly pieces: PieceTable
  readonly #options: DestinationOptions
  readonly #site: Site
  readonly #drafts: Drafts
  readonly #folders: Folders
  readonly #placing: Placing
  readonly #offered: ReadonlySet<string>
  /** The files as in the manifest, then folders and links. Empty before check() and after close(). */
  #wanted: EntryState[] = []
  /** The entries that already exist under the version's names, in this folder and in the earlier version. Unused names are absent. */
  readonly #here = new Map<string, Finding>()
  readonly #earlier = new Map<string, Finding>()
  #foundBytes = 0

  constructor(store: FileStore, options: DestinationOptions) {
    const { folder, like, series, manifest, overwrite, insist } = options
    const survey = new Survey(store, folder, series, options.memory)
    const entries = [...manifest.files, ...manifest.folders, ...manifest.links]
    this.#options = options
    this.#offered = new Set(entries.map(({ name }) => name))
    this.#site = {
      store,
      survey,
      like: like === undefined ? undefined : new Survey(store, like, series),
      attributes: new AttributeWriter(store, folder, series),
      failures: new Failures(insist),
      overwrite,
    }
    this.#drafts = new Drafts(store, survey, {
      ...options,
      series: options.draftSeries ?? series,
      offered: this.#offered,
      hasList: options.memory === undefined,
    })
    this.#folders = new Folders(this.#site)
    this.#placing = new Placing(this.#site, this.#drafts, options.schedule)
    this.held = this.#drafts.held
    this.pieces = this.#drafts.pieces
  }

  /** The paths of all files, and then of all links. */
  get paths(): string[] {
    const { files, links } = this.#options.manifest
    return [...files, ...links].map(({ name }) => this.#site.survey.pathOf(name))
  }

  /**
   * Finds out what is there already, and writes nothing.
   * @throws UsageError if something is in the way, or the folder has a later version.
   */
  async check(): Promise<void> {
    const { folder, name, inherits, checkOrder } = this.#options
    const { store, survey, like, failures } = this.#site
    // The user may name a link to a folder.
    if ((await store.look(folder))?.kind === 'file') {
      throw new UsageError(`${folder} is a file: name a folder`)
    }
    await survey.record.load()
    if (inherits && name !== undefined) await survey.record.inherit(name)
    checkOrder(survey.record)
    await like?.record.load()
    this.#wanted = this.#describe()
    for (const wanted of this.#wanted) {
      const reason = misfitOf(store, wanted)
      if (reason !== undefined) failures.add(wanted.name, reason)
    }
    await this.#judgeAll(survey, this.#here, folder)
    if (like !== undefined) await this.#judgeAll(like, this.#earlier, this.#options.like ?? '')
    const needed = this.#options.manifest.files.flatMap(({ name }, index) =>
      this.#isNeeded(name) ? [index] : [],
    )
    await this.#drafts.check(needed, (bytes) => this.#handleFound(bytes))
  }

  /** Records the version, makes its folders, and uses what is here. @returns the pieces that need not be fetched. */
  async begin(): Promise<PieceSet> {
    const { insist, signal, manifest } = this.#options
    const { survey, like, attributes, failures } = this.#site
    const settled = new Set(this.#wanted.filter((wanted) => survey.record.isSettled(wanted)))
    await insist(() => this.#refuseTwins())
    await insist(() => this.#folders.plan(this.#writable('folder')))
    for (const wanted of this.#writable()) {
      const { name, kind } = wanted
      // An entry that we did not write has the mode of new entries, unless the user has changed it.
      const isUnknown = survey.record.statesOf(name, kind).length === 0
      if (isUnknown && this.#here.get(name)?.entry?.kind === kind) {
        survey.record.expect({ name, kind })
      }
      survey.record.expect(wanted)
    }
    // Our copies of entries that the publisher left out move here with the switch, and a later version must be able to replace them.
    const leftOut = new Set(manifest.leftOut.map(({ name }) => name))
    for (const name of like?.record.names() ?? []) {
      if (like !== undefined && isWithin(name, leftOut)) survey.record.adopt(like.record, name)
    }
    survey.record.begin(this.#options)
    await insist(() => survey.record.save())
    this.#placing.begin(this.#writable('file').filter(({ name }) => this.#isNeeded(name)))
    await this.#folders.open(signal)
    await insist(() => this.#drafts.begin(attributes))
    await forEachAtOnce(manifest.files.keys(), (index) => {
      const file = this.#fileAt(index)
      return failures.attempt(file.wanted.name, () => this.#prepare(file, settled.has(file.wanted)))
    })
    const needless = PieceSet.from(this.held.bits, this.pieces.count)
    for (const [index, { name }] of manifest.files.entries()) {
      const [first, end] = failures.has(name) ? this.pieces.rangeOf(index) : [0, 0]
      for (let piece = first; piece < end; piece++) needless.add(piece)
    }
    return needless
  }

  /** Writes a correct piece, unless its file has failed. */
  async write(piece: number, content: Uint8Array): Promise<void> {
    const file = this.#fileAt(this.pieces.placeOf(piece).file)
    let isLast = false
    await this.#site.failures.attempt(file.wanted.name, async () => {
      if (!this.held.has(piece)) {
        if (await this.#placing.addWhole(file, content)) return
        isLast = await this.#drafts.write(piece, content)
        if (!isLast) await this.#placing.handleGrowth(file, content.length)
      }
      if (isLast) await this.#placing.add(file)
    })
  }

  /**
   * All pieces have come. Resolves when the version would survive a power cut.
   * @throws IncompleteFetchError if entries are missing.
   */
  async end(): Promise<void> {
    const { folder, manifest, insist, signal } = this.#options
    const { survey, failures } = this.#site
    await this.#placing.settled()
    const folders = manifest.folders.filter(({ name }) => !failures.has(name))
    for (const { name, reason } of leavingLinks({ ...manifest, folders }))
      failures.add(name, reason)
    await forEachAtOnce(this.#writable('link'), (link) =>
      failures.attempt(link.name, () => this.#placing.link(link)),
    )
    signal.throwIfAborted()
    const deletes = this.#options.delete && failures.isEmpty
    const gone = await removeFormer(this.#site, manifest, this.#offered, deletes)
    if (failures.isEmpty) await this.#drafts.end()
    await this.#folders.close((paths) => this.#sync(paths))
    for (const wanted of this.#writable()) {
      // A folder may be the reason why others have failed, and is judged the same way next time.
      if (failures.isEmpty || wanted.kind !== 'folder') survey.record.settle(wanted)
    }
    for (const name of gone) survey.record.forget(name)
    await insist(() => survey.record.save())
    failures.check(folder, this.#offered)
  }

  /** Ends all writing, also after an error, and frees what read() does not need. */
  async close(): Promise<void> {
    await this.#placing.close()
    await this.#folders.close().catch(() => undefined)
    this.#wanted = []
    this.#here.clear()
    this.#earlier.clear()
    for (const survey of [this.#site.survey, this.#site.like]) survey?.record.clear()
  }

  /** Reads a piece. @returns undefined if it is not there any more. */
  read(piece: number): Promise<Uint8Array | undefined> {
    return this.#drafts.read(piece)
  }

  /** An entry for which the publisher has no mode keeps the last one that it had. */
  #describe(): EntryState[] {
    const { files, folders, links, hashes } = this.#options.manifest
    const { store, survey, like } = this.#site
    const withMode = (state: EntryState): EntryState => {
      const { name, kind } = state
      const mode = state.mode ?? survey.record.modeOf(name, kind) ?? like?.record.modeOf(name, kind)
      return mode === state.mode || mode === undefined ? state : { ...state, mode }
    }
    return [
      ...files.map((file, index) => {
        const [first, end] = this.pieces.rangeOf(index)
        const own = hashes.subarray(HASH_BYTES * first, HASH_BYTES * end)
        return withMode(fileStateOf(store, file, own, (like ?? survey).record))
      }),
      ...folders.map((folder) => withMode({ ...folder, kind: 'folder' })),
      ...links.map(
        ({ target, ...link }): EntryState => ({ ...link, kind: 'link', content: target }),
      ),
    ]
  }

  /** The entries that have not failed. */
  #writable(kind?: EntryState['kind']): EntryState[] {
    const { failures } = this.#site
    return this.#wanted.filter((one) => (kind ?? one.kind) === one.kind && !failures.has(one.name))
  }

  /** Whether a file has to be fetched, because neither this folder nor the earlier version has its content. */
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

  async #judgeAll(survey: Survey, findings: Map<string, Finding>, folder: string): Promise<void> {
    const { signal, overwrite } = this.#options
    await forEachAtOnce(this.#writable(), async (wanted) => {
      signal.throwIfAborted()
      let readBytes = 0
      const onRead = (bytes: number) => {
        readBytes += bytes
        this.#handleFound(bytes)
      }
      const found = await survey.judge(wanted, { overwrite, onRead }).catch((error: unknown) => {
        // Treat the name as unused: writing the entry will fail, unless its folder has become accessible by then.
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

  async #refuseTwins(): Promise<void> {
    const twins = twinsAmong(this.#wanted)
    if (twins.length === 0 || !(await this.#site.attributes.traits()).ignoresCase) return
    for (const { name, reason } of twins) this.#site.failures.add(name, reason)
  }

  /** Reuses as much of a file as is already on this disk. */
  async #prepare(file: WantedFile, isSettled: boolean): Promise<void> {
    const { survey, like } = this.#site
    const { index, wanted, found } = file
    const { name } = wanted
    this.#options.signal.throwIfAborted()
    const earlier = this.#earlier.get(name) ?? FREE
    const isPlaced =
      found.verdict === 'same'
        ? await this.#placing.keep(file, found.entry, isSettled)
        : earlier.verdict === 'same' &&
          (await this.#placing.share(file, earlier.entry, like?.pathOf(name) ?? ''))
    if (isPlaced) return this.#drafts.handlePlaced(index)
    const onFound = (bytes: number) => this.#handleFound(found.verdict === 'same' ? 0 : bytes)
    if (found.entry?.kind === 'file') await this.#drafts.reuse(index, survey.pathOf(name), onFound)
    if (earlier.entry?.kind === 'file') {
      await this.#drafts.reuse(index, like?.pathOf(name) ?? '', onFound)
    }
    if (this.#drafts.isComplete(index)) await this.#placing.add(file)
  }

  async #sync(folders: readonly string[]): Promise<void> {
    const { store, survey } = this.#site
    await store.syncAll([...this.#placing.unsynced.splice(0), ...folders, survey.pathOf('.')])
    await store.syncFolder(survey.pathOf('..'))
  }
}
