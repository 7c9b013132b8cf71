// A doubly linked queue, from which any item can be removed in O(1). In a Set, finding the first
// item gets slower with each removal.

interface Link<Item> {
  readonly item: Item
  before: Link<Item> | undefined
  after: Link<Item> | undefined
}

/** First in, first out. It holds an item at most once. */
export class LinkedQueue<Item> {
  readonly #links = new Map<Item, Link<Item>>()
  #first: Link<Item> | undefined
  #last: Link<Item> | undefined

  /** The oldest item, without removing it. */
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

  /** @returns whether the item was in the queue. */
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
