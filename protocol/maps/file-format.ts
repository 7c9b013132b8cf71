// The file format of a map: an append-only log of entries, clock readings, and a commit marker
// ("seal") after each fsync.
// Spec: maps.md 9.

import { fromHex, Reader, toHex, Writer } from '../base/bytes.ts'
import {
  FRAME_BYTES,
  recordsIn,
  type StoredRecord,
  writeRecord,
} from '../base/checksummed-records.ts'
import { WireError } from '../base/errors.ts'
import { folderNameOf } from '../feeds/storage.ts'
import { type Entry, type Hash, readEntry, writeEntry } from './entry.ts'

const VERSION = 1
const RULE = 'maps.md 9.1'
const BOOT_BYTES = 16
const CLOCK = 1
const ENTRY = 2
const CHECKED_ENTRY = 3
const SEAL = 4
export const SEAL_BYTES = FRAME_BYTES + 1

/** The clock of a map at one instant of a machine. All numbers are whole milliseconds. */
export interface Reading {
  readonly bootId: string
  readonly uptimeMs: number
  readonly now: number
  /** The wall clock. Missing in the files of release 0.13 and earlier. */
  readonly wall?: number
}

/** The record with which each sync begins. */
export interface Checkpoint extends Reading {
  /** The serial number of this node's last write that another holder has confirmed. */
  readonly confirmed?: number
}

/** The parsed content of a map file. It is read in steps, because a full map takes seconds. */
export class ParsedMapFile {
  /** In the order of the file. */
  readonly entries: Entry[] = []
  /** The last clock reading in the file. */
  reading: Reading | undefined
  /** The highest `confirmed` of its checkpoints. */
  confirmed = 0
  /**
   * The number of places where fsynced data is missing. It starts at 1, because a file without any
   * seal is damaged.
   */
  damageCount = 1
  readonly #hash: Hash
  readonly #records: Iterator<StoredRecord>
  readonly #bytes: number
  #end = 0
  #gapCount = 0

  constructor(hash: Hash, file: string, bytes: Uint8Array) {
    this.#hash = hash
    this.#records = recordsIn(file, 0, bytes)[Symbol.iterator]()
    this.#bytes = bytes.length
  }

  /** Whether the file consists only of intact records, so that it can be appended to. */
  get isWhole(): boolean {
    return this.#gapCount === 0 && this.damageCount === 0 && this.#end === this.#bytes
  }

  /** How many bytes follow the last record that was read. */
  get tailBytes(): number {
    return this.#bytes - this.#end
  }

  /**
   * Reads the next whole record, and skips other bytes.
   * @returns false at the end of the file.
   */
  advance(): boolean {
    const { done, value: record } = this.#records.next()
    if (done) return false
    const content = readRecord(this.#hash, record.body)
    if (content === undefined) return true
    if (record.offset > this.#end) this.#gapCount++
    this.#end = record.end
    if (content === SEAL) this.damageCount = this.#gapCount
    else if ('key' in content) this.entries.push(content)
    else {
      const { confirmed, ...reading } = content
      this.reading = reading
      this.confirmed = Math.max(this.confirmed, confirmed)
    }
    return true
  }
}

/**
 * The format version is in the file name, so that a corrupt byte cannot look like a later version.
 */
export function fileNameOf(map: string): string {
  return `${folderNameOf(map)}.v${VERSION}`
}

/** Whether a later version of Lyre has written this file for a map. */
export function isLaterFileOf(map: string, file: string): boolean {
  const [, stem, version] = /^(.*)\.v(\d+)$/.exec(file) ?? []
  return stem === folderNameOf(map) && Number(version) > VERSION
}

/**
 * The map's clock after a restart. After a reboot, no time is added, because the file may come from
 * another machine.
 */
export function resume(last: Reading | undefined, bootId: string, uptimeMs: number): number {
  if (last === undefined) return 0
  return last.now + (last.bootId === bootId ? Math.max(0, uptimeMs - last.uptimeMs) : 0)
}

/**
 * The records of one sync.
 * @param offset where they begin in the file.
 */
export function encodeBatch(
  file: string,
  offset: number,
  { bootId, uptimeMs, now, wall, confirmed }: Checkpoint,
  entries: Iterable<Entry>,
): Uint8Array {
  const records = new Writer()
  const body = new Writer()
  const add = () => {
    writeRecord(records, file, offset + records.size, body.view())
    body.clear()
  }
  body.u8(CLOCK).bytes(fromHex(bootId)).u64(uptimeMs).u64(now)
  if (confirmed || wall !== undefined) body.u64(confirmed ?? 0)
  if (wall !== undefined) body.u64(wall)
  add()
  for (const entry of entries) {
    writeEntry(body.u8(entry.isChecked ? CHECKED_ENTRY : ENTRY), entry, 0)
    const { serial, downtimeMs } = entry
    if (serial !== undefined || downtimeMs !== undefined) body.u64(serial ?? 0)
    if (downtimeMs !== undefined) body.u64(downtimeMs)
    add()
  }
  return records.finish()
}

/** A commit marker, which records that everything before `offset` was fsynced. */
export function encodeSeal(file: string, offset: number): Uint8Array {
  return writeRecord(new Writer(), file, offset, Uint8Array.of(SEAL)).finish()
}

function readRecord(
  hash: Hash,
  body: Uint8Array,
): Entry | (Reading & { readonly confirmed: number }) | typeof SEAL | undefined {
  try {
    const reader = new Reader(body, RULE)
    const type = reader.u8()
    if (type === SEAL) return SEAL
    if (type === CLOCK) {
      const bootId = toHex(reader.bytes(BOOT_BYTES))
      const reading = { bootId, uptimeMs: reader.u64(), now: reader.u64() }
      const confirmed = reader.left === 0 ? 0 : reader.u64()
      return { ...reading, confirmed, ...(reader.left > 0 && { wall: reader.u64() }) }
    }
    if (type !== ENTRY && type !== CHECKED_ENTRY) return undefined
    const entry = readEntry(hash, body, reader, 0)
    entry.isChecked = type === CHECKED_ENTRY
    if (reader.left > 0) entry.serial = reader.u64()
    if (reader.left > 0) entry.downtimeMs = reader.u64()
    return entry
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
