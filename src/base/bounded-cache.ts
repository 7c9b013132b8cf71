// A bounded cache for keys that peers and files can produce without limit. It keeps two generations
// of entries and drops the older one as a whole, because repeatedly deleting the first entry of a
// large Map takes quadratic time.

/** Keeps at least the `count` entries that were set last, and at most twice as many. */
export class BoundedCache<Key, Value> {
  readonly #count: number
  #newer = new Map<Key, Value>()
  #older = new Map<Key, Value>()
  #hasForgotten = false

  constructor(count: number) {
    this.#count = count
  }

  /** Whether an entry was ever dropped. */
  get hasForgotten(): boolean {
    return this.#hasForgotten
  }

  /** The oldest first. */
  entries(): [Key, Value][] {
    return [...this.#older, ...this.#newer]
  }

  get(key: Key): Value | undefined {
    return this.#newer.get(key) ?? this.#older.get(key)
  }

  set(key: Key, value: Value): void {
    this.#older.delete(key)
    if (this.#newer.set(key, value).size < this.#count) return
    this.#hasForgotten ||= this.#older.size > 0
    this.#older = this.#newer
    this.#newer = new Map()
  }

  delete(key: Key): void {
    this.#newer.delete(key)
    this.#older.delete(key)
  }
}

/**
 * Deletes the first entry if there are more than `countMax`. For small collections that need an
 * exact limit or their order.
 */
export function dropOldest<Key>(entries: Map<Key, unknown> | Set<Key>, countMax: number): void {
  const [oldest] = entries.keys()
  if (entries.size > countMax && oldest !== undefined) entries.delete(oldest)
}
