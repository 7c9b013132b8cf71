// Tracks what fetches of one offer have written into a folder. The record is saved before the
// entries, like a write-ahead log, so that after a crash ours never look like the user's. An entry
// can thus have several possible states until a fetch confirms one. The file is JSON lines:
// `{"version":1}` with the `latest` version of the offer and the last `complete` one, and then one
// line for each state.

import type { RecentMap } from '../../../../protocol/base/recent-map.ts'
import { bytesToId, type FileEntry, type SeriesId } from '../../../../protocol/files/files.ts'
import { type Proof, readProofs, withProof } from '../../../../protocol/files/signatures.ts'
import { closeAfter, isMissing, UsageError } from '../../kit.ts'
import { titleOf } from '../display-names.ts'
import type { FileStore } from '../file-store.ts'
import { RecordNames } from './record-names.ts'

const VERSION = 1
const HASH_BYTES = 32
const RECORD = /^\.lyre-([\da-f]{8})\.files$/
const TEXT_LENGTH = 32_768

/**
 * An entry as we wrote it, or are about to. Its attributes are the publisher's. Without a mode, it
 * has the default mode.
 */
export interface EntryState {
  readonly name: string
  readonly kind: 'file' | 'folder' | 'link'
  /** A file's content hash (see contentOf()), or a link's target. */
  readonly content?: string
  readonly bytes?: number
  readonly mode?: number | undefined
  readonly modifiedAt?: number | undefined
  /**
   * Marks a state that holds only a folder's temporary mode, which applies while a fetch writes
   * into it.
   */
  readonly isTemporary?: true
  /** The user's own mode, which replaces the temporary one after the fetch. */
  readonly userMode?: number
}

/** A version of the offer, and when it was published. */
export interface VersionStamp {
  readonly id: string
  readonly at: number
}

/** Records that are kept in memory instead of on the disk, by path. */
export type RecordMemory = RecentMap<string, string>

/** The prefix of a series id that appears in the names of Lyre's own files. */
export function seriesPrefixOf(series: SeriesId): string {
  return series.slice(0, 8)
}

/** The name of the record in its folder. */
export function recordName(series: SeriesId): string {
  return `.lyre-${seriesPrefixOf(series)}.files`
}

/**
 * Identifies the content of a file: the hash of its only piece, or else the hash of the hashes of
 * all pieces.
 */
export function contentOf(store: FileStore, hashes: Uint8Array): string {
  return bytesToId(hashes.length === HASH_BYTES ? hashes : store.hash(hashes))
}

/**
 * Builds the state of a manifest file. To save memory, it reuses an equal state or content string
 * from `record`.
 * @param hashes the hashes of the file's pieces.
 */
export function fileStateOf(
  store: FileStore,
  { name, bytes, mode, modifiedAt }: FileEntry,
  hashes: Uint8Array,
  record: WriteRecord,
): EntryState {
  const content = contentOf(store, hashes)
  const known = record.statesOf(name, 'file').find((one) => one.content === content)
  // List the fields explicitly, because an object built with a spread takes several times as much
  // memory.
  const state: EntryState = {
    name,
    kind: 'file',
    content: known?.content ?? content,
    bytes,
    mode,
    modifiedAt,
  }
  return known?.bytes === bytes && isSame(known, state) ? known : state
}

/** The record of one offer in one folder. */
export class WriteRecord {
  readonly #store: FileStore
  readonly #folder: string
  readonly #path: string
  readonly #memory: RecordMemory | undefined
  /**
   * The possible states of each entry. A single state, the usual case, is stored without an array
   * to save memory.
   */
  readonly #states = new Map<string, EntryState | EntryState[]>()
  /**
   * Whether the record needs saving. True at first, because a crash may have left the loaded file
   * unsynced.
   */
  #isChanged = true
  #latest: VersionStamp | undefined
  #complete: VersionStamp | undefined
  /** The name of the offer. */
  #name: string | undefined
  #proofs: readonly Proof[] = []

  constructor(store: FileStore, folder: string, series: SeriesId, memory?: RecordMemory) {
    this.#store = store
    this.#memory = memory
    this.#folder = folder
    this.#path = store.join(folder, recordName(series))
  }

  /**
   * Damaged lines are skipped, so their entries become untracked.
   * @throws UsageError if a later Lyre has written the file.
   */
  async load(): Promise<void> {
    let text = this.#memory?.get(this.#path)
    if (this.#memory === undefined && (await this.#store.stat(this.#path))?.kind === 'file') {
      text = await this.#store.disk.readFile(this.#path, 'utf8')
    }
    if (text === undefined) return
    const lines = parseLines(text)
    const head = lines.next().value
    if (Number(head?.version) > VERSION) {
      throw new UsageError(`a later version of Lyre has written ${this.#path}: update Lyre`)
    }
    this.#latest = readStamp(head?.latest)
    // A record of 0.13 does not say whether its latest version is complete.
    this.#complete = head?.complete === undefined ? this.#latest : readStamp(head.complete)
    if (typeof head?.name === 'string') this.#name = head.name
    this.#proofs = readProofs(head?.proofs)
    for (const state of lines) if (isState(state)) this.expect(state)
  }

  /**
   * If this series has no record yet, imports the records of other series with the same offer name.
   * Call it after load().
   */
  async inherit(name: string): Promise<void> {
    if (this.#latest !== undefined) return
    const listed = await this.#store.list(this.#folder).catch(() => [])
    const seriesPrefixes = listed.flatMap((file) => RECORD.exec(file)?.[1] ?? [])
    const names = new RecordNames(this.#store, this.#folder)

    for (const seriesPrefix of names.candidatesFor(name, seriesPrefixes)) {
      const other = new WriteRecord(this.#store, this.#folder, seriesPrefix)
      // Skip an unreadable record, such as another user's. Its files then count as being in the
      // way.
      await other.load().catch(() => undefined)
      const files = other.names().filter((one) => other.statesOf(one, 'file').length > 0)
      // A record without a name is matched by its default title, which is derived from its files.
      const otherName = other.#name ?? titleOf(files)
      // An unreadable record has no version, and is tried again by the next fetch.
      if (other.#latest !== undefined) names.set(seriesPrefix, otherName)
      if (otherName !== name) continue

      for (const one of other.names()) this.adopt(other, one)
      this.#proofs = other.#proofs.reduce(withProof, this.#proofs)
      if ((other.#latest?.at ?? -1) > (this.latest?.at ?? -1)) this.#latest = other.#latest
      if ((other.#complete?.at ?? -1) > (this.#complete?.at ?? -1)) this.#complete = other.#complete
    }
  }

  /** The latest proof (signed version) of each device whose versions were written here. */
  get proofs(): readonly Proof[] {
    return this.#proofs
  }

  /** The version that the last fetch has begun to write. */
  get latest(): VersionStamp | undefined {
    return this.#latest
  }

  /** The last version that a fetch has written completely. */
  get complete(): VersionStamp | undefined {
    return this.#complete
  }

  /** Records that the latest version is complete. All its entries must already be durable. */
  end(): void {
    this.#isChanged ||= this.#complete?.id !== this.#latest?.id
    this.#complete = this.#latest
  }

  /** For each content hash, the names of the files that may have it. */
  filesByContent(): Map<string, string[]> {
    const files = new Map<string, string[]>()
    for (const name of this.#states.keys()) {
      for (const { content = '' } of this.statesOf(name, 'file'))
        if (files.get(content)?.push(name) === undefined) files.set(content, [name])
    }
    return files
  }

  /** Records that a fetch is starting to write a version. */
  begin({
    id,
    at,
    name,
    proof,
  }: VersionStamp & { name?: string | undefined; proof?: Proof | undefined }): void {
    this.#name = name ?? this.#name
    this.#proofs = withProof(this.#proofs, proof)
    if (id !== this.#latest?.id || at > this.#latest.at) this.#latest = { id, at }
    this.#isChanged = true
  }

  /** Copies an entry's states from another record, because the entry may move into this folder. */
  adopt(other: WriteRecord, name: string): void {
    for (const state of other.#allOf(name)) this.expect(state)
  }

  /** Frees the memory. Call load() again before any other method. */
  clear(): void {
    this.#states.clear()
  }

  names(): string[] {
    return [...this.#states.keys()]
  }

  statesOf(name: string, kind: string): EntryState[] {
    return this.#allOf(name).filter((state) => state.kind === kind)
  }

  /** The last mode that the publisher gave an entry. */
  modeOf(name: string, kind: string): number | undefined {
    const states = this.statesOf(name, kind).reverse()
    return states.find(({ mode, isTemporary }) => mode !== undefined && !isTemporary)?.mode
  }

  /**
   * Whether we set the mode of the entry, as opposed to a mode that it had before or got by
   * default.
   */
  hasModeOf(name: string, kind: string): boolean {
    const states = this.statesOf(name, kind)
    return states.length > 0 && states.every(({ mode }) => mode !== undefined)
  }

  /**
   * Whether this is the entry's only state: a fetch has confirmed it on the disk, and no other
   * write has begun since.
   */
  isSettled(state: EntryState): boolean {
    const [first, second] = this.#allOf(state.name)
    return first !== undefined && second === undefined && isSame(first, state)
  }

  /** Adds a state that an entry may get. */
  expect(state: EntryState): void {
    const others = this.#allOf(state.name).filter((other) => !isSame(other, state))
    this.#states.set(state.name, others.length === 0 ? state : others.concat(state))
    this.#isChanged = true
  }

  /** Makes this the only state of an entry. The entry must already be durable in this state. */
  settle(state: EntryState): void {
    if (this.isSettled(state)) return
    this.#states.set(state.name, state)
    this.#isChanged = true
  }

  /** Drops an entry. Its removal must already be durable. */
  forget(name: string): void {
    this.#states.delete(name)
    this.#isChanged = true
  }

  /** Replaces the file if the record has changed, and resolves when that is on the disk. */
  async save(): Promise<void> {
    const store = this.#store
    if (!this.#isChanged) return

    const tempPath = `${this.#path}.new`
    await store.disk.mkdir(this.#folder, { recursive: true })
    if (this.#memory !== undefined) {
      this.#memory.set(this.#path, [...this.#texts()].join(''))
      return
    }

    try {
      // Only the owner may read the record, because it has the names and hashes of private files.
      await closeAfter(
        store.disk.open(tempPath, 'w', { mode: 0o600, followLink: false }),
        async (file) => {
          for (const text of this.#texts()) await file.write(text)
          await file.sync()
        },
      )
      await store.rename(tempPath, this.#path)
    } catch (error) {
      await store.remove(tempPath).catch(() => undefined)
      // Ignore a missing temporary file, because another program that fetches the same offer may
      // have renamed it.
      if (!isMissing(error)) throw error
    }

    await store.syncFolder(this.#folder)
    this.#isChanged = false
  }

  #allOf(name: string): readonly EntryState[] {
    const states = this.#states.get(name) ?? []
    return Array.isArray(states) ? states : [states]
  }

  /** Yields the content of the file in chunks, to save memory. */
  *#texts(): Iterable<string> {
    const proofs = this.#proofs.length > 0 ? this.#proofs : undefined
    const complete = this.#complete ?? null
    const head = { version: VERSION, latest: this.#latest, complete, name: this.#name, proofs }
    let text = `${JSON.stringify(head)}\n`
    for (const name of this.#states.keys()) {
      for (const state of this.#allOf(name)) text += `${JSON.stringify(state)}\n`
      if (text.length < TEXT_LENGTH) continue
      yield text
      text = ''
    }
    yield text
  }
}

type Line =
  | Partial<Record<'version' | 'latest' | 'complete' | 'name' | 'proofs', unknown>>
  | undefined

function* parseLines(text: string): Generator<Line, undefined> {
  for (const [line] of text.matchAll(/[^\n]+/g)) yield parse(line)
}

function parse(line: string): Line {
  try {
    return Object(JSON.parse(line))
  } catch {
    return undefined
  }
}

function readStamp(value: unknown): VersionStamp | undefined {
  const { id, at } = Object(value)
  return typeof id === 'string' && typeof at === 'number' ? { id, at } : undefined
}

function isState(value: unknown): value is EntryState {
  const { name, kind, mode = 0, userMode = 0 } = Object(value)
  if (typeof name !== 'string' || /(^|\/)\.{0,2}(\/|$)|\0/.test(name)) return false
  const isMode = (one: number) => one === (one & 0o777)
  return ['file', 'folder', 'link'].includes(kind) && isMode(mode) && isMode(userMode)
}

function isSame(one: EntryState, other: EntryState): boolean {
  const fields = ['kind', 'content', 'mode', 'modifiedAt', 'isTemporary', 'userMode'] as const
  return fields.every((field) => one[field] === other[field])
}
