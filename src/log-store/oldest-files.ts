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
  const files = readdirSync(folder).flatMap((name) => {
    const [, number] = OWN_NAME.exec(name) ?? []
    const path = join(folder, name)
    if (number === undefined || path === current) return []
    const stats = lstatSync(path, { throwIfNoEntry: false })
    return stats?.isFile() ? { path, number: Number(number), bytes: stats.size } : []
  })

  let total = 0
  for (const { path, bytes } of files.sort((one, other) => other.number - one.number)) {
    total += bytes
    if (total > bytesMax) rmSync(path, { force: true })
  }
}
