// Runs the commands of `lyre fetch --then` and `--check`.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Trial } from '../../../src/libraries/files/index.ts'
import type { Surroundings } from '../../shared/surroundings.ts'

/** A shell ends with this plus the number of the signal that ended its program. */
const SIGNALLED = 128
/** A shutdown sends its signal to the command and to this process within this time. */
const SHUTDOWN_MS = 1_000
const STDERR = 2
/**
 * Runs the command in `$0`, beside a guard that waits for a line on descriptor 3. If this process is killed, no line comes, and the
 * guard ends the command, which would otherwise run without a time limit, and beside the repeated trial.
 */
const GUARDED =
  '( (read -r line <&3 || kill -KILL 0) >/dev/null 2>&1 & ); exec /bin/sh -c "$0" 3<&-'

/**
 * Names come from peers, so they are passed only in variables. The command writes to standard error, which keeps lines of JSON
 * clean. It gets no pipe, so daemons that it starts hold nothing up, and outlive this process.
 * @throws Error if it fails.
 */
export async function runTrial(
  { flag, command }: { readonly flag: '--then' | '--check'; readonly command: string },
  { id = '', name, from, folder, isReturn, attempt, signal }: Trial,
  variables: Surroundings['variables'],
): Promise<void> {
  const env = {
    ...variables,
    LYRE_UPDATE_ID: id,
    LYRE_UPDATE_NAME: name.replaceAll('\0', ''),
    LYRE_UPDATE_FROM: from.replaceAll('\0', ''),
    LYRE_UPDATE_FOLDER: folder,
    LYRE_UPDATE_STEP: flag === '--check' ? 'check' : isReturn ? 'return' : 'trial',
    LYRE_UPDATE_ATTEMPT: String(attempt),
  }
  const stdio = ['ignore', STDERR, STDERR] as const
  const child =
    process.platform === 'win32'
      ? spawn(command, { shell: true, env, stdio: [...stdio] })
      : spawn('/bin/sh', ['-c', GUARDED, command], {
          env,
          detached: true,
          stdio: [...stdio, 'pipe'],
        })
  // The guard is gone if its group was killed.
  const guard = (child.stdio[3] as Writable | undefined)?.on('error', () => {})
  const end = () => endGroup(child)
  signal.addEventListener('abort', end)
  try {
    const [code, cause] = (await once(child, 'exit')) as [number | null, string | null]
    if (code === 0) return
    // A trial that a shutdown interrupts has not failed.
    if (code === null || code > SIGNALLED) await sleep(SHUTDOWN_MS, undefined, { signal })
    throw new Error(`the command of ${flag} ended with ${code ?? cause}`)
  } finally {
    signal.removeEventListener('abort', end)
    guard?.end('\n')
  }
}

/** Ends the command and its children at once, so that they do not run beside the next command. */
function endGroup(child: ChildProcess): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL')
  } catch {
    // Windows has no groups of processes, and the group may be gone.
    child.kill('SIGKILL')
  }
}
