// Files that this node or a peer can send, as a whole or in part.

import type { LeftOutEntry, OfferValue } from '../../../protocol/files/files.ts'
import type { PieceSet } from '../../../protocol/files/piece-set.ts'
import type { Peer } from '../../../protocol/peers/peer-record.ts'

/** A version of an offer that this node has pieces of. */
export interface Holding {
  /** Of the live value. */
  readonly key: string
  /** As it is sent. Empty if the node publishes a version that only its peers have. */
  readonly manifest: Uint8Array
  readonly held: PieceSet
  /** What the node says about it now. */
  readonly value: OfferValue
  /** Set if it comes from the disk, so that no handler has been called for it. */
  readonly isKept?: boolean
  /** Reads a piece that is held. @returns undefined if it is not what it was. */
  read(piece: number): Promise<Uint8Array | undefined>
  /** Takes back a result of read() that the peer has received. */
  release(content: Uint8Array): void
}

/** A peer that has fetched the files, or is doing so. */
export interface Holder {
  readonly peer: Peer
  /** How much it has, from 0 to 1. */
  readonly progress: number
  /** Whether its disk is full. It goes on when there is room. */
  readonly isDiskFull: boolean
  /** What it cannot get, because it runs an earlier version of Lyre. Such a peer gets no dates and permissions either. */
  readonly lacks: readonly LeftOutEntry[]
}
