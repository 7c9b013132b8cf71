// The two messages with which a node asks a peer (a "witness") for the list of nodes that it knows,
// and gets that list.
// Spec: members.md 1.

import { bytesToUuid, cut, Reader, type Uuid, uuidToBytes, Writer } from '../base/bytes.ts'
import { canonicalEndpoint } from '../base/endpoints.ts'
import { WireError } from '../base/errors.ts'
import type { Frames } from '../zre/zre.ts'

/**
 * How the node that answers a member query (the witness) sees another node. `member`: a peer in the
 * group. `evasive`: a member not heard for a while. `entering`: heard, but not a peer yet.
 * `outside`: a peer that the query does not cover. `unreachable`: known, but the witness cannot
 * reach it.
 */
export type Standing = (typeof STANDINGS)[number]

/** One node on a list. */
export interface Member {
  readonly uuid: Uuid
  readonly standing: Standing
  /** Empty for `outside` and `unreachable`. */
  readonly endpoint: string
  /** Empty if `endpoint` is empty, or if the witness has no HELLO of the node. */
  readonly name: string
  /**
   * Whether the witness has heard the node announce itself. A node that does not may want to be
   * known only to the nodes it dials.
   */
  readonly isAnnounced: boolean
}

/** A member that a firewall may well keep from the asker (members.md 2.7). */
export interface Guest {
  readonly uuid: Uuid
  /** Whether its headers say that it only looks at the network. */
  readonly isOnlooker: boolean
}

/** Asks a peer for its list. */
export interface MemberQuestion {
  readonly type: 'question'
  /** The group whose members are asked for. Empty: all nodes. */
  readonly group: string
  /** The largest list that the node can receive. */
  readonly bytesMax: number
}

/** The answer of a witness. */
export interface MemberList {
  readonly type: 'list'
  /** The group of the question. */
  readonly group: string
  /** The discovery mechanisms that the witness uses. */
  readonly ways: readonly string[]
  /** Whether these mechanisms have had time to find all nodes. */
  readonly hasSearched: boolean
  /**
   * False if the witness's set of peers has just changed, or if a machine that it knew has gone
   * silent.
   */
  readonly isSettled: boolean
  readonly members: readonly Member[]
  readonly guests?: readonly Guest[]
}

/** The size limit of a list, enough for more than 2,000 nodes. */
export const LIST_BYTES_MAX = 262_144

/**
 * The index is the value on the wire. If two witnesses disagree, the standing with the higher index
 * wins.
 */
export const STANDINGS = ['unreachable', 'entering', 'evasive', 'outside', 'member'] as const

const QUESTION = 1
const LIST = 2
const HAS_SEARCHED = 1
const IS_SETTLED = 2
const HAS_GUESTS = 4
/** A flag in the same byte as the standing. */
const IS_ANNOUNCED = 0x80
/** Names in a list are truncated to this length. */
export const NAME_BYTES_MAX = 64

/**
 * Whether a list includes the endpoint and name of a node with this standing. It does for the nodes
 * that the asker has to meet.
 */
export function isLocated(standing: Standing): boolean {
  return standing !== 'outside' && standing !== 'unreachable'
}

/** Encodes the only frame of a message. */
export function encodeMembers(message: MemberQuestion | MemberList): Uint8Array {
  const writer = new Writer().u8(message.type === 'list' ? LIST : QUESTION).text1(message.group)
  if (message.type === 'question') return writer.u32(message.bytesMax).finish()
  const { ways, hasSearched, isSettled, members, guests = [] } = message
  const flags =
    (hasSearched ? HAS_SEARCHED : 0) |
    (isSettled ? IS_SETTLED : 0) |
    (guests.length > 0 ? HAS_GUESTS : 0)
  writer.u8(flags).u8(ways.length)
  for (const way of ways) writer.text1(way)
  writer.u32(members.length)
  for (const { uuid, standing, endpoint, name, isAnnounced } of members) {
    writer
      .bytes(uuidToBytes(uuid))
      .u8(STANDINGS.indexOf(standing) | (isAnnounced ? IS_ANNOUNCED : 0))
    if (isLocated(standing)) writer.text1(cut(endpoint, 255)).text1(cut(name, NAME_BYTES_MAX))
  }
  if (guests.length > 0) writer.u32(guests.length)
  for (const { uuid, isOnlooker } of guests) writer.bytes(uuidToBytes(uuid)).u8(Number(isOnlooker))
  return writer.finish()
}

/**
 * Reads a message. Later versions may add bytes and frames at its end.
 * @throws WireError if it is malformed or too large.
 */
export function decodeMembers([bytes]: Frames): MemberQuestion | MemberList {
  if (bytes === undefined || bytes.length > LIST_BYTES_MAX) {
    throw new WireError('members.md 1.2', 'a message about members is empty or too large')
  }
  const reader = new Reader(bytes, 'members.md 1.2')
  const type = reader.u8()
  const group = reader.text1()
  if (type === QUESTION) return { type: 'question', group, bytesMax: reader.u32() }
  if (type !== LIST) throw new WireError('members.md 1.2', `a message of type ${type}`)
  const flags = reader.u8()
  const ways = Array.from({ length: reader.u8() }, () => reader.text1())
  const members: Member[] = []
  for (let left = reader.u32(); left > 0; left--) members.push(readMember(reader))
  const hasSearched = (flags & HAS_SEARCHED) !== 0
  const isSettled = (flags & IS_SETTLED) !== 0
  const list: MemberList = { type: 'list', group, ways, hasSearched, isSettled, members }
  return (flags & HAS_GUESTS) === 0 ? list : { ...list, guests: readGuests(reader) }
}

function readGuests(reader: Reader): Guest[] {
  const guests: Guest[] = []
  for (let left = reader.u32(); left > 0; left--) {
    guests.push({ uuid: bytesToUuid(reader.bytes(16)), isOnlooker: reader.u8() === 1 })
  }
  return guests
}

function readMember(reader: Reader): Member {
  const uuid = bytesToUuid(reader.bytes(16))
  const byte = reader.u8()
  const standing = STANDINGS[byte & ~IS_ANNOUNCED]
  const isAnnounced = (byte & IS_ANNOUNCED) !== 0
  if (standing === undefined) throw new WireError('members.md 1.2', 'an unknown standing')
  if (!isLocated(standing)) return { uuid, standing, endpoint: '', name: '', isAnnounced }
  const endpoint = canonicalEndpoint(reader.text1()) ?? ''
  return { uuid, standing, endpoint, name: reader.text1(), isAnnounced }
}
