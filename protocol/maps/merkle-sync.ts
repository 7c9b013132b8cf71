// Merkle sync: walks down a peer's hash tree and fetches the entries that differ. Also answers the
// requests of peers.
// Spec: maps.md 5.

import { WireError } from '../base/errors.ts'
import { ENTRY_ID_BYTES, type Packed, sizeOf } from './entry.ts'
import {
  type Answer,
  ASKED_MAX,
  KEYS_MAX,
  MERGE_FACTOR,
  PIECE_BYTES,
  type Request,
  type Tag,
} from './maps.ts'
import { BRANCHES, EMPTY, LEAF_LEVEL, type MerkleTree, slotOf } from './merkle-tree.ts'

const RULE = 'maps.md 5.2'

/** The requesting side of a sync. It has one request in flight at a time. */
export class MerkleSync {
  /** The nodes that the synced peer lists as its own peers. */
  peers: readonly Tag[] = []
  readonly isStranded: boolean
  readonly #own: MerkleTree
  /** The branches that differ, for each level. */
  readonly #differing: number[][] = [[0], [], [], []]
  #slots: Packed[] = []
  #idCount = 0
  #request: Request | undefined

  constructor(own: MerkleTree, isStranded: boolean) {
    this.#own = own
    this.isStranded = isStranded
  }

  /** The next request, the deepest first. Undefined when everything has been fetched. */
  next(number: number): Request | undefined {
    const { isStranded } = this
    const level = this.#differing.findLastIndex((indexes) => indexes.length > 0)
    const indexes = this.#differing[level]?.slice(0, ASKED_MAX)
    this.#request =
      this.#slots.length > 0
        ? { type: 'get', number, isStranded, slots: this.#slots.slice(0, ASKED_MAX) }
        : indexes && { type: 'compare', number, isStranded, level, indexes }
    return this.#request
  }

  /**
   * @returns whether it answers the request under way.
   * @throws WireError if it does not fit that request.
   */
  handleAnswer(answer: Answer): boolean {
    const request = this.#request
    if (request?.number !== answer.number) return false
    if (request.type === 'get') {
      const count = answer.type === 'entries' ? answer.count : 0
      this.#slots.splice(0, checkCount(count, request.slots))
    } else if (request.level === LEAF_LEVEL) {
      this.#handleIds(answer.type === 'ids' ? answer.leaves : [], request.indexes)
    } else if (answer.type === 'hashes') {
      this.#handleHashes(answer.branches, request.level, request.indexes)
      if (request.level === 0) this.peers = answer.peers
    } else throw new WireError(RULE, 'an answer of the wrong type')
    return true
  }

  #handleHashes(
    branches: readonly (readonly Packed[])[],
    level: number,
    indexes: readonly number[],
  ): void {
    this.#differing[level]?.splice(0, checkCount(branches.length, indexes))
    for (const [at, hashes] of branches.entries()) {
      for (const [branch, hash] of hashes.entries()) {
        const index = (indexes[at] as number) * BRANCHES + branch
        if (hash === EMPTY || hash === this.#own.hashAt(level + 1, index)) continue
        this.#differing[level + 1]?.push(index)
      }
    }
  }

  #handleIds(leaves: readonly (readonly Packed[])[], indexes: readonly number[]): void {
    const ids = leaves.flat()
    if (this.#idCount + ids.length > MERGE_FACTOR * KEYS_MAX) {
      throw new WireError(RULE, 'more ids than a map can have')
    }
    this.#differing[LEAF_LEVEL]?.splice(0, checkCount(leaves.length, indexes))
    this.#idCount += ids.length
    this.#slots = [...new Set(ids.filter((id) => !this.#own.has(id)).map(slotOf))]
  }
}

/** @param peers returns this node's peers, which are included in the answer for the root level. */
export function answerOf(tree: MerkleTree, request: Request, peers: () => readonly Tag[]): Answer {
  const { number } = request
  if (request.type === 'get') {
    const slots = piece(request.slots, (slot) => tree.inSlot(slot), sizeOf)
    return { type: 'entries', number, count: slots.length, entries: slots.flat() }
  }
  const { level, indexes } = request
  if (level === LEAF_LEVEL) {
    const leaves = piece(
      indexes,
      (index) => tree.idsAt(index),
      () => ENTRY_ID_BYTES,
    )
    return { type: 'ids', number, leaves }
  }
  const branches = indexes.map((index) => tree.hashesBelow(level, index))
  return { type: 'hashes', number, peers: level === 0 ? peers() : [], branches }
}

/** Splits items into the pieces for messages. */
export function piecesOf<Item>(items: readonly Item[], bytesOf: (item: Item) => number): Item[][] {
  const pieces: Item[][] = []
  let bytes = PIECE_BYTES
  for (const item of items) {
    if (bytes >= PIECE_BYTES) {
      pieces.push([])
      bytes = 0
    }
    pieces.at(-1)?.push(item)
    bytes += bytesOf(item)
  }
  return pieces
}

/** The results for as many leading items as fit into about PIECE_BYTES. */
function piece<Item, Part>(
  items: readonly Item[],
  partsOf: (item: Item) => Part[],
  bytesOf: (part: Part) => number,
): Part[][] {
  const results: Part[][] = []
  let bytes = 0
  for (const item of items) {
    if (bytes >= PIECE_BYTES) break
    const parts = partsOf(item)
    results.push(parts)
    for (const part of parts) bytes += bytesOf(part)
  }
  return results
}

function checkCount(count: number, asked: readonly unknown[]): number {
  if (count >= 1 && count <= asked.length) return count
  throw new WireError(RULE, `an answer to ${count} of ${asked.length} items`)
}
