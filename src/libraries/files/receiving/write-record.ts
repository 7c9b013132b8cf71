// Tracks what fetches of one offer have written into a folder. It is saved first, like a write-ahead log, so that a crash never makes
// our entries look like the user's. An entry therefore has several possible states until a fetch has confirmed one on the disk.
// The file is JSON lines: `{"version":1}` with the `latest` version of the offer, and then one line for each state.

import type { RecentMap } from '../../../../protocol/base/recent-map.ts'
import { bytesToId, type FileEntry, type SeriesId } from '../../../../protocol/files/files.ts'
import { type Proof, readProofs, withProof } from '../../../../protocol/files/signatures.ts'
import { closeAfter, isMissing, UsageError } from '../../kit.ts'
import { titleOf } from '../display-names.ts'
import type { FileStore } from '../file-store.ts'

const VERSION = 1
const HASH_BYTES = 32
const RECORD = /^\.lyre-([\da-f]{8})\.files$/
const TEXT_LENGTH = 32_768

/** An entry as we wrote it, or are about to. Its attributes are the publisher's. Without a mode, it has the default mode. */
export interface EntryState {
  readonly name: string
  readonly kind: 'file' | 'folder' | 'link'
  /** See contentOf(). For a link it is the target. */
  readonly content?: string
  readonly bytes?: number
  readonly mode?: number | undefined
  readonly modifiedAt?: number | undefined
  /** Set for the mode that a folder has while a fetch writes into it. */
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

/** Identifies the content of a file: the hash of its only piece, or else the hash of the hashes of all pieces. */
export function contentOf(store: FileStore, hashes: Uint8Array): string {
  return bytesToId(hashes.length === HASH_BYTES ? hashes : store.hash(hashes))
}

/**
 * The state of a file of a manifest. It shares what it can with the state in a record, to save memory.
 * @param hashes those of its pieces.
 */
export function fileStateOf(
  store: FileStore,
  { name, bytes, mode, modifiedAt }: FileEntry,
  hashes: Uint8Array,
  record: WriteRecord,
): EntryState {
  const content = contentOf(store, hashes)
  const known = record.statesOf(name, 'file').find((one) => one.content === content)
  // An object from a spread takes several times the memory of this one.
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
  /** Most entries have one state, and an array for each would take much memory. */
  readonly #states = new Map<string, EntryState | EntryState[]>()
  /** Whether it may differ from what is safely on the disk. A crash may have come before the sync of a file that was loaded. */
  #isChanged = true
  #latest: VersionStamp | undefined
  /** The name of the offer. */
  #name: string | undefined
  #proofs: readonly Proof[] = []

  constructor(store: FileStore, folder: string, series: SeriesId, memory?: RecordMemory) {
    this.#store = store
    this.#memory = memory
    this.#folder = folder
    this.#path = store.join(folder, recordName(series))
  }

  /** Damaged lines are skipped, so their entries become untracked. @throws UsageError if a later Lyre has written the file. */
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
    const { id, at } = Object(head?.latest)
    if (typeof id === 'string' && typeof at === 'number') this.#latest = { id, at }
    if (typeof head?.name === 'string') this.#name = head.name
    this.#proofs = readProofs(head?.proofs)
    for (const state of lines) if (isState(state)) this.expect(state)
  }

  /** If this series has no record yet, imports the records of other series with the same offer name. Call it after load(). */
  async inherit(name: string): Promise<void> {
    if (this.#latest !== undefined) return
    for (const file of await this.#store.list(this.#folder).catch(() => [])) {
      const [, seriesPrefix] = RECORD.exec(file) ?? []
      if (seriesPrefix === undefined) continue
      const other = new WriteRecord(this.#store, this.#folder, seriesPrefix)
      // The record of another user cannot be read, and its files are then in the way.
      await other.load().catch(() => undefined)
      const files = other.names().filter((one) => other.statesOf(one, 'file').length > 0)
      // By default, an offer is named after its files.
      if ((other.#name ?? titleOf(files)) !== name) continue
      for (const one of other.names()) this.adopt(other, one)
      this.#proofs = other.#proofs.reduce(withProof, this.#proofs)
      if ((other.#latest?.at ?? -1) > (this.latest?.at ?? -1)) this.#latest = other.#latest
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

  /** Whether a publisher has given modes or dates, which a plain manifest lacks. */
  get hasAttributes(): boolean {
    return this.names().some((name) =>
      this.#allOf(name).some(({ mode, modifiedAt }) => (mode ?? modifiedAt) !== undefined),
    )
  }

  /** A fetch begins to write a version. */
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

  /** Takes over what another record knows about an entry that may move here. */
  adopt(other: WriteRecord, name: string): void {
    for (const state of other.#allOf(name)) this.expect(state)
  }

  /** Frees the memory. Load it again before any other call. */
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

  /** Whether we set the mode of the entry, as opposed to a mode that it had before or got by default. */
  hasModeOf(name: string, kind: string): boolean {
    const states = this.statesOf(name, kind)
    return states.length > 0 && states.every(({ mode }) => mode !== undefined)
  }

  /** Whether a fetch has seen this state on the disk, and no other one was begun since. */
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
      // Another program that fetches the same offer may have renamed the temporary file.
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
    const head = { version: VERSION, latest: this.#latest, name: this.#name, proofs }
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

type Line = Partial<Record<'version' | 'latest' | 'name' | 'proofs', unknown>> | undefined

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
