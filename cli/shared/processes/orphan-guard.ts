// Kills a user's command if the process that supervises it is killed.

import { spawn } from 'node:child_process'
import { HAS_GROUPS } from './process-group.ts'

/**
 * A shell script that reads a process group id, and waits for a second line. If its input closes
 * first, it stops the group, runs `lyre leader sweep`, and kills the group.
 */
const GUARD =
  'trap "" HUP INT TERM; read -r group && { read -r done || { kill -STOP "-$group"; "$@" "$group"; kill -KILL "-$group"; }; }'

/** The guard of one run of a command. */
export interface OrphanGuard {
  watch(pid: number): void
  /** Call it when the command's processes have ended. */
  release(): void
}

/**
 * @param file the entry file of `lyre`.
 * @param mark the result of createMarker().
 */
export function startGuard(file: string, mark: string): OrphanGuard {
  const sweeper = [process.execPath, ...process.execArgv, file, 'leader', 'sweep', mark]
  const guard = HAS_GROUPS
    ? spawn('/bin/sh', ['-c', GUARD, 'guard', ...sweeper], {
        detached: true,
        stdio: ['pipe', 'ignore', 'ignore'],
      })
    : undefined
  // Ignore errors, because some containers have no shell.
  guard?.on('error', () => {}).stdin?.on('error', () => {})

  return {
    watch: (pid) => void guard?.stdin?.write(`${pid}\n`),
    release: () => void guard?.stdin?.end('\n'),
  }
}
