// The only access to a node's internals, which the node's public class hides from programs. Its
// import of their type is the one that runs against the order of the folders.

import type { NodeAssembly } from '../node/node-assembly.ts'

export type { NodeAssembly }

/**
 * Keyed by the node's clock, because a wrapper or proxy of the node exposes the same clock object.
 */
const internalsByClock = new WeakMap<object, NodeAssembly>()

/** A node calls this once. */
export function setInternals(node: { readonly clock: object }, internals: NodeAssembly): void {
  internalsByClock.set(node.clock, internals)
}

/** Returns a node's internals, or undefined if `node` was not created by this copy of Lyre. */
export function internalsOf(node: unknown): NodeAssembly | undefined {
  return internalsByClock.get(Object(node).clock)
}

/** Like internalsOf(), for a node that a public function has already checked. */
export function requireInternals(node: object): NodeAssembly {
  const internals = internalsOf(node)
  if (internals === undefined) throw new TypeError('this is not a node of this copy of Lyre')
  return internals
}
