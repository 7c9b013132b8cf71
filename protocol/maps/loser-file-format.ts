// The file in which a holder keeps the losers of conflicts.
// Spec: maps.md 11.4 and 11.5.

import { Reader, Writer } from '../base/bytes.ts'
import { recordsIn, writeRecord } from '../base/checksummed-records.ts'
import { WireError } from '../base/errors.ts'
import { folderNameOf } from '../feeds/storage.ts'
import {
  ENTRY_ID_BYTES,
  type Entry,
  type Hash,
  type Packed,
  pack,
  readEntry,
  unpack,
  writeEntry,
  writeIdOf,
} from './entry.ts'
import type { EntryTable } from './entry-table.ts'
import { encodeSeal } from './file-format.ts'
import type { Loser } from './losers.ts'

const LOSER = 5

export interface SavedLoser {
  readonly entry: Entry
  readonly endsAt: number
  /** The write that the map had for this key when the file was saved. */
  readonly winnerId: Packed
}

export function loserFileNameOf(map: string): string {
  return `${folderNameOf(map)}.conflicts`
}

/**
 * The records of some losers, and the seal behind them.
 * @param offset where they begin in the file.
 */
export function encodeLosers(
  file: string,
  table: EntryTable,
  losers: Iterable<Loser> = table.losers.all(),
  offset = 0,
): Uint8Array {
  const records = new Writer()
  for (const loser of losers) {
    const body = new Writer().u8(LOSER).u64(Math.ceil(loser.endsAt))
    body.bytes(unpack(winnerIdOf(table, loser)))
    writeRecord(records, file, offset + records.size, writeEntry(body, loser.entry, 0).finish())
  }
  return records.bytes(encodeSeal(file, offset + records.size)).finish()
}

/** The write that the map has for the key of a loser. */
export function winnerIdOf(table: EntryTable, { entry }: Loser): Packed {
  return writeIdOf(table.get(entry.key) as Entry)
}

/** Yields the losers of a file one by one, and undefined for each place that is damaged. */
export function* decodeLosers(
  hash: Hash,
  file: string,
  bytes: Uint8Array,
): Iterable<SavedLoser | undefined> {
  let at = 0
  for (const { offset, end, body } of recordsIn(file, 0, bytes)) {
    if (offset > at) yield undefined
    if (body[0] !== LOSER) return
    at = end
    yield readLoser(hash, body)
  }
  yield undefined
}

/**
 * Gives a table the losers whose keys have not been written again. A power cut between the two
 * files leaves the map with one of the losers in place of the winner.
 */
export function restoreLosers(table: EntryTable, saved: readonly SavedLoser[], now: number): void {
  const loserIds = new Set(saved.map(({ entry }) => writeIdOf(entry)))
  for (const { entry, endsAt, winnerId } of saved) {
    const present = table.get(entry.key)
    if (present === undefined) continue
    const id = writeIdOf(present)
    const isOpen = id === winnerId || (loserIds.has(id) && id !== writeIdOf(entry))
    if (isOpen) table.losers.add(entry, now, endsAt)
  }
}

function readLoser(hash: Hash, body: Uint8Array): SavedLoser | undefined {
  try {
    const reader = new Reader(body, 'maps.md 11.4')
    reader.skip(1)
    const endsAt = reader.u64()
    const winnerId = pack(reader.bytes(ENTRY_ID_BYTES - 1))
    return { endsAt, winnerId, entry: readEntry(hash, body, reader, 0) }
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
