// Inspects a release folder, from which a program runs. Its "local" entries are those that Lyre did
// not write, or that have changed.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import type { FileStore } from '../../files/file-store.ts'
import { FolderInspector } from '../../files/receiving/folder-inspector.ts'
import { isTempName } from '../../files/receiving/name-checks.ts'
import { contentOf, type WriteRecord } from '../../files/receiving/write-record.ts'
import { type DiskStats, forEachAtOnce } from '../../kit.ts'
import {
  databaseOf,
  foldersAbove,
  hashesOf,
  orAbsent,
  orUnreachable,
  readList,
} from './fs-helpers.ts'
import { DATA, linkTo, OWN_PREFIX, placeOf, TEMP_LINK } from './install-root.ts'

const COPIES = `${OWN_PREFIX}copies`

/**
 * A local entry. A folder's entry covers its contents, and a SQLite database's entry covers its
 * sidecar files.
 */
export interface LocalEntry {
  readonly name: string
  readonly stats: DiskStats
  /**
   * False for an unchanged shipped database, which counts as local only because it has sidecar
   * files.
   */
  readonly isChanged: boolean
  readonly hasSidecars: boolean
}

/**
 * The kind, owner and mode of an entry. Equal objects are shared between entries, because full
 * stats would take too much memory.
 */
export interface Ownership extends Pick<DiskStats, 'mode' | 'uid' | 'gid'> {
  readonly kind: 'file' | 'folder' | 'other'
}

/** What is in a release folder. */
export interface Contents {
  readonly entries: ReadonlyMap<string, Ownership>
  readonly locals: readonly LocalEntry[]
  /** Maps each of Lyre's symlinks to the folder of the install root that it points into. */
  readonly links: ReadonlyMap<string, string>
  /**
   * SQLite sidecar files next to one of Lyre's symlinks. A program that opened its database before
   * the move may still use them.
   */
  readonly strays: readonly string[]
}

/** The options of scan(). */
export interface ScanOptions {
  /**
   * Whether to descend into a local folder and list its entries, instead of listing the folder as
   * one entry.
   */
  enters(name: string): boolean | Promise<boolean>
  /** Whether to treat an entry as local even if Lyre wrote it. */
  isKept?(name: string, stats: DiskStats): boolean | Promise<boolean>
  /** Whether a file with the recorded size and date counts as unchanged, without being read. */
  readonly isQuick?: boolean
}

/** The release folder of a version, or the entries in `TO` that will become one. */
export class ReleaseFolder {
  /** The name of its folder. */
  readonly name: string
  readonly folder: string
  readonly inspector: FolderInspector
  readonly record: WriteRecord
  readonly #store: FileStore
  readonly #series: string
  readonly #tops: readonly string[] | undefined

  /**
   * Loads a release folder, which need not exist.
   * @param tops the top-level names that belong to it. Default: all.
   */
  static async of(
    store: FileStore,
    folder: string,
    series: string,
    tops?: readonly string[],
  ): Promise<ReleaseFolder> {
    const releaseFolder = new ReleaseFolder(store, folder, series, tops)
    await releaseFolder.record.load()
    return releaseFolder
  }

  private constructor(store: FileStore, folder: string, series: string, tops?: readonly string[]) {
    this.name = store.nameOf(folder)
    this.folder = folder
    this.inspector = new FolderInspector(store, folder, series)
    this.record = this.inspector.record
    this.#store = store
    this.#series = series
    this.#tops = tops
  }

  pathOf(name: string): string {
    return this.inspector.pathOf(name)
  }

  /** Whether the published version contains an entry with this name. */
  isShipped(name: string): boolean {
    return ['file', 'folder', 'link'].some((kind) => this.record.statesOf(name, kind).length > 0)
  }

  /** Whether a shipped entry is as Lyre wrote it. Only a file with another size or date is read. */
  async isUnchanged(name: string): Promise<boolean> {
    const stats = await orAbsent(this.#store.disk.lstat(this.pathOf(name)))
    return stats !== undefined && (await this.#isOurs(name, stats, { isQuick: true }))
  }

  /**
   * The parent folders of Lyre's symlinks to the data, including symlinks for former data paths.
   */
  foldersAboveData(): Set<string> {
    const linked = this.record.names().filter((name) => this.wasLinked(name))
    return new Set(linked.flatMap(foldersAbove))
  }

  /** Whether Lyre has made a link to the data under this name. */
  wasLinked(name: string): boolean {
    return this.record.statesOf(name, 'link').some(({ content }) => content === linkTo(DATA, name))
  }

  /**
   * Whether this folder is a cache that its program can rebuild: `__pycache__`, or one with a
   * CACHEDIR.TAG.
   */
  async isCache(name: string): Promise<boolean> {
    if (name.split('/').includes('__pycache__')) return true
    const tag = this.#store.stat(this.pathOf(`${name}/CACHEDIR.TAG`))
    return (await orUnreachable(tag)) !== undefined
  }

  /** The folder of the install root that an entry points into, if it is one of Lyre's symlinks. */
  async placeOf(name: string, stats: DiskStats): Promise<string | undefined> {
    if (!stats.isSymbolicLink()) return undefined
    if (name.endsWith(TEMP_LINK)) return TEMP_LINK
    return placeOf(name, (await orAbsent(this.#store.disk.readlink(this.pathOf(name)))) ?? '')
  }

  /**
   * A fingerprint of an entry's content: a file's hash, or a link's target. Undefined for other
   * entries.
   */
  async contentOf(name: string): Promise<string | undefined> {
    const store = this.#store
    const path = this.pathOf(name)
    const entry = await store.stat(path)
    if (entry?.kind === 'link') return `link ${await store.disk.readlink(path)}`
    if (entry?.kind !== 'file') return undefined
    return contentOf(store, await hashesOf(store, path, entry.bytes))
  }

  /**
   * The content hashes, by name, of local entries that also exist in another release folder. These
   * entries need no backup when this folder is deleted.
   */
  async readCopies(): Promise<Map<string, unknown>> {
    const list = await readList<[string, unknown]>(this.#store.disk, this.pathOf(COPIES))
    return new Map(list.filter(Array.isArray) as [string, unknown][])
  }

  /**
   * Saves the list that readCopies() returns. It is static, so that the folder's write record need
   * not be loaded.
   */
  static async writeCopies(
    store: FileStore,
    folder: string,
    copies: ReadonlyMap<string, unknown>,
  ): Promise<void> {
    const path = store.join(folder, COPIES)
    if (copies.size === 0) await store.remove(path)
    else await store.disk.writeFile(path, JSON.stringify([...copies]), { mode: 0o600, flush: true })
    await store.syncFolder(folder)
  }

  /** Lists and classifies all entries, and changes nothing. */
  async scan(options: ScanOptions): Promise<Contents> {
    const { disk } = this.#store
    const entries = new Map<string, Ownership>()
    const allOwnerships = new Map<string, Ownership>()
    const links = new Map<string, string>()
    const changed = new Map<string, DiskStats>()

    const tops = this.#tops ?? (await orAbsent(disk.readdir(this.folder))) ?? []
    let level = tops.filter((name) => !name.startsWith(OWN_PREFIX))
    while (level.length > 0) {
      const next: string[] = []
      await forEachAtOnce(drain(level), async (name) => {
        const stats = await orAbsent(disk.lstat(this.pathOf(name)))
        if (stats === undefined || isTempName(name, this.#series)) return
        const ownership = ownershipOf(stats, allOwnerships)
        // Reuse the record's string as the key, to save memory.
        entries.set(this.record.statesOf(name, ownership.kind)[0]?.name ?? name, ownership)
        const place = await this.placeOf(name, stats)
        if (place !== undefined) return void links.set(name, place)

        const isOurs =
          !(await options.isKept?.(name, stats)) && (await this.#isOurs(name, stats, options))
        if (stats.isDirectory() && (isOurs || (await options.enters(name)))) {
          const inside = (await orAbsent(disk.readdir(this.pathOf(name)))) ?? []
          for (const one of inside) next.push(`${name}/${one}`)
        } else if (!isOurs) changed.set(name, stats)
      })
      level = next
    }

    const { names, databases, strays } = joinDatabases(entries, links, changed.keys())
    const locals: LocalEntry[] = []
    for (const name of new Set([...names, ...databases])) {
      const stats = changed.get(name) ?? (await orAbsent(disk.lstat(this.pathOf(name))))
      if (stats === undefined) continue
      locals.push({ name, stats, isChanged: changed.has(name), hasSidecars: databases.has(name) })
    }
    return { entries, links, locals, strays }
  }

  async #isOurs(
    name: string,
    stats: DiskStats,
    { isQuick }: Pick<ScanOptions, 'isQuick'>,
  ): Promise<boolean> {
    const states = isQuick && stats.isFile() ? this.record.statesOf(name, 'file') : []
    const modifiedAt = Math.floor(stats.mtimeMs)
    if (states.some((one) => one.bytes === stats.size && one.modifiedAt === modifiedAt)) return true
    this.inspector.handleChange(parentOf(name), true)
    return this.isShipped(name) && (await this.inspector.isOurs(name))
  }
}

/** Removes each name from the list as it is used, which frees its memory. */
function* drain(names: string[]): Iterable<string> {
  names.reverse()
  for (let name = names.pop(); name !== undefined; name = names.pop()) yield name
}

function ownershipOf(stats: DiskStats, known: Map<string, Ownership>): Ownership {
  const { mode, uid, gid } = stats
  const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'folder' : 'other'
  const key = `${kind} ${mode} ${uid} ${gid}`
  const ownership = known.get(key) ?? { kind, mode, uid, gid }
  known.set(key, ownership)
  return ownership
}

function joinDatabases(
  entries: Contents['entries'],
  links: Contents['links'],
  changed: Iterable<string>,
): { names: Set<string>; databases: Set<string>; strays: string[] } {
  const names = new Set<string>()
  const databases = new Set<string>()
  const strays: string[] = []
  for (const name of [...changed].sort()) {
    const database = (entries.get(name)?.kind === 'file' && databaseOf(name)) || ''
    if (links.has(database)) strays.push(name)
    else if (entries.get(database)?.kind === 'file') databases.add(database)
    else names.add(name)
  }
  return { names, databases, strays }
}
