// A faster way to write thousands of small files. It is no part of `Disk`, so a disk that a user has wrapped gets all calls.

import type { Disk } from '../host/host.ts'

/** A file that is written in one step. */
export interface WholeFile {
  readonly content: Uint8Array
  readonly mode: number
  /** When it was changed, in seconds since 1970. Undefined: now. */
  readonly seconds: number | undefined
}

/** Handles only the common case, and never rejects. After `false`, the caller falls back to the normal calls of the disk. */
export interface BulkWriter {
  /** Creates a file where nothing is, not even a link. Only its owner can read it until it is whole. A failure may leave a part of it. */
  create(path: string, file: WholeFile): Promise<boolean>
  /** Renames a file if nothing is at `to`. */
  rename(from: string, to: string): Promise<boolean>
  /** Resolves when all calls are done. Later ones give `false`. */
  close(): Promise<void>
}

/** Starts a writer for the files in a folder. @returns undefined if none would help there, or none can start. */
export type StartBulkWriter = (folder: string) => Promise<BulkWriter | undefined>

/** The disks that have such writers. */
export const bulkWritersOf: WeakMap<Disk, StartBulkWriter> = new WeakMap()
