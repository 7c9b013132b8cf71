// Signals for a group of processes.

import { spawnSync } from 'node:child_process'

/** Windows has neither signals nor groups of processes. */
export const HAS_GROUPS = process.platform !== 'win32'

/**
 * Sends a signal to the process group led by `pid`; signal 0 only tests for it. On Windows, any
 * real signal kills the process tree at once.
 * @returns whether the group had a process.
 */
export function signalGroup(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    if (HAS_GROUPS) return process.kill(-pid, signal)
    process.kill(pid, 0)
    if (signal === 0) return true
    const { status } = spawnSync('taskkill', ['/T', '/F', '/PID', `${pid}`], { windowsHide: true })
    return status === 0 || process.kill(pid)
  } catch (error) {
    // EPERM means that the processes exist, but belong to another user, as under sudo.
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
