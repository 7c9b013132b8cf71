// The process of the program that `lyre pipe -- COMMAND` runs. It has a session of its own, so it
// gets each signal once, from the pipe, and all that it has started can be ended with it.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import type { Readable, Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ProcessIo } from '../../shared/process-io.ts'
import { startGuard } from '../../shared/processes/orphan-guard.ts'
import { HAS_GROUPS } from '../../shared/processes/process-group.ts'
import {
  createMarker,
  GRACE_MS,
  ProcessTree,
  SIGNALLED,
} from '../../shared/processes/process-tree.ts'
import { unlessAborted } from '../../shared/subcommand-runner.ts'
import { watchErrors } from './last-errors.ts'
import { createSocketPair, inputOf, readRest } from './program-input.ts'

/** On a pipe, Python would hold back its output, and use the encoding of the system. */
const DEFAULT_VARIABLES = { PYTHONUNBUFFERED: '1', PYTHONIOENCODING: 'utf-8' }
const FORWARDED: readonly NodeJS.Signals[] = ['SIGINT', 'SIGHUP']
const POLL_MS = 20

/** A running program. */
export interface ProgramProcess {
  /** Its standard input. It discards what the program can no longer read. */
  readonly input: Writable
  readonly output: Readable
  /** Resolves with its exit code, when it and all that it has started have ended. */
  readonly ended: Promise<number>
  /** The end of its standard error, once it has ended. Empty without `errorsTo`. */
  readonly lastErrors: Promise<string>
}

interface ProgramOptions extends Pick<ProcessIo, 'variables' | 'signal' | 'file'> {
  /** Gets its standard error. Default: it inherits ours, which may be a terminal. */
  readonly errorsTo?: Writable | undefined
  warn(text: string): void
  /** Gets the input that the program has ended without reading. */
  onUnread(bytes: Buffer): void
  /** Called when the program has made room in its input by reading. */
  onRead(): void
}

/**
 * Runs a program until it exits or the signal is aborted.
 * @throws the error of spawn().
 */
export async function startProgram(
  [program = '', ...args]: readonly string[],
  options: ProgramOptions,
): Promise<ProgramProcess> {
  const pair = await createSocketPair()
  const mark = createMarker()
  const guard = startGuard(options.file, mark)
  const child = spawn(program, args, {
    env: { ...DEFAULT_VARIABLES, ...options.variables, [mark]: '1' },
    detached: HAS_GROUPS,
    stdio: [pair?.reader ?? 'pipe', 'pipe', options.errorsTo ? 'pipe' : 'inherit'],
  })
  if (child.pid === undefined) throw (await once(child, 'error'))[0]
  guard.watch(child.pid)

  const ended = supervise(child, new ProcessTree(child.pid, mark), options).finally(async () => {
    guard.release()
    if (pair !== undefined) options.onUnread(await readRest(pair))
  })
  const input = inputOf(pair?.writer ?? (child.stdin as Writable), options)
  const readErrors = options.errorsTo && watchErrors(child.stderr as Readable, options.errorsTo)
  const lastErrors = ended.then(readErrors ?? (() => ''), () => '')
  return { input, output: child.stdout as Readable, ended, lastErrors }
}

async function supervise(
  child: ChildProcess,
  processes: ProcessTree,
  { signal, warn }: ProgramOptions,
): Promise<number> {
  const exited = once(child, 'exit')
  await unlessAborted(exited, signal)

  // On Windows, the console sends Ctrl-C to the program too, and terminate() would kill it at once.
  if (HAS_GROUPS) processes.terminate(FORWARDED.find((name) => exitCodeOf(name) === signal.reason))
  const killAt = performance.now() + GRACE_MS
  while (processes.isAlive()) {
    if (performance.now() >= killAt) {
      const pids = processes.kill()
      warn(
        `a process of ${child.spawnfile} has not ended within ${GRACE_MS / 1_000} s, so it gets SIGKILL`,
      )
      if (pids.length > 0)
        warn(`the processes ${pids.join(', ')} belong to another user: end them, and avoid sudo`)
      break
    }
    await sleep(POLL_MS)
  }

  const [code, name] = (await exited) as [number | null, NodeJS.Signals]
  return code ?? exitCodeOf(name)
}

function exitCodeOf(name: NodeJS.Signals): number {
  return SIGNALLED + constants.signals[name]
}
