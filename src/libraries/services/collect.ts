// collect(), for nodes and for tabs.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { UsageError } from '../kit.ts'

/** What one peer answered: `value`, or `error` if the call failed there or could not reach it. */
export interface Reply<Value> {
  readonly peer: Peer
  readonly value?: Value
  readonly error?: Error
}

/** A reply of one peer. A check of `error` narrows the type of `value`. */
export type SettledReply<Value> =
  | { readonly peer: Peer; readonly value: Value; readonly error?: undefined }
  | { readonly peer: Peer; readonly value?: undefined; readonly error: Error }

/**
 * Waits for all replies of a call: `await collect(all(lyre, lamp).off())`. A failure at one peer is
 * a reply with an `error`.
 * @param replies the call, or what awaiting it has given.
 * @throws as a loop over the replies does, such as the CallError `unserved` if no peer serves the
 *   method.
 */
export async function collect<Value>(
  replies: AsyncIterable<Reply<Value>> | readonly SettledReply<Value>[],
): Promise<SettledReply<Value>[]> {
  if (!Array.isArray(replies) && !(Symbol.asyncIterator in Object(replies)))
    throw new UsageError('collect() takes a call of all(), as in collect(all(lyre, lamp).off())')

  const collected: SettledReply<Value>[] = []
  for await (const reply of replies) collected.push(reply as SettledReply<Value>)
  return collected
}
