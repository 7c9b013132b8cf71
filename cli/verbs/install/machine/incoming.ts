// Writes the files of a version, which arrive in pieces, into a folder. installVersion() copies them from there, so they need no sync.

import { appendFileSync, mkdirSync, symlinkSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import type { VersionEntry } from '../../../../src/libraries/files/index.ts'

/** An entry of a version. A large file has several pieces. */
export interface Piece {
  readonly entry: VersionEntry
  /** The next bytes of a file, as base64. */
  readonly content?: string
}

/** The calls block, because on one slow core the way through the thread pool costs more than they do. */
export function writePieces(folder: string, pieces: readonly Piece[]): void {
  mkdirSync(folder, { recursive: true })
  for (const { entry, content = '' } of pieces) {
    const path = join(folder, entry.name)
    if (entry.kind === 'folder') mkdirSync(path)
    else if (entry.kind === 'link') symlinkSync(entry.target, path)
    else {
      // The service runs as another user, and Windows lets everybody write.
      appendFileSync(path, content, {
        encoding: 'base64',
        mode: entry.mode & 0o100 ? 0o755 : 0o644,
      })
      utimesSync(path, entry.modifiedAt / 1_000, entry.modifiedAt / 1_000)
    }
  }
}
