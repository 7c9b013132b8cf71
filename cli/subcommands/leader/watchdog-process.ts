// The parent's handle on the watchdog: starts it, and sends it the command's deadlines. If the
// watchdog dies or hangs, the parent kills the command itself.

import { type ChildProcess, spawn } from 'node:child_process'
import { isatty } from 'node:tty'
import type { Lyre } from '../../../src/index.ts'
import type { Leadership } from '../../../src/libraries/leaders/index.ts'
import { HAS_GROUPS } from '../../shared/processes/process-group.ts'
import { ProcessTree } from '../../shared/processes/process-tree.ts'
import {
  type Allowance,
  type Ending,
  instant,
  type Job,
  POLL_MS,
  type WatchdogReport,
  type WatchdogRequest,
  type WriteFailure,
} from './watchdog-messages.ts'

/** The watchdog of one `lyre leader run`. Call close() at the end. */
export class WatchdogProcess {
  /**
   * Resolves when the watchdog accepts requests. That takes seconds on a small machine, so the node
   * waits for it before it contends.
   */
  readonly ready: Promise<void>
  /** Resolves with the reason when the watchdog has exited. The command has been killed by then. */
  readonly ended: Promise<string>
  readonly #process: ChildProcess
  /** The processes of the running command. */
  #processes: ProcessTree | undefined
  #finish: ((ending: Ending) => void) | undefined
  /** The resolver of the pending write for each file descriptor. */
  readonly #writes = new Map<number, (result: WriteFailure | boolean) => void>()
  #isGone = false

  /** @param file the file of this command, which may be a bundle. */
  constructor(file: string) {
    const child = spawn(process.execPath, [...process.execArgv, file, 'leader', 'watchdog'], {
      // On Windows, a detached process would lose the console.
      detached: HAS_GROUPS || !isatty(2),
      stdio: [0, 1, 2, 'ipc'],
    })
    this.#process = child

    this.ready = new Promise((resolve) => {
      child.on('message', (report: WatchdogReport) => {
        if (report.type === 'ready') resolve()
        else if (report.type === 'started')
          this.#processes = new ProcessTree(report.pid, report.mark)
        else if (report.type === 'written') this.#writes.get(report.fd)?.(report.failure ?? true)
        else this.#end(report.ending)
      })
    })

    this.ended = new Promise<string>((resolve) => {
      child.on('error', ({ message }) => resolve(message))
      child.on('exit', (code, signal) => resolve(`it ended with ${signal ?? code}`))
    }).finally(() => {
      const pids = this.#processes?.kill() ?? []
      this.#isGone = true
      for (const end of this.#writes.values()) end(false)
      this.#end(pids.length > 0 ? { cause: 'survived', pids } : { cause: 'ended' })
    })
  }

  /**
   * Runs the command for one term.
   * @param clock the node's clock.
   */
  async run(job: Job, leadership: Leadership, clock: Lyre['clock']): Promise<Ending> {
    const { signal, lease, onRenew } = leadership

    const allow = (): Allowance => {
      // Read the clocks in this order, so that a pause between the two readings shortens the
      // allowed time.
      const from = instant()
      const now = clock.uptime()
      const { endsAt, promisesEndAt } = lease()
      return { from, termMs: endsAt - now, killMs: (endsAt + promisesEndAt) / 2 - now }
    }

    if (signal.aborted || !this.#process.connected) return { cause: 'ended' }
    const ending = new Promise<Ending>((resolve) => {
      this.#finish = resolve
    })
    this.#send({ type: 'run', job, allowance: allow() })

    const unlisten = onRenew(() => this.#send({ type: 'renew', allowance: allow() }))
    const end = () => this.#send({ type: 'end' })
    signal.addEventListener('abort', end)
    // Enforce the deadline here too, in case the watchdog hangs.
    const pollTimer = setInterval(() => allow().killMs <= 0 && this.#processes?.kill(), POLL_MS)

    try {
      return await ending
    } finally {
      clearInterval(pollTimer)
      signal.removeEventListener('abort', end)
      unlisten()
    }
  }

  /**
   * Has the watchdog write a text, one at a time per stream.
   * @returns false if the watchdog is gone.
   * @throws the write's error.
   */
  async write(fd: 1 | 2, text: string): Promise<boolean> {
    if (this.#isGone) return false
    const result = await new Promise<WriteFailure | boolean>((resolve) => {
      this.#writes.set(fd, resolve)
      void this.ready.then(() => this.#send({ type: 'write', fd, text }))
    })
    if (typeof result === 'boolean') return result
    throw Object.assign(new Error(result.message), { code: result.code })
  }

  /** Ends the watchdog. */
  async close(): Promise<void> {
    this.#process.kill('SIGKILL')
    await this.ended
  }

  #send(request: WatchdogRequest): void {
    // Ignore send errors: `ended` reports a dead watchdog.
    this.#process.send(request, () => {})
    // Resume the watchdog in case it got SIGSTOP. It would otherwise neither start nor end the
    // command, while this node keeps the role.
    if (HAS_GROUPS) this.#process.kill('SIGCONT')
  }

  #end(ending: Ending): void {
    this.#processes = undefined
    this.#finish?.(ending)
    this.#finish = undefined
  }
}
