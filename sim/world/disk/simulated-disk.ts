// Lets a test inspect the disk of a machine, prepare its files, and inject faults.

import { bytesOf, isMissing } from '../../../src/base/disk-helpers.ts'
import { UsageError } from '../../../src/errors.ts'
import { checkPath, isText, refuseUnsupported } from '../../../src/host/disk/argument-checks.ts'
import { textOf } from '../../../src/host/disk/blocking-calls.ts'
import type { DiskData, DiskEncoding } from '../../../src/host/host.ts'
import { FileEntry, FolderEntry, filesIn } from './inodes.ts'
import { DiskError, PATHS } from './paths.ts'
import type { DiskCondition, Volume } from './volume.ts'

/** The contents of a disk at one moment. Pass it to restore() of any disk, as often as you like. */
export interface DiskSnapshot {
  /** The paths of its files. */
  readonly paths: readonly string[]
}

const contents = new WeakMap<DiskSnapshot, (onto: Volume) => void>()

/**
 * The disk of a simulated machine. Its functions take no virtual time, and also work while the
 * machine is off or the disk fails.
 */
export class SimulatedDisk {
  readonly #volume: Volume
  readonly #record: (change: string) => void

  /** Use `simulation.disk()`. */
  constructor(volume: Volume, record: (change: string) => void) {
    this.#volume = volume
    this.#record = record
  }

  /**
   * Whether files cannot grow, and folders and symbolic links cannot be created: `ENOSPC`. Default:
   * false.
   */
  get isFull(): boolean {
    return this.#volume.condition.isFull
  }
  set isFull(value: boolean) {
    this.#switch('isFull', value)
  }

  /** Whether nothing can be changed: `EROFS`. Default: false. */
  get isReadOnly(): boolean {
    return this.#volume.condition.isReadOnly
  }
  set isReadOnly(value: boolean) {
    this.#switch('isReadOnly', value)
  }

  /** Whether reads, changes and syncs fail: `EIO`. Default: false. */
  get isBroken(): boolean {
    return this.#volume.condition.isBroken
  }
  set isBroken(value: boolean) {
    this.#switch('isBroken', value)
  }

  /**
   * How many bytes all files together may have. A write beyond that is cut and fails: `ENOSPC`.
   * Default: Infinity.
   */
  get bytesMax(): number {
    return this.#volume.condition.bytesMax
  }
  set bytesMax(value: number) {
    if (typeof value !== 'number' || !(value >= 0)) {
      throw new UsageError(`bytesMax has to be a number from 0, not ${String(value)}`)
    }
    this.#volume.condition.bytesMax = value
    this.#record(`bytesMax ${value}`)
  }

  /** The paths of all files. */
  paths(): string[] {
    return [...filesIn(this.#volume.root)].map(([path]) => path)
  }

  /**
   * What a program would read now, whether synced or not.
   * @returns undefined if there is no such file.
   */
  readFile(path: string): Uint8Array | undefined
  readFile(path: string, encoding: DiskEncoding): string | undefined
  readFile(path: string, encoding?: DiskEncoding): Uint8Array | string | undefined {
    refuseUnsupported('readFile()', encoding)
    const content = this.#file(path)?.content
    return isText(encoding) ? content && textOf(content) : content?.slice()
  }

  /** Puts a new file at a path, and creates its folders. All of that is synced. */
  writeFile(path: string, data: DiskData): void {
    const volume = this.#volume
    const file = new FileEntry(volume.inode(0o644))
    file.fill(bytesOf(data))
    this.#makeFolder(PATHS.dirname(checkPath(path)))
    const found = volume.find(path, true)
    if (found.entry instanceof FolderEntry) throw new DiskError('EISDIR')
    volume.put(found, file)
  }

  /** Copies the whole disk, including unsynced changes. */
  snapshot(): DiskSnapshot {
    const snapshot = { paths: this.paths() }
    contents.set(snapshot, this.#volume.snapshot())
    return snapshot
  }

  /**
   * Replaces the contents of this disk. A snapshot of another machine makes it a clone. Files that
   * are open keep their old content, so crash or stop the programs of the machine first.
   * @throws UsageError if it is no result of snapshot().
   */
  restore(snapshot: DiskSnapshot): void {
    const putOn = contents.get(snapshot)
    if (putOn === undefined) throw new UsageError('restore() needs a result of snapshot()')
    putOn(this.#volume)
    this.#record('restore')
  }

  /**
   * Changes one byte of a file, as a worn SD card does. The seed chooses the byte. Size and
   * timestamps stay.
   * @param path default: any file that is not empty.
   * @returns where the byte is. Undefined if the disk has no such file.
   * @throws UsageError if the file at `path` is absent or empty.
   */
  damage(path?: string): { readonly path: string; readonly offset: number } | undefined {
    const { random, root } = this.#volume
    const chosen = path ?? random.pick([...filesIn(root)].filter(([, { size }]) => size > 0))?.[0]
    if (chosen === undefined) return undefined
    const content = this.#file(chosen)?.content
    if (!content?.length) throw new UsageError(`cannot damage ${chosen}: it is absent or empty`)
    const offset = random.below(content.length)
    content[offset] = (content[offset] as number) ^ random.between(1, 255)
    this.#record(`damage ${chosen}`)
    return { path: chosen, offset }
  }

  #switch(key: Exclude<keyof DiskCondition, 'bytesMax'>, value: boolean): void {
    if (typeof value !== 'boolean') {
      throw new UsageError(`${key} has to be true or false, not ${String(value)}`)
    }
    this.#volume.condition[key] = value
    this.#record(`${key} ${value}`)
  }

  #file(path: string): FileEntry | undefined {
    try {
      const { entry } = this.#volume.find(checkPath(path), true)
      return entry instanceof FileEntry ? entry : undefined
    } catch (error) {
      if (isMissing(error)) return undefined
      throw error
    }
  }

  #makeFolder(path: string): void {
    const volume = this.#volume
    const parent = PATHS.dirname(path)
    if (parent !== path) this.#makeFolder(parent)
    const found = volume.find(path, true)
    if (found.entry === undefined) volume.put(found, new FolderEntry(volume.inode(0o755)))
  }
}
