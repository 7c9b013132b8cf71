// Writes the files of a version, which arrive in pieces, into a staging folder. They need no fsync,
// because installVersion() copies them.

import {
  appendFileSync,
  chmodSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  symlinkSync,
  utimesSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import type { VersionEntry } from '../../libraries/files/index.ts'

/** An entry of a version. A large file has several pieces. */
export interface Piece {
  readonly entry: VersionEntry
  /** The next bytes of a file, as base64. */
  readonly content?: string
}

/**
 * Uses synchronous calls, because on one slow core the thread pool costs more than the calls
 * themselves.
 */
export function writePieces(folder: string, pieces: readonly Piece[]): void {
  mkdirSync(folder, { recursive: true })
  // The files have the open modes of the version, also those that are private.
  chmodSync(dirname(folder), 0o700)
  for (const { entry, content = '' } of pieces) {
    const path = join(folder, entry.name)
    if (entry.kind === 'folder') mkdirSync(path)
    else if (entry.kind === 'link') symlinkSync(entry.target, path)
    else {
      // Normalize the mode, because the service runs as another user, and Windows reports files as
      // writable for everyone.
      appendFileSync(path, content, {
        encoding: 'base64',
        mode: entry.mode & 0o100 ? 0o755 : 0o644,
      })
      utimesSync(path, entry.modifiedAt / 1_000, entry.modifiedAt / 1_000)
    }
  }
}

/**
 * Zeroes the timestamps of folders and symlinks. Timestamps are part of a version's id, which
 * should be the same on all machines.
 */
export function clearDates(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) clearDates(path)
    else if (entry.isSymbolicLink()) lutimesSync(path, 0, 0)
  }
  utimesSync(folder, 0, 0)
}
