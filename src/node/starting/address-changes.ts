// Moves a running node to the current addresses of its machine. A node that has started without an
// interface joins the network here.

import type { AddressState, AddressWatcher } from '../discovery/address-watcher.ts'
import type { NodeCore } from '../node-core.ts'
import type { Run } from '../run/run.ts'

/** Harmony starts only once the node has an address to announce to peers. */
export function startHarmony({ harmony, parts }: NodeCore, at: AddressState): void {
  if (at.ownEndpoints.length > 0) harmony.start(at.endpoint, at.ownEndpoints, parts.headers)
}

/**
 * Checks the addresses of the machine, if it is time to.
 * @returns how long the machine slept.
 */
export function checkAddresses(node: NodeCore, now: number): number {
  const { host, hooks, lifecycle, parts, driver } = node
  const run = lifecycle.current
  const watcher = run.network?.watcher
  const checkResult = watcher?.check(now, parts.discoveries.heardAddresses())
  if (watcher === undefined || checkResult === undefined) return 0

  const { sleptMs, mustFollow } = checkResult
  if (sleptMs > 0) driver.trace({ type: 'woke', reason: `slept ${Math.round(sleptMs)} ms` })
  if (sleptMs === 0 && !mustFollow && !parts.list.some((part) => part.isPartial)) return 0

  lifecycle.jobs
    .take(() => follow(node, run, watcher, sleptMs))
    .catch((error: unknown) => host.surface(error))
  hooks?.handleWake()
  return sleptMs
}

async function follow(
  node: NodeCore,
  run: Run,
  watcher: AddressWatcher,
  sleptMs: number,
): Promise<void> {
  if (run.network?.watcher !== watcher || !run.isOnline) return
  const { harmony, parts, driver } = node
  const wasOffline = watcher.addressState.ownEndpoints.length === 0
  const { isElsewhere, isBack, failure } = await watcher.follow()

  const { addressState } = watcher
  const { endpoint, ownEndpoints } = addressState
  if (wasOffline) startHarmony(node, addressState)
  else if (isElsewhere) harmony.move(endpoint, ownEndpoints, driver.now())
  const change = { isElsewhere, isBack: isBack || sleptMs > 0 }
  const followed = parts.list.map((part) => part.follow?.(addressState, change))

  if (isElsewhere) {
    const reason = 'the addresses of this machine changed'
    driver.trace({ type: 'interfaces', endpoint, reason })
  }
  if (failure !== '') driver.trace({ type: 'interfaces', reason: failure })
  await Promise.all(followed)
  driver.armParts()
  driver.run()
}
