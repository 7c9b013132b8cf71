// Persists the `bytesMax` of saveFeed() in its output folder.
// Spec: storage.md.

import type { Disk } from '../../kit.ts'

/**
 * The limit is stored in the name of an empty file, so that a power cut cannot leave it half
 * written.
 */
const LIMIT_FILE = /^\.(\d{5,16})\.limit$/

/**
 * Reads the saved `bytesMax`, if there is one. If a power cut during a change has left two limit
 * files, the larger limit wins.
 */
export async function loadLimit(disk: Disk, folder: string): Promise<number | undefined> {
  const limits = await limitsIn(disk, folder)
  return limits.length === 0 ? undefined : Math.max(...limits)
}

/** Saves `bytesMax` and removes other limit files. Writes nothing if the limit is unchanged. */
export async function saveLimit(disk: Disk, folder: string, bytesMax: number): Promise<void> {
  const pathOf = (limit: number): string => disk.path.join(folder, `.${limit}.limit`)
  const limit = Math.min(Math.floor(bytesMax), Number.MAX_SAFE_INTEGER)
  const saved = await limitsIn(disk, folder)
  const others = saved.filter((other) => other !== limit)
  if (!saved.includes(limit)) {
    await disk.appendFile(pathOf(limit), '')
    await disk.sync(folder)
  }
  for (const other of others) await disk.rm(pathOf(other), { force: true })
  if (others.length > 0) await disk.sync(folder)
}

async function limitsIn(disk: Disk, folder: string): Promise<number[]> {
  const names = await disk.readdir(folder)
  return names.flatMap((name) => LIMIT_FILE.exec(name)?.slice(1).map(Number) ?? [])
}
