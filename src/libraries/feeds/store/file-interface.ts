// The interface to the files of one feed, and its in-memory implementation.

import { NO_BYTES, Writer } from '../../../../protocol/base/bytes.ts'

/**
 * The files of one feed. Changes must not overlap in time, except those of different journals.
 * Reads may overlap with everything.
 */
export interface Files {
  /** The path of a file, for use in messages. */
  pathOf(name: string): string
  /** The names of all files, sorted. */
  list(): Promise<string[]>
  sizeOf(name: string): Promise<number>
  /**
   * The bytes from `start` to before `end`, which the caller must not change. There are fewer if
   * the file is shorter or absent.
   */
  read(name: string, start?: number, end?: number): Promise<Uint8Array>
  /**
   * Appends and syncs bytes, and may put padding behind them. `offset` must be the file's current
   * size without padding. After a failure, the file ends at `offset`.
   */
  append(name: string, offset: number, bytes: Uint8Array): Promise<void>
  /** Cuts off, if possible, the padding that may follow the first `size` bytes. */
  unpad(name: string, size: number): Promise<void>
  /** Writes and syncs bytes at the beginning of a file, which may be new. */
  overwrite(name: string, bytes: Uint8Array): Promise<void>
  /** Syncs, if possible, what a killed process may have left unsynced. */
  settle(name: string): Promise<void>
  remove(name: string): Promise<void>
  /** Whether the files are only in memory, as on a RAM disk. */
  isVolatile(): Promise<boolean>
  /** The space of the disk. Undefined if it is unknown. */
  space(): Promise<{ readonly freeBytes: number; readonly totalBytes: number } | undefined>
  close(): Promise<void>
}

/** Creates in-memory files, which last only as long as the returned object. */
export function createMemoryFiles(): Files {
  const files = new Map<string, Writer>()
  return {
    pathOf: (name) => name,
    list: async () => [...files.keys()].sort(),
    sizeOf: async (name) => files.get(name)?.size ?? 0,
    async read(name, start, end) {
      const file = files.get(name)
      return file?.octets.subarray(0, file.size).subarray(start, end) ?? NO_BYTES
    },
    append: async (name, _, bytes) =>
      void files.set(name, (files.get(name) ?? new Writer()).bytes(bytes)),
    overwrite: async (name, bytes) => void files.set(name, new Writer().bytes(bytes)),
    isVolatile: async () => true,
    space: async () => undefined,
    unpad: async () => {},
    settle: async () => {},
    remove: async (name) => void files.delete(name),
    close: async () => files.clear(),
  }
}
