// Runs the waits of synced(). protocol/peers/sync/member-sync.ts decides when one is over.
// Spec: members.md 5.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { SyncContacts, Synced, SyncOptions } from '../../../protocol/peers/sync/member-sync.ts'
import { checkSignal } from '../../base/argument-checks.ts'
import type { Waiters, WaitLimits } from '../../base/waiters.ts'
import { UsageError } from '../../errors.ts'
import type { Clock, Host } from '../../host/host.ts'

/** What a wait needs of the node's driver. */
interface Driver {
  readonly phase: string
  readonly state: string
  readonly startCount: number
  now(): number
  run(): void
  contactStatus(): SyncContacts
}

/** What a wait needs of its node. */
export interface SyncingNode {
  readonly clock: Clock
  readonly harmony: Harmony
  readonly driver: Driver
  readonly waiters: Waiters
}

/** How often a wait polls the node if no event comes. */
const STEP_MS = 100

/**
 * Waits until the node is in sync, or until `timeoutMs` has passed.
 * @throws TimeoutError if the node stops; the signal's reason.
 */
export async function awaitSync(
  { clock, harmony, driver, waiters }: SyncingNode,
  options: SyncOptions,
  { timeoutMs, ...limits }: WaitLimits,
): Promise<Synced> {
  checkSignal(limits.signal)?.throwIfAborted()

  const begunAt = driver.now()
  const endAt = begunAt + timeoutMs
  const sync = harmony.sync({ ...options, timeoutMs }, begunAt)
  let result: Synced | undefined
  let isDue = false

  // Each step runs in a later turn of the event loop, so that libraries have first sent their
  // reactions to an event.
  const timer = clock.timer(() => {
    const now = driver.now()
    const { isFinal, isComplete, missing } = sync.step(driver.contactStatus(), now)
    isDue = false
    if (isFinal) result = { isComplete, missing }
    else timer.set(Math.min(endAt, now + STEP_MS))
    driver.run()
    if (result !== undefined) waiters.settle()
  })

  const poll = (): Synced | undefined => {
    if (!isDue && result === undefined) timer.set(clock.now())
    isDue = true
    return result
  }

  const ended = (): void => {
    timer.set(NEVER)
    sync.close()
  }

  return waiters.wait(
    { ...limits, timeoutMs: NEVER },
    { poll, late: () => '', ended, isForPeers: true },
  )
}

/** How long calls such as waitForPeers() wait for the program to call start(). */
const START_WAIT_MS = 10_000

/**
 * Waits until the node is started. While it is stopped, a timer keeps the process from exiting
 * silently. Each call of start() restarts that timer, because programs retry a failed start.
 * @returns what is left of `timeoutMs`.
 */
export async function awaitStart(
  {
    host: { clock },
    driver,
    waiters,
  }: { readonly host: Host; readonly driver: Driver; readonly waiters: Waiters },
  { signal, timeoutMs, site }: WaitLimits,
): Promise<number> {
  const beganAt = clock.now()
  let leftMs = timeoutMs

  while (leftMs > START_WAIT_MS) {
    const state = driver.phase
    const startCount = driver.startCount
    const isStopped = state === 'stopped'
    if (!isStopped && state !== 'starting') break

    await waiters.wait(
      { signal, timeoutMs: isStopped ? START_WAIT_MS : leftMs, site },
      {
        poll: () => {
          // The stop is about to reject this wait.
          if (driver.state === 'stopping') return undefined
          return driver.phase !== state || driver.startCount !== startCount || undefined
        },
        late: () =>
          isStopped
            ? new UsageError('this node has no peers: call start() first')
            : `the node was still starting after ${timeoutMs} ms`,
      },
    )
    leftMs = Math.max(0, timeoutMs - (clock.now() - beganAt))
  }

  return leftMs
}
