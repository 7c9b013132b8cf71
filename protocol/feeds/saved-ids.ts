// The ids of the entries that saveFeed() has written, in bounded memory.
// Spec: storage.md.

import { type Range, rangeAt, unite } from './ranges.ts'

/** The ranges of one block. Each takes 24 bytes once the block is full. */
const BLOCK_RANGES = 16_384
/** With 24 MiB, these hold 64 MiB of the shortest lines, even if each line has an epoch of its own. */
const BLOCKS_MAX = 64

/** Ranges in the order of their epochs and numbers. */
interface Block {
  readonly epochs: BigUint64Array
  readonly firsts: Float64Array
  readonly lasts: Float64Array
}

/** A set of ids. It forgets the oldest. */
export class SavedIds {
  readonly #blockRanges: number
  readonly #blocks: Block[] = []
  /** The keys are no strings, because a part of a string keeps the whole file in memory. */
  readonly #recent = new Map<bigint, Range[]>()
  #recentCount = 0

  constructor(blockRanges = BLOCK_RANGES) {
    this.#blockRanges = blockRanges
  }

  has(epoch: string, number: number): boolean {
    const key = BigInt(`0x${epoch}`)
    const ranges = this.#recent.get(key) ?? []
    if (number <= (ranges.at(-1)?.last ?? 0) && rangeAt(ranges, number)) return true
    return this.#blocks.some((block) => isIn(block, key, number))
  }

  add(epoch: string, number: number): void {
    const key = BigInt(`0x${epoch}`)
    let ranges = this.#recent.get(key) ?? []
    const [count, last] = [ranges.length, ranges.at(-1)]
    const range = { first: number, last: number }
    // Entries mostly come in their order.
    if (last?.last === number - 1) ranges[count - 1] = { first: last.first, last: number }
    else if (last === undefined || last.last < number) ranges.push(range)
    else ranges = unite([...ranges, range])
    this.#recent.set(key, ranges)
    this.#recentCount += ranges.length - count
    if (this.#recentCount >= this.#blockRanges) this.#seal()
  }

  #seal(): void {
    const epochs = new BigUint64Array(this.#recentCount)
    const [firsts, lasts] = [new Float64Array(epochs.length), new Float64Array(epochs.length)]
    let index = 0
    for (const key of BigUint64Array.from(this.#recent.keys()).sort()) {
      for (const { first, last } of this.#recent.get(key) as Range[]) {
        epochs[index] = key
        firsts[index] = first
        lasts[index++] = last
      }
    }
    if (this.#blocks.push({ epochs, firsts, lasts }) > BLOCKS_MAX) this.#blocks.shift()
    this.#recent.clear()
    this.#recentCount = 0
  }
}

function isIn({ epochs, firsts, lasts }: Block, key: bigint, number: number): boolean {
  for (let [low, high] = [0, epochs.length]; low < high; ) {
    const middle = (low + high) >>> 1
    const epoch = epochs[middle] as bigint
    if (epoch < key || (epoch === key && (lasts[middle] as number) < number)) low = middle + 1
    else if (epoch > key || (firsts[middle] as number) > number) high = middle
    else return true
  }
  return false
}
