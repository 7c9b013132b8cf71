// A faster way to write thousands of small files. It is kept out of `Disk`, so that a user's
// wrapper of a disk still sees every call.

import type { Disk } from '../host/host.ts'

/** A file that is written in one step. */
export interface WholeFile {
  readonly content: Uint8Array
  readonly mode: number
  /** The modification time in seconds since 1970. Undefined: now. */
  readonly seconds: number | undefined
}

/**
 * Handles only the common case, and never rejects. After `false`, the caller falls back to the
 * normal calls of the disk.
 */
export interface BulkWriter {
  /**
   * Creates a file if `path` is free, even of links. Only its owner can read it until it is
   * complete. A failure may leave it partial.
   */
  create(path: string, file: WholeFile): Promise<boolean>
  /** Renames a file if nothing is at `to`. */
  rename(from: string, to: string): Promise<boolean>
  /** Resolves when all pending calls are done. Calls after close() resolve to `false`. */
  close(): Promise<void>
}

/**
 * Starts a BulkWriter for the files in a folder.
 * @returns undefined if a writer would not be faster there, or cannot start.
 */
export type StartBulkWriter = (folder: string) => Promise<BulkWriter | undefined>

/** For each disk that supports bulk writing, the function that starts a writer. */
export const bulkWritersOf: WeakMap<Disk, StartBulkWriter> = new WeakMap()
