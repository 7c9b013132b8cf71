// Files that this node can send, as a whole or in part.

import type { OfferValue } from '../../../protocol/files/files.ts'
import type { PieceSet } from '../../../protocol/files/piece-set.ts'

/** A version of an offer that this node has pieces of. */
export interface Holding {
  /** Of the live value. */
  readonly key: string
  /** As it is sent. */
  readonly manifest: Uint8Array
  readonly held: PieceSet
  /** What the node says about it now. */
  readonly value: OfferValue
  /** Reads a piece that is held. @returns undefined if it is not what it was. */
  read(piece: number): Promise<Uint8Array | undefined>
  /** Takes back a result of read() that the peer has received. */
  release(content: Uint8Array): void
}
