// Warns a program that keeps sending more than a link carries, because its messages still arrive,
// and nothing else shows how late they are.
// Spec: links.md 7.

import type { LongQueue } from '../../../protocol/peers/delivery/long-queues.ts'
import type { NodeAssembly } from '../../base/internals.ts'

/**
 * Call it after each check of the peers.
 */
export function warnOfLongQueue({ harmony, usageWarnings, sender }: NodeAssembly): void {
  const queue = harmony.longQueue
  if (queue === undefined || !sender.hasProgramSent) return

  // No single line of the program is to blame.
  usageWarnings.warn('queue-long', adviceOn(queue))
}

function adviceOn({ name, queueMs, messageBytes }: LongQueue): string {
  const seconds = Math.round(queueMs / 1_000)
  if (messageBytes !== undefined) {
    const megabytes = Number((messageBytes / 1_000_000).toPrecision(2))
    return (
      `messages to ${name} wait about ${seconds} s behind one message of ${megabytes} MB. Split ` +
      'it into small messages that you send over time, or share it with lyre/files'
    )
  }

  return (
    `messages to ${name} wait about ${seconds} s, because this program sends more than the ` +
    'link or the peer can take. Await drained() or skip messages while congested() is true, or ' +
    "give a group of pictures or positions the overflow policy 'keep-latest'"
  )
}
