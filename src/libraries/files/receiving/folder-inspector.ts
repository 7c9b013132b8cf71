// Inspects a folder, and distinguishes tracked entries (ours) from the user's. It changes nothing,
// and never follows symlinks.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import { PIECE_BYTES, piecesOf, type SeriesId } from '../../../../protocol/files/files.ts'
import { codeOf } from '../../kit.ts'
import type { FileStore, StoreEntry } from '../file-store.ts'
import type { AttributeWriter } from './attribute-writer.ts'
import { foldedName, isTempName } from './name-checks.ts'
import { contentOf, type EntryState, type RecordMemory, WriteRecord } from './write-record.ts'

const HASH_BYTES = 32
/**
 * The names of the folder itself and its parent, which pathOf() must normalize. No other name
 * contains `.` or `..` segments.
 */
const OWN_FOLDERS = ['', '.', '..']

/**
 * What is at the path of an offered entry. `same`: it has the offered content. `replaceable`:
 * nothing is lost if it is replaced.
 */
export type Finding =
  | { readonly verdict: 'free'; readonly entry?: undefined }
  | { readonly verdict: 'same' | 'replaceable' | 'blocked'; readonly entry: StoreEntry }

/** The options of compare(). */
export interface CompareOptions {
  /**
   * Whether the user's own entries may be replaced: a file by a file or link, and a link by a link.
   */
  readonly overwrite?: boolean
  /** Called with the size of each piece that was read. It may throw to end the reading. */
  readonly onRead?: (bytes: number) => void
}

/** Compares a folder with the write record of one offer. Entry names are relative to the folder. */
export class FolderInspector {
  readonly record: WriteRecord
  readonly #store: FileStore
  readonly #folder: string
  /** The folder's path with a trailing separator, as the prefix of all entry paths. */
  readonly #start: string
  readonly #series: SeriesId
  /** Caches isFolder() by name. */
  readonly #folders = new Map<string, Promise<boolean>>()
  /**
   * Caches the content hashes of large files, because they are compared again before they are
   * replaced.
   */
  readonly #contents = new Map<string, { readonly version: string; readonly content: string }>()
  /**
   * The names in the write record, keyed by their case-folded form. Built when an entry first seems
   * to be in the way.
   */
  #spellings: Map<string, string[]> | undefined

  /**
   * Creates an inspector and loads its write record. Neither the folder nor the record has to
   * exist.
   */
  static async of(store: FileStore, folder: string, series: SeriesId): Promise<FolderInspector> {
    const inspector = new FolderInspector(store, folder, series)
    await inspector.record.load()
    return inspector
  }

  /** Load the record before any other call. */
  constructor(store: FileStore, folder: string, series: SeriesId, memory?: RecordMemory) {
    this.record = new WriteRecord(store, folder, series, memory)
    this.#store = store
    this.#folder = folder
    this.#start = store.join(folder, 'x').slice(0, -1)
    this.#series = series
  }

  pathOf(name: string): string {
    // Concatenate where possible, because join() examines each character and is slow.
    const isPlain = this.#store.disk.path.sep === '/' && !OWN_FOLDERS.includes(name)
    return isPlain ? this.#start + name : this.#store.join(this.#folder, name)
  }

  /** @returns undefined if nothing is there, or if the name leads through a link. */
  async stat(name: string): Promise<StoreEntry | undefined> {
    return (await this.isFolder(parentOf(name))) ? this.#store.stat(this.pathOf(name)) : undefined
  }

  /**
   * Whether a name is a folder with no symlink in its path. The answer is cached until
   * handleChange().
   */
  isFolder(name: string): Promise<boolean> {
    const known = name === '' ? Promise.resolve(true) : this.#folders.get(name)
    if (known !== undefined) return known
    const answer = this.stat(name).then((entry) => entry?.kind === 'folder')
    this.#folders.set(name, answer)
    answer.catch(() => this.#folders.delete(name))
    return answer
  }

  /** Updates the cache of isFolder() after a folder was created or removed. */
  handleChange(name: string, isFolder: boolean): void {
    if (isFolder) this.#folders.set(name, Promise.resolve(true))
    else this.#folders.clear()
  }

  /** Whether Lyre created this folder, or wrote this file or link and its content is unchanged. */
  async isOurs(name: string): Promise<boolean> {
    const entry = await this.stat(name)
    if (entry === undefined) return false
    const states = this.record.statesOf(name, entry.kind)
    return (await this.#match(name, entry, states, {})) !== undefined
  }

  /** Compares an offered entry with what is at its path. */
  async compare(wanted: EntryState, options: CompareOptions): Promise<Finding> {
    const { name, kind } = wanted
    const entry = await this.stat(name)
    if (entry === undefined) return { verdict: 'free' }
    const isSameKind = entry.kind === kind
    const mayOverwrite = entry.kind === 'file' ? kind !== 'folder' : isSameKind
    const isCheap = mayOverwrite && (options.overwrite === true || entry.bytes === 0)
    const ours = isCheap ? [] : this.record.statesOf(name, entry.kind)
    const match = await this.#match(name, entry, isSameKind ? [wanted, ...ours] : ours, options)
    if (match === wanted) return { verdict: 'same', entry }
    const isOurs = match !== undefined && (entry.kind !== 'folder' || (await this.#ownsAll(name)))
    const isReplaceable = isCheap || isOurs || (await this.#isRespelled(name, entry))
    return { verdict: isReplaceable ? 'replaceable' : 'blocked', entry }
  }

  /**
   * The mode that the user has given a file or folder, if any. An untracked entry is compared with
   * the default modes.
   */
  async userModeOf(
    name: string,
    { kind, mode }: StoreEntry,
    attributes: AttributeWriter,
  ): Promise<number | undefined> {
    if (!attributes.hasModes) return undefined
    const ours = this.record.statesOf(name, kind).filter((state) => state.mode === mode)
    if (ours.length > 0) return ours.find(({ userMode }) => userMode !== undefined)?.userMode
    if (this.record.hasModeOf(name, kind)) return mode
    const isUsual = mode === (kind === 'folder' ? 0o755 : 0o644)
    return isUsual || mode === (await attributes.newModeOf(kind)) ? undefined : mode
  }

  /**
   * Whether we wrote this file under a name that differs only in case, which many disks treat as
   * the same name.
   */
  async #isRespelled(name: string, entry: StoreEntry): Promise<boolean> {
    if (entry.kind === 'folder') return false
    if (this.#spellings === undefined) {
      this.#spellings = new Map()
      for (const known of this.record.names()) {
        const folded = foldedName(known)
        this.#spellings.set(folded, [...(this.#spellings.get(folded) ?? []), known])
      }
    }
    const others = this.#spellings.get(foldedName(name))?.filter((other) => other !== name) ?? []
    const states = others.flatMap((other) => this.record.statesOf(other, entry.kind))
    return (await this.#match(name, entry, states, {})) !== undefined
  }

  /** Whether Lyre wrote everything in a folder, recursively. */
  async #ownsAll(folder: string): Promise<boolean> {
    for (const inner of await this.#store.list(this.pathOf(folder))) {
      if (isTempName(inner, this.#series)) continue
      const name = `${folder}/${inner}`
      if (!(await this.isOurs(name))) return false
      if ((await this.isFolder(name)) && !(await this.#ownsAll(name))) return false
    }
    return true
  }

  /**
   * The first of these states whose content matches the entry. They must be of the entry's kind.
   */
  async #match(
    name: string,
    entry: StoreEntry,
    states: readonly EntryState[],
    { onRead }: CompareOptions,
  ): Promise<EntryState | undefined> {
    if (entry.kind === 'folder' || states.length === 0) return states[0]
    if (entry.kind === 'link') {
      const target = await this.#store.disk.readlink(this.pathOf(name))
      const portable = target.replaceAll(this.#store.disk.path.sep, '/')
      return states.find(({ content }) => content === portable)
    }

    const fitting = states.filter(({ bytes }) => bytes === entry.bytes)
    if (fitting.length === 0) return undefined
    try {
      const found = await this.#contentOf(name, entry, onRead)
      return fitting.find(({ content }) => content === found)
    } catch (error) {
      if (codeOf(error) !== 'EACCES') throw error

      // The file is unreadable, so compare its size and date instead. Versions with the same date
      // cannot be told apart.
      const written = this.record
        .statesOf(name, 'file')
        .filter(({ bytes }) => bytes === entry.bytes)
      const dated = written.filter(({ modifiedAt }) => modifiedAt === entry.modifiedAt)
      const [first] = dated
      if (first === undefined || dated.some(({ content }) => content !== first.content))
        return first
      return fitting.find(({ content }) => content === first.content)
    }
  }

  async #contentOf(
    name: string,
    { bytes, version }: StoreEntry,
    onRead: CompareOptions['onRead'],
  ): Promise<string> {
    const known = this.#contents.get(name)
    if (known?.version === version) return known.content
    const store = this.#store
    const hashes = new Uint8Array(HASH_BYTES * piecesOf(bytes))
    for (let offset = 0; offset < bytes; offset += PIECE_BYTES) {
      const piece = await store.read(
        this.pathOf(name),
        offset,
        Math.min(PIECE_BYTES, bytes - offset),
      )
      hashes.set(store.hash(piece), (HASH_BYTES * offset) / PIECE_BYTES)
      store.release(piece)
      onRead?.(piece.length)
    }
    const content = contentOf(store, hashes)
    if (bytes > PIECE_BYTES) this.#contents.set(name, { version, content })
    return content
  }
}
