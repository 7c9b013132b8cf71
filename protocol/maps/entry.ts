// One write to a key: its format, its id, and which of two writes wins.
// Spec: maps.md 1 and 2.

import { fromHex, fromUtf8, isEqual, Reader, utf8, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { NEVER } from '../base/time.ts'
import { numberOfVia, VIAS, type Via } from '../devices/device.ts'
import { ID_BYTES, SIGNATURE_BYTES } from '../devices/signatures.ts'
import { decodeAsciiValue, decodeValue } from '../values/values.ts'

/** SHA-256. */
export type Hash = (bytes: Uint8Array) => Uint8Array

/**
 * A binary string, with one character per byte. It takes 200 bytes less memory than a Uint8Array.
 */
export type Packed = string

export const KEY_BYTES_MAX = 255
export const VALUE_BYTES_MAX = 65_536
export const RUN_BYTES = 8
export const ENTRY_ID_BYTES = 20
/** An entry id begins with this many bytes of the hash of its key: its "slot". */
export const SLOT_BYTES = 4
export const SEEN_MAX = 8
export const DELETES_MAX = 0xffff_ffff

const RULE = 'maps.md 1.1'
const HASH_BYTES = 32
const PACK_BYTES = 8_192
const DELETED = 0
const VALUE = 1
const EXPIRED = 2

// These writers are used again and again, because a new array of more than 64 bytes costs more than
// filling it. No view of them leaves this file, except to be hashed or decoded at once.
const headWriter = new Writer()
const scratch = new Writer()

/** The last write to a key by one run. A run is one opening of a map, and has a random id. */
export interface Write {
  /** 16 hexadecimal digits. */
  readonly run: string
  readonly writes: number
}

/** The metadata that the writer gives an entry. */
export interface Head extends Write {
  readonly deletes: number
  readonly writtenAt: number
  /** 0: it does not expire. */
  readonly expiresMs: number
  readonly writer: string
  /** The last other runs that wrote the key, the latest first. */
  readonly seen: readonly Write[]
  readonly signer: { readonly id: string; readonly via: Via | undefined } | undefined
}

/** A value or a tombstone. */
export interface Entry {
  readonly key: string
  readonly id: Packed
  /** The head and its signature. */
  readonly head: Packed
  readonly form: typeof DELETED | typeof VALUE | typeof EXPIRED
  /** The encoded value. For an expired entry, the hash of the value. Empty for a deletion. */
  readonly data: Packed
  /** On the clock of the map. */
  expiresAt: number
  /** Whether this node has checked the signature. */
  isChecked: boolean
  /** The number of this write among those of this node. Missing if another node wrote it. */
  serial?: number
  /** How long this node was off while it had the entry. Missing if it never was. */
  downtimeMs?: number
}

export function pack(bytes: Uint8Array): Packed {
  if (bytes.length <= PACK_BYTES) {
    // V8 takes arguments from an array much faster than from a typed array.
    const units = new Array<number>(bytes.length)
    for (let index = 0; index < bytes.length; index++) units[index] = bytes[index] as number
    return String.fromCharCode(...units)
  }
  const parts: Packed[] = []
  for (let at = 0; at < bytes.length; at += PACK_BYTES) {
    parts.push(pack(bytes.subarray(at, at + PACK_BYTES)))
  }
  return parts.join('')
}

export function unpack(packed: Packed): Uint8Array {
  const bytes = new Uint8Array(packed.length)
  for (let index = 0; index < bytes.length; index++) bytes[index] = packed.charCodeAt(index)
  return bytes
}

/** Whether a value is a valid key. `*` is not allowed, because it would make the key a pattern. */
export function isKey(key: unknown): key is string {
  return typeof key === 'string' && /^[^*\p{Cc}\p{Cs}]+$/u.test(key) && fitsKey(key)
}

export function hasValue(entry: Entry | undefined): boolean {
  return entry?.form === VALUE
}

export function hasExpired(entry: Entry): boolean {
  return entry.form === EXPIRED
}

/** The size that counts for the limits: that of the JSON text, or of the bytes. */
export function valueBytesOf(entry: Entry | undefined): number {
  return entry?.form === VALUE ? entry.data.length - 1 : 0
}

/** A new copy of the value, or undefined for a tombstone. */
export function decodedOf(entry: Entry): unknown {
  return hasValue(entry) ? decode(entry.data) : undefined
}

export function headOf(entry: Entry): Head {
  const { octets, size } = scratch.clear().binary(entry.head)
  return readHead(new Reader(octets, RULE, { end: size }))
}

/**
 * Makes an entry.
 * @param value from encodeValue(). Undefined: the key is deleted.
 * @param sign gets the digest, if the head has a signer.
 */
export function createEntry(
  hash: Hash,
  { key, head, value }: { key: string; head: Head; value: Uint8Array | undefined },
  now: number,
  sign: (digest: Uint8Array) => Uint8Array,
): Entry {
  const writer = headWriter.clear().u32(head.deletes).u64(head.writes).bytes(fromHex(head.run))
  writer.u64(head.writtenAt).u64(head.expiresMs).text1(head.writer).u8(head.seen.length)
  for (const { run, writes } of head.seen) writer.bytes(fromHex(run)).u64(writes)
  if (head.signer === undefined) writer.u8(0)
  else writer.u8(1 + numberOfVia(head.signer.via)).bytes(fromHex(head.signer.id))
  const form = value === undefined ? DELETED : VALUE
  const digest = digestOf(hash, key, writer.view(), form, value)
  if (head.signer !== undefined) writer.bytes(sign(digest))
  const id = idOf(hash, key, digest, form)
  const expiresAt = head.expiresMs === 0 ? NEVER : now + head.expiresMs
  const data = value === undefined ? '' : pack(value)
  return { key, id, head: pack(writer.view()), form, data, expiresAt, isChecked: true }
}

/**
 * The tombstone that replaces an expired entry. It keeps the signature, and has the same rank
 * against other writes.
 */
export function expiredFormOf(hash: Hash, { key, id, head, data, isChecked }: Entry): Entry {
  const bytes = unpack(id)
  bytes[ENTRY_ID_BYTES - 1] = EXPIRED
  const rest = pack(hash(unpack(data)))
  return { key, id: pack(bytes), head, form: EXPIRED, data: rest, expiresAt: NEVER, isChecked }
}

/** The signature of an entry that has a signer, and the digest that it signs. */
export function signedOf(hash: Hash, entry: Entry): { digest: Uint8Array; signature: Uint8Array } {
  const head = unpack(entry.head)
  const signed = head.subarray(0, -SIGNATURE_BYTES)
  const digest = digestOf(hash, entry.key, signed, entry.form, unpack(entry.data))
  return { digest, signature: head.subarray(-SIGNATURE_BYTES) }
}

/**
 * Encodes an entry.
 * @param since the expiry time is written relative to this instant.
 */
export function writeEntry(writer: Writer, entry: Entry, since: number): Writer {
  writer.text1(entry.key).binary(entry.head).u8(entry.form)
  if (entry.form === VALUE) writer.u32(entry.data.length)
  writer.binary(entry.data)
  if (entry.expiresAt === NEVER) return writer
  return writer.u64(
    Math.min(Math.max(0, Math.ceil(entry.expiresAt - since)), Number.MAX_SAFE_INTEGER),
  )
}

/** About how many bytes an entry takes in a message or a file. */
export function sizeOf({ key, head, data }: Entry): number {
  return 24 + key.length + head.length + data.length
}

/**
 * Decodes an entry. `reader` must read `bytes` or a suffix of it.
 * @throws WireError unless the entry matches the grammar.
 */
export function readEntry(hash: Hash, bytes: Uint8Array, reader: Reader, since: number): Entry {
  const keyBytes = reader.bytes(reader.u8())
  const key = fromUtf8(keyBytes)
  if (!isKey(key) || !isEqual(utf8(key), keyBytes)) throw new WireError(RULE, 'a wrong key')
  const start = bytes.length - reader.left
  const { signer, expiresMs } = readHead(reader)
  const signed = bytes.subarray(start, bytes.length - reader.left)
  if (signer !== undefined) reader.skip(SIGNATURE_BYTES)
  const head = pack(bytes.subarray(start, bytes.length - reader.left))
  const form = reader.u8()
  if (form !== VALUE && form !== DELETED && form !== EXPIRED) {
    throw new WireError(RULE, `an entry of the unknown form ${form}`)
  }
  if (form !== VALUE && (form === EXPIRED) !== expiresMs > 0) {
    throw new WireError(RULE, 'only a value can expire, and only with a time')
  }
  const data = reader.bytes(form === VALUE ? reader.u32() : form === EXPIRED ? HASH_BYTES : 0)
  if (data.length > 1 + VALUE_BYTES_MAX) throw new WireError(RULE, 'a value is too large')
  const packed = pack(data)
  if (form === VALUE) decode(packed)
  const expiresAt = form === VALUE && expiresMs > 0 ? since + reader.u64() : NEVER
  const id = idOf(hash, key, digestOf(hash, key, signed, form, data), form)
  return { key, id, head, form, data: packed, expiresAt, isChecked: false }
}

/** Whether an entry wins against another one of its key. */
export function outranks(entry: Entry, other: Entry): boolean {
  const one = headOf(entry)
  const two = headOf(other)
  const lead = one.deletes - two.deletes || one.writes - two.writes || one.writtenAt - two.writtenAt
  return lead === 0 ? entry.id > other.id : lead > 0
}

/**
 * Whether the writer of `entry` had seen `other`. Undefined if its `seen` list is too short to show
 * that.
 */
export function hasSeen(entry: Entry, other: Entry): boolean | undefined {
  const { run, writes, seen } = headOf(entry)
  const earlier = headOf(other)
  const listed = [{ run, writes }, ...seen].find((write) => write.run === earlier.run)
  if (listed !== undefined) return listed.writes >= earlier.writes
  const isCutOff = seen.length === SEEN_MAX && seen.every((write) => write.writes > earlier.writes)
  return isCutOff ? undefined : false
}

/**
 * Whether the writer of `entry` has not known `other`. If its `seen` list is too short to show
 * that, the wall clocks tell: a writer has hardly seen a later write.
 */
export function hasMissed(entry: Entry, other: Entry): boolean {
  return !(hasSeen(entry, other) ?? headOf(other).writtenAt <= headOf(entry).writtenAt)
}

/** Whether two entries leave a key in the same state, so that neither loses anything. */
export function isAlike(entry: Entry, other: Entry): boolean {
  if (!hasValue(entry) || !hasValue(other)) return hasValue(entry) === hasValue(other)
  return entry.data === other.data && headOf(entry).expiresMs === headOf(other).expiresMs
}

/**
 * The id of a write, which is the same for a value and for the tombstone that replaces it on
 * expiry.
 */
export function writeIdOf({ id }: Entry): Packed {
  return id.slice(0, -1)
}

/** @throws WireError unless the data is a value. */
function decode(data: Packed): unknown {
  return decodeAsciiValue(data) ?? decodeValue(scratch.clear().binary(data).view())
}

function fitsKey(key: string): boolean {
  return 3 * key.length <= KEY_BYTES_MAX || utf8(key).length <= KEY_BYTES_MAX
}

function readHead(reader: Reader): Head {
  const deletes = reader.u32()
  const writes = reader.u64()
  const run = reader.hex(RUN_BYTES)
  const writtenAt = reader.u64()
  const expiresMs = reader.u64()
  const writer = reader.text1()
  const count = reader.u8()
  if (count > SEEN_MAX) throw new WireError(RULE, `an entry lists ${count} runs`)
  const seen: Write[] = []
  while (seen.length < count) {
    seen.push({ run: reader.hex(RUN_BYTES), writes: reader.u64() })
  }
  const kind = reader.u8()
  if (kind > 1 + VIAS.length) throw new WireError(RULE, `a signer of the unknown kind ${kind}`)
  const signer = kind === 0 ? undefined : { id: reader.hex(ID_BYTES), via: VIAS[kind - 2] }
  return { deletes, writes, run, writtenAt, expiresMs, writer, seen, signer }
}

function digestOf(
  hash: Hash,
  key: string,
  head: Uint8Array,
  form: Entry['form'],
  data: Uint8Array | undefined,
): Uint8Array {
  const writer = scratch.clear().text1(key).bytes(head)
  if (data !== undefined && form !== DELETED) writer.bytes(form === VALUE ? hash(data) : data)
  return hash(writer.view())
}

function idOf(hash: Hash, key: string, digest: Uint8Array, form: Entry['form']): Packed {
  const slot = hash(scratch.clear().text1(key).view().subarray(1))
  const id = new Uint8Array(ENTRY_ID_BYTES)
  for (let at = 0; at < ENTRY_ID_BYTES - 1; at++) {
    id[at] = (at < SLOT_BYTES ? slot[at] : digest[at - SLOT_BYTES]) as number
  }
  id[ENTRY_ID_BYTES - 1] = form
  return pack(id)
}
