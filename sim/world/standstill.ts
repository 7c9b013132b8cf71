// Says why a test hangs: it awaits a simulated node, and nothing lets virtual time pass.
// biome-ignore-all lint/style/noRestrictedGlobals: this watches the real process between runs.

import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import type { VirtualClock } from './clock.ts'

/** Well below the time limits of test runners. */
const CHECK_MS = 1_500
const IDLE_SHARE_MAX = 0.1
/** With these, the process may wait for something real. */
const REAL_WORK = /^(TCP|UDP|Process|FSReq)/i
/** The exit code of Node.js for a top-level await that never settles. */
const UNSETTLED = 13
const TEXT =
  'lyre: a simulated node has work, but virtual time stands still, so an await of it never ends: write await simulation.runUntil(promise)'

// Test runners replace the timers later.
const { setTimeout, clearTimeout } = timers

/** Only the simulation that was used last can be the cause. */
let resting: { readonly hasNewWork: () => boolean; readonly timer: NodeJS.Timeout } | undefined
let watchesExit = false

/** Call it when a clock begins to stand still. */
export function watchStandstill(clock: VirtualClock): void {
  forgetStandstill()
  const { plannedCount } = clock
  const hasNewWork = (): boolean => clock.plannedCount !== plannedCount

  let before = performance.eventLoopUtilization()
  const timer = setTimeout(() => {
    const isIdle = performance.eventLoopUtilization(before).utilization < IDLE_SHARE_MAX
    before = performance.eventLoopUtilization()
    if (process.getActiveResourcesInfo().some((name) => REAL_WORK.test(name))) forgetStandstill()
    else if (isIdle) report()
    else timer.refresh()
  }, CHECK_MS).unref()
  resting = { hasNewWork, timer }

  if (!watchesExit) process.once('beforeExit', () => process.once('exit', reportAtExit))
  watchesExit = true
}

export function forgetStandstill(): void {
  clearTimeout(resting?.timer)
  resting = undefined
}

/** node:test fails a test that is still waiting when the process has nothing left to do. */
function reportAtExit(code: number): void {
  const final = Number(process.exitCode ?? code)
  if (final === UNSETTLED || (final !== 0 && 'NODE_TEST_CONTEXT' in process.env)) report()
}

function report(): void {
  if (resting?.hasNewWork()) console.warn(TEXT)
  forgetStandstill()
}
