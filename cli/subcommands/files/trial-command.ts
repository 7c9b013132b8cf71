// Runs the commands of `lyre fetch --then` and `--check`.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { shortenOutput } from '../../../src/fleet/common/crash-message.ts'
import { errorWithOutput } from '../../../src/fleet/common/output-tail.ts'
import type { Trial } from '../../../src/libraries/files/index.ts'
import type { ProcessIo } from '../../shared/process-io.ts'

/** A shell exits with 128 + N if signal N has killed its program. */
const SIGNALLED = 128
/**
 * If a signal kills the command, wait this long for our own signal: a system shutdown signals both
 * within this time.
 */
const SHUTDOWN_MS = 1_000
/**
 * How long to wait for remaining output. The stream never ends if the command has left a daemon
 * running.
 */
const OUTPUT_MS = 1_000
const STDERR = 2
/**
 * Shell code that sends the shell's output to standard error, and through tee a copy to
 * descriptor 4. A direct pipe to this process would break at our exit and kill the command's
 * daemons, whereas tee keeps running. Without a folder for temporary files, no copy is made.
 */
const COPIED = `if { command -v tee && lyre_pipe=$(mktemp -u) && mkfifo -m 600 "$lyre_pipe"; } >/dev/null 2>&1; then
  ( { trap '' PIPE; tee /dev/fd/5 5>&1 >&2 2>/dev/null 4>&- | cat >&4 2>/dev/null; } <"$lyre_pipe" & )
  exec >"$lyre_pipe" 2>&1; rm -f "$lyre_pipe"
fi`
/**
 * Shell code that runs the command in `$0`, and a guard that waits for a line on descriptor 3. If
 * this process is killed, the pipe closes and the guard kills the command. Otherwise the command
 * would run without a time limit, concurrently with the repeated trial.
 */
const GUARDED = `( (read -r line <&3 || kill -KILL 0) >/dev/null 2>&1 4>&- & ); exec 3<&-
${COPIED}
exec /bin/sh -c "$0" 4>&-`

/** A shell command, and the flag that specified it. */
interface TrialCommand {
  readonly flag: '--then' | '--check'
  readonly command: string
  readonly limitMs: number
}

/**
 * Runs a trial command. Names from peers are passed only as environment variables. The command's
 * output goes to standard error, so that it does not mix with lines of JSON. Daemons that the
 * command starts are not waited for, and outlive this process.
 * @throws Error with the last lines of output, if the command fails.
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
  // Ignore write errors, because the guard is gone if its process group was killed.
  const guard = (child.stdio[3] as Writable | undefined)?.on('error', () => {})

  const copy = (child.stdio[4] as Readable | undefined)?.on('error', () => {})
  let output = ''
  copy?.setEncoding('utf8').on('data', (text: string) => {
    output = shortenOutput(output + text)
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

    // The command was killed by a signal. Wait briefly for our own abort, so that a system shutdown
    // does not count as a failed trial.
    if (!isLate && (code === null || code > SIGNALLED))
      await sleep(SHUTDOWN_MS, undefined, { signal })
    if (copy)
      await finished(copy, { writable: false, signal: AbortSignal.timeout(OUTPUT_MS) }).catch(
        () => {},
      )

    const failure = isLate
      ? `its ${flag === '--check' ? 'check' : 'trial'} took longer than ${limitMs / 1_000} s`
      : `the command of ${flag} ended with ${code ?? cause}`
    throw errorWithOutput(failure, ', and printed: ', output)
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
