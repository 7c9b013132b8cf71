// A size-limited map, for keys of which peers can invent any number.

/** When full, evicts the entry that was set longest ago. */
export class RecentMap<Key, Value> extends Map<Key, Value> {
  readonly #sizeMax: number

  constructor(sizeMax: number) {
    super()
    this.#sizeMax = sizeMax
  }

  override set(key: Key, value: Value): this {
    this.delete(key)
    super.set(key, value)
    if (this.size > this.#sizeMax) this.delete(this.keys().next().value as Key)
    return this
  }
}
