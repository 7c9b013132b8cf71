// The watchdog: a process in a session of its own, which runs the command of `lyre leader run`. It ends the command when the lease
// runs out, also if its parent was killed or stopped.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { UsageError } from '../../../src/index.ts'
import {
  type Allowance,
  type Ending,
  elapsedMs,
  type Job,
  LOOK_MS,
  type Order,
  type Report,
} from './orders.ts'
import { HAS_GROUPS, signalGroup } from './process-group.ts'

/** The longest time between SIGTERM and SIGKILL. `lyre` itself exits 5 s after a signal. */
const GRACE_MS = 3_000
/** A shell ends with this plus the number of the signal that ended its program. */
const SIGNALLED = 128
/** Reads the number of a group, and kills the group if its input ends before a second line, because the watchdog was killed. */
const GUARD = 'trap "" HUP INT TERM; read -r group && { read -r done || kill -KILL "-$group"; }'

/** One run of the command. */
interface Run {
  allowance: Allowance
  isUnwanted: boolean
}

/** Obeys the parent process until it is gone. @throws UsageError if that is not `lyre leader run`. */
export async function watch(): Promise<number> {
  if (process.send === undefined) throw new UsageError('only lyre leader run starts the watchdog')
  // A service manager signals all processes of a service, and the watchdog has to be the last one.
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.removeAllListeners(name).on(name, () => {})
  }
  let run: Run | undefined
  let running: Promise<void> | undefined
  process.on('message', (order: Order) => {
    if (order.type === 'run') {
      run = { allowance: order.allowance, isUnwanted: false }
      running = supervise(order.job, run).then((ending) => report({ type: 'ended', ending }))
    } else if (run === undefined) return
    else if (order.type === 'renew') run.allowance = order.allowance
    else run.isUnwanted = true
  })
  report({ type: 'ready' })
  if (process.connected) await once(process, 'disconnect')
  if (run !== undefined) run.isUnwanted = true
  await running
  return 0
}

function report(message: Report): void {
  // The parent may be gone.
  process.send?.(message, undefined, undefined, () => {})
}

/** Runs the command in a group of its own, until all processes of the group have ended. */
async function supervise({ command, variables, output }: Job, run: Run): Promise<Ending> {
  const [program = '', ...args] = command
  const guard = HAS_GROUPS
    ? spawn('/bin/sh', ['-c', GUARD], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
    : undefined
  // Some containers have no shell. There, only the parent ends the command of a killed watchdog.
  guard?.on('error', () => {}).stdin?.on('error', () => {})
  try {
    if (isOver(run, 'termMs')) return { cause: 'ended' }
    const child = spawn(program, args, {
      env: variables,
      detached: HAS_GROUPS,
      stdio: [0, output, 2],
    })
    const { pid } = child
    if (pid === undefined) throw (await once(child, 'error'))[0]
    guard?.stdin?.write(`${pid}\n`)
    report({ type: 'started', pid })
    const exited = once(child, 'exit')
    const isRunning = () => child.exitCode === null && child.signalCode === null
    const mayRun = () => !run.isUnwanted && !isOver(run, 'termMs')
    while (isRunning() && mayRun()) await sleep(LOOK_MS)
    const hasEndedItself = !isRunning() && mayRun()
    await endGroup(pid, run)
    const [code, signal] = (await exited) as [number | null, NodeJS.Signals]
    if (!hasEndedItself) return { cause: 'ended' }
    return { cause: 'exit', code: code ?? SIGNALLED + constants.signals[signal] }
  } catch (error) {
    return { cause: 'unstarted', message: (error as Error).message }
  } finally {
    guard?.stdin?.end('\n')
  }
}

/** No event reports the end of a group. It does not wait after SIGKILL, because a container without init keeps dead processes in their group for ever. */
async function endGroup(pid: number, run: Run): Promise<void> {
  const graceEndsAt = performance.now() + GRACE_MS
  let isThere = signalGroup(pid, 'SIGTERM')
  while (isThere && performance.now() < graceEndsAt && !isOver(run, 'killMs')) {
    await sleep(LOOK_MS / 5)
    isThere = signalGroup(pid, 0)
  }
  if (isThere) signalGroup(pid, 'SIGKILL')
}

function isOver({ allowance }: Run, limit: 'termMs' | 'killMs'): boolean {
  return elapsedMs(allowance.from) >= allowance[limit]
}
