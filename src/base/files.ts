// Helpers for code that uses a disk.

import type { DiskFile } from '../host.ts'

/** The code of an error of the system, such as `ENOENT`. */
export function codeOf(error: unknown): unknown {
  return (error as { readonly code?: unknown } | undefined)?.code
}

/** Whether an error says that there is nothing at a path. */
export function isMissing(error: unknown): boolean {
  return codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR'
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
