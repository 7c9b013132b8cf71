// A priority queue. Adding and removing take logarithmic time. The comparison must be a strict
// order, and an item's priority must not change while it is in the heap.

/** An item that can be in one heap at a time. The heap sets `place`; it is -1 outside. */
export interface Heaped {
  place: number
}

/** A binary heap. */
export class Heap<Item extends Heaped> {
  readonly #isBefore: (one: Item, other: Item) => boolean
  readonly #items: Item[] = []

  constructor(isBefore: (one: Item, other: Item) => boolean) {
    this.#isBefore = isBefore
  }

  get first(): Item | undefined {
    return this.#items[0]
  }

  /** All items. The first one is the lowest; the others are in no particular order. */
  get items(): readonly Item[] {
    return this.#items
  }

  push(item: Item): void {
    this.#siftUp(item, this.#items.length)
  }

  /** Removes an item if it is in the heap. */
  remove(item: Item): void {
    const { place } = item
    if (this.#items[place] !== item) return
    item.place = -1
    const last = this.#items.pop() as Item
    if (last === item) return
    this.#siftUp(last, place)
    this.#siftDown(last)
  }

  /** Sifts an item up from the index `from`. */
  #siftUp(item: Item, from: number): void {
    let place = from
    while (place > 0) {
      const parentPlace = (place - 1) >> 1
      const parent = this.#items[parentPlace] as Item
      if (!this.#isBefore(item, parent)) break
      this.#put(parent, place)
      place = parentPlace
    }
    this.#put(item, place)
  }

  #siftDown(item: Item): void {
    for (;;) {
      const { place } = item
      const left = this.#items[2 * place + 1]
      const right = this.#items[2 * place + 2]
      const child = left && right && this.#isBefore(right, left) ? right : left
      if (child === undefined || !this.#isBefore(child, item)) return
      this.#put(item, child.place)
      this.#put(child, place)
    }
  }

  #put(item: Item, place: number): void {
    this.#items[place] = item
    item.place = place
  }
}
