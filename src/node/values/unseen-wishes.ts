// Lets a library want values without the program seeing them. A program may take each event `value` for one of the keys that it wants.

import type { ValueChange } from '../../../protocol/values/peer-values.ts'
import type { Values } from './values.ts'

const openersOf = new WeakMap<object, () => Values>()

/** A node calls this once. */
export function offerUnseenWishes(node: object, openValues: () => Values): void {
  openersOf.set(node, openValues)
}

/** The listener gets the values of these keys that peers have now, and each change. @returns a function that ends this. @throws UsageError if a limit is exceeded. */
export function wantUnseen(
  node: object,
  wishes: readonly string[],
  listener: (change: ValueChange) => void,
): () => void {
  return (openersOf.get(node) as () => Values)().wantUnseen(wishes, listener)
}
