// The types for a version that this node (Holding) or a peer (Holder) can serve, completely or in
// part.

import type { LeftOutEntry, OfferValue } from '../../../protocol/files/files.ts'
import type { PieceSet } from '../../../protocol/files/piece-set.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'

/** A version of an offer that this node has pieces of. */
export interface Holding {
  /** The key of the offer's live value. */
  readonly key: string
  /** The encoded manifest. Empty if the node publishes a version that only its peers have. */
  readonly manifest: Uint8Array
  readonly held: PieceSet
  /** The offer as the node announces it now. */
  readonly value: OfferValue
  /**
   * Set if the version was already on the disk, and was not fetched now, so that no offers()
   * handler has seen it yet.
   */
  readonly isKept?: boolean
  /**
   * Reads a piece that is held.
   * @returns undefined if its content has changed.
   */
  read(piece: number): Promise<Uint8Array | undefined>
  /** Frees a result of read() for reuse, after the peer has received it. */
  release(content: Uint8Array): void
}

/** A peer that has fetched the files, or is doing so. */
export interface Holder {
  readonly peer: Peer
  /** The fraction of the files that the peer has, from 0 to 1. */
  readonly progress: number
  /** Whether its disk is full. It continues when space is freed. */
  readonly isDiskFull: boolean
  /** Always empty, because each peer can receive all entries. */
  readonly lacks: readonly LeftOutEntry[]
}
