// Reads the pieces of one file in their order, without the disk of this node.

import type { OfferValue } from '../../../protocol/files/files.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import type { PieceTable } from '../../../protocol/files/piece-table.ts'
import { OfferEndedError } from './errors.ts'
import type { FilesHub } from './hub.ts'
import type { FileStore } from './store.ts'

/** The pieces of one transfer arrive in any order. So a reading holds twice as many: those that it gives out, and the next ones. */
const BATCH_PIECES = 4

/** The version whose pieces are read. */
export interface ReadSubject {
  readonly hub: FilesHub
  readonly hash: FileStore['hash']
  readonly key: string
  readonly version: OfferValue
  readonly pieces: PieceTable
}

/**
 * Gets the first pieces from `first` on, but not the piece `end`. The node does not become a holder, so publishers do not count it.
 * @throws the signal's reason; OfferEndedError.
 */
export async function readBatch(
  subject: ReadSubject,
  [first, end]: readonly [first: number, end: number],
  signal: AbortSignal,
): Promise<Uint8Array[]> {
  const { hub, hash, key, version, pieces } = subject
  const count = Math.min(BATCH_PIECES, end - first)
  const holding = hub.holding(key, version.id)
  const batch = await Promise.all(
    Array.from({ length: count }, (_, index) =>
      holding?.held.has(first + index) ? holding.read(first + index) : undefined,
    ),
  )
  const held = new PieceSet(pieces.count)
  for (let piece = 0; piece < pieces.count; piece++) {
    if (piece < first || piece >= first + count || batch[piece - first]) held.add(piece)
  }
  // The transfer uses the memory of a piece again.
  const write = async (piece: number, bytes: Uint8Array): Promise<void> => {
    batch[piece - first] = bytes.slice()
  }
  const options = { id: version.id, isManifest: false, pieces, held, hash, write }
  if (!held.isComplete) await hub.fetch(key, { version, signal }, options)
  return batch as Uint8Array[]
}

/** Calls back when no node has the version any more, also at once. @returns a function that ends this. */
export function onceGone(
  { hub, key, version }: Pick<ReadSubject, 'hub' | 'key' | 'version'>,
  callback: (error: OfferEndedError) => void,
): () => void {
  const check = (changed: string): void => {
    if (changed !== key || hub.holding(key, version.id) !== undefined) return
    if (hub.holders(key, version.id).length > 0) return
    callback(new OfferEndedError(`no peer has this version of ${version.name} any more`))
  }
  check(key)
  return hub.watch(check)
}
