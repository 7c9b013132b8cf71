// A queue in one array that keeps its memory. Setting the length of an array to 0 frees its memory, and the next push() allocates
// room for 17 items; with one item at a time, as for most inputs of a machine, that is more garbage than the items. If a queue is
// never empty, the removed items at its front are cut off once they are as many as the waiting ones, so that each item is moved
// at most once on average.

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
