// Checks whether the process that left a lock is still running. Its pid is not enough, because
// systems reuse pids, above all after a reboot and in containers.

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { uptime } from 'node:os'
import { basename } from 'node:path'
import { parseProcessStat } from '../../base/process-stat.ts'

/**
 * Boot times this close count as the same boot, because they are calculated from the wall clock,
 * which gets corrected.
 */
const BOOT_TOLERANCE_MS = 20_000
const TOOL_TIMEOUT_MS = 3_000
/** Systems truncate program names to this length. */
const NAME_LENGTH = 15

/** Describes this process for a lock file: pid, start time, boot time, and program. */
export function describeProcess(): string {
  const start = startOf(process.pid)
  const more = start === '' ? ` ${bootedAt()} ${basename(process.execPath)}` : ''
  return `${process.pid} ${start}${more}`
}

/**
 * Whether the process that describeProcess() described is still running.
 * @param writtenAt when the description was written. Used only if the description has nothing but a
 *   pid.
 */
export function isRunning(description: string, writtenAt: number): boolean {
  const [number, start, boot, ...words] = description.split(' ')
  const pid = Number(number)
  if (!exists(pid) || startOf(pid) !== start) return false
  if (start !== '') return true
  if (boot === undefined) return writtenAt > bootedAt() - BOOT_TOLERANCE_MS
  if (Math.abs(Number(boot) - bootedAt()) > BOOT_TOLERANCE_MS) return false
  const program = programOf(pid)
  return program === undefined || shortened(program) === shortened(words.join(' '))
}

function exists(pid: number): boolean {
  if (!Number.isInteger(pid) || pid < 1) return false
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/**
 * A process's start time in ticks since boot, together with the boot id. Empty if the system does
 * not provide them.
 */
export function startOf(pid: number): string {
  try {
    const stat = parseProcessStat(readFileSync(`/proc/${pid}/stat`, 'utf8'))
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    // A zombie has ended, and only waits for its parent.
    return stat?.state === 'Z' ? 'ended' : `${stat?.startTicks}@${boot}`
  } catch {
    return ''
  }
}

function bootedAt(): number {
  return Math.round(Date.now() - uptime() * 1_000)
}

/**
 * The name of the file that a process runs. Undefined if the system does not tell it. On Linux,
 * processes can rename themselves.
 */
function programOf(pid: number): string | undefined {
  try {
    if (process.platform === 'darwin') {
      return run('/bin/ps', '-o', 'ucomm=', '-p', String(pid)).trim() || undefined
    }
    if (process.platform !== 'win32') return undefined
    const table = run('tasklist', '/FO', 'CSV', '/NH', '/FI', `PID eq ${pid}`)
    return new RegExp(`^"([^"]+)","${pid}"`, 'm').exec(table)?.[1]
  } catch {
    return undefined
  }
}

function shortened(program: string): string {
  return program.slice(0, NAME_LENGTH).toLowerCase()
}

/**
 * The output of a tool of the system.
 * @throws if it fails.
 */
export function run(tool: string, ...args: string[]): string {
  return execFileSync(tool, args, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
    timeout: TOOL_TIMEOUT_MS,
    windowsHide: true,
  })
}
