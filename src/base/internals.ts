// The only access to a node's internals (see src/node/node-assembly.ts), which the node's public
// class hides from programs.

/**
 * Keyed by the node's clock, because a wrapper or proxy of the node exposes the same clock object.
 */
const internalsByClock = new WeakMap<object, object>()

/** A node calls this once. */
export function setInternals(node: { readonly clock: object }, internals: object): void {
  internalsByClock.set(node.clock, internals)
}

/**
 * Returns a node's internals, or undefined if `node` was not created by this copy of Lyre.
 * @typeParam Part an interface that `NodeAssembly` implements. Each caller declares its own, so
 *   that it need not import the whole node.
 */
export function internalsOf<Part extends object>(node: unknown): Part | undefined {
  return internalsByClock.get(Object(node).clock) as Part | undefined
}

/** Like internalsOf(), for a node that a public function has already checked. */
export function requireInternals<Part extends object>(node: object): Part {
  const internals = internalsOf<Part>(node)
  if (internals === undefined) throw new TypeError('this is not a node of this copy of Lyre')
  return internals
}
