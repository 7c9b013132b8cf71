// The IPC messages between `lyre leader run` and its watchdog process, and the clock that they
// share.

import { uptime } from 'node:os'

/**
 * How often both processes poll the clock. They cannot use one long timer, because timers pause
 * while the machine sleeps.
 */
export const POLL_MS = 50
/**
 * The resolution of the system uptime: 10 to 16 ms on Linux and Windows, and one second elsewhere.
 */
const STEP_MS = ['linux', 'android', 'win32'].includes(process.platform) ? 20 : 1_000

/**
 * A time in milliseconds on two system-wide clocks: `monotonic` is precise, and `uptime` includes
 * system sleep.
 */
export interface Instant {
  readonly monotonic: number
  readonly uptime: number
}

/**
 * How long the command may run. The times count from `from`, so a delayed message cannot extend
 * them.
 */
export interface Allowance {
  readonly from: Instant
  /** Milliseconds until SIGTERM. */
  readonly termMs: number
  /** Milliseconds until SIGKILL. */
  readonly killMs: number
}

/** The command, and how to run it. */
export interface Job {
  readonly command: readonly string[]
  readonly variables: Readonly<Record<string, string | undefined>>
  /** The name of an extra environment variable, by which the command's processes are recognized. */
  readonly mark: string
  /** The file descriptor for its standard output. */
  readonly output: 1 | 2
}

/** A message to the watchdog. */
export type WatchdogRequest =
  | { readonly type: 'run'; readonly job: Job; readonly allowance: Allowance }
  | { readonly type: 'renew'; readonly allowance: Allowance }
  | { readonly type: 'end' }
  | { readonly type: 'write'; readonly fd: 1 | 2; readonly text: string }

/** How the command has ended. All its processes have exited, unless the cause is `survived`. */
export type Ending =
  /** It ended by itself, with this exit code. */
  | { readonly cause: 'exit'; readonly code: number }
  /** The watchdog ended it, on request or because its allowed time ran out. */
  | { readonly cause: 'ended' }
  /** These processes belong to another user, so no signal reaches them. */
  | { readonly cause: 'survived'; readonly pids: readonly number[] }
  | { readonly cause: 'unstarted'; readonly message: string }

/** A message from the watchdog. */
export type WatchdogReport =
  | { readonly type: 'ready' }
  | { readonly type: 'started'; readonly pid: number; readonly mark: string }
  | { readonly type: 'ended'; readonly ending: Ending }
  | { readonly type: 'written'; readonly fd: 1 | 2; readonly failure: WriteFailure | undefined }

/** The system error of a failed write by the watchdog. */
export interface WriteFailure {
  readonly code: string | undefined
  readonly message: string
}

/** The present moment. */
export function instant(): Instant {
  return { monotonic: Number(process.hrtime.bigint() / 1_000n) / 1_000, uptime: uptime() * 1_000 }
}

/** Milliseconds since a moment, including sleep. */
export function elapsedMs(since: Instant): number {
  const now = instant()
  return Math.max(now.monotonic - since.monotonic, now.uptime - since.uptime - STEP_MS)
}
