// A limited number of slots, shared fairly between addresses: for connections of strangers, or for
// nodes that others reported. When all slots are taken, an address with more than its share loses
// one, so that thousands of connections from one address cannot keep others out.
// Spec: harmony.md 7.1, 7.4 and 7.10.

import { quotaKeyOf } from './addresses.ts'

/** Tracks which keys hold a slot, and the address that each slot is charged to. */
export class FairSlots<Key> {
  readonly #max: number
  /** The quota key (see quotaKeyOf()) of each slot, the oldest slot first. */
  readonly #quotaKeys = new Map<Key, string>()
  /** How many slots each quota key has. */
  readonly #counts = new Map<string, number>()

  constructor(max: number) {
    this.#max = max
  }

  get count(): number {
    return this.#quotaKeys.size
  }

  /**
   * Takes a slot.
   * @returns the key that is evicted: undefined if a slot was free. Otherwise it is the oldest key
   *   of the address with the most slots, or the newcomer itself if no address has more slots than
   *   the newcomer's would have.
   */
  take(newcomer: Key, address: string): Key | undefined {
    let evicted: Key | undefined
    if (this.count >= this.#max) {
      evicted = this.rival(address)
      if (evicted === undefined) return newcomer
      this.free(evicted)
    }
    const quotaKey = quotaKeyOf(address)
    this.#quotaKeys.set(newcomer, quotaKey)
    this.#counts.set(quotaKey, (this.#counts.get(quotaKey) ?? 0) + 1)
    return evicted
  }

  /** Frees the slot of a key, if it has one. */
  free(key: Key): void {
    const quotaKey = this.#quotaKeys.get(key)
    if (quotaKey === undefined) return
    this.#quotaKeys.delete(key)
    const count = this.#counts.get(quotaKey) as number
    if (count > 1) this.#counts.set(quotaKey, count - 1)
    else this.#counts.delete(quotaKey)
  }

  clear(): void {
    this.#quotaKeys.clear()
    this.#counts.clear()
  }

  /**
   * The key that has held its slot longest, among the keys for which `isOne` is true (default:
   * all).
   */
  oldest(isOne: (key: Key) => boolean = () => true): Key | undefined {
    for (const key of this.#quotaKeys.keys()) if (isOne(key)) return key
    return undefined
  }

  /** The key that a newcomer from this address would evict, or undefined. */
  rival(address: string): Key | undefined {
    // If each address has one slot, none has more than its share.
    if (this.#counts.size === this.count) return undefined
    const ownCount = this.#counts.get(quotaKeyOf(address)) ?? 0
    // A shortcut for the usual flood from one address: without it, each connection would search all
    // slots.
    if (ownCount * this.#counts.size >= this.count) return undefined
    let most = ''
    let mostCount = ownCount + 1
    for (const [other, count] of this.#counts) {
      if (count <= mostCount) continue
      most = other
      mostCount = count
    }
    for (const [key, other] of this.#quotaKeys) if (other === most) return key
    return undefined
  }
}
