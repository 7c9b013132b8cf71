// A Merkle tree over the ids of entries, with which two nodes find what differs. All entries of a
// key have the same leaf.
// Spec: maps.md 3.

import { type Entry, type Hash, type Packed, pack, SLOT_BYTES, unpack } from './entry.ts'

export const BRANCHES = 16
/** The level of the leaves. The root has level 0. */
export const LEAF_LEVEL = 3
export const TREE_HASH_BYTES = 16
/** The hash of a branch without entries. */
export const EMPTY: Packed = '\0'.repeat(TREE_HASH_BYTES)

/** A set of entries with different keys. */
export class MerkleTree {
  readonly #hash: Hash
  readonly #leaves = new Map<number, Entry[]>()
  /**
   * The cached branch hashes of each level, by index. Undefined marks a stale hash. Branches that
   * never had an entry are absent.
   */
  readonly #hashes = Array.from(
    { length: LEAF_LEVEL + 1 },
    () => new Map<number, Packed | undefined>(),
  )
  #size = 0

  constructor(hash: Hash) {
    this.#hash = hash
  }

  get size(): number {
    return this.#size
  }

  get root(): Packed {
    return this.hashAt(0, 0)
  }

  has(id: Packed): boolean {
    return this.leaf(leafOf(id)).some((entry) => entry.id === id)
  }

  leaf(index: number): readonly Entry[] {
    return this.#leaves.get(index) ?? []
  }

  /** The entries whose ids begin with these bytes. */
  inSlot(slot: Packed): Entry[] {
    return this.leaf(leafOf(slot)).filter(({ id }) => id.startsWith(slot))
  }

  add(entry: Entry): void {
    const index = leafOf(entry.id)
    const leaf = this.#leaves.get(index)
    if (leaf === undefined) this.#leaves.set(index, [entry])
    else leaf.push(entry)
    this.#size++
    this.#touch(index)
  }

  /** @returns whether the entry was there. */
  delete(entry: Entry): boolean {
    const index = leafOf(entry.id)
    const at = this.leaf(index).indexOf(entry)
    if (at < 0) return false
    this.#leaves.get(index)?.splice(at, 1)
    this.#size--
    this.#touch(index)
    return true
  }

  hashAt(level: number, index: number): Packed {
    const hashes = this.#hashes[level] as Map<number, Packed | undefined>
    const known = hashes.has(index) ? hashes.get(index) : EMPTY
    if (known !== undefined) return known
    const parts = level === LEAF_LEVEL ? this.idsAt(index).sort() : this.hashesBelow(level, index)
    const isEmpty = parts.every((part) => part === EMPTY)
    const hash = isEmpty
      ? EMPTY
      : pack(this.#hash(unpack(parts.join(''))).slice(0, TREE_HASH_BYTES))
    hashes.set(index, hash)
    return hash
  }

  hashesBelow(level: number, index: number): Packed[] {
    return Array.from({ length: BRANCHES }, (_, branch) =>
      this.hashAt(level + 1, index * BRANCHES + branch),
    )
  }

  idsAt(index: number): Packed[] {
    return this.leaf(index).map(({ id }) => id)
  }

  #touch(leaf: number): void {
    for (let level = 0; level <= LEAF_LEVEL; level++) {
      this.#hashes[level]?.set(leaf >> (4 * (LEAF_LEVEL - level)), undefined)
    }
  }
}

export function slotOf(id: Packed): Packed {
  return id.slice(0, SLOT_BYTES)
}

function leafOf(id: Packed): number {
  return (id.charCodeAt(0) << 4) | (id.charCodeAt(1) >> 4)
}
