// The ids of the entries that saveFeed() has written, in bounded memory.
// Spec: storage.md.

import { type Range, rangeAt } from './ranges.ts'

/** The number of ranges per block. A range takes 28 bytes once its block is full. */
const BLOCK_RANGES = 16_384
/**
 * This many blocks take 28 MiB of memory. They index at least 64 MiB of lines, even if each is
 * minimal and has its own epoch.
 */
const BLOCKS_MAX = 64

/** A range of entry numbers that were saved to the same file. */
interface SavedRange extends Range {
  readonly file: number
}

/** Ranges in the order of their epochs and numbers. */
interface Block {
  readonly epochs: BigUint64Array
  readonly firsts: Float64Array
  readonly lasts: Float64Array
  readonly files: Uint32Array
}

/** A set of entry ids. When full, it forgets the oldest. */
export class SavedIds {
  readonly #blockRanges: number
  readonly #blocks: Block[] = []
  /**
   * The keys are bigints, because a sliced string would keep the text of the whole file in memory.
   */
  readonly #recent = new Map<bigint, SavedRange[]>()
  #recentCount = 0
  #deletedUpTo = 0

  constructor(blockRanges = BLOCK_RANGES) {
    this.#blockRanges = blockRanges
  }

  has(epoch: string, number: number): boolean {
    const key = BigInt(`0x${epoch}`)
    const ranges = this.#recent.get(key) ?? []
    if (number <= (ranges.at(-1)?.last ?? 0) && rangeAt(ranges, number)) return true
    return this.#blocks.some((block) => fileIn(block, key, number) > this.#deletedUpTo)
  }

  /** Whether it has a number of the range. It may also count those of deleted files. */
  hasAny(epoch: string, { first, last }: Range): boolean {
    const key = BigInt(`0x${epoch}`)
    if (this.#recent.get(key)?.some((one) => one.first <= last && one.last >= first)) return true
    return this.#blocks.some((block) => fileIn(block, key, first, last) > 0)
  }

  /** @param file the number of the file that has the line. */
  add(epoch: string, number: number, file: number): void {
    if (file <= this.#deletedUpTo) return
    const key = BigInt(`0x${epoch}`)
    const ranges = this.#recent.get(key) ?? []
    const count = ranges.length
    const range = { first: number, last: number, file }
    // Entries mostly come in their order.
    const index = ranges.findLastIndex(({ first }) => first <= number)
    const before = ranges[index]
    if (before !== undefined && before.last >= number) return
    if (before?.last === number - 1 && before.file === file) {
      ranges[index] = { ...range, first: before.first }
    } else ranges.splice(index + 1, 0, range)
    this.#recent.set(key, ranges)
    this.#recentCount += ranges.length - count
    if (this.#recentCount >= this.#blockRanges) this.#seal()
  }

  /** Like add() for each number of the range. */
  addRange(epoch: string, { first, last }: Range, file: number): void {
    const key = BigInt(`0x${epoch}`)
    const ranges = this.#recent.get(key) ?? []
    if (first <= (ranges.at(-1)?.last ?? 0)) {
      for (let number = first; number <= last; number++) this.add(epoch, number, file)
      return
    }
    ranges.push({ first, last, file })
    this.#recent.set(key, ranges)
    if (++this.#recentCount >= this.#blockRanges) this.#seal()
  }

  /** Forgets the ids in the files up to this number. */
  handleDeleted(upTo: number): void {
    if (upTo <= this.#deletedUpTo) return
    this.#deletedUpTo = upTo
    for (const [key, ranges] of this.#recent) {
      const rest = ranges.filter(({ file }) => file > upTo)
      this.#recentCount -= ranges.length - rest.length
      if (rest.length > 0) this.#recent.set(key, rest)
      else this.#recent.delete(key)
    }
  }

  #seal(): void {
    const epochs = new BigUint64Array(this.#recentCount)
    const firsts = new Float64Array(epochs.length)
    const lasts = new Float64Array(epochs.length)
    const files = new Uint32Array(epochs.length)
    let index = 0
    for (const key of BigUint64Array.from(this.#recent.keys()).sort()) {
      for (const { first, last, file } of this.#recent.get(key) as SavedRange[]) {
        epochs[index] = key
        firsts[index] = first
        files[index] = file
        lasts[index++] = last
      }
    }
    if (this.#blocks.push({ epochs, firsts, lasts, files }) > BLOCKS_MAX) this.#blocks.shift()
    this.#recent.clear()
    this.#recentCount = 0
  }
}

/**
 * The number of a file that contains one of these entries, found by binary search. 0 if none is in
 * this block.
 */
function fileIn(block: Block, key: bigint, first: number, last = first): number {
  const { epochs, firsts, lasts, files } = block
  for (let low = 0, high = epochs.length; low < high; ) {
    const middle = (low + high) >>> 1
    const epoch = epochs[middle] as bigint
    if (epoch < key || (epoch === key && (lasts[middle] as number) < first)) low = middle + 1
    else if (epoch > key || (firsts[middle] as number) > last) high = middle
    else return files[middle] as number
  }
  return 0
}
