// Deletes the oldest files of a folder of logs, to keep it within its limit.

import { lstatSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Only names as a collector gives them. A file that somebody has compressed or renamed is theirs.
 */
const OWN_NAME = /^(\d{8,})-\d{8}T\d{6}Z\.ndjson$/

/**
 * Deletes files in the order of their numbers, until the rest has at most `bytesMax`.
 * @param current the path of the open file, which is neither counted nor deleted.
 * @throws the errors of the disk.
 */
export function deleteOldest(folder: string, current: string, bytesMax: number): void {
  let total = 0
  for (const { path, bytes } of ownFilesIn(folder, [current]).reverse()) {
    total += bytes
    if (total > bytesMax) rmSync(path, { force: true })
  }
}

/**
 * Deletes the oldest file, and further ones while they are small beside `bytes`.
 * @returns whether there was a file to delete.
 * @throws the errors of the disk.
 */
export function deleteInExchange(
  folder: string,
  spared: readonly string[],
  bytes: number,
): boolean {
  const files = ownFilesIn(folder, spared)
  let freedBytes = 0
  for (const file of files) {
    rmSync(file.path, { force: true })
    freedBytes += file.bytes
    if (freedBytes >= bytes / 2) break
  }
  return files.length > 0
}

/** Oldest first. */
function ownFilesIn(folder: string, spared: readonly string[]): { path: string; bytes: number }[] {
  const files = readdirSync(folder).flatMap((name) => {
    const [, number] = OWN_NAME.exec(name) ?? []
    const path = join(folder, name)
    if (number === undefined || spared.includes(path)) return []
    const stats = lstatSync(path, { throwIfNoEntry: false })
    return stats?.isFile() ? { path, number: Number(number), bytes: stats.size } : []
  })
  return files.sort((one, other) => one.number - other.number)
}
