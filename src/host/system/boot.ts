// The time since this machine booted, and the id of that boot.

import { createHash, randomUUID } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import { run, startOf } from './process-liveness.ts'

/**
 * The uptime of Linux and Windows advances in steps of 10 to 16 ms, and that of macOS and BSD in
 * seconds.
 */
const STEP_MS = ['linux', 'android', 'win32'].includes(process.platform) ? 20 : 1_000
const WINDOWS_KEY =
  'HKLM\\SYSTEM\\CurrentControlSet\\Control\\Session Manager\\Memory Management\\PrefetchParameters'
/** The statfs() type of FUSE, with which LXC provides /proc/uptime. */
const FUSE = 0x65735546

let knownId: string | undefined

/**
 * Creates a monotonic clock that includes time spent suspended. It follows the more precise `now`,
 * and jumps forward when the system's uptime is ahead by more than its resolution, STEP_MS.
 */
export function createUptime(now: () => number): () => number {
  let offsetMs = Number.NEGATIVE_INFINITY
  return () => {
    const systemMs = os.uptime() * 1_000
    const nowMs = now()
    if (systemMs - nowMs > offsetMs + STEP_MS) offsetMs = systemMs - nowMs
    return nowMs + offsetMs
  }
}

/**
 * 32 hexadecimal digits. If the system has no boot id, each process gets its own, so that two boots
 * are never confused.
 */
export function bootId(): string {
  knownId ??= createHash('sha256')
    .update(describeBoot() || randomUUID())
    .digest('hex')
    .slice(0, 32)
  return knownId
}

function describeBoot(): string | undefined {
  try {
    if (process.platform === 'darwin') {
      return run('/usr/sbin/sysctl', '-n', 'kern.bootsessionuuid').trim()
    }
    if (process.platform !== 'win32') {
      // In an LXC container, uptime starts with process 1 while the kernel's boot id stays the
      // same. So use that process's start time.
      if (hasOwnUptime()) return startOf(1)
      return fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim() + timeOffsets()
    }
    // Windows has no boot id, so use the host name and the boot counter.
    const count = /0x[\da-f]+/i.exec(run('reg', 'query', WINDOWS_KEY, '/v', 'BootId'))?.[0]
    return count && `${os.hostname()} ${count}`
  } catch {
    return undefined
  }
}

/**
 * The offsets of this process's time namespace, or empty if there are none. They shift the uptime
 * without changing the boot id.
 */
function timeOffsets(): string {
  try {
    const offsets = fs.readFileSync('/proc/self/timens_offsets', 'utf8')
    return /[a-z] +(?!0 +0$)-?\d/m.test(offsets) ? offsets : ''
  } catch {
    return ''
  }
}

function hasOwnUptime(): boolean {
  try {
    return fs.statfsSync('/proc/uptime').type === FUSE
  } catch {
    return false
  }
}
