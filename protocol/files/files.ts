// What nodes say about files for a group: manifests, offers and messages.
// Spec: files.md.

import { bytesToUuid, Reader, utf8, uuidToBytes, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import type { Frames } from '../zre/zre.ts'
import { conflictIn, foldersOf, isFileName } from './file-names.ts'

/** The channel in which nodes exchange files. */
export const FILES_CHANNEL = 'lyre/files'
/** The size of a piece, except the last one of each file. */
export const PIECE_BYTES = 1_048_576
/** The most content of one message. */
export const PART_BYTES = 65_536
/** The number that stands for the manifest in place of a piece. */
export const MANIFEST_PIECE = 0xffffffff
/** The largest manifest. */
export const MANIFEST_BYTES_MAX = 16_777_216
/** How many files an offer can have. */
export const FILES_MAX = 100_000

const NAME_BYTES_MAX = 1_024
const HASH_BYTES = 32
const PIECES_MAX = MANIFEST_BYTES_MAX / HASH_BYTES
const VERSION = 1
const KEY_START = 'lyre/files/'
/** The wish for the live values of all offers. */
export const OFFERS_WISH = `${KEY_START}*`
const ID = /^[0-9a-f]{64}$/
const KEY = /^lyre\/files\/([0-9a-f]{32})\/(.+)$/s
/** Live values have a limit together, and offers of peers are copied into own values. */
export const TITLE_LENGTH_MAX = 100

const TYPES = ['ask', 'pieces', 'request', 'part', 'refusal', 'cancel', 'taken', 'problem'] as const
const PROBLEMS = ['other', 'damaged', 'too-large', 'in-the-way', 'no-rights', 'unsafe'] as const

/** Why a node has not got an offer. */
export type FilesProblem = (typeof PROBLEMS)[number]

/** The SHA-256 of a manifest: 64 lower-case hexadecimal digits. */
export type OfferId = string

/** All versions of one offer: 32 lower-case hexadecimal digits. */
export type SeriesId = string

/** What an entry has besides its name and content. Earlier versions of Lyre publish neither field. */
export interface Attributes {
  /** The permissions, at most 0o777. Windows publishes none. */
  readonly mode?: number
  /** Whole milliseconds since 1970. */
  readonly modifiedAt?: number
}

/** A file of an offer. */
export interface FileEntry extends Attributes {
  /** Relative, with `/` between folders. */
  readonly name: string
  readonly bytes: number
}

/** A folder of an offer. */
export interface FolderEntry extends Attributes {
  readonly name: string
}

/** A symbolic link of an offer. */
export interface LinkEntry extends Attributes {
  readonly name: string
  /** With `/` between folders. */
  readonly target: string
}

/** An entry of a shared folder that does not arrive. */
export interface LeftOutEntry {
  readonly name: string
  /** For people: `it changes all the time`. */
  readonly reason: string
}

/** What an offer contains. */
export interface Manifest {
  readonly files: readonly FileEntry[]
  /** The SHA-256 of all pieces, one after the other. */
  readonly hashes: Uint8Array
  /** All of them, also empty ones. Each comes after the folder that it is in. */
  readonly folders: readonly FolderEntry[]
  /** They may lead anywhere: see leavingLinks(). */
  readonly links: readonly LinkEntry[]
  /** What the publisher could not offer. These names are only for comparing and showing. */
  readonly leftOut: readonly LeftOutEntry[]
  /** Set in a plain manifest, which cannot list links, empty folders, or files whose names fail isFileName(). */
  readonly isPlain?: true
}

/** The files of a version that earlier versions of Lyre can fetch. Their pieces are the first ones. */
export interface PlainVersion {
  readonly id: OfferId
  readonly files: number
  readonly bytes: number
  readonly pieces: number
}

/** What a node says about an offer in its live value. */
export interface OfferValue {
  readonly id: OfferId
  /** When this version was published, in milliseconds since 1970. The latest one counts. */
  readonly at: number
  /** Whether the node is the publisher. */
  readonly source: boolean
  /** For people. */
  readonly name: string
  /** The name of the publisher. */
  readonly from: string
  readonly files: number
  readonly bytes: number
  readonly pieces: number
  /** How many pieces the node has. */
  readonly held: number
  /** Whether the node waits for room on its disk. */
  readonly full: boolean
  /** Absent if the version is plain itself. A node that fetches the version repeats this. */
  readonly plain?: PlainVersion | undefined
}

/** A message between two nodes. */
export type FilesMessage =
  | { readonly type: 'ask'; readonly id: OfferId }
  | { readonly type: 'problem'; readonly id: OfferId; readonly problem: FilesProblem }
  | { readonly type: 'pieces'; readonly id: OfferId; readonly bits: Uint8Array }
  | {
      readonly type: 'request' | 'refusal' | 'cancel' | 'taken'
      readonly id: OfferId
      readonly piece: number
    }
  | {
      readonly type: 'part'
      readonly id: OfferId
      readonly piece: number
      readonly offset: number
      /** Of the whole piece. */
      readonly size: number
      readonly content: Uint8Array
    }

/** How many pieces a file of this size has. */
export function piecesOf(bytes: number): number {
  return Math.ceil(bytes / PIECE_BYTES)
}

/** Encodes a manifest. The caller has checked the names. */
export function encodeManifest({ files, hashes }: Pick<Manifest, 'files' | 'hashes'>): Uint8Array {
  const writer = new Writer().u8(VERSION).u32(files.length)
  for (const { name, bytes } of files) writer.text4(name).u64(bytes)
  return writer.bytes(hashes).finish()
}

/** Decodes a manifest. @throws WireError if it is wrong or unsafe (files.md 2.2, 2.3 and 2.4). */
export function decodeManifest(bytes: Uint8Array): Manifest {
  const rule = 'files.md 2.2'
  if (bytes.length > MANIFEST_BYTES_MAX) throw new WireError(rule, 'the manifest is too large')
  const reader = new Reader(bytes, rule)
  const version = reader.u8()
  if (version !== VERSION) throw new WireError(rule, `a manifest of the unknown version ${version}`)
  const count = reader.u32()
  if (count > FILES_MAX) throw new WireError(rule, `${count} files, limit ${FILES_MAX}`)
  const files: FileEntry[] = []
  let pieceCount = 0
  for (let index = 0; index < count; index++) {
    const name = reader.text4({ bytesMax: NAME_BYTES_MAX, rule })
    if (!isFileName(name)) throw new WireError('files.md 2.3', 'the name of a file is not safe')
    const size = reader.u64()
    files.push({ name, bytes: size })
    pieceCount += piecesOf(size)
  }
  if (reader.left !== pieceCount * HASH_BYTES) {
    throw new WireError(rule, 'the number of hashes does not fit the sizes')
  }
  if (conflictIn(files.map(({ name }) => name)) !== undefined) {
    throw new WireError('files.md 2.4', 'two files need the same place')
  }
  // The view could keep a larger buffer in memory.
  const hashes = new Uint8Array(reader.rest())
  const folders = foldersOf(files.map(({ name }) => name)).map((name) => ({ name }))
  return { files, hashes, folders, links: [], leftOut: [], isPlain: true }
}

/** Users agree to the sizes in an offer. @throws WireError if the manifest has other ones (files.md 2.7). */
export function checkSizes(
  { files }: Pick<Manifest, 'files'>,
  offer: Pick<OfferValue, 'files' | 'bytes'>,
): void {
  const total = files.reduce((sum, { bytes }) => sum + bytes, 0)
  if (files.length === offer.files && total === offer.bytes) return
  throw new WireError('files.md 2.7', 'the files are not those that were offered')
}

/** The key of the live value of an offer. */
export function offerKey(series: SeriesId, group: string): string {
  return `${KEY_START}${series}/${group}`
}

/** The group in such a key, or undefined if it is another one. */
export function groupOfOffer(key: string): string | undefined {
  return KEY.exec(key)?.[2]
}

/** The series in the key of an offer. */
export function seriesOf(key: string): SeriesId {
  return KEY.exec(key)?.[1] ?? ''
}

/** Reads the live value of an offer. @returns undefined if it is none (files.md 2.5). */
export function readOffer(value: unknown): OfferValue | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  const { id, at, source, files, bytes, pieces, held, full } = value as Partial<OfferValue>
  const { name, from } = value as Partial<OfferValue>
  if (typeof id !== 'string' || !ID.test(id)) return undefined
  if (!isTitle(name) || !isTitle(from)) return undefined
  if (!isCount(at) || !isCount(files, FILES_MAX) || !isCount(bytes)) return undefined
  if (!isCount(pieces, PIECES_MAX) || !isCount(held, pieces)) return undefined
  const flags = { source: source === true, full: full === true }
  return { id, at, name, from, files, bytes, pieces, held, ...flags }
}

/** Whether one version of an offer replaces another one (files.md 2.6). */
export function isNewer(one: OfferValue, other: OfferValue): boolean {
  return one.at > other.at || (one.at === other.at && one.id > other.id)
}

/** Encodes a message. The content is not copied. */
export function encodeFilesMessage(message: FilesMessage): Frames {
  const writer = new Writer().u8(1 + TYPES.indexOf(message.type)).bytes(idToBytes(message.id))
  if ('piece' in message) writer.u32(message.piece)
  if (message.type === 'problem') writer.u8(PROBLEMS.indexOf(message.problem))
  if (message.type === 'part') {
    return [writer.u32(message.offset).u32(message.size).finish(), message.content]
  }
  return message.type === 'pieces' ? [writer.finish(), message.bits] : [writer.finish()]
}

/** Decodes a message. Its content is a view. @throws WireError unless it matches the grammar (files.md 3.1). */
export function decodeFilesMessage([head, content, ...others]: Frames): FilesMessage {
  const rule = 'files.md 3.1'
  const reader = new Reader(head ?? new Uint8Array(), rule)
  const type = TYPES[reader.u8() - 1]
  if (type === undefined) throw new WireError(rule, 'a message of an unknown kind')
  const hasContent = type === 'pieces' || type === 'part'
  if (others.length > 0 || hasContent !== (content !== undefined)) {
    throw new WireError(rule, `a message of the kind ${type} has a wrong number of frames`)
  }
  const id = bytesToId(reader.bytes(HASH_BYTES))
  let message: FilesMessage
  if (type === 'ask') message = { type, id }
  else if (type === 'problem') message = { type, id, problem: PROBLEMS[reader.u8()] ?? 'other' }
  else if (type === 'pieces') message = { type, id, bits: content as Uint8Array }
  else {
    const piece = reader.u32()
    if (type !== 'part') message = { type, id, piece }
    else {
      const place = { offset: reader.u32(), size: reader.u32() }
      message = { type, id, piece, ...place, content: content as Uint8Array }
    }
  }
  reader.end()
  if (type === 'part' && (content?.length === 0 || (content?.length ?? 0) > PART_BYTES)) {
    throw new WireError(rule, `a part has 1 to ${PART_BYTES} bytes`)
  }
  return message
}

/** The text of a hash. */
export function bytesToId(bytes: Uint8Array): OfferId {
  return bytesToUuid(bytes.subarray(0, 16)) + bytesToUuid(bytes.subarray(16))
}

/** The bytes of an id. */
export function idToBytes(id: OfferId): Uint8Array {
  const bytes = new Uint8Array(HASH_BYTES)
  bytes.set(uuidToBytes(id.slice(0, 32)))
  bytes.set(uuidToBytes(id.slice(32)), 16)
  return bytes
}

/** Whether a name has at most the length that a manifest can hold. */
export function isShortName(name: string): boolean {
  return utf8(name).length <= NAME_BYTES_MAX
}

function isTitle(value: unknown): value is string {
  return typeof value === 'string' && value.length <= TITLE_LENGTH_MAX
}

function isCount(value: unknown, max: number = Number.MAX_SAFE_INTEGER): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) <= max
}
