// Fsyncs files and their folders, so that they survive a power cut.

import { closeSync, fsyncSync, openSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

/**
 * Errors to ignore: Windows and some file systems cannot fsync a folder, and a parent folder may be
 * unreadable.
 */
const UNSUPPORTED: readonly unknown[] = ['EINVAL', 'ENOTSUP', 'EISDIR', 'EPERM', 'EACCES', 'EROFS']

/** Syncs a file that another descriptor has written. */
export function syncFile(path: string): void {
  sync(path, 'r+')
}

/** Fsyncs the folder of a new file, and its parent too, because the folder may also be new. */
export function syncName(file: string): void {
  const folder = dirname(resolve(file))
  for (const path of [folder, dirname(folder)]) {
    try {
      sync(path, 'r')
    } catch (error) {
      if (!UNSUPPORTED.includes((error as NodeJS.ErrnoException).code)) throw error
    }
  }
}

function sync(path: string, flags: string): void {
  const descriptor = openSync(path, flags)
  try {
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}
