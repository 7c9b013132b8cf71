/**
 * The folders of tests. supervisor.ts removes them when all that their test has started has ended.
 */

import { existsSync, mkdtempSync, realpathSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { memoryOf } from '../../src/host/system/memory-file-systems.ts'

const folders = new WeakMap<object, string[]>()

// Nodes report a state folder that is in memory, as /tmp is on many systems. /var/tmp has to
// survive a reboot.
if (memoryOf(tmpdir()) && existsSync('/var/tmp')) Object.assign(process.env, { TMPDIR: '/var/tmp' })

/**
 * An empty folder. Unlike `t.testdir()`, it is a new one at each call, and lies outside of the
 * project.
 */
export function newFolder(t: object): string {
  return removeAfter(t, realpathSync(mkdtempSync(join(tmpdir(), 'lyre-'))))
}

/** @returns the folder. */
export function removeAfter(t: object, folder: string): string {
  folders.set(t, [...(folders.get(t) ?? []), folder])
  return folder
}

export async function removeFolders(t: object): Promise<void> {
  // Windows refuses to remove a folder while a file in it is still being closed.
  const options = { recursive: true, force: true, maxRetries: process.platform === 'win32' ? 5 : 0 }
  for (const folder of folders.get(t) ?? []) await rm(folder, options)
}
