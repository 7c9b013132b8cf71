// What a simulated disk holds: files, folders and links. A file remembers how to undo the changes
// that are not synced.

import { extended } from '../../../src/host/disk/blocking-calls.ts'
import type { Random } from '../random.ts'

/** The unit of atomic writes: after a power cut, a sector is either old or new. */
const SECTOR_BYTES = 512
const NOTHING = new Uint8Array()

export type Entry = FileEntry | FolderEntry | LinkEntry

/** A directory entry: a folder and a name in it. */
export interface Place {
  readonly folder: FolderEntry
  readonly name: string
}

/** What all entries have. */
abstract class Inode {
  readonly ino: number
  mode: number
  mtimeMs: number
  ctimeMs: number
  /** Its number of hard links. */
  nlink = 0
  /** The inode's latest folder and name. Watchers receive it when the inode changes. */
  place: Place | undefined

  constructor({ ino, mode, mtimeMs }: Pick<Inode, 'ino' | 'mode' | 'mtimeMs'>) {
    this.ino = ino
    this.mode = mode
    this.mtimeMs = mtimeMs
    this.ctimeMs = mtimeMs
  }
}

export class FolderEntry extends Inode {
  readonly entries = new Map<string, Entry>()

  /**
   * Links an entry under a name, or unlinks the name.
   * @returns the entry that had the name before.
   */
  set(name: string, entry: Entry | undefined): Entry | undefined {
    const before = this.entries.get(name)
    if (before !== undefined) before.nlink--
    if (entry === undefined) this.entries.delete(name)
    else {
      this.entries.set(name, entry)
      entry.nlink++
      entry.place = { folder: this, name }
    }
    return before
  }
}

export class LinkEntry extends Inode {
  target = ''
}

/** An undo record: one change of a file, with the file's state before the change. */
interface Change extends Pick<Inode, 'mode' | 'mtimeMs' | 'ctimeMs'> {
  readonly atUs: number
  readonly size: number
  readonly offset: number
  /** How many bytes were written. 0 for other changes. */
  readonly count: number
  /** The bytes at `offset` that were overwritten or cut off. */
  readonly old: Uint8Array
}

export class FileEntry extends Inode {
  size = 0
  /** The buffer for the content. All bytes beyond `size` are 0. */
  #bytes: Uint8Array = NOTHING
  #unsynced: Change[] = []

  /** The file's content, as a view that the next change invalidates. */
  get content(): Uint8Array {
    return this.#bytes.subarray(0, this.size)
  }

  get isSynced(): boolean {
    return this.#unsynced.length === 0
  }

  /** Gives a new file its content, as if that was synced. */
  fill(content: Uint8Array): void {
    this.#bytes = new Uint8Array(content)
    this.size = content.length
  }

  write(offset: number, bytes: Uint8Array, atUs: number): void {
    const end = offset + bytes.length
    this.#remember(atUs, offset, bytes.length, this.content.slice(offset, end))
    if (end > this.size) this.#resize(end)
    this.#bytes.set(bytes, offset)
  }

  truncate(size: number, atUs: number): void {
    this.#remember(atUs, size, 0, this.content.slice(size))
    this.#resize(size)
  }

  /**
   * Saves the metadata, so that a power cut can undo its change. Call this before changing the mode
   * or the mtime.
   */
  touch(atUs: number): void {
    this.#remember(atUs, 0, 0, NOTHING)
  }

  /** Makes the changes up to this time survive a power cut. */
  sync(untilUs: number): void {
    this.#unsynced = this.#unsynced.filter(({ atUs }) => atUs > untilUs)
  }

  /**
   * Simulates a power cut: keeps a random prefix of the unsynced changes, and undoes the rest. The
   * last kept change may be torn.
   */
  cutPower(random: Random): void {
    const changes = this.#unsynced
    this.#unsynced = []
    const fate = random.pick(['all', 'none', 'some', 'torn'] as const)
    if (fate === 'all' || changes.length === 0) return
    const keptCount = fate === 'none' ? 0 : random.between(1, changes.length)
    for (const change of changes.splice(keptCount).reverse()) this.#undo(change)
    const last = changes.at(-1)
    if (fate !== 'torn' || last === undefined) return
    this.#tearEnd(last, random)
    this.#loseSectors(changes, random)
  }

  /**
   * Torn write: a write that extended the file is cut at a random byte. The file may keep its full
   * size, with zeros for the rest.
   */
  #tearEnd({ offset, count, size }: Change, random: Random): void {
    const from = Math.max(offset, size)
    if (from >= offset + count) return
    const end = random.between(from, offset + count - 1)
    if (random.chance(0.25)) this.#bytes.fill(0, end)
    else this.#resize(end)
  }

  /**
   * Reverts random overwritten sectors. Disks write sectors in any order, so an earlier write can
   * be lost while later ones survive.
   */
  #loseSectors(changes: readonly Change[], random: Random): void {
    const lost = new Map<number, boolean>()
    for (const { offset, count, old } of [...changes].reverse()) {
      // Stop at a truncation, because bytes from before it never come back.
      if (count === 0 && old.length > 0) return
      for (let at = offset; at < offset + old.length; ) {
        const sector = Math.floor(at / SECTOR_BYTES)
        const end = (sector + 1) * SECTOR_BYTES
        if (!lost.has(sector)) lost.set(sector, random.chance(0.5))
        if (lost.get(sector)) this.#bytes.set(old.subarray(at - offset, end - offset), at)
        at = end
      }
    }
  }

  #remember(atUs: number, offset: number, count: number, old: Uint8Array): void {
    const { size, mode, mtimeMs, ctimeMs } = this
    this.#unsynced.push({ atUs, offset, count, old, size, mode, mtimeMs, ctimeMs })
  }

  #undo({ size, offset, old, mode, mtimeMs, ctimeMs }: Change): void {
    this.#resize(size)
    if (old.length > 0) this.#bytes.set(old, offset)
    Object.assign(this, { mode, mtimeMs, ctimeMs })
  }

  #resize(size: number): void {
    const capacity = this.#bytes.length
    if (size > capacity)
      this.#bytes = extended(this.#bytes, Math.max(size, Math.ceil(1.5 * capacity)))
    else this.#bytes.fill(0, size, this.size)
    this.size = size
  }
}

/** A deep copy of an entry, as if everything was synced. Hard links are preserved. */
export function copyOf<Kind extends Entry>(entry: Kind, copies = new Map<Entry, Entry>()): Kind {
  const known = copies.get(entry)
  if (known !== undefined) return known as Kind
  let copy: Entry
  if (entry instanceof FileEntry) {
    copy = new FileEntry(entry)
    copy.fill(entry.content)
  } else if (entry instanceof LinkEntry) {
    copy = new LinkEntry(entry)
    copy.target = entry.target
  } else {
    copy = new FolderEntry(entry)
    for (const [name, inner] of entry.entries) copy.set(name, copyOf(inner, copies))
  }
  copy.ctimeMs = entry.ctimeMs
  copies.set(entry, copy)
  return copy as Kind
}

/** All files below a folder, with their paths, sorted in each folder. */
export function* filesIn(folder: FolderEntry, path = ''): Iterable<[string, FileEntry]> {
  for (const name of [...folder.entries.keys()].sort()) {
    const entry = folder.entries.get(name)
    if (entry instanceof FileEntry) yield [`${path}/${name}`, entry]
    else if (entry instanceof FolderEntry) yield* filesIn(entry, `${path}/${name}`)
  }
}
