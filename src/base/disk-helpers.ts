// Helpers for code that uses a disk.

import { isFreed } from '../../protocol/base/free-buffer.ts'
import { UsageError } from '../errors.ts'
import type { DiskData, DiskFile } from '../host/host.ts'

/** The code of an error of the system, such as `ENOENT`. */
export function codeOf(error: unknown): unknown {
  return (error as { readonly code?: unknown } | undefined)?.code
}

/** Whether an error says that there is nothing at a path. */
export function isMissing(error: unknown): boolean {
  return codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR'
}

/**
 * Converts file data to bytes.
 * @throws UsageError unless `data` is a string or bytes.
 */
export function bytesOf(data: DiskData): Uint8Array {
  if (typeof data === 'string') return new TextEncoder().encode(data)
  if (!ArrayBuffer.isView(data)) {
    throw new UsageError(`data has to be a string or a Uint8Array, not ${typeof data}`)
  }
  if (isFreed(data)) {
    throw new UsageError(
      'this data was transferred to another thread: use it before you transfer its buffer',
    )
  }
  return new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
}

/** Closes a file after `act`. */
export async function closeAfter<Result>(
  opening: Promise<DiskFile>,
  act: (file: DiskFile) => Promise<Result>,
): Promise<Result> {
  const file = await opening
  try {
    return await act(file)
  } finally {
    await file.close()
  }
}

/** This concurrency keeps a disk busy, and needs few file descriptors. */
const AT_ONCE = 8

/**
 * Calls `act` for several items concurrently. After an error it starts no more calls, and rejects
 * once the running ones have ended.
 */
export async function forEachAtOnce<Item>(
  items: Iterable<Item>,
  act: (item: Item) => Promise<unknown>,
): Promise<void> {
  const rest = items[Symbol.iterator]()
  const errors: unknown[] = []
  const work = async () => {
    for (let next = rest.next(); !next.done && errors.length === 0; next = rest.next()) {
      await act(next.value).catch((error: unknown) => errors.push(error))
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, work))
  if (errors.length > 0) throw errors[0]
}
