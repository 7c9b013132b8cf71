// Collects the entries of shared folders for which the file watcher reports a change.

import { parentOf } from '../../../protocol/files/file-names.ts'
import { codeOf, isMissing } from '../kit.ts'
import type { FileStore } from './file-store.ts'
import type { Place, ScanHooks, SourceTree } from './source-tree.ts'

/**
 * Beyond this many watch events, do a full scan instead of a stat per entry. Operating systems also
 * drop events in a flood.
 */
const TOUCHED_MAX = 1_024

/** Watches the folders that the last scan has visited. */
export class SourceEvents {
  readonly #store: FileStore
  readonly #tree: SourceTree
  readonly #onTouch: () => void
  /**
   * Functions that close each folder's watcher. Keys include the folder's version, because a new
   * folder can reuse a path and inode.
   */
  #watchers = new Map<string, () => void>()
  /** Maps the absolute path of each shared file or folder to its name in the offer. */
  readonly #tops = new Map<string, string>()
  #touched = new Map<string, Place>()
  #noisy = new Set<string>()
  #failure: Error | undefined
  /** The number of watch events since the last scan began. */
  #reportCount = 0

  /** @param onTouch called for each watch event. */
  constructor(store: FileStore, tree: SourceTree, onTouch: () => void) {
    this.#store = store
    this.#tree = tree
    this.#onTouch = onTouch
  }

  /** The error that kept a folder of the last scan from being watched, if any. */
  get failure(): Error | undefined {
    return this.#failure
  }

  /** Whether the watchers should have reported every change since the last scan. */
  get isComplete(): boolean {
    return this.#failure === undefined && this.#reportCount < TOUCHED_MAX
  }

  /** Whether a folder contains excluded entries, whose changes also change the folder's date. */
  isNoisy(folder: string): boolean {
    return this.#noisy.has(folder)
  }

  /** The entries that may have changed since the last call, and their folders. */
  take(): Place[] {
    const places = [...this.#touched.values()]
    this.#touched = new Map()
    return places
  }

  /**
   * Runs a scan, and watches each folder before it is listed, so that no change is missed in
   * between.
   */
  async during<Result>(scan: (hooks: ScanHooks) => Promise<Result>): Promise<Result> {
    const { dirname, resolve } = this.#store.disk.path
    const former = this.#watchers
    const watchers = new Map<string, () => void>()
    const folders = new Set<string>()
    const parents = new Set<string>()

    this.#watchers = watchers
    this.#failure = undefined
    this.#reportCount = 0
    this.#tops.clear()

    const watch = (key: string, path: string, callback: (inner: string | undefined) => void) => {
      const end = former.get(key) ?? this.#watch(path, callback)
      former.delete(key)
      if (end !== undefined) watchers.set(key, end)
    }

    try {
      return await scan({
        onFolder: ({ name, path, version }) => {
          folders.add(name)
          const key = `${name}\0${path}\0${version}`
          watch(key, path, (inner) => this.#handleReport({ name, path }, inner))
        },
        onTop: async ({ name, path }) => {
          const folder = dirname(resolve(path))
          this.#tops.set(resolve(path), name)
          if (parents.has(folder)) return
          parents.add(folder)
          const entry = await this.#store.stat(folder).catch(() => undefined)
          watch(`${folder}\0${entry?.version}`, folder, (inner) => this.#handleTop(folder, inner))
        },
        onExcluded: (name) => void this.#noisy.add(parentOf(name)),
      })
    } finally {
      for (const end of former.values()) end()
      // Close the new watchers if close() was called during the scan.
      if (this.#watchers !== watchers) for (const end of watchers.values()) end()
      this.#noisy = new Set([...this.#noisy].filter((name) => folders.has(name)))
    }
  }

  /** Stops watching until the next scan. */
  close(): void {
    for (const end of this.#watchers.values()) end()
    this.#watchers.clear()
    this.#watchers = new Map()
  }

  #watch(path: string, callback: (inner: string | undefined) => void): (() => void) | undefined {
    try {
      return this.#store.disk.watch(path, callback)
    } catch (error) {
      // A missing or unreadable folder is no failure: the scan skips it, and its parent's watcher
      // reports when that changes.
      if (!isMissing(error) && codeOf(error) !== 'EACCES') this.#failure = error as Error
      return undefined
    }
  }

  #handleReport(folder: Place, inner: string | undefined): void {
    this.#reportCount += inner ? 1 : TOUCHED_MAX
    if (inner) {
      const name = `${folder.name}/${inner}`
      if (this.#touched.has(name)) return
      if (this.#tree.isExcluded(name, false)) return void this.#noisy.add(folder.name)
      this.#touch({ name, path: this.#store.join(folder.path, inner) })
    }
    this.#touch(folder)
  }

  #handleTop(folder: string, inner: string | undefined): void {
    const path = this.#store.join(folder, inner ?? '')
    const name = this.#tops.get(path)
    if (name !== undefined) this.#touch({ name, path })
  }

  #touch(place: Place): void {
    if (this.#touched.size < TOUCHED_MAX) this.#touched.set(place.name, place)
    this.#onTouch()
  }
}
