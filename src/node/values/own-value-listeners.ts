// Lets a part of Lyre follow the values that its own node sets. Programs have no event for that.

import { decodeValue } from '../../../protocol/values/values.ts'
import { LibraryListeners } from '../events/library-listeners.ts'
import type { OwnChange, OwnValue } from './values.ts'

/** The type under which a node passes an {@link OwnChange} to its library listeners. */
export const OWN_CHANGE: unique symbol = Symbol('own value')

/**
 * The listener gets each value as peers get it.
 * @returns a function that ends this.
 */
export function listenToOwnValues(
  node: object,
  listener: (value: Pick<OwnValue, 'key' | 'value' | 'ageMs'>) => void,
): () => void {
  const listeners = LibraryListeners.of(node) as LibraryListeners
  return listeners.add(OWN_CHANGE, ({ key, data, ageMs }: OwnChange) =>
    listener({ key, value: data && decodeValue(data), ageMs }),
  )
}
