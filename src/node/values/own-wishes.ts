// The wishes of this node: those of the option `want`, and those of want(). It keeps the node in the group of each.
// Spec: values.md 4.

import { VALUE_KEY_BYTES_MAX } from '../../../protocol/values/values.ts'
import { EVERY_KEY, groupOfWish, NO_KEY, WISHES_MAX } from '../../../protocol/values/wishes.ts'
import { fits } from '../../../protocol/zre/zre.ts'
import { warnOfMqttPattern } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { WarningNode } from '../reporting/warnings.ts'

/** What the wishes need of their node. */
export interface WishesNode {
  /** Also joins groups that the application cannot join. @throws UsageError if the node is in too many groups. */
  join(group: string): void
  leave(group: string): void
}

/** Checks the option `want`, or the argument of want(). @returns the different wishes in it. @throws UsageError */
export function checkWishes(
  given: string | readonly string[],
  node?: WarningNode,
): readonly string[] {
  const wishes: readonly unknown[] = Array.isArray(given) ? given : [given]
  for (const wish of wishes) {
    if (typeof wish !== 'string' || wish === '' || !fits(wish, VALUE_KEY_BYTES_MAX)) {
      throw new UsageError(
        `want has to be a key of 1 to ${VALUE_KEY_BYTES_MAX} bytes of UTF-8, a pattern such as room/*, or a list of these`,
      )
    }
    warnOfMqttPattern(node, wish)
  }
  return limited(new Set(wishes as readonly string[]))
}

/** All wishes of one node. They add up: a key is wanted until the last wish for it is withdrawn. */
export class OwnWishes {
  readonly #node: WishesNode
  /** Whether the option already wants all values. Then no other wish makes a difference, and peers need not know any. */
  readonly #isForAll: boolean
  /** How often each wish is made. */
  readonly #wishCounts = new Map<string, number>()
  /** The same for the wishes whose values the program does not see. */
  readonly #unseenCounts = new Map<string, number>()
  /** How many wishes need each group. Long wishes can share one. */
  readonly #groupCounts = new Map<string, number>()

  /** @param wishes the option `want`. @throws UsageError if the node is in too many groups. */
  constructor(node: WishesNode, wishes: readonly string[]) {
    this.#node = node
    this.#isForAll = wishes.includes(EVERY_KEY)
    if (!this.#isForAll) this.#make([NO_KEY, ...wishes], this.#wishCounts)
  }

  /** The different wishes whose values the program sees. */
  list(): readonly string[] {
    if (this.#isForAll) return [EVERY_KEY]
    return [...this.#wishCounts.keys()].filter((wish) => wish !== NO_KEY)
  }

  /** @returns a function that withdraws them. @throws UsageError if a limit is exceeded; then nothing has changed. */
  add(wishes: readonly string[], { isSeen = true } = {}): () => void {
    if (this.#isForAll) return () => {}
    limited(new Set([...this.list(), ...this.#unseenCounts.keys(), ...wishes]))
    return this.#make(wishes, isSeen ? this.#wishCounts : this.#unseenCounts)
  }

  #make(wishes: readonly string[], counts: Map<string, number>): () => void {
    const made: string[] = []
    const withdraw = (): void => {
      for (const wish of made.splice(0)) {
        const group = groupOfWish(wish)
        count(counts, wish, -1)
        if (count(this.#groupCounts, group, -1) === 0) this.#node.leave(group)
      }
    }
    try {
      for (const wish of wishes) {
        const group = groupOfWish(wish)
        made.push(wish)
        count(counts, wish, 1)
        if (count(this.#groupCounts, group, 1) === 1) this.#node.join(group)
      }
    } catch (error) {
      withdraw()
      throw error
    }
    return withdraw
  }
}

/** Changes a count, and forgets it at 0. @returns the new count. */
function count(counts: Map<string, number>, key: string, change: 1 | -1): number {
  const sum = (counts.get(key) ?? 0) + change
  if (sum === 0) counts.delete(key)
  else counts.set(key, sum)
  return sum
}

function limited(wishes: ReadonlySet<string>): readonly string[] {
  if (wishes.size <= WISHES_MAX) return [...wishes]
  throw new UsageError(
    `a node can want ${WISHES_MAX} keys: name the beginning of several instead, such as room/*`,
  )
}
