// The names, the limits and the messages of maps.
// Spec: maps.md.

import { cut, fromHex, Reader, toHex, type Uuid, utf8, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { decodeValue } from '../values/values.ts'
import type { Frames } from '../zre/zre.ts'
import {
  ENTRY_ID_BYTES,
  type Entry,
  type Hash,
  type Packed,
  pack,
  readEntry,
  SLOT_BYTES,
  unpack,
  VALUE_BYTES_MAX,
  writeEntry,
} from './entry.ts'
import type { Conflict } from './losers.ts'
import { BRANCHES, LEAF_LEVEL, TREE_HASH_BYTES } from './merkle-tree.ts'

/** The channel of a map is this and its name. */
export const MAP_PREFIX = 'lyre/maps/'
export const NAME_BYTES_MAX = 128
/** The limits for local writes. Tombstones count as keys. */
export const KEYS_MAX = 50_000
export const TOTAL_BYTES_MAX = 8 * 2 ** 20
/**
 * Entries from peers may exceed those limits by this factor, because both sides of a partition may
 * have filled the map.
 */
export const MERGE_FACTOR = 2
/** Once a message reaches this size, no further entry or leaf is added to it. */
export const PIECE_BYTES = 65_536
/** Large enough for the ids of a full map, even if all its keys fall into one leaf. */
export const MESSAGE_BYTES_MAX = 2 ** 21 + 2 * PIECE_BYTES
/** The most branches in a COMPARE, and the most slots in a GET. */
export const ASKED_MAX = 256

const VERSION = 1
const RULE = 'maps.md 4.1'
const TAG_BYTES = 4
const REASON_BYTES_MAX = 255
/** The bits of a STATE. */
const HOLDER = 1
const OPEN = 2
const REPLY = 4
/** A bit of each STATE. Some peers send a CHECK only to nodes that set it. */
const CHECKS = 8
const KEEPS_LOSERS = 16
const TYPES = [
  'state',
  'push',
  'compare',
  'hashes',
  'ids',
  'get',
  'entries',
  'confirm',
  'confirmed',
  'check',
  'checked',
  'conflicts',
  'losers',
] as const

/** The first bytes of a uuid. Messages list peers in this short form. */
export type Tag = string

interface Numbered {
  /** The request number, which the answer repeats. */
  readonly number: number
}

/** Asks for a part of a peer's Merkle tree. */
export type Request = Numbered & {
  /**
   * Whether it asks for the tree of stranded entries: those whose signers lack the right to write
   * them.
   */
  readonly isStranded: boolean
} & (
    | { readonly type: 'compare'; readonly level: number; readonly indexes: readonly number[] }
    | { readonly type: 'get'; readonly slots: readonly Packed[] }
  )

/** The response to a Request. It may cover only the first items, but at least one. */
export type Answer = Numbered &
  (
    | {
        readonly type: 'hashes'
        readonly peers: readonly Tag[]
        readonly branches: readonly (readonly Packed[])[]
      }
    | { readonly type: 'ids'; readonly leaves: readonly (readonly Packed[])[] }
    | { readonly type: 'entries'; readonly count: number; readonly entries: readonly Entry[] }
  )

/** A value that a node would like to write. */
export interface Proposal {
  readonly key: string
  /** From encodeValue(). */
  readonly data: Uint8Array
}

/** Why the validator of a holder rejects a proposed value. */
export interface Objection {
  readonly key: string
  readonly reason: string
}

/** Asks a holder for the losers that it keeps after a position in its list. */
export interface ConflictsRequest extends Numbered {
  readonly type: 'conflicts'
  readonly position: number
}

export interface LosersAnswer extends Numbered {
  readonly type: 'losers'
  /** Where the next request goes on, or 0 if there are no more. */
  readonly position: number
  readonly conflicts: readonly Conflict[]
}

export type MapMessage =
  | {
      readonly type: 'state'
      /** Whether the sender is a holder: a node that keeps the map on its disk. */
      readonly isHolder: boolean
      /** Whether the sender has caught up, or has found no other holder. */
      readonly isOpen: boolean
      /** Whether this STATE is a reply to a STATE whose root hash differed. */
      readonly isReply?: boolean
      /** Whether the sender answers a request for its conflicts. */
      readonly keepsLosers?: boolean
      readonly root: Packed
      /** The root hash of its stranded (unauthorized) entries, if it has any. */
      readonly stranded?: Packed
    }
  | { readonly type: 'push'; readonly peers: readonly Tag[]; readonly entries: readonly Entry[] }
  | (Numbered & { readonly type: 'confirm' | 'confirmed'; readonly root: Packed })
  | (Numbered & { readonly type: 'check'; readonly proposals: readonly Proposal[] })
  | (Numbered & { readonly type: 'checked'; readonly objection?: Objection })
  | ConflictsRequest
  | LosersAnswer
  | Request
  | Answer

/** Whether it can name a map. Rules name keys as `MAP/KEY`, with `*` for any text. */
export function isMapName(name: unknown): name is string {
  const isPlain = typeof name === 'string' && /^[^/*\p{Cc}\p{Cs}]+$/u.test(name)
  return isPlain && utf8(name).length <= NAME_BYTES_MAX
}

/** Whether a message is a STATE, without reading it. */
export function isState([frame]: Frames): boolean {
  return frame?.[1] === TYPES.indexOf('state') + 1
}

export function tagOf(uuid: Uuid): Tag {
  return uuid.slice(0, 2 * TAG_BYTES)
}

/** @param now on the clock of the map. */
export function encodeMapMessage(message: MapMessage, now: number): Uint8Array {
  const writer = new Writer().u8(VERSION).u8(TYPES.indexOf(message.type) + 1)
  const writeAll = (parts: readonly Packed[]) => writer.bytes(unpack(parts.join('')))

  if ('number' in message) writer.u64(message.number)
  if ('position' in message) writer.u64(message.position)
  if ('isStranded' in message) writer.u8(Number(message.isStranded))
  if (message.type === 'state') {
    const { isHolder, isOpen, isReply, keepsLosers } = message
    const flags = (isHolder ? HOLDER : 0) | (isOpen ? OPEN : 0) | (isReply ? REPLY : 0)
    writer.u8(flags | CHECKS | (keepsLosers ? KEEPS_LOSERS : 0))
  }

  if ('root' in message) writeAll([message.root])
  if ('stranded' in message) writeAll([message.stranded as Packed])
  if ('peers' in message) writer.u32(message.peers.length).bytes(fromHex(message.peers.join('')))
  if ('count' in message) writer.u16(message.count)
  if ('entries' in message) for (const entry of message.entries) writeEntry(writer, entry, now)
  if ('slots' in message) writeAll(message.slots)
  if ('branches' in message) writeAll(message.branches.flat())

  if (message.type === 'compare') {
    writer.u8(message.level)
    for (const index of message.indexes) writer.u16(index)
  } else if (message.type === 'ids') {
    for (const ids of message.leaves) writer.u32(ids.length).bytes(unpack(ids.join('')))
  } else if (message.type === 'losers') {
    for (const { kept, lost } of message.conflicts) {
      writeEntry(writer, kept, now)
      writeEntry(writer, lost, now)
    }
  } else if (message.type === 'check') {
    for (const { key, data } of message.proposals) writer.text1(key).u32(data.length).bytes(data)
  } else if (message.type === 'checked' && message.objection !== undefined) {
    writer.text1(message.objection.key).text1(cut(message.objection.reason, REASON_BYTES_MAX))
  }

  return writer.finish()
}

/**
 * @returns undefined for a type of a later version.
 * @throws WireError unless it matches the grammar.
 */
export function decodeMapMessage(
  hash: Hash,
  [frame, ...others]: Frames,
  now: number,
): MapMessage | undefined {
  if (frame === undefined || others.length > 0 || frame.length > MESSAGE_BYTES_MAX) {
    throw new WireError(RULE, 'a message of a map is one frame of limited size')
  }
  const reader = new Reader(frame, RULE)
  const version = reader.u8()
  if (version !== VERSION) throw new WireError(RULE, `a message of version ${version}`)
  const type = TYPES[reader.u8() - 1]
  const entries = () =>
    reader.left === 0 ? [] : untilEnd(reader, () => readEntry(hash, frame, reader, now))
  const message = type && readMessage(type, reader, entries)
  if (message !== undefined) reader.end()
  return message
}

function readMessage(type: MapMessage['type'], reader: Reader, entries: () => Entry[]): MapMessage {
  const readHash = () => pack(reader.bytes(TREE_HASH_BYTES))
  const peers = () => times(reader.u32(), () => toHex(reader.bytes(TAG_BYTES)))

  if (type === 'push') return { type, peers: peers(), entries: entries() }
  if (type === 'state') {
    const flags = reader.u8()
    const state = {
      type,
      isHolder: (flags & HOLDER) > 0,
      isOpen: (flags & OPEN) > 0,
      root: readHash(),
      ...((flags & REPLY) > 0 && { isReply: true }),
      ...((flags & KEEPS_LOSERS) > 0 && { keepsLosers: true }),
    }
    return reader.left === 0 ? state : { ...state, stranded: readHash() }
  }

  const number = reader.u64()
  switch (type) {
    case 'confirm':
    case 'confirmed':
      return { type, number, root: readHash() }
    case 'check':
      return { type, number, proposals: untilEnd(reader, () => readProposal(reader)) }
    case 'checked':
      if (reader.left === 0) return { type, number }
      return { type, number, objection: { key: reader.text1(), reason: reader.text1() } }

    case 'conflicts':
      return { type, number, position: reader.u64() }
    case 'losers':
      return { type, number, position: reader.u64(), conflicts: pairsOf(entries()) }

    case 'hashes':
      return {
        type,
        number,
        peers: peers(),
        branches: asked(reader, () => times(BRANCHES, readHash)),
      }
    case 'ids': {
      const readId = () => pack(reader.bytes(ENTRY_ID_BYTES))
      return { type, number, leaves: asked(reader, () => times(reader.u32(), readId)) }
    }
    case 'entries':
      return { type, number, count: reader.u16(), entries: entries() }

    case 'get': {
      const isStranded = reader.u8() > 0
      return {
        type,
        number,
        isStranded,
        slots: asked(reader, () => pack(reader.bytes(SLOT_BYTES))),
      }
    }

    case 'compare': {
      const isStranded = reader.u8() > 0
      const level = reader.u8()
      const indexes = asked(reader, () => reader.u16())
      if (level > LEAF_LEVEL || indexes.some((index) => index >= BRANCHES ** level)) {
        throw new WireError(RULE, 'a branch that the tree does not have')
      }
      return { type, number, isStranded, level, indexes }
    }
  }
}

function pairsOf(entries: readonly Entry[]): Conflict[] {
  return entries.flatMap((kept, index) => {
    if (index % 2 === 1) return []
    const lost = entries[index + 1]
    if (lost?.key !== kept.key) throw new WireError(RULE, 'a winner without a loser of its key')
    return { kept, lost }
  })
}

function readProposal(reader: Reader): Proposal {
  const key = reader.text1()
  const data = reader.bytes(reader.u32())
  if (data.length > 1 + VALUE_BYTES_MAX) throw new WireError(RULE, 'a value is too large')
  decodeValue(data)
  return { key, data }
}

function times<Item>(count: number, read: () => Item): Item[] {
  const items: Item[] = []
  while (items.length < count) items.push(read())
  return items
}

function untilEnd<Item>(
  reader: Reader,
  read: () => Item,
  countMax = Number.POSITIVE_INFINITY,
): Item[] {
  const items = [read()]
  while (reader.left > 0 && items.length < countMax) items.push(read())
  return items
}

function asked<Item>(reader: Reader, read: () => Item): Item[] {
  return untilEnd(reader, read, ASKED_MAX)
}
