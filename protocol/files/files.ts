// The wire formats of file sharing: manifests, offers and messages. A "whole" manifest contains a
// "plain" one, which lists only the files that every system can write.
// Spec: files.md.

import { bytesToUuid, concatenate, cut, Reader, uuidToBytes, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import type { Frames } from '../zre/zre.ts'
import { type Ancestry, readAncestry } from './ancestry.ts'
import { foldersOf, isFileName, isSafeName, parentOf, sortOutPlain } from './file-names.ts'
import type { PieceSet } from './piece-set.ts'
import { type Release, readRelease, TURN_MAX } from './releases.ts'
import { readSigned, type SignedFacts } from './signatures.ts'

/** The reason for leaving out an entry that has nothing to fetch. */
export const NO_CONTENT = 'it is a device, socket or pipe'
/** The channel in which nodes exchange files. */
export const FILES_CHANNEL = 'lyre/files'
/** The size of a piece, except the last one of each file. */
export const PIECE_BYTES = 1_048_576
/** The largest payload of one message. */
export const PART_BYTES = 65_536
/** The number that stands for the manifest in place of a piece. */
export const MANIFEST_PIECE = 0xffffffff
/** The largest manifest. */
export const MANIFEST_BYTES_MAX = 16_777_216
/**
 * How many files an offer can have. The same limit holds for its folders, its links, and what it
 * leaves out.
 */
export const FILES_MAX = 100_000
/** The longest name, and the longest target of a link. */
export const NAME_BYTES_MAX = 4_096

const REASON_BYTES_MAX = 255
const HASH_BYTES = 32
const PIECES_MAX = MANIFEST_BYTES_MAX / HASH_BYTES
const GRAMMAR = 'files.md 2.2'
/** The first byte of a manifest. */
const PLAIN = 1
const WHOLE = 2
const HAS_MODE = 0x8000
const HAS_DATE = 0x4000
const BEFORE_1970 = 0x2000
const PERMISSIONS = 0o777
/** The latest date of JavaScript. */
const DATE_MAX = 8.64e15
const KEY_START = 'lyre/files/'
/** The subscription pattern for the live values of all offers. */
export const OFFERS_SUBSCRIPTION = `${KEY_START}*`
const ID = /^[0-9a-f]{64}$/
const KEY = /^lyre\/files\/([0-9a-f]{32})\/(.+)$/s
/**
 * The longest `name` or `from`. A node's live values share a size limit, and it copies the offers
 * of peers into its own.
 */
export const TITLE_LENGTH_MAX = 100

const TYPES = ['ask', 'pieces', 'request', 'part', 'refusal', 'cancel', 'taken', 'problem'] as const
const PROBLEMS = ['other', 'damaged', 'too-large', 'in-the-way', 'no-rights', 'unsafe'] as const

/** Why a node has not got an offer. */
export type FilesProblem = (typeof PROBLEMS)[number]

/** The SHA-256 of a manifest: 64 lower-case hexadecimal digits. */
export type OfferId = string

/** The id that all versions of one offer share: 32 lower-case hexadecimal digits. */
export type SeriesId = string

/** What an entry has besides its name and content. A plain manifest has neither field. */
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

/** An entry of a shared folder that the publisher could not offer. */
export interface LeftOutEntry {
  readonly name: string
  /** Human-readable, such as `it changes all the time`. */
  readonly reason: string
}

/** What an offer contains. */
export interface Manifest {
  readonly files: readonly FileEntry[]
  /** The SHA-256 of all pieces, one after the other. */
  readonly hashes: Uint8Array
  /** All of them, also empty ones. Each comes after the folder that it is in. */
  readonly folders: readonly FolderEntry[]
  /** Their targets are not validated here: see leavingLinks(). */
  readonly links: readonly LinkEntry[]
  /** What the publisher could not offer. These names are only for comparing and showing. */
  readonly leftOut: readonly LeftOutEntry[]
  /**
   * Set in a plain manifest, which cannot list links, empty folders, or files whose names fail
   * isFileName().
   */
  readonly isPlain?: true
}

type Content = Pick<Manifest, 'files' | 'hashes'>

/** The files of a version that every system can write. Their pieces are the first ones. */
export interface PlainVersion {
  readonly id: OfferId
  readonly files: number
  readonly bytes: number
  readonly pieces: number
}

/** What a node announces about an offer in its live value. */
export interface OfferValue {
  readonly id: OfferId
  /**
   * A logical timestamp: at least the time of publishing in milliseconds since 1970, and higher
   * than in each version that this one replaces.
   */
  readonly at: number
  /** Whether the node is the publisher. */
  readonly source: boolean
  /** A human-readable title. */
  readonly name: string
  /** The name of the publisher. */
  readonly from: string
  readonly files: number
  readonly bytes: number
  readonly pieces: number
  /** How many pieces the node has. */
  readonly held: number
  /** Whether the node waits for free disk space. */
  readonly full: boolean
  /**
   * The subset that every system can write. Absent if the version is plain itself.
   * Fetching nodes announce it too.
   */
  readonly plain?: PlainVersion | undefined
  /** Absent if an earlier release has stored the version without one. */
  readonly replaces?: Ancestry | undefined
  /** Present if `deploy` has published the version. */
  readonly release?: Release | undefined
  /** The uuids of the machines that may take a release now. Only its publisher sets this. */
  readonly turn?: readonly string[] | undefined
  /** Present if the publisher has a device key. Reading an offer does not verify it. */
  readonly signed?: SignedFacts | undefined
  /** Set if a kept folder offers it after a restart. Only kept folders take it (files.md 7). */
  readonly isRestored?: true | undefined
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
      /** The size of the whole piece. */
      readonly size: number
      readonly content: Uint8Array
    }

/** How many pieces a file of this size has. */
export function piecesOf(bytes: number): number {
  return Math.ceil(bytes / PIECE_BYTES)
}

/**
 * Encodes a manifest. The caller has checked the names.
 * @param plainCount how many of the first files form the plain manifest: see sortOutPlain().
 */
export function encodeManifest(manifest: Manifest, plainCount = 0): Uint8Array {
  const { files, hashes, folders, links, leftOut } = manifest
  const plainFiles = files.slice(0, plainCount)
  const plainBytes = sizeOf(plainFiles).pieces * HASH_BYTES
  const plain = encodePlainManifest({ files: plainFiles, hashes: hashes.subarray(0, plainBytes) })
  const writer = new Writer().u8(WHOLE).u32(plain.length).bytes(plain)
  writeFiles(writer, { files: files.slice(plainCount), hashes: hashes.subarray(plainBytes) })
  for (const file of files) writeAttributes(writer, file)
  writer.u32(folders.length)
  for (const folder of folders) writeAttributes(writer.text4(folder.name), folder)
  writer.u32(links.length)
  for (const link of links) writeAttributes(writer.text4(link.name).text4(link.target), link)
  writer.u32(leftOut.length)
  for (const { name, reason } of leftOut) writer.text4(name).text4(cut(reason, REASON_BYTES_MAX))
  return writer.finish()
}

/** Encodes a manifest without folders, links and attributes. */
export function encodePlainManifest(manifest: Content): Uint8Array {
  return writeFiles(new Writer().u8(PLAIN), manifest).finish()
}

/** Returns a view of the plain manifest within a valid manifest, whether whole or plain. */
export function plainManifestIn(encoded: Uint8Array): Uint8Array {
  const reader = new Reader(encoded, GRAMMAR)
  return reader.u8() === PLAIN ? encoded : reader.bytes(reader.u32())
}

/**
 * Decodes a manifest of either kind.
 * @throws WireError if it is wrong or unsafe (files.md 2.2, 2.3 and 2.4).
 */
export function decodeManifest(bytes: Uint8Array): Manifest {
  if (bytes.length > MANIFEST_BYTES_MAX) throw new WireError(GRAMMAR, 'the manifest is too large')
  if (bytes[0] !== WHOLE) return decodePlainManifest(bytes)
  const reader = new Reader(bytes.subarray(1), GRAMMAR)
  const plain = readPlain(reader.bytes(reader.u32()))
  const others = readFiles(reader)
  checkCount(plain.files.length + others.files.length)
  const text = (bytesMax = NAME_BYTES_MAX) => reader.text4({ bytesMax, rule: GRAMMAR })
  const manifest = {
    files: [...plain.files, ...others.files].map(({ name, bytes }) =>
      readAttributes(reader, { name, bytes }),
    ),
    hashes: concatenate([plain.hashes, others.hashes]),
    folders: readList(reader, () => readAttributes(reader, { name: text() })),
    links: readList(reader, () => readAttributes(reader, { name: text(), target: text() })),
    leftOut: readList(reader, () => ({ name: text(), reason: text(REASON_BYTES_MAX) })),
  }
  reader.end()
  checkPlaces(manifest)
  return manifest
}

function decodePlainManifest(bytes: Uint8Array): Manifest {
  const { files, hashes } = readPlain(bytes)
  const names = files.map(({ name }) => name)
  if (!names.every(isFileName))
    throw new WireError('files.md 2.3', 'the name of a file is not safe')
  if (sortOutPlain(files).others.length > 0) {
    throw new WireError('files.md 2.4', 'two files need the same place')
  }
  const folders = foldersOf(names).map((name) => ({ name }))
  // Copy the hashes, because a view could keep a larger buffer in memory.
  return { files, hashes: new Uint8Array(hashes), folders, links: [], leftOut: [], isPlain: true }
}

function checkPlaces({ files, folders, links }: Manifest): void {
  const taken = new Set<string>()
  const parents = new Set([''])
  for (const entries of [folders, files, links]) {
    for (const { name } of entries) {
      if (!isSafeName(name)) throw new WireError('files.md 2.3', 'the name of an entry is not safe')
      if (taken.has(name)) throw new WireError('files.md 2.4', 'two entries have the same name')
      if (!parents.has(parentOf(name)))
        throw new WireError('files.md 2.4', 'an entry has no folder')
      taken.add(name)
      if (entries === folders) parents.add(name)
    }
  }
  if (links.some(({ target }) => target === '' || target.includes('\0'))) {
    throw new WireError('files.md 2.3', 'the target of a link is no path')
  }
}

function writeFiles(writer: Writer, { files, hashes }: Content): Writer {
  writer.u32(files.length)
  for (const { name, bytes } of files) writer.text4(name).u64(bytes)
  return writer.bytes(hashes)
}

function readPlain(bytes: Uint8Array): Content {
  const reader = new Reader(bytes, GRAMMAR)
  const version = reader.u8()
  if (version !== PLAIN)
    throw new WireError(GRAMMAR, `a manifest of the unknown version ${version}`)
  const content = readFiles(reader)
  reader.end()
  return content
}

function readFiles(reader: Reader): Content {
  const limit = { bytesMax: NAME_BYTES_MAX, rule: GRAMMAR }
  const files = readList(reader, () => ({ name: reader.text4(limit), bytes: reader.u64() }))
  return { files, hashes: reader.bytes(sizeOf(files).pieces * HASH_BYTES) }
}

function readList<Entry>(reader: Reader, read: () => Entry): Entry[] {
  return Array.from({ length: checkCount(reader.u32()) }, read)
}

function checkCount(count: number): number {
  if (count > FILES_MAX) throw new WireError(GRAMMAR, `${count} entries, limit ${FILES_MAX}`)
  return count
}

function writeAttributes(writer: Writer, { mode, modifiedAt }: Attributes): void {
  const hasDate = modifiedAt !== undefined && Math.abs(modifiedAt) <= DATE_MAX
  const flags = hasDate ? HAS_DATE | (modifiedAt < 0 ? BEFORE_1970 : 0) : 0
  writer.u16(flags | (mode === undefined ? 0 : HAS_MODE | (mode & PERMISSIONS)))
  if (hasDate) writer.u64(Math.abs(modifiedAt))
}

/**
 * Reads the attributes into `entry` in place, because an extended copy would take several times the
 * memory.
 */
function readAttributes<Entry extends object>(reader: Reader, entry: Entry): Entry & Attributes {
  const whole: Entry & { mode?: number; modifiedAt?: number } = entry
  const flags = reader.u16()
  if (flags & HAS_MODE) whole.mode = flags & PERMISSIONS
  if (flags & HAS_DATE) {
    const ms = Math.min(reader.u64(), DATE_MAX)
    whole.modifiedAt = flags & BEFORE_1970 ? -ms : ms
  }
  return whole
}

/** How many files, bytes and pieces these are. */
export function sizeOf(files: readonly FileEntry[]): Omit<PlainVersion, 'id'> {
  const size = { files: files.length, bytes: 0, pieces: 0 }
  for (const { bytes } of files) {
    size.bytes += bytes
    size.pieces += piecesOf(bytes)
  }
  return size
}

/**
 * Checks the manifest against the offer's file count and size, which the user accepted.
 * @throws WireError on a mismatch (files.md 2.7).
 */
export function checkSizes(
  { files }: Pick<Manifest, 'files'>,
  offer: Pick<OfferValue, 'files' | 'bytes'>,
): void {
  if (files.length === offer.files && sizeOf(files).bytes === offer.bytes) return
  throw new WireError('files.md 2.7', 'the files are not those that were offered')
}

/** The key of the live value of an offer. */
export function offerKey(series: SeriesId, group: string): string {
  return `${KEY_START}${series}/${group}`
}

/** The group in the key of an offer, or undefined for any other key. */
export function groupOfOffer(key: string): string | undefined {
  return KEY.exec(key)?.[2]
}

/** The series in the key of an offer. */
export function seriesOf(key: string): SeriesId {
  return KEY.exec(key)?.[1] ?? ''
}

/**
 * Reads the live value of an offer.
 * @returns undefined if it is not a valid offer (files.md 2.5).
 */
export function readOffer(announced: unknown): OfferValue | undefined {
  const value: unknown = Object(announced).hidden ?? announced
  const offer = readOpenOffer(value)
  if (offer === undefined) return undefined
  const given: Partial<Record<'replaces' | 'release' | 'turn' | 'signed', unknown>> = Object(value)
  const replaces = readAncestry(given.replaces)
  const release = readRelease(given.release)
  // Ignore a hidden offer without a valid release: it may be in a stage that only a later Lyre
  // knows.
  if (release === undefined && value !== announced) return undefined
  const isTurn = offer.source && release !== undefined && Array.isArray(given.turn)
  const turn = isTurn && (given.turn as unknown[]).filter(isTitle).slice(0, TURN_MAX)
  const signed = readSigned(given.signed)
  return {
    ...offer,
    ...(replaces && { replaces }),
    ...(release && { release }),
    ...(turn && { turn }),
    ...(signed && { signed }),
  }
}

/**
 * Reads the live value of a restored offer, which readOffer() ignores (files.md 7.1).
 * @returns undefined for any other value.
 */
export function readRestoredOffer(announced: unknown): OfferValue | undefined {
  const offer = readOffer(Object(announced).restored)
  if (offer === undefined || (offer.release?.stage ?? 'open') !== 'open') return undefined
  return { ...offer, source: false, isRestored: true }
}

function readOpenOffer(value: unknown): OfferValue | undefined {
  const outer = readVersion(value)
  if (outer === undefined) return undefined
  const { at, source, full, name, from, whole } = value as Partial<OfferValue> & { whole?: unknown }
  if (!isTitle(name) || !isTitle(from) || !isCount(at)) return undefined
  const common = { at, name, from, source: source === true, full: full === true }
  if (whole === undefined) return { ...common, ...outer }
  const inner = readVersion(whole)
  const { held: _, ...plain } = outer
  return inner && plain.pieces <= inner.pieces ? { ...common, ...inner, plain } : undefined
}

/**
 * The live value of an offer. A release that is not `open` is hidden, so that a reader
 * takes it only if it knows its stage (releases.md 3.2).
 */
export function writeOffer({ isRestored, ...value }: OfferValue, pieceSet: PieceSet): object {
  const written = writeOpenOffer(value, pieceSet)
  if (isRestored) return { restored: written }
  return (value.release?.stage ?? 'open') === 'open' ? written : { hidden: written }
}

/** The outer fields describe the plain version, and `whole` the version that contains it. */
function writeOpenOffer({ plain, ...value }: OfferValue, pieceSet: PieceSet): object {
  if (plain === undefined) return value
  const { id, files, bytes, pieces, held } = value
  let plainHeld = pieceSet.size
  for (let piece = plain.pieces; piece < pieces; piece++) if (pieceSet.has(piece)) plainHeld--
  const outer = { ...plain, held: Math.min(held, plainHeld) }
  return { ...value, ...outer, whole: { id, files, bytes, pieces, held } }
}

function readVersion(value: unknown): (PlainVersion & { readonly held: number }) | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  const { id, files, bytes, pieces, held } = value as Partial<OfferValue>
  if (typeof id !== 'string' || !ID.test(id)) return undefined
  if (!isCount(files, FILES_MAX) || !isCount(bytes)) return undefined
  if (!isCount(pieces, PIECES_MAX) || !isCount(held, pieces)) return undefined
  return { id, files, bytes, pieces, held }
}

/**
 * Whether `one` replaces `other`. A plain version never replaces the whole version that contains it
 * (files.md 2.6 and 2.9).
 */
export function isNewer(one: OfferValue, other: OfferValue): boolean {
  if (one.id === other.plain?.id) return false
  return one.plain?.id === other.id || isLater(one, other)
}

/** The version that replaces all others. */
export function newestOf(values: readonly OfferValue[]): OfferValue | undefined {
  const latestOf = (some: readonly OfferValue[]) =>
    some.reduce((latest, value) => (isLater(value, latest) ? value : latest))
  if (values.length === 0) return undefined
  const latest = latestOf(values)
  const wholes = values.filter(({ plain }) => plain?.id === latest.id)
  return wholes.length === 0 ? latest : { ...latestOf(wholes), at: latest.at }
}

function isLater(one: OfferValue, other: OfferValue): boolean {
  // The plain id comes first, so that a whole version has the rank of its plain one.
  const rankOf = ({ id, plain }: OfferValue) => (plain?.id ?? '') + id
  return one.at > other.at || (one.at === other.at && rankOf(one) > rankOf(other))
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

/**
 * Decodes a message. Its content is a view.
 * @throws WireError unless it matches the grammar (files.md 3.1).
 */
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

/** A hash as a hexadecimal string. */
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

function isTitle(value: unknown): value is string {
  return typeof value === 'string' && value.length <= TITLE_LENGTH_MAX
}

function isCount(value: unknown, max: number = Number.MAX_SAFE_INTEGER): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) <= max
}
