// An open file of a disk.

import { isOn } from '../../base/boolean-settings.ts'
import { bytesOf, codeOf } from '../../base/disk-helpers.ts'
import { SerialQueue } from '../../base/serial-queue.ts'
import { noteWork } from '../../base/work-observer.ts'
import { UsageError } from '../../errors.ts'
import type { DiskData, DiskEncoding, DiskFile, DiskStats, DiskWriteOptions } from '../host.ts'
import { checkCount, checkMode, isText, refuseUnsupported } from './argument-checks.ts'
import { checkWritten, extended, textOf } from './blocking-calls.ts'
import { type FileSystem, UNSYNCABLE } from './file-system.ts'

/** The most that one call of Node.js reads or writes. */
const CALL_BYTES_MAX = 2 ** 31 - 1

/**
 * Runs its calls in order, so that none uses the descriptor after close(), when it may belong to
 * another file.
 */
export class OpenFile implements DiskFile {
  readonly #fs: FileSystem
  readonly #path: string
  #descriptor: number | undefined
  readonly #jobs = new SerialQueue()

  constructor(fs: FileSystem, path: string, descriptor: number) {
    this.#fs = fs
    this.#path = path
    this.#descriptor = descriptor
  }

  async read(
    buffer: Uint8Array,
    offset = 0,
    length?: number,
    position: number | null = null,
  ): Promise<{ bytesRead: number; buffer: Uint8Array }> {
    if (!ArrayBuffer.isView(buffer)) throw new UsageError('read() needs a Uint8Array to fill')
    const part = partOf(bytesOf(buffer), offset, length)
    const at = checkPosition(position)

    const bytesRead = await this.#enqueue((file) => this.#fill(file, part, at))
    return { bytesRead, buffer }
  }

  write(
    data: DiskData,
    offset?: number | null,
    length?: number,
    position?: number | null,
  ): Promise<{ bytesWritten: number }> {
    return this.#noted('write', this.#write(data, offset, length, position))
  }

  async #write(
    data: DiskData,
    offset?: number | null,
    length?: number,
    position?: number | null,
  ): Promise<{ bytesWritten: number }> {
    const isString = typeof data === 'string'
    // For a text, Node.js takes the encoding in place of the length.
    if (isString) isText(length as DiskEncoding | undefined)
    const bytes = isString ? bytesOf(data) : partOf(bytesOf(data), offset ?? 0, length)
    const at = checkPosition((isString ? offset : position) ?? null)
    const bytesWritten = bytes.length

    await this.#enqueue((file) => writeWhole(this.#fs, file, bytes, at))
    return { bytesWritten }
  }

  readFile(): Promise<Uint8Array>
  readFile(encoding: DiskEncoding): Promise<string>
  async readFile(encoding?: DiskEncoding): Promise<Uint8Array | string> {
    const wantsText = isText(encoding)
    refuseUnsupported('readFile()', encoding)
    return await this.#enqueue(async (file) => {
      // One more byte shows whether the file ends there: it may grow, and files in /proc have no
      // size.
      let bytes: Uint8Array = new Uint8Array((await this.#fs.request('fstat', file)).size + 1)
      let done = await this.#fill(file, bytes, null)
      while (done === bytes.length) {
        bytes = extended(bytes, 2 * done + 4_096)
        done += await this.#fill(file, bytes.subarray(done), null)
      }
      return wantsText ? textOf(bytes.subarray(0, done)) : bytes.slice(0, done)
    })
  }

  writeFile(data: DiskData, options?: DiskWriteOptions | 'utf8'): Promise<void> {
    return this.#noted('writeFile', this.#writeFile(data, options))
  }

  async #writeFile(data: DiskData, options?: DiskWriteOptions | 'utf8'): Promise<void> {
    isText(options)
    refuseUnsupported('an open file', options)
    const written = this.#write(data)
    // Queue the sync now, so that it runs before a close() that the program calls without awaiting
    // this write.
    await Promise.all([written, typeof options === 'object' && isOn(options?.flush) && this.sync()])
  }

  appendFile(data: DiskData, options?: DiskWriteOptions | 'utf8'): Promise<void> {
    return this.#noted('appendFile', this.#writeFile(data, options))
  }

  async truncate(bytes = 0): Promise<void> {
    checkCount('the size', bytes)
    await this.#enqueue((file) =>
      this.#change(file, (to) => this.#fs.request('ftruncate', to, bytes)),
    )
  }

  async chmod(mode: number): Promise<void> {
    const checked = checkMode(mode)
    await this.#enqueue((file) => this.#fs.request('fchmod', file, checked))
  }

  async chown(uid: number, gid: number): Promise<void> {
    const ids = [checkCount('uid', uid), checkCount('gid', gid)] as const
    await this.#enqueue((file) => this.#fs.request('fchown', file, ...ids))
  }

  stat(options?: unknown): Promise<DiskStats> {
    refuseUnsupported('stat()', options)
    return this.#enqueue((file) => this.#fs.request('fstat', file))
  }

  sync(): Promise<void> {
    return this.#noted('sync', this.#sync('fsync'))
  }

  datasync(): Promise<void> {
    return this.#noted('datasync', this.#sync('fdatasync'))
  }

  async close(): Promise<void> {
    if (this.#descriptor === undefined) return await this.#jobs.idle()
    const closed = this.#enqueue((file) => this.#fs.request('close', file))
    this.#descriptor = undefined
    await closed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #noted<Result>(name: keyof OpenFile & string, result: Result): Result {
    return noteWork(result, OpenFile.prototype[name], () => `${name}(${this.#path})`)
  }

  #sync(how: 'fsync' | 'fdatasync'): Promise<void> {
    return this.#enqueue(async (file) => {
      try {
        await this.#change(file, (to) => this.#fs.request(how, to))
      } catch (error) {
        if (!UNSYNCABLE.includes(codeOf(error))) throw error
        if (!(await this.#fs.request('fstat', file)).isDirectory()) throw error
      }
    })
  }

  /**
   * Runs `act`, and on EPERM retries with the file reopened as `r+`. Windows cannot truncate in
   * append mode, or sync in read mode.
   */
  async #change(file: number, act: (file: number) => Promise<void>): Promise<void> {
    try {
      await act(file)
    } catch (error) {
      if (codeOf(error) !== 'EPERM') throw error
      const fs = this.#fs
      const other = await fs.request('open', this.#path, { flags: 'r+' }).catch(() => undefined)
      if (other === undefined) throw error
      try {
        const ours = await fs.request('fstat', file)
        const theirs = await fs.request('fstat', other)
        if (ours.ino !== theirs.ino) throw error
        await act(other)
      } finally {
        await fs.request('close', other)
      }
    }
  }

  /** @returns how many bytes were read. */
  async #fill(file: number, bytes: Uint8Array, at: number | null): Promise<number> {
    let done = 0
    while (done < bytes.length) {
      const left = Math.min(bytes.length - done, CALL_BYTES_MAX)
      const from = at === null ? null : at + done
      const count = await this.#fs.request('read', file, bytes, done, left, from)
      if (count === 0) break
      done += count
    }
    return done
  }

  async #enqueue<Result>(act: (file: number) => Promise<Result>): Promise<Result> {
    const file = this.#descriptor
    if (file === undefined) {
      throw Object.assign(new Error(`EBADF: ${this.#path} is closed`), { code: 'EBADF' })
    }
    return await this.#jobs.take(() => act(file))
  }
}

/** Writes all bytes into a descriptor, or rejects. */
export async function writeWhole(
  fs: FileSystem,
  file: number,
  bytes: Uint8Array,
  at: number | null,
): Promise<void> {
  for (let done = 0; done < bytes.length; ) {
    const left = Math.min(bytes.length - done, CALL_BYTES_MAX)
    const from = at === null ? null : at + done
    done += checkWritten(await fs.request('write', file, bytes, done, left, from))
  }
}

function partOf(bytes: Uint8Array, offset: number, length: number | undefined): Uint8Array {
  const rest = bytes.length - checkCount('offset', offset, bytes.length)
  return bytes.subarray(offset, offset + checkCount('length', length ?? rest, rest))
}

function checkPosition(position: number | null): number | null {
  return position === null ? null : checkCount('position', position)
}
