/**
 * A store on a simulated disk whose calls take no time. Tests replace its functions one by one to
 * inject a fault.
 */

import { posix } from 'node:path'
import { filesIn } from '../../../../sim/world/disk/inodes.ts'
import { PATHS } from '../../../../sim/world/disk/paths.ts'
import { SimulatedDisk } from '../../../../sim/world/disk/simulated-disk.ts'
import { SimulatedCalls } from '../../../../sim/world/disk/system-calls.ts'
import { Volume } from '../../../../sim/world/disk/volume.ts'
import { Random } from '../../../../sim/world/random.ts'
import { createDisk } from '../../../../src/host/disk/disk.ts'
import { sha256 } from '../../../../src/host/system/hash.ts'
import { createStore, type FileStore } from '../../../../src/libraries/files/file-store.ts'

export interface MemoryDisk extends FileStore {}

// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the constructor assigns the members.
export class MemoryDisk {
  readonly volume: Volume
  /** The calls of a user, who does not wait. */
  readonly calls: SimulatedCalls
  /** Called before each call of a program, which waits for the result, and fails if this throws. */
  onCall: (name: string, ...args: unknown[]) => unknown = () => {}

  /** @param files by path. */
  constructor(files: Readonly<Record<string, Uint8Array | string>> = {}, seed = 1) {
    const clock = { nowUs: 0 }
    const volume = new Volume(clock, { wallMs: (us) => 1e12 + us / 1_000 }, new Random(seed))
    this.volume = volume
    this.calls = new SimulatedCalls(volume)
    const request = async (name, ...args) => {
      clock.nowUs += 100
      await this.onCall(name, ...args)
      return this.calls[name](...args)
    }
    const watch = (path, callback) => {
      const watched = this.calls.folder(path)
      const watcher = ({ folder, name }) => folder === watched && callback(name)
      volume.watchers.add(watcher)
      return () => volume.watchers.delete(watcher)
    }
    Object.assign(this, createStore(createDisk({ request, watch, path: PATHS }), sha256), {
      // Spoils the bytes, so that a test notices if they are still used.
      release: (content) => content.fill(0xee),
    })
    for (const [path, content] of Object.entries(files)) this.put(path, content)
  }

  /** By path. */
  get files() {
    return new Map(filesIn(this.volume.root))
  }

  /** The paths of all files except records. */
  get paths(): string[] {
    return [...this.files.keys()].filter((path) => posix.extname(path) !== '.files')
  }

  set isFull(value: boolean) {
    this.volume.condition.isFull = value
  }

  /** Puts a synced file at a path, and creates its folders. */
  put(path: string, content: Uint8Array | string): void {
    new SimulatedDisk(this.volume, () => {}).writeFile(path, content)
  }
}
