// Finds a part of a node from the node's public object, which hides its parts from programs. Each
// part has its own registry beside its class, so that no file has to know the whole node.

/** The clocks of all nodes. A wrapper or proxy of a node exposes the same clock object. */
const clocks = /* @__PURE__ */ new WeakSet<object>()

/** One kind of part, for each node of this copy of Lyre. */
export class NodeRegistry<Part> {
  readonly #byClock = new WeakMap<object, Part>()

  set({ clock }: { readonly clock: object }, part: Part): void {
    clocks.add(clock)
    this.#byClock.set(clock, part)
  }

  /** Undefined if `node` was not created by this copy of Lyre. */
  get(node: unknown): Part | undefined {
    return this.#byClock.get(Object(node).clock)
  }

  /** Like get(), for a node that a public function has already checked. */
  require(node: object): Part {
    const part = this.get(node)
    if (part === undefined) throw new TypeError('this is not a node of this copy of Lyre')
    return part
  }
}

/** Whether this is a node of this copy of Lyre, or a wrapper of one. */
export function isOwnNode(node: unknown): boolean {
  return clocks.has(Object(node).clock)
}
