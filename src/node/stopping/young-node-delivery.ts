// A "young" node is one that stops so soon after its start that it may not have found its peers
// yet. It first has to meet them, or they would never get the values and calls of its program.

import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import { listsOf } from '../lists/list-queries.ts'
import type { PublicNode } from '../public-node.ts'
import type { DeliveryLimits } from '../run/stop-tasks.ts'

/**
 * Waits until the node has met the peers of a channel, and then until they have read what it has
 * sent on meeting them, such as its values.
 * @returns undefined if the caller of stop() waits no longer.
 */
export async function meetChannel(
  lyre: PublicNode,
  channel: string,
  { signal, timeoutMs }: DeliveryLimits,
): Promise<Synced | undefined> {
  const endAt = lyre.clock.now() + timeoutMs
  const options = { group: groupOfChannel(channel), signal }
  try {
    // `start`: discovery gets its usual time, counted from the start of the node. `never`: the
    // second wait gives it no further time, and only waits for the answers of the known peers.
    const met = await listsOf(lyre).sync({ ...options, listens: 'start', timeoutMs })
    const leftMs = endAt - lyre.clock.now()
    if (leftMs > 0 && met.missing.length === 0)
      await listsOf(lyre).sync({ ...options, listens: 'never', timeoutMs: leftMs })
    // A missing node with our own name is probably an earlier run of this program, which has
    // crashed and is still on the lists of peers.
    return { ...met, missing: met.missing.filter(({ name }) => name !== lyre.name) }
  } catch {
    return undefined
  }
}
