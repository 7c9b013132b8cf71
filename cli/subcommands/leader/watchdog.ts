// The watchdog: a process in a session of its own, which runs the command of `lyre leader run`. It ends the command when the lease
// runs out, also if its parent was killed or stopped.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { UsageError } from '../../../src/index.ts'
import type { Surroundings } from '../../shared/surroundings.ts'
import { Family, isMark } from './family.ts'
import {
  type Allowance,
  type Ending,
  elapsedMs,
  type Job,
  LOOK_MS,
  type Order,
  type Report,
} from './orders.ts'
import { HAS_GROUPS } from './process-group.ts'
import { writeInBackground } from './relay.ts'

/** The longest time between SIGTERM and SIGKILL. `lyre` itself exits 5 s after a signal. */
const GRACE_MS = 3_000
/** A shell ends with this plus the number of the signal that ended its program. */
const SIGNALLED = 128
/** Reads the number of a group, and waits for a second line. If its input ends first, the watchdog was killed: it then stops the group, and runs sweep(). */
const GUARD =
  'trap "" HUP INT TERM; read -r group && { read -r done || { kill -STOP "-$group"; "$@" "$group"; kill -KILL "-$group"; }; }'

/** One run of the command. */
interface Run {
  allowance: Allowance
  isUnwanted: boolean
}

/** Obeys the parent process until it is gone. @throws UsageError if that is not `lyre leader run`. */
export async function watch(_settings: object, { file }: Surroundings): Promise<number> {
  if (process.send === undefined) throw new UsageError('only lyre leader run starts the watchdog')
  // A service manager signals all processes of a service, and the watchdog has to be the last one.
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.removeAllListeners(name).on(name, () => {})
  }
  let run: Run | undefined
  let running: Promise<void> | undefined
  const writes = new Set<Promise<unknown>>()
  process.on('message', (order: Order) => {
    if (order.type === 'write') {
      const writing = writeInBackground(order.fd, order.text).then((failure) => {
        writes.delete(writing)
        report({ type: 'written', fd: order.fd, failure })
      })
      writes.add(writing)
    } else if (order.type === 'run') {
      run = { allowance: order.allowance, isUnwanted: false }
      running = supervise(order.job, run, file).then((ending) => report({ type: 'ended', ending }))
    } else if (run === undefined) return
    else if (order.type === 'renew') run.allowance = order.allowance
    else run.isUnwanted = true
  })
  report({ type: 'ready' })
  if (process.connected) await once(process, 'disconnect')
  if (run !== undefined) run.isUnwanted = true
  await running
  // exit() would wait for the thread that writes.
  if (writes.size > 0) process.kill(process.pid, 'SIGKILL')
  return 0
}

/** Kills the processes of a command whose watchdog was killed. */
export function sweep(
  _settings: object,
  _surroundings: Surroundings,
  mark: string,
  pid: string,
): number {
  if (!isMark(mark) || !(Number(pid) > 1)) throw new UsageError('only the watchdog starts a sweep')
  return new Family(Number(pid), mark).kill().length === 0 ? 0 : 1
}

function report(message: Report): void {
  // The parent may be gone.
  process.send?.(message, undefined, undefined, () => {})
}

/** Runs the command in a session of its own, until all its processes have ended. @param file that of `lyre`. */
async function supervise(
  { command, variables, mark, output }: Job,
  run: Run,
  file: string,
): Promise<Ending> {
  const [program = '', ...args] = command
  const sweeper = [process.execPath, ...process.execArgv, file, 'leader', 'sweep', mark]
  const guard = HAS_GROUPS
    ? spawn('/bin/sh', ['-c', GUARD, 'guard', ...sweeper], {
        detached: true,
        stdio: ['pipe', 'ignore', 'ignore'],
      })
    : undefined
  // Some containers have no shell. There, only the parent ends the command of a killed watchdog.
  guard?.on('error', () => {}).stdin?.on('error', () => {})
  try {
    if (isOver(run, 'termMs')) return { cause: 'ended' }
    const child = spawn(program, args, {
      env: { ...variables, [mark]: '1' },
      detached: HAS_GROUPS,
      stdio: [0, output, 2],
    })
    const { pid } = child
    if (pid === undefined) throw (await once(child, 'error'))[0]
    guard?.stdin?.write(`${pid}\n`)
    report({ type: 'started', pid, mark })
    const exited = once(child, 'exit')
    const isRunning = () => child.exitCode === null && child.signalCode === null
    const mayRun = () => !run.isUnwanted && !isOver(run, 'termMs')
    while (isRunning() && mayRun()) await sleep(LOOK_MS)
    const hasEndedItself = !isRunning() && mayRun()
    const pids = await endFamily(new Family(pid, mark), run)
    if (pids.length > 0) return { cause: 'survived', pids }
    const [code, signal] = (await exited) as [number | null, NodeJS.Signals]
    if (!hasEndedItself) return { cause: 'ended' }
    return { cause: 'exit', code: code ?? SIGNALLED + constants.signals[signal] }
  } catch (error) {
    return { cause: 'unstarted', message: (error as Error).message }
  } finally {
    guard?.stdin?.end('\n')
  }
}

/** No event reports the end of a process that is not a child. @returns the processes that go on. */
async function endFamily(family: Family, run: Run): Promise<number[]> {
  const graceEndsAt = performance.now() + GRACE_MS
  family.terminate()
  while (family.isAlive()) {
    if (performance.now() >= graceEndsAt || isOver(run, 'killMs')) return family.kill()
    await sleep(LOOK_MS / 5)
  }
  return []
}

function isOver({ allowance }: Run, limit: 'termMs' | 'killMs'): boolean {
  return elapsedMs(allowance.from) >= allowance[limit]
}
