// Warns a program that keeps sending more than a link carries. No call fails for that, so nothing
// else shows how late its messages are, or that they were dropped.
// Spec: links.md 7.

import type { LongQueue } from '../../../protocol/peers/delivery/long-queues.ts'
import { isVisitor } from '../../../protocol/zre/zre.ts'
import type { LyreEvent } from '../events/events.ts'
import type { UsageWarnings } from './usage-warnings.ts'

/** Call it after each check of the peers, if the program has sent a message. */
export function warnOfLongQueue(usageWarnings: UsageWarnings, queue: LongQueue | undefined): void {
  if (queue === undefined) return

  // No single line of the program is to blame.
  usageWarnings.warn('queue-long', adviceOn(queue))
}

/** A queue can overflow within a moment, before warnOfLongQueue() has seen it grow. */
export function warnOfOverflow(usageWarnings: UsageWarnings, event: LyreEvent): void {
  if (event.type !== 'exit' || event.cause !== 'limit' || event.lost === 0) return
  if (isVisitor(event.peer)) return

  const advice =
    `messages to ${event.peer.name} were dropped, because this program has sent more than the ` +
    'link or the peer can take. Await drained() whenever congested() is true'
  // It has its own topic, so that it does not hide the warning of a later stop.
  usageWarnings.warn('work-unsent', advice, {}, 'overflow')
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
