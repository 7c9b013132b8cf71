// Warns a program that keeps sending more than a link carries, because its messages still arrive,
// and nothing else shows how late they are.
// Spec: links.md 7.

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Mistakes } from './mistakes.ts'

interface SendingNode {
  readonly harmony: Harmony
  readonly mistakes: Mistakes
  readonly unconfirmedWork: { readonly hasProgramSent: boolean }
}

/**
 * Call it after each check of the peers. Advice about code is of no use to the user of a command.
 */
export function warnOfLongQueue({ harmony, mistakes, unconfirmedWork }: SendingNode): void {
  const queue = harmony.longQueue
  if (queue === undefined || !unconfirmedWork.hasProgramSent) return

  const seconds = Math.round(queue.queueMs / 1_000)
  const advice =
    `messages to ${queue.name} wait about ${seconds} s, because this program sends more than the ` +
    'link or the peer can take. Await drained() or skip messages while congested() is true, or ' +
    "give a group of pictures or positions the overflow policy 'keep-latest'"
  // No single line of the program is to blame.
  mistakes.warn('queue-long', advice, { stack: '' })
}
