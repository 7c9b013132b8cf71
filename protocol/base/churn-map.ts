// A map for values that live only briefly. V8 replaces the table of a Map after enough deletions,
// and the outdated table keeps its values alive until a full collection. So each young collection
// would copy thousands of dead values, with all that they hold. Here it holds only empty cells.

interface Cell<Value> {
  value: Value | undefined
}

/** Like a Map, also in the order of its values. */
export class ChurnMap<Key, Value> {
  readonly #cells = new Map<Key, Cell<Value>>()

  get size(): number {
    return this.#cells.size
  }

  has(key: Key): boolean {
    return this.#cells.has(key)
  }

  get(key: Key): Value | undefined {
    return this.#cells.get(key)?.value
  }

  set(key: Key, value: Value): void {
    this.#cells.set(key, { value })
  }

  delete(key: Key): void {
    const cell = this.#cells.get(key)
    if (cell === undefined) return
    cell.value = undefined
    this.#cells.delete(key)
  }

  *values(): Generator<Value> {
    for (const { value } of this.#cells.values()) yield value as Value
  }
}
