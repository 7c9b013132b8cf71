// Scans the paths that the user shares, and lists their files, folders and links.

import ignore, { type Ignore } from 'ignore'
import { fits, isSafeName, parentOf } from '../../../protocol/files/file-names.ts'
import { FILES_MAX, NAME_BYTES_MAX, NO_CONTENT } from '../../../protocol/files/files.ts'
import { codeOf, forEachAtOnce, isMissing, UsageError } from '../kit.ts'
import {
  anchored,
  checkPatterns,
  missWarning,
  relativeTo,
  type Top,
  warningAbout,
  withSlashes,
} from './exclude-patterns.ts'
import type { FileStore, StoreEntry } from './file-store.ts'

/** In names from the disk, each byte that is not valid UTF-8 appears as a lone surrogate. */
const NOT_UTF8 = /\p{Surrogate}/u

/** An entry's name in the offer, and its path on the disk. */
export interface Place {
  readonly name: string
  readonly path: string
}

/** A file, folder or link, or an entry that cannot be offered. */
export interface SourceEntry
  extends Place,
    Pick<StoreEntry, 'kind' | 'bytes' | 'mode' | 'modifiedAt' | 'version'> {
  /** Whether a file has other hard links. */
  readonly isLinked?: boolean
  /** The target, if the entry is a symlink. */
  readonly target?: string
  /** The content of a file that Lyre adds or converts, so that it is not on the disk. */
  readonly text?: string
  /** Whether the file begins with `#!`. Its mode then also counts on Windows. */
  readonly isScript?: boolean
  /** Why the entry cannot be offered. If set, `kind` is `other`. */
  readonly reason?: string
}

/** All entries at one moment, by name. */
export type Listing = ReadonlyMap<string, SourceEntry>

/** The callbacks of scan(), which scans all shared paths. */
export interface ScanHooks {
  readonly signal?: AbortSignal | undefined
  /**
   * Returns the entry from an earlier scan if it is certainly unchanged, so that its stat can be
   * skipped.
   */
  readonly known?: ((name: string, folder: SourceEntry) => SourceEntry | undefined) | undefined
  /** Called before a folder is listed. */
  onFolder(folder: SourceEntry): void
  /** Called before a shared path is scanned, and again for its real path if that differs. */
  onTop(place: Place): Promise<void>
  onExcluded(name: string): void
}

/** Creates the entry for something that cannot be offered. */
export function leaveOut({ name, path }: Place, reason: string, version = ''): SourceEntry {
  return { name, path, kind: 'other', bytes: 0, mode: 0, modifiedAt: 0, version, reason }
}

/**
 * Converts a disk error into a reason for leaving out an entry. It has no path, because peers
 * receive it.
 */
export function reasonOf(error: unknown): string {
  const code = codeOf(error)
  if (code === 'EACCES' || code === 'EPERM') return 'the publisher may not read it'
  return typeof code === 'string' ? `it cannot be read (${code})` : 'it cannot be read'
}

/** Scans the files and folders below the paths that the user gave. */
export class SourceTree {
  readonly #store: FileStore
  readonly #paths: readonly string[]
  readonly #patterns: readonly string[]
  /**
   * The patterns made relative to each shared path, by its name. Computed once, so that a new entry
   * cannot undo an exclusion.
   */
  readonly #relative = new Map<string, (string | undefined)[]>()
  readonly #settled = new Set<string>()
  /**
   * The paths that scans have excluded, in the form that the rules match. Collected until
   * patternWarnings() is called.
   */
  #excluded: Set<string> | undefined = new Set()
  #rules: Ignore | undefined
  /**
   * The rules for each shared path that is the prefix of a pattern. They replace `#rules` for that
   * path.
   */
  #rulesByTop = new Map<string, Ignore>()

  /** @throws UsageError if `exclude` is not an array of strings. */
  constructor(store: FileStore, paths: readonly string[], exclude: readonly string[] = []) {
    checkPatterns(exclude)
    this.#store = store
    this.#paths = [...paths]
    const patterns = exclude.flatMap((lines: string) => lines.split(/\r?\n/))
    this.#patterns = store.disk.path.sep === '/' ? patterns : patterns.map(withSlashes)
  }

  /**
   * Finds all entries.
   * @throws UsageError if a path is missing, or two have the same name; the signal's reason.
   */
  async scan(hooks: ScanHooks): Promise<Listing> {
    const listing = new Map<string, SourceEntry>()
    const counts = { file: 0, folder: 0, link: 0, other: 0 }
    let places: (Place | SourceEntry)[] = await this.#tops(hooks)
    this.#renewRules()

    while (places.length > 0) {
      const inner: typeof places = []
      await forEachAtOnce(places, async (place) => {
        hooks.signal?.throwIfAborted()
        const entry = 'kind' in place ? place : await this.#visit(place, inner, hooks)
        if (entry === undefined) return

        const other = listing.get(entry.name)
        if (other !== undefined && (other.kind !== 'folder' || entry.kind !== 'folder')) {
          throw new UsageError(`${other.path} and ${entry.path} need the same place: rename one`)
        }
        if (++counts[entry.kind] > FILES_MAX) {
          const kind = entry.kind === 'other' ? 'unreadable file' : entry.kind
          throw new UsageError(`an offer has at most ${FILES_MAX} ${kind}s`)
        }

        // When two folders with the same name are merged, keep the lower path, so that every scan
        // picks the same one.
        if (other === undefined || entry.path < other.path) listing.set(entry.name, entry)
      })
      places = inner
    }

    return listing
  }

  /** As scan(), for a caller that does not watch the entries. */
  list(signal: AbortSignal | undefined): Promise<Listing> {
    return this.scan({ signal, onFolder() {}, async onTop() {}, onExcluded() {} })
  }

  /**
   * Whether `exclude` matches. Patterns apply inside each shared folder, like a .gitignore, and to
   * the paths themselves in `share *`.
   */
  isExcluded(name: string, isFolder: boolean): boolean {
    if (this.#rules === undefined) return false
    if (parentOf(name) === '' && this.#paths.length === 1) return false
    const [top = ''] = name.split('/', 1)
    const rules = this.#rulesByTop.get(top) ?? this.#rules
    const path = name.slice(name.indexOf('/') + 1) + (isFolder ? '/' : '')
    const isExcluded = rules.ignores(path)
    if (isExcluded) this.#excluded?.add(path)
    return isExcluded
  }

  /**
   * The patterns of a single folder in the form that does not depend on this computer. Call it
   * after the first scan, and before patternWarnings().
   */
  portablePatterns(): string[] {
    const [relatives = []] = this.#relative.values()
    return this.#patterns.map(anchored).flatMap((pattern, index) => {
      const relative = relatives[index]
      if (relative === undefined) return pattern.trim() === '' ? [] : pattern
      return this.#hasMatched([pattern]) ? [pattern, relative] : relative
    })
  }

  /**
   * Warnings about patterns that may not do what their user meant. Call it once, after the first
   * scan.
   * @param mayMiss whether a pattern may match nothing here without a warning, because it is also
   *   meant for other entries.
   */
  patternWarnings(mayMiss: (pattern: string) => boolean = () => false): string[] {
    const warnings = this.#patterns.flatMap((pattern, index) => {
      const relative = [...this.#relative.values()].flatMap((all) => all[index] ?? [])
      const forms = [anchored(pattern), ...relative]
      const isFine = /^\s*$|^[#!]/.test(pattern) || this.#hasMatched(forms) || forms.some(mayMiss)
      return warningAbout(pattern) ?? (isFine ? [] : missWarning(pattern))
    })
    this.#excluded = undefined
    return warnings
  }

  #hasMatched(patterns: readonly string[]): boolean {
    const rules = ignore({ ignoreCase: false }).add(patterns)
    return [...(this.#excluded ?? [])].some((path) => rules.ignores(path))
  }

  /**
   * Rebuilds the rules for each scan, because the package `ignore` caches every path that it has
   * tested.
   */
  #renewRules(): void {
    if (this.#patterns.length === 0) return
    const create = (relative: readonly (string | undefined)[]): Ignore =>
      ignore({ ignoreCase: false }).add(
        this.#patterns.flatMap((pattern, index) => [anchored(pattern), relative[index] ?? '']),
      )
    this.#rules = create([])
    this.#rulesByTop = new Map([...this.#relative].map(([name, one]) => [name, create(one)]))
  }

  async #settlePatterns(top: Top): Promise<void> {
    if (this.#settled.has(top.typed)) return
    for (const [index, pattern] of this.#patterns.entries()) {
      const relative = await relativeTo(this.#store, top, pattern)
      if (relative === undefined) continue
      const patterns = this.#relative.get(top.name) ?? []
      patterns[index] = relative
      this.#relative.set(top.name, patterns)
    }
    this.#settled.add(top.typed)
  }

  async #tops({ onTop }: ScanHooks): Promise<Place[]> {
    const tops = new Map<string, Place>()
    for (const typed of this.#paths) {
      const name = this.#store.nameOf(typed)
      if (!isSafeName(name)) throw new UsageError(`${typed} has no name: share the folders in it`)
      await onTop({ name, path: typed })
      // Resolve the path, because a user who names a symlink means its target.
      const path = await this.#store.resolve(typed).catch((error: Error) => {
        throw new UsageError(`cannot share ${typed}: ${error.message}`)
      })
      if (path !== typed) await onTop({ name, path })
      await this.#settlePatterns({ name, typed, path })
      tops.set(`${name}\0${path}`, { name, path })
    }
    return [...tops.values()]
  }

  /**
   * Stats one entry, and adds a folder's children to `inner`.
   * @returns undefined if the entry is gone or excluded.
   */
  async #visit(place: Place, inner: Place[], hooks: ScanHooks): Promise<SourceEntry | undefined> {
    const { name, path } = place
    const store = this.#store

    let found: StoreEntry | undefined
    try {
      found = await store.stat(path)
      if (found === undefined) return undefined
      const { kind, bytes, mode, modifiedAt, version, isLinked } = found
      if (this.isExcluded(name, kind === 'folder')) return void hooks.onExcluded(name)

      const entry = { name, path, kind, bytes, mode, modifiedAt, version, isLinked }
      const reason = kind === 'other' ? NO_CONTENT : flawOf(name, 'name')
      if (reason !== undefined) return leaveOut(place, reason, version)
      if (kind === 'link') return await this.#readLink(entry)
      if (kind === 'file') return entry

      hooks.onFolder(entry)
      for (const one of await store.list(path)) {
        const inside = `${name}/${one}`
        inner.push(hooks.known?.(inside, entry) ?? { name: inside, path: store.join(path, one) })
      }
      return entry
    } catch (error) {
      if (isMissing(error) || this.isExcluded(name, false)) return undefined
      return leaveOut(place, reasonOf(error), found?.version)
    }
  }

  async #readLink(entry: SourceEntry): Promise<SourceEntry> {
    const { disk } = this.#store
    const target = await disk.readlink(entry.path)
    const reason = flawOf(target, 'target')
    if (reason !== undefined) return leaveOut(entry, reason, entry.version)
    // A leading slash makes a target such as C:\data absolute on every system.
    const root = disk.path.isAbsolute(target) && !target.startsWith('/') ? '/' : ''
    return { ...entry, target: root + target.replaceAll(disk.path.sep, '/') }
  }
}

function flawOf(text: string, what: 'name' | 'target'): string | undefined {
  if (NOT_UTF8.test(text)) return `its ${what} is not UTF-8`
  return fits(text, NAME_BYTES_MAX) ? undefined : `its ${what} is too long`
}
