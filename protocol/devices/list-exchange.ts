// Syncs the device lists of two nodes: one sends the ids of its entries, and the other answers with
// the entries that are missing.
// Spec: device.md 5.

import { concatenate, fromHex, NO_BYTES, Reader, toHex, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { Queue } from '../base/queue.ts'
import { RecentMap } from '../base/recent-map.ts'
import { type DeviceList, IncomingEntries } from './device-list.ts'
import { BASE_BYTES_MAX, groupEntries, packEntries, unpackEntries } from './list-entries.ts'
import { ID_BYTES, type NetworkSignatures } from './signatures.ts'

/** The channel in which peers announce changes of the list. */
export const DEVICES_CHANNEL = 'lyre/devices'

/** The message types, sent as the first byte. The second byte of a message is a flag. */
const IDS = 1
const ENTRIES = 2
const PIECE = 3
const HASH = 4
const ASK = 5

const RULE = 'device.md 5.2'
/** With the overhead of CURVE, a message fits into a command of the handshake. */
const CONTENT_BYTES_MAX = 16_000
/**
 * How many exchanges per list may buffer a partly received entry. Limited because its signature
 * cannot be checked yet.
 */
const UNFINISHED_MAX = 16

const unfinished = new WeakMap<DeviceList, RecentMap<ListExchange, Uint8Array>>()

/** What a node says about its list. */
export interface ListReport {
  readonly hash: string
  readonly isSaved: boolean
  /** False while the node is still saving the list. */
  readonly isFinal: boolean
}

/** A message about the state of a list. */
export type ListNews = { readonly type: 'ask' } | ({ readonly type: 'hash' } & ListReport)

export function encodeListNews(news: ListNews): Uint8Array {
  return news.type === 'ask'
    ? messageOf(ASK, false, NO_BYTES)
    : messageOf(HASH, news.isFinal, Uint8Array.of(...fromHex(news.hash), Number(news.isSaved)))
}

/**
 * @returns undefined for other messages.
 * @throws WireError
 */
export function decodeListNews(message: Uint8Array): ListNews | undefined {
  const reader = new Reader(message, RULE)
  const kind = reader.u8()
  const isFinal = reader.u8() !== 0
  if (kind === ASK) return { type: 'ask' }
  if (kind !== HASH) return undefined
  return { type: 'hash', hash: toHex(reader.bytes(ID_BYTES)), isSaved: reader.u8() !== 0, isFinal }
}

/** Our side of the exchanges with one node. */
export class ListExchange {
  /** Whether we have answered the ids of the other side. */
  hasAnswered = false
  readonly #list: DeviceList
  readonly #networkSignatures: NetworkSignatures
  readonly #output = new Queue<Uint8Array>()
  readonly #pieces: RecentMap<ListExchange, Uint8Array>
  /** The ids that both sides have, collected while the other side's ids arrive. */
  readonly #common = new Set<string>()
  /** Set from when we send our ids until the answer is complete. */
  #incoming: IncomingEntries | undefined

  constructor(list: DeviceList, networkSignatures: NetworkSignatures) {
    this.#list = list
    this.#networkSignatures = networkSignatures
    this.#pieces = unfinished.get(list) ?? new RecentMap(UNFINISHED_MAX)
    unfinished.set(list, this.#pieces)
  }

  /** Whether we wait for entries. */
  get isPulling(): boolean {
    return this.#incoming !== undefined
  }

  /** Asks for the entries that we lack, unless we wait for them already. */
  pull(): void {
    if (this.isPulling) return
    this.#incoming = new IncomingEntries(this.#list, this.#networkSignatures)
    this.#sendInParts(IDS, concatenate([...this.#list.entries.keys()].map(fromHex)))
  }

  /**
   * Ignores kinds of messages that it does not know.
   * @throws WireError; the exchange cannot be used after that.
   */
  handleMessage(message: Uint8Array): void {
    const reader = new Reader(message, RULE)
    const kind = reader.u8()
    const isLast = reader.u8() !== 0
    if (kind === IDS) this.#handleIds(reader, isLast)
    else if (kind === ENTRIES) this.#handleEntries(reader.rest(), isLast)
    else if (kind === PIECE) this.#handlePiece(reader.rest(), isLast)
  }

  /** Our next message, or undefined. */
  pollMessage(): Uint8Array | undefined {
    return this.#output.shift()
  }

  #handleIds(reader: Reader, isLast: boolean): void {
    const { entries } = this.#list
    while (reader.left > 0) {
      const id = toHex(reader.bytes(ID_BYTES))
      if (entries.has(id)) this.#common.add(id)
    }
    if (!isLast) return
    const missing = [...entries.values()].filter(({ id }) => !this.#common.has(id))
    this.#common.clear()
    for (const group of groupEntries(missing, CONTENT_BYTES_MAX)) {
      const packed = packEntries(group)
      if (packed.length > CONTENT_BYTES_MAX) this.#sendInParts(PIECE, packed)
      else this.#output.push(messageOf(ENTRIES, false, packed))
    }
    this.#output.push(messageOf(ENTRIES, true, NO_BYTES))
    this.hasAnswered = true
  }

  #handleEntries(packed: Uint8Array, isLast: boolean): void {
    const incoming = this.#incoming
    if (incoming === undefined) throw new WireError(RULE, 'the peer sent entries without our ids')
    for (const bytes of unpackEntries(packed)) incoming.take(bytes)
    if (!isLast) return
    this.#incoming = undefined
    incoming.finish()
  }

  #handlePiece(piece: Uint8Array, isLast: boolean): void {
    const packed = concatenate([this.#pieces.get(this) ?? NO_BYTES, piece])
    this.#pieces.delete(this)
    if (packed.length > 4 + BASE_BYTES_MAX) throw new WireError(RULE, 'an entry is too large')
    if (isLast) this.#handleEntries(packed, false)
    else this.#pieces.set(this, packed)
  }

  #sendInParts(kind: number, content: Uint8Array): void {
    for (let at = 0; at === 0 || at < content.length; at += CONTENT_BYTES_MAX) {
      const end = at + CONTENT_BYTES_MAX
      this.#output.push(messageOf(kind, end >= content.length, content.subarray(at, end)))
    }
  }
}

function messageOf(kind: number, flag: boolean, content: Uint8Array): Uint8Array {
  return new Writer().u8(kind).u8(Number(flag)).bytes(content).finish()
}
