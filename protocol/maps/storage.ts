// The file of a map: a log of entries, of readings of its clock, and of seals that follow each sync.
// Spec: maps.md 9.

import { fromHex, Reader, toHex, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { recordsIn, writeRecord } from '../feeds/records.ts'
import { folderNameOf } from '../feeds/storage.ts'
import { type Entry, type Hash, readEntry, writeEntry } from './entry.ts'

const VERSION = 1
const RULE = 'maps.md 9.1'
const BOOT_BYTES = 16
const CLOCK = 1
const ENTRY = 2
const CHECKED_ENTRY = 3
const SEAL = 4

/** The clock of a map at one instant of a machine. All numbers are whole milliseconds. */
export interface Reading {
  readonly bootId: string
  readonly uptimeMs: number
  readonly now: number
}

/** What a file has. */
export interface Log {
  /** In the order of the file. */
  readonly entries: readonly Entry[]
  /** The last one. */
  readonly reading: Reading | undefined
  /** In how many places something is missing that had been synced. */
  readonly damageCount: number
  /** Whether all its bytes are records, so that more can follow. */
  readonly isWhole: boolean
}

/** The version stands in the name, where a damaged byte cannot imitate a later one. */
export function fileNameOf(map: string): string {
  return `${folderNameOf(map)}.v${VERSION}`
}

/** Whether a later version of Lyre has written this file for a map. */
export function isLaterFileOf(map: string, file: string): boolean {
  const [, stem, version] = /^(.*)\.v(\d+)$/.exec(file) ?? []
  return stem === folderNameOf(map) && Number(version) > VERSION
}

/** The time of a map after a start. Time since a boot does not count, because the file may come from another machine. */
export function resume(last: Reading | undefined, bootId: string, uptimeMs: number): number {
  if (last === undefined) return 0
  return last.now + (last.bootId === bootId ? Math.max(0, uptimeMs - last.uptimeMs) : 0)
}

/** The records of one sync. @param offset where they begin in the file. */
export function encodeBatch(
  file: string,
  offset: number,
  { bootId, uptimeMs, now }: Reading,
  entries: Iterable<Entry>,
): Uint8Array {
  const [records, body] = [new Writer(), new Writer()]
  const add = () => {
    writeRecord(records, file, offset + records.size, body.octets.subarray(0, body.size))
    body.clear()
  }
  body.u8(CLOCK).bytes(fromHex(bootId)).u64(uptimeMs).u64(now)
  add()
  for (const entry of entries) {
    writeEntry(body.u8(entry.isChecked ? CHECKED_ENTRY : ENTRY), entry, 0)
    add()
  }
  return records.finish()
}

/** Says that everything before `offset` was synced. */
export function encodeSeal(file: string, offset: number): Uint8Array {
  return writeRecord(new Writer(), file, offset, Uint8Array.of(SEAL)).finish()
}

/** Reads all whole records, and skips the rest. */
export function decodeLog(hash: Hash, file: string, bytes: Uint8Array): Log {
  const entries: Entry[] = []
  let reading: Reading | undefined
  let [end, gapCount] = [0, 0]
  // Each file begins with a sealed batch.
  let damageCount = 1
  for (const record of recordsIn(file, 0, bytes)) {
    const content = readRecord(hash, record.body)
    if (content === undefined) continue
    if (record.offset > end) gapCount++
    end = record.end
    if (content === SEAL) damageCount = gapCount
    else if ('key' in content) entries.push(content)
    else reading = content
  }
  const isWhole = gapCount === 0 && damageCount === 0 && end === bytes.length
  return { entries, reading, damageCount, isWhole }
}

function readRecord(hash: Hash, body: Uint8Array): Entry | Reading | typeof SEAL | undefined {
  try {
    const reader = new Reader(body, RULE)
    const type = reader.u8()
    if (type === SEAL) return SEAL
    if (type === CLOCK) {
      return { bootId: toHex(reader.bytes(BOOT_BYTES)), uptimeMs: reader.u64(), now: reader.u64() }
    }
    if (type !== ENTRY && type !== CHECKED_ENTRY) return undefined
    const entry = readEntry(hash, body, reader, 0)
    entry.isChecked = type === CHECKED_ENTRY
    return entry
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
