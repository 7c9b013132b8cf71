// Syncs whole file systems. For thousands of small files that takes a fraction of the time of one
// sync for each. Node.js lacks the call, syncfs(), so the program `sync` of the system makes it.

import { execFile } from 'node:child_process'
import fs from 'node:fs'
import { release } from 'node:os'
import { dirname, resolve } from 'node:path'

/**
 * ext4, XFS, Btrfs, F2FS, overlayfs and tmpfs. Others, such as FUSE and network drives, may return
 * before the data is safe.
 */
const TRUSTED: readonly number[] = [
  0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x794c7630, 0x01021994,
]

/** Before Linux 5.8, syncfs() does not report that a write has failed. */
function reportsErrors(): boolean {
  const [major = 0, minor = 0] = release().split('.', 2).map(Number)
  return process.platform === 'linux' && (major > 5 || (major === 5 && minor >= 8))
}

/**
 * Whether a folder is on one of the usual file systems of Linux, whose calls wait for no network
 * and no other program.
 */
export async function isLocal(folder: string): Promise<boolean> {
  return process.platform === 'linux' && TRUSTED.includes((await fs.promises.statfs(folder)).type)
}

/**
 * Syncs the file systems of the folders that these paths are in.
 * @returns whether that has succeeded.
 */
export async function syncVolumes(paths: readonly string[]): Promise<boolean> {
  if (!reportsErrors()) return false
  try {
    const volumes = new Map<number, string>()
    const folders = [...new Set(paths.map((path) => dirname(path)))]
    const add = async (folder: string) =>
      volumes.set((await fs.promises.stat(folder)).dev, resolve(folder))
    await Promise.all(folders.map(add))
    for (const folder of volumes.values()) {
      if (!(await isLocal(folder))) return false
    }
    return await new Promise((done) => {
      execFile('/bin/sync', ['-f', ...volumes.values()], (error, _, complaint) => {
        done(error === null && complaint === '')
      })
    })
  } catch {
    return false
  }
}
