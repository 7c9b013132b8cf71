// Remembers which offer each record in a folder belongs to. An inbox keeps a record of each offer
// that it ever got, and a fetch must not read them all.

import { utf8 } from '../../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../../protocol/base/recent-map.ts'
import type { Disk } from '../../kit.ts'
import type { FileStore } from '../file-store.ts'

const FOLDERS_MAX = 1_024

const foldersByDisk = new WeakMap<Disk, RecentMap<string, Map<number, number>>>()

/** The names of the offers whose records this process has read in one folder. */
export class RecordNames {
  readonly #store: FileStore
  /** Digests of the names, by series prefix. Both are small integers, to save memory. */
  readonly #digests: Map<number, number>

  constructor(store: FileStore, folder: string) {
    const folders = foldersByDisk.get(store.disk) ?? new RecentMap(FOLDERS_MAX)
    foldersByDisk.set(store.disk, folders)
    this.#store = store
    this.#digests = folders.get(folder) ?? new Map()
    folders.set(folder, this.#digests)
  }

  set(seriesPrefix: string, name: string): void {
    this.#digests.set(keyOf(seriesPrefix), this.#digestOf(name))
  }

  /** Leaves out the records that are known to have another name. */
  candidatesFor(name: string, seriesPrefixes: readonly string[]): string[] {
    const digest = this.#digestOf(name)
    return seriesPrefixes.filter((one) => (this.#digests.get(keyOf(one)) ?? digest) === digest)
  }

  #digestOf(name: string): number {
    const { buffer, byteOffset } = this.#store.hash(utf8(name))
    return new DataView(buffer, byteOffset).getInt32(0)
  }
}

function keyOf(seriesPrefix: string): number {
  return Number.parseInt(seriesPrefix, 16) | 0
}
