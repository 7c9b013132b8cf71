// The watchdog: a process in a session of its own, which runs the command of `lyre leader run`. It
// ends the command when the lease runs out, also if its parent was killed or stopped.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { UsageError } from '../../../src/index.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { startGuard } from '../../shared/processes/orphan-guard.ts'
import { HAS_GROUPS } from '../../shared/processes/process-group.ts'
import { GRACE_MS, isMarker, ProcessTree, SIGNALLED } from '../../shared/processes/process-tree.ts'
import { writeInBackground } from './output-relay.ts'
import {
  type Allowance,
  type Ending,
  elapsedMs,
  type Job,
  POLL_MS,
  type WatchdogReport,
  type WatchdogRequest,
} from './watchdog-messages.ts'

/** One run of the command. */
interface Run {
  allowance: Allowance
  isUnwanted: boolean
}

/**
 * The watchdog's main loop: handles requests until the parent disconnects.
 * @throws UsageError if the parent is not `lyre leader run`.
 */
export async function watch(_settings: object, { file }: ProcessIo): Promise<number> {
  if (process.send === undefined) throw new UsageError('only lyre leader run starts the watchdog')
  // Ignore these signals: a service manager sends them to all processes of a service, and the
  // watchdog has to outlive the command.
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.removeAllListeners(name).on(name, () => {})
  }

  let run: Run | undefined
  let running: Promise<void> | undefined
  const writes = new Set<Promise<unknown>>()
  process.on('message', (request: WatchdogRequest) => {
    if (request.type === 'write') {
      const writing = writeInBackground(request.fd, request.text).then((failure) => {
        writes.delete(writing)
        report({ type: 'written', fd: request.fd, failure })
      })
      writes.add(writing)
    } else if (request.type === 'run') {
      run = { allowance: request.allowance, isUnwanted: false }
      running = supervise(request.job, run, file).then((ending) =>
        report({ type: 'ended', ending }),
      )
    } else if (run === undefined) return
    else if (request.type === 'renew') run.allowance = request.allowance
    else run.isUnwanted = true
  })

  report({ type: 'ready' })
  if (process.connected) await once(process, 'disconnect')
  if (run !== undefined) run.isUnwanted = true
  await running

  // With a write pending, kill this process, because exit() would hang on the pool thread that is
  // blocked in the write.
  if (writes.size > 0) process.kill(process.pid, 'SIGKILL')
  return 0
}

/** Kills the processes of a command whose watchdog was killed. */
export function sweep(
  _settings: object,
  _surroundings: ProcessIo,
  mark: string,
  pid: string,
): number {
  if (!isMarker(mark) || !(Number(pid) > 1))
    throw new UsageError('only the watchdog starts a sweep')
  return new ProcessTree(Number(pid), mark).kill().length === 0 ? 0 : 1
}

function report(message: WatchdogReport): void {
  // Ignore send errors, because the parent may be gone.
  process.send?.(message, undefined, undefined, () => {})
}

/**
 * Runs the command in its own session, until all its processes have ended.
 * @param file the entry file of `lyre`.
 */
async function supervise(
  { command, variables, mark, output }: Job,
  run: Run,
  file: string,
): Promise<Ending> {
  const [program = '', ...args] = command
  const guard = startGuard(file, mark)

  try {
    if (isOver(run, 'termMs')) return { cause: 'ended' }
    const child = spawn(program, args, {
      env: { ...variables, [mark]: '1' },
      detached: HAS_GROUPS,
      stdio: [0, output, 2],
    })
    const { pid } = child
    if (pid === undefined) throw (await once(child, 'error'))[0]

    guard.watch(pid)
    report({ type: 'started', pid, mark })
    const exited = once(child, 'exit')

    const isRunning = () => child.exitCode === null && child.signalCode === null
    const mayRun = () => !run.isUnwanted && !isOver(run, 'termMs')
    while (isRunning() && mayRun()) await sleep(POLL_MS)
    const hasEndedItself = !isRunning() && mayRun()

    const pids = await endProcesses(new ProcessTree(pid, mark), run)
    if (pids.length > 0) return { cause: 'survived', pids }

    const [code, signal] = (await exited) as [number | null, NodeJS.Signals]
    if (!hasEndedItself) return { cause: 'ended' }
    return { cause: 'exit', code: code ?? SIGNALLED + constants.signals[signal] }
  } catch (error) {
    return { cause: 'unstarted', message: (error as Error).message }
  } finally {
    guard.release()
  }
}

/**
 * Sends SIGTERM, and later SIGKILL. Polls in between, because only direct children report their
 * exit.
 * @returns the surviving pids.
 */
async function endProcesses(processes: ProcessTree, run: Run): Promise<number[]> {
  const graceEndsAt = performance.now() + GRACE_MS
  processes.terminate()
  while (processes.isAlive()) {
    if (performance.now() >= graceEndsAt || isOver(run, 'killMs')) return processes.kill()
    await sleep(POLL_MS / 5)
  }
  return []
}

function isOver({ allowance }: Run, limit: 'termMs' | 'killMs'): boolean {
  return elapsedMs(allowance.from) >= allowance[limit]
}
