// Runs the waits of synced(). protocol/peers/sync/member-sync.ts decides when one is over.
// Spec: members.md 5.

import { NEVER } from '../../protocol/base/time.ts'
import type { Synced, SyncOptions } from '../../protocol/peers/sync/member-sync.ts'
import { checkSignal } from '../base/argument-checks.ts'
import type { WaitLimits } from '../base/waiters.ts'
import { UsageError } from '../errors.ts'
import type { NodeCore } from './node-core.ts'

/** How often a wait polls the node if no event comes. */
const STEP_MS = 100

/**
 * Waits until the node is in sync, or until `timeoutMs` has passed.
 * @throws TimeoutError if the node stops; the signal's reason.
 */
export async function awaitSync(
  { host: { clock }, harmony, driver, parts, lifecycle, waiters }: NodeCore,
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
    const contacts = lifecycle.current.isOnline ? parts.discoveries.contacts() : 'pending'
    const { isFinal, isComplete, missing } = sync.step(contacts, now)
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
  { host: { clock }, lifecycle, waiters }: NodeCore,
  { signal, timeoutMs, site }: WaitLimits,
): Promise<number> {
  const beganAt = clock.now()
  let leftMs = timeoutMs

  while (leftMs > START_WAIT_MS) {
    const { stage, network } = lifecycle.current
    if (network !== undefined && stage !== 'opening') break
    const isStopped = stage !== 'opening'

    await waiters.wait(
      { signal, timeoutMs: isStopped ? START_WAIT_MS : leftMs, site },
      {
        poll: () => {
          // The stop is about to reject this wait.
          if (lifecycle.state === 'stopping') return undefined
          return lifecycle.current.stage !== stage || undefined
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
