// A queue in one array that is never truncated while small. Setting an array's length to 0 frees
// its memory, and the next push() allocates room for 17 items. A state machine usually queues one
// item at a time, so that would be more garbage than the items themselves. If the queue never
// empties, the consumed slots at its front are removed once they are as many as the waiting items,
// so that each item is moved at most once on average.

/** An empty queue keeps memory for at most this many items. */
const KEPT_MAX = 1_024

/** First in, first out. */
export class Queue<Item> {
  #items: (Item | undefined)[] = []
  #first = 0
  #end = 0

  get length(): number {
    return this.#end - this.#first
  }

  /** The oldest item, without removing it. */
  get first(): Item | undefined {
    return this.#first === this.#end ? undefined : this.#items[this.#first]
  }

  push(item: Item): void {
    this.#items[this.#end++] = item
  }

  /** Removes the oldest item. Undefined if the queue is empty. */
  shift(): Item | undefined {
    if (this.#first === this.#end) return undefined
    const item = this.#items[this.#first]
    this.#items[this.#first++] = undefined
    if (this.#first < this.#end) {
      if (this.#first > KEPT_MAX && this.#first >= this.length) this.#cut()
      return item
    }
    this.#first = 0
    this.#end = 0
    return item
  }

  #cut(): void {
    this.#items = this.#items.slice(this.#first, this.#end)
    this.#end -= this.#first
    this.#first = 0
  }
}
