/** A store of files whose calls take no time, and which tests replace one by one to inject a fault. */

import { createHash } from 'node:crypto'
import { posix } from 'node:path'
import type { FileStore, StoreEntry } from '../../src/services/files/store.ts'
import { failure } from './files.ts'

interface StoredFile {
  content: Uint8Array
  version: number
}

export class MemoryDisk implements FileStore {
  readonly files = new Map<string, StoredFile>()
  isFull = false

  /** @param files by path. */
  constructor(files: Readonly<Record<string, Uint8Array>> = {}) {
    for (const [path, content] of Object.entries(files)) {
      this.files.set(path, { content, version: 0 })
    }
  }

  readonly hash = (bytes: Uint8Array): Uint8Array =>
    new Uint8Array(createHash('sha256').update(bytes).digest())

  join(folder: string, name: string): string {
    return posix.join(folder, name)
  }

  nameOf(path: string): string {
    return posix.basename(path)
  }

  async resolve(path: string): Promise<string> {
    return path
  }

  async look(path: string): Promise<StoreEntry | undefined> {
    const file = this.files.get(path)
    if (file !== undefined) {
      return { kind: 'file', bytes: file.content.length, version: `${file.version}` }
    }
    const isFolder = (await this.list(path)).length > 0
    return isFolder ? { kind: 'folder', bytes: 0, version: '' } : undefined
  }

  async list(folder: string): Promise<readonly string[]> {
    const inside = [...this.files.keys()].filter((path) => path.startsWith(`${folder}/`))
    return [...new Set(inside.map((path) => path.slice(folder.length + 1).split('/', 1)[0] ?? ''))]
  }

  async read(path: string, offset: number, bytes: number): Promise<Uint8Array> {
    const file = this.files.get(path)
    if (file === undefined) throw failure('ENOENT')
    return file.content.slice(offset, offset + bytes)
  }

  /** Spoils the bytes, so that a test notices if they are still used. */
  release(content: Uint8Array): void {
    content.fill(0xee)
  }

  async write(path: string, offset: number, content: Uint8Array): Promise<void> {
    if (this.isFull) throw failure('ENOSPC')
    const file = this.files.get(path) ?? { content: new Uint8Array(), version: 0 }
    const end = offset + content.length
    if (end > file.content.length) {
      const longer = new Uint8Array(end)
      longer.set(file.content)
      file.content = longer
    }
    file.content.set(content, offset)
    file.version++
    this.files.set(path, file)
  }

  async change(path: string, offset: number, content: Uint8Array): Promise<void> {
    if (!this.files.has(path)) throw failure('ENOENT')
    await this.write(path, offset, content)
  }

  async sync(): Promise<void> {}

  async syncFolder(): Promise<void> {}

  async rename(from: string, to: string): Promise<void> {
    const file = this.files.get(from)
    if (file === undefined) throw failure('ENOENT')
    this.files.delete(from)
    this.files.set(to, file)
  }

  async remove(path: string): Promise<void> {
    this.files.delete(path)
  }
}
