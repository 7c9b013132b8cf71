// The subscriptions of this node, from the option `want` and from want(). The node joins one group
// for each. Spec: values.md 4.

import {
  EVERY_KEY,
  groupOfSubscription,
  NO_KEY,
  SUBSCRIPTIONS_MAX,
} from '../../../protocol/values/subscriptions.ts'
import { VALUE_KEY_BYTES_MAX } from '../../../protocol/values/values.ts'
import { fits } from '../../../protocol/zre/zre.ts'
import { warnOfMqttPattern } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { WarningNode } from '../warnings/warnings.ts'

/** What the subscriptions need of their node. */
export interface SubscriptionsNode {
  /**
   * Also joins groups that the application cannot join.
   * @throws UsageError if the node is in too many groups.
   */
  join(group: string): void
  leave(group: string): void
}

/**
 * Checks the option `want`, or the argument of want().
 * @returns the subscriptions without duplicates.
 * @throws UsageError
 */
export function checkSubscriptions(
  given: string | readonly string[],
  node?: WarningNode,
): readonly string[] {
  const subscriptions: readonly unknown[] = Array.isArray(given) ? given : [given]
  for (const subscription of subscriptions) {
    if (
      typeof subscription !== 'string' ||
      subscription === '' ||
      !fits(subscription, VALUE_KEY_BYTES_MAX)
    ) {
      throw new UsageError(
        `want has to be a key of 1 to ${VALUE_KEY_BYTES_MAX} bytes of UTF-8, a pattern such as room/*, or a list of these`,
      )
    }
    warnOfMqttPattern(node, subscription)
  }
  return limited(new Set(subscriptions as readonly string[]))
}

/**
 * All subscriptions of one node. They add up: a key is wanted until the last subscription for it is
 * withdrawn.
 */
export class OwnSubscriptions {
  readonly #node: SubscriptionsNode
  /**
   * Whether the option `want` covers all values. Further subscriptions then change nothing, and
   * peers need not be told of any.
   */
  readonly #isForAll: boolean
  /** The reference count of each subscription whose values the program sees. */
  readonly #subscriptionCounts = new Map<string, number>()
  /** The reference count of each subscription whose values are hidden from the program. */
  readonly #unseenCounts = new Map<string, number>()
  /** How many subscriptions need each group. Long subscriptions can share one. */
  readonly #groupCounts = new Map<string, number>()

  /**
   * @param subscriptions the option `want`.
   * @throws UsageError if the node is in too many groups.
   */
  constructor(node: SubscriptionsNode, subscriptions: readonly string[]) {
    this.#node = node
    this.#isForAll = subscriptions.includes(EVERY_KEY)
    if (!this.#isForAll) this.#make([NO_KEY, ...subscriptions], this.#subscriptionCounts)
  }

  /** The distinct subscriptions whose values the program sees. */
  list(): readonly string[] {
    if (this.#isForAll) return [EVERY_KEY]
    return [...this.#subscriptionCounts.keys()].filter((subscription) => subscription !== NO_KEY)
  }

  /**
   * @returns a function that withdraws them.
   * @throws UsageError if a limit is exceeded; then nothing has changed.
   */
  add(subscriptions: readonly string[], { isSeen = true } = {}): () => void {
    if (this.#isForAll) return () => {}
    limited(new Set([...this.list(), ...this.#unseenCounts.keys(), ...subscriptions]))
    return this.#make(subscriptions, isSeen ? this.#subscriptionCounts : this.#unseenCounts)
  }

  #make(subscriptions: readonly string[], counts: Map<string, number>): () => void {
    const made: string[] = []
    const withdraw = (): void => {
      for (const subscription of made.splice(0)) {
        const group = groupOfSubscription(subscription)
        count(counts, subscription, -1)
        if (count(this.#groupCounts, group, -1) === 0) this.#node.leave(group)
      }
    }
    try {
      for (const subscription of subscriptions) {
        const group = groupOfSubscription(subscription)
        made.push(subscription)
        count(counts, subscription, 1)
        if (count(this.#groupCounts, group, 1) === 1) this.#node.join(group)
      }
    } catch (error) {
      withdraw()
      throw error
    }
    return withdraw
  }
}

/**
 * Changes a count, and forgets it at 0.
 * @returns the new count.
 */
function count(counts: Map<string, number>, key: string, change: 1 | -1): number {
  const sum = (counts.get(key) ?? 0) + change
  if (sum === 0) counts.delete(key)
  else counts.set(key, sum)
  return sum
}

function limited(subscriptions: ReadonlySet<string>): readonly string[] {
  if (subscriptions.size <= SUBSCRIPTIONS_MAX) return [...subscriptions]
  throw new UsageError(
    `a node can want ${SUBSCRIPTIONS_MAX} keys: name the beginning of several instead, such as room/*`,
  )
}
