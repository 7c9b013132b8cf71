// An index from a key to several items.

/** A key exists only while it has items. They keep the order in which they were added. */
export class SetMap<Key, Item> {
  readonly #sets = new Map<Key, Set<Item>>()

  get(key: Key): Item[] {
    return [...(this.#sets.get(key) ?? [])]
  }

  add(key: Key, item: Item): void {
    this.#sets.set(key, (this.#sets.get(key) ?? new Set<Item>()).add(item))
  }

  delete(key: Key, item: Item): void {
    const items = this.#sets.get(key)
    items?.delete(item)
    if (items?.size === 0) this.#sets.delete(key)
  }
}
