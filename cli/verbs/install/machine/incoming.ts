// Writes the files of a version, which arrive in pieces, into a folder. installVersion() copies them from there, so they need no sync.

import { appendFile, chmod, mkdir, symlink, utimes } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { VersionEntry } from '../../../../src/libraries/files/index.ts'

/** An entry of a version. A large file has several pieces. */
export interface Piece {
  readonly entry: VersionEntry
  /** The next bytes of a file, as base64. */
  readonly content?: string
}

export async function writePieces(folder: string, pieces: readonly Piece[]): Promise<void> {
  for (const { entry, content = '' } of pieces) {
    const path = join(folder, entry.name)
    await mkdir(entry.kind === 'folder' ? path : dirname(path), { recursive: true })
    if (entry.kind === 'link') await symlink(entry.target, path)
    if (entry.kind !== 'file') continue
    await appendFile(path, content, 'base64')
    // The service runs as another user, and Windows lets everybody write.
    await chmod(path, entry.mode & 0o100 ? 0o755 : 0o644)
    await utimes(path, entry.modifiedAt / 1_000, entry.modifiedAt / 1_000)
  }
}
