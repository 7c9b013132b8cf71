// The rule of a stop for a young node: it meets its peers and gives them the work of the program
// within `lingerMs`, or a warning names that work.

import { groupOfChannel } from '../../protocol/channels/channels.ts'
import type { Synced } from '../../protocol/peers/member-sync.ts'
import type { CallSite } from '../base/call-site.ts'
import type { DeliveryLimits } from './lifecycle/stop-participant.ts'
import { listsOf } from './list-queries.ts'
import { mistakesOf } from './mistakes/mistakes.ts'
import { describeUnsent } from './mistakes/unsent-work.ts'

/** What a delivery needs of its node. */
interface DeliveringNode {
  readonly name: string
  readonly clock: { now(): number }
}

/** Work that each peer gets when it enters a channel. */
interface ChannelWork {
  readonly channel: string
  /** For example `the value of level`. */
  readonly what: string
  /** The line of the program. */
  readonly site: CallSite
  /** Whether a peer has entered the channel, even one that has left again. */
  hasMetPeer(): boolean
}

/**
 * Waits until the node has met the peers of a channel, and they have read its reactions to that.
 * @returns undefined if the caller of stop() waits no longer.
 */
export async function meetChannel(
  lyre: Pick<DeliveringNode, 'clock'>,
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
    return met
  } catch {
    return undefined
  }
}

/** Like meetChannel(), and warns if a peer lacks the work, or if nobody has it. */
export async function deliverWork(
  lyre: DeliveringNode,
  { channel, what, site, hasMetPeer }: ChannelWork,
  limits: DeliveryLimits,
): Promise<void> {
  const met = await meetChannel(lyre, channel, limits)
  const text = met && describeUnsent(what, met, { name: lyre.name, hasMetPeer: hasMetPeer() })
  if (text) mistakesOf(lyre).warn('work-unsent', text, site)
}
