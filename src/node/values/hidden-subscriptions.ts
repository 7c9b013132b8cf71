// Lets a library subscribe to values without the program seeing them, because a program may assume
// that each `value` event is for one of its own keys.

import type { ValueChange } from '../../../protocol/values/peer-values.ts'
import { requireInternals } from '../../base/internals.ts'

/**
 * The listener gets the values of these keys that peers have now, and each change.
 * @returns a function that ends this.
 * @throws UsageError if a limit is exceeded.
 */
export function wantUnseen(
  node: object,
  subscriptions: readonly string[],
  listener: (change: ValueChange) => void,
): () => void {
  return requireInternals(node).openValues().wantUnseen(subscriptions, listener)
}
