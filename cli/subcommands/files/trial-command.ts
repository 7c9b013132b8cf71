// Runs the commands of `lyre fetch --then` and `--check`.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Trial } from '../../../src/libraries/files/index.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { lastLinesOf } from './output-tail.ts'

/** A shell exits with 128 + N if signal N has killed its program. */
const SIGNALLED = 128
/** A shutdown sends its signal to the command and to this process within this time. */
const SHUTDOWN_MS = 1_000
/** How long to wait for remaining output. The stream never ends if the command has left a daemon running. */
const OUTPUT_MS = 1_000
const OUTPUT_LENGTH_MAX = 16_384
const STDERR = 2
/**
 * Sends the output of the shell to standard error, and a copy to descriptor 4. A pipe to this process would break when it ends, and
 * take daemons down, whereas tee goes on without the copy. Without a folder for temporary files, there is no copy.
 */
const COPIED = `if { command -v tee && lyre_pipe=$(mktemp -u) && mkfifo -m 600 "$lyre_pipe"; } >/dev/null 2>&1; then
  ( { trap '' PIPE; tee /dev/fd/5 5>&1 >&2 2>/dev/null 4>&- | cat >&4 2>/dev/null; } <"$lyre_pipe" & )
  exec >"$lyre_pipe" 2>&1; rm -f "$lyre_pipe"
fi`
/**
 * Runs the command in `$0`, beside a guard that waits for a line on descriptor 3. If this process is killed, no line comes, and the
 * guard ends the command, which would otherwise run without a time limit, and beside the repeated trial.
 */
const GUARDED = `( (read -r line <&3 || kill -KILL 0) >/dev/null 2>&1 4>&- & ); exec 3<&-
${COPIED}
exec /bin/sh -c "$0" 4>&-`

/** A command, and the flag that has given it. */
interface TrialCommand {
  readonly flag: '--then' | '--check'
  readonly command: string
  readonly limitMs: number
}

/**
 * Names come from peers, so they are passed only in variables. The command writes to standard error, which keeps lines of JSON
 * clean. Daemons that it starts hold nothing up, and outlive this process.
 * @throws Error if it fails, with its last lines.
 */
export async function runTrial(
  { flag, command, limitMs }: TrialCommand,
  { id = '', name, from, folder, isReturn, attempt, signal }: Trial,
  variables: ProcessIo['variables'],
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
          stdio: [...stdio, 'pipe', 'pipe'],
        })
  // The guard is gone if its group was killed.
  const guard = (child.stdio[3] as Writable | undefined)?.on('error', () => {})
  const copy = (child.stdio[4] as Readable | undefined)?.on('error', () => {})
  let output = ''
  copy?.setEncoding('utf8').on('data', (text: string) => {
    output = (output + text).slice(-OUTPUT_LENGTH_MAX)
  })
  const end = () => endGroup(child)
  let isLate = false
  const timer = setTimeout(() => {
    isLate = true
    end()
  }, limitMs)
  signal.addEventListener('abort', end)
  try {
    const [code, cause] = (await once(child, 'exit')) as [number | null, string | null]
    clearTimeout(timer)
    if (code === 0) return
    // A trial that a shutdown interrupts has not failed.
    if (!isLate && (code === null || code > SIGNALLED))
      await sleep(SHUTDOWN_MS, undefined, { signal })
    if (copy)
      await finished(copy, { writable: false, signal: AbortSignal.timeout(OUTPUT_MS) }).catch(
        () => {},
      )
    const failure = isLate
      ? `its ${flag === '--check' ? 'check' : 'trial'} took longer than ${limitMs / 1_000} s`
      : `the command of ${flag} ended with ${code ?? cause}`
    const lines = lastLinesOf(output)
    throw new Error(lines === '' ? failure : `${failure}, and printed: ${lines}`)
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', end)
    guard?.end('\n')
    copy?.destroy()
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
