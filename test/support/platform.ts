/**
 * What differs between the systems on which the tests run. A `NEEDS_` value is the options of a
 * test that is skipped elsewhere.
 */

import { lstatSync, mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Test } from 'tap'
import { BEACON_MULTICAST } from '../../protocol/discovery/beacon.ts'

export const IS_WINDOWS = process.platform === 'win32'

/** For tests that interrupt a child process. */
export const NEEDS_SIGNALS = { skip: IS_WINDOWS && 'on Windows, kill() runs no signal handler' }

/** For tests of who may read and write a file. */
export const NEEDS_MODES = { skip: IS_WINDOWS && 'Windows has no modes' }

/** For tests that create symbolic links. On Windows that needs a privilege. */
export const NEEDS_LINKS = { skip: !canLink() && 'this user cannot create symbolic links' }

/** For tests that give files to another user. */
export const NEEDS_ROOT = { skip: process.getuid?.() !== 0 && 'needs root' }

/** For tests of the files below /proc. */
export const NEEDS_PROC = { skip: process.platform !== 'linux' && 'only Linux has /proc' }

/** For tests of a folder in memory. */
export const NEEDS_SHM = { skip: process.platform !== 'linux' && 'only Linux has /dev/shm' }

/** For tests that remove a folder while a file in it is open. */
export const NEEDS_UNLINK = { skip: IS_WINDOWS && 'Windows keeps the name of an open file' }

/** The broadcast address of loopback. macOS and the BSDs have none. */
export const LOOPBACK_BROADCAST = /darwin|bsd/.test(process.platform)
  ? undefined
  : '127.255.255.255'

/** Where nodes on loopback send their beacons. */
export const LOOPBACK_BEACONS = LOOPBACK_BROADCAST ?? BEACON_MULTICAST

/**
 * Matches the error code of a socket that wants to share a UDP port which another socket holds
 * alone.
 */
export const PORT_NOT_SHARED = IS_WINDOWS ? /EACCES|EADDRINUSE/ : /EADDRINUSE/

/** Asserts that only its owner can read and write the file. */
export function assertPrivate(t: Test, path: string): void {
  if (NEEDS_MODES.skip) t.pass('the file is private', { ...NEEDS_MODES })
  else t.equal(statSync(path).mode & 0o777, 0o600, 'the file is private')
}

function canLink(): boolean {
  if (!IS_WINDOWS) return true
  const folder = mkdtempSync(join(tmpdir(), 'lyre-link-'))
  try {
    symlinkSync('target', join(folder, 'link'))
    // Wine reports success, but creates nothing.
    return lstatSync(join(folder, 'link')).isSymbolicLink()
  } catch {
    return false
  } finally {
    rmSync(folder, { recursive: true })
  }
}
