// Lets a young node meet its peers before it stops, so that they get the work of the program.

import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import type { DeliveryLimits } from '../lifecycle/stop-participant.ts'
import { listsOf } from '../lists/list-queries.ts'

/** What a delivery needs of its node. */
export interface DeliveringNode {
  readonly name: string
  readonly clock: { now(): number }
}

/**
 * Waits until the node has met the peers of a channel, and they have read its reactions to that.
 * @returns undefined if the caller of stop() waits no longer.
 */
export async function meetChannel(
  lyre: DeliveringNode,
  channel: string,
  { signal, timeoutMs }: DeliveryLimits,
): Promise<Synced | undefined> {
  const endAt = lyre.clock.now() + timeoutMs
  const options = { group: groupOfChannel(channel), signal }
  try {
    const met = await listsOf(lyre).sync({ ...options, listens: 'start', timeoutMs })
    const leftMs = endAt - lyre.clock.now()
    if (leftMs > 0 && met.missing.length === 0)
      await listsOf(lyre).sync({ ...options, listens: 'never', timeoutMs: leftMs })
    // Peers still list the previous run of a program that has crashed.
    return { ...met, missing: met.missing.filter(({ name }) => name !== lyre.name) }
  } catch {
    return undefined
  }
}
