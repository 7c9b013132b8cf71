// The files of users. Each call opens and closes its file, because an offer can have more files than a process may open.

import { createHash } from 'node:crypto'
import { constants } from 'node:fs'
import {
  type FileHandle,
  lstat,
  mkdir,
  open,
  readdir,
  realpath,
  rename,
  rm,
} from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import type { Disk } from '../host.ts'

/** Windows has no such flag. */
const NO_LINK = constants.O_NOFOLLOW ?? 0

const RENAMES_MAX = 10
const RENAME_MS = 50

/** Reads of this size use released memory. New memory for each would pile up until the garbage collector runs. */
const SPARE_BYTES = 1_048_576
const spare: WeakRef<ArrayBufferLike>[] = []

/** The disks of this machine. */
export const systemDisk: Disk = {
  hash: (bytes) => new Uint8Array(createHash('sha256').update(bytes).digest()),
  join,
  nameOf: (path) => basename(resolve(path)),
  resolve: (path) => realpath(path),
  async look(path) {
    try {
      const stats = await lstat(path)
      const { size, mtimeMs, ctimeMs, ino } = stats
      const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'folder' : 'other'
      return { kind, bytes: size, version: `${ino} ${size} ${mtimeMs} ${ctimeMs}` }
    } catch (error) {
      if (isMissing(error)) return undefined
      throw error
    }
  },
  list: (folder) => readdir(folder),
  read: (path, offset, bytes) =>
    withFile(path, constants.O_RDONLY, async (file) => {
      const used = bytes === SPARE_BYTES ? spare.pop()?.deref() : undefined
      const content = new Uint8Array(used ?? new ArrayBuffer(bytes))
      let done = 0
      while (done < bytes) {
        const { bytesRead } = await file.read(content, done, bytes - done, offset + done)
        if (bytesRead === 0) break
        done += bytesRead
      }
      return content.subarray(0, done)
    }),
  release({ buffer }) {
    if (buffer.byteLength === SPARE_BYTES) spare.push(new WeakRef(buffer))
  },
  async write(path, offset, content) {
    const flags = constants.O_WRONLY | constants.O_CREAT | NO_LINK
    try {
      await writeTo(path, flags, { offset, content })
    } catch (error) {
      if (!isMissing(error)) throw error
      const folder = dirname(path)
      // On a read-only disk, only the second call gives the reason.
      await mkdir(folder, { recursive: true }).catch(() => mkdir(folder))
      await writeTo(path, flags, { offset, content })
    }
  },
  change: (path, offset, content) =>
    writeTo(path, constants.O_WRONLY | NO_LINK, { offset, content }),
  sync: (path) => withFile(path, constants.O_RDWR, (file) => file.datasync()),
  async rename(from, to) {
    for (let attempt = 1; ; attempt++) {
      try {
        await rename(from, to)
        return
      } catch (error) {
        // Virus scanners on Windows open new files for a moment.
        if (process.platform !== 'win32' || attempt === RENAMES_MAX) throw error
        await setTimeout(attempt * RENAME_MS)
      }
    }
  },
  remove: (path) => rm(path, { force: true }),
}

function writeTo(
  path: string,
  flags: number,
  { offset, content }: { readonly offset: number; readonly content: Uint8Array },
): Promise<void> {
  return withFile(path, flags, async (file) => {
    for (let done = 0; done < content.length; ) {
      const left = content.length - done
      done += (await file.write(content, done, left, offset + done)).bytesWritten
    }
  })
}

async function withFile<Result>(
  path: string,
  flags: number,
  act: (file: FileHandle) => Promise<Result>,
): Promise<Result> {
  const file = await open(path, flags)
  try {
    return await act(file)
  } finally {
    await file.close()
  }
}

function isMissing(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ENOENT' || code === 'ENOTDIR'
}
