// A queue from which any item can leave at once. A Set does that too, but finding its first item takes longer with each removal.

interface Link<Item> {
  readonly item: Item
  before: Link<Item> | undefined
  after: Link<Item> | undefined
}

/** First in, first out. An item stands in it at most once. */
export class LinkedQueue<Item> {
  readonly #links = new Map<Item, Link<Item>>()
  #first: Link<Item> | undefined
  #last: Link<Item> | undefined

  /** The oldest item, which stays. */
  get first(): Item | undefined {
    return this.#first?.item
  }

  push(item: Item): void {
    const link: Link<Item> = { item, before: this.#last, after: undefined }
    if (this.#last === undefined) this.#first = link
    else this.#last.after = link
    this.#last = link
    this.#links.set(item, link)
  }

  /** @returns whether the item was in the line. */
  delete(item: Item): boolean {
    const link = this.#links.get(item)
    if (link === undefined) return false
    const { before, after } = link
    if (before === undefined) this.#first = after
    else before.after = after
    if (after === undefined) this.#last = before
    else after.before = before
    return this.#links.delete(item)
  }
}
