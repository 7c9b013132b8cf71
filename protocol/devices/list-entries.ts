// The signed entries of the list of devices.
// Spec: device.md 3.

import { concatenate, fromHex, Reader, toHex, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import type { Prove } from '../zmtp/session-mechanism.ts'
import type { Rule } from './rights.ts'
import {
  ID_BYTES,
  isWeakKey,
  type NetworkSignatures,
  SIGNATURE_BYTES,
  type SigningPair,
} from './signatures.ts'

/** The root entry of the list, which names the owners. The recovery key signs it. */
export interface Base {
  readonly type: 'base'
  readonly generation: number
  readonly isEnforced: boolean
  readonly owners: readonly string[]
  /** The ids of entries that stay valid even if their signer is no longer an owner. */
  readonly kept: readonly string[]
}

/** Admits a device, or changes it. */
export interface Grant {
  readonly type: 'grant'
  readonly device: string
  readonly name: string
  readonly roles: readonly string[]
  /** The names that its nodes may have without a prefix. */
  readonly nodes: readonly string[]
  /** The id of the invitation that admitted it. Empty if there is none. */
  readonly invitation: string
  readonly replaces: readonly string[]
}

/** Sets all rules of a role. */
export interface RoleRules {
  readonly type: 'role'
  readonly name: string
  readonly rules: readonly Rule[]
  readonly replaces: readonly string[]
}

/**
 * What an entry says. Keys and ids are hexadecimal digits. Entries of later versions are `unknown`.
 */
export type Statement =
  | Base
  | Grant
  | RoleRules
  | { readonly type: 'revoke'; readonly device: string; readonly name: string }
  | { readonly type: 'enforce' }
  | { readonly type: 'unknown' }

/** A statement with its signature. */
export interface Entry<Content extends Statement = Statement> {
  readonly id: string
  readonly signer: string
  readonly content: Content
  readonly bytes: Uint8Array
}

/**
 * The size limit for all entries except a base. Such an entry fits into one command of a handshake.
 */
export const ENTRY_BYTES_MAX = 15_000
/** The most entries that a base keeps. */
export const KEPT_MAX = 15_000
/** The maximum total size of the entries that a base keeps. */
export const KEPT_BYTES_MAX = 12_582_912
/** The largest base. */
export const BASE_BYTES_MAX = ENTRY_BYTES_MAX + KEPT_MAX * ID_BYTES

/**
 * A suffix for the name in a revocation: the device was broken, not stolen. Device names have no
 * spaces, so it is unambiguous.
 */
export const REPLACED = ' (replaced)'

const LABEL = 'ENTRY'
const RULE = 'device.md 3.1'
/** In the order of their numbers, from 1. */
const TYPES = ['base', 'grant', 'role', 'revoke', 'enforce'] as const

/** @returns the bytes of a new entry. */
export function signEntry(
  networkSignatures: NetworkSignatures,
  pair: SigningPair,
  content: Statement,
): Uint8Array {
  const writer = new Writer().bytes(pair.publicKey)
  writer.u8(TYPES.indexOf(content.type as (typeof TYPES)[number]) + 1)

  const list = <Item>(items: readonly Item[], write: (item: Item) => unknown): void => {
    writer.u16(items.length)
    for (const item of items) write(item)
  }
  const id = (hex: string): Writer => writer.bytes(fromHex(hex))
  const text = (word: string): Writer => writer.text1(word)

  if (content.type === 'base') {
    writer.u32(content.generation).u8(Number(content.isEnforced))
    list(content.owners, id)
    list(content.kept, id)
  } else if (content.type === 'grant') {
    id(content.device).text1(content.name).text1(content.invitation)
    list(content.roles, text)
    list(content.nodes, text)
    list(content.replaces, id)
  } else if (content.type === 'role') {
    text(content.name)
    list(content.rules, ({ right, pattern }) => text(right).text1(pattern))
    list(content.replaces, id)
  } else if (content.type === 'revoke') {
    id(content.device).text1(content.name)
  }

  const signed = writer.finish()
  return concatenate([signed, networkSignatures.sign(pair, LABEL, signed)])
}

/**
 * Decodes an entry from a copy of the bytes, without checking its signature.
 * @throws WireError
 */
export function decodeEntry(prove: Prove, network: string, given: Uint8Array): Entry {
  const bytes = Uint8Array.from(given)
  const signed = signedPartOf(bytes)
  const reader = new Reader(signed, RULE)
  const signer = readId(reader)
  const content = readStatement(reader)
  reader.end()
  if (bytes.length > (content.type === 'base' ? BASE_BYTES_MAX : ENTRY_BYTES_MAX)) {
    throw new WireError(RULE, `an entry of the list of devices has ${bytes.length} bytes`)
  }
  return { id: toHex(prove(fromHex(network), signed)), signer, content, bytes }
}

/** The rules, or the name, roles and nodes of an entry, as strings that can be compared. */
export function itemsOf(content: Grant | RoleRules): string[] {
  if (content.type === 'role') {
    return content.rules.map(({ right, pattern }) => `rule ${right} ${pattern}`)
  }
  const { name, roles, nodes } = content
  return [
    `name ${name}`,
    ...roles.map((one) => `role ${one}`),
    ...nodes.map((one) => `node ${one}`),
  ]
}

/** Whether the signer of an entry has signed it. */
export function isGenuine(networkSignatures: NetworkSignatures, { signer, bytes }: Entry): boolean {
  return networkSignatures.verify(
    signer,
    LABEL,
    signedPartOf(bytes),
    bytes.subarray(-SIGNATURE_BYTES),
  )
}

/** Writes entries, each behind its length. */
export function packEntries(entries: Iterable<Pick<Entry, 'bytes'>>): Uint8Array {
  const writer = new Writer()
  for (const { bytes } of entries) writer.u32(bytes.length).bytes(bytes)
  return writer.finish()
}

/**
 * Reads the result of packEntries().
 * @throws WireError
 */
export function unpackEntries(packed: Uint8Array): Uint8Array[] {
  const reader = new Reader(packed, RULE)
  const entries: Uint8Array[] = []
  while (reader.left > 0) entries.push(reader.bytes(reader.u32()))
  return entries
}

/**
 * Splits entries into groups of at most `bytesMax` when they are packed. A larger entry is alone in
 * its group.
 */
export function groupEntries(entries: Iterable<Entry>, bytesMax: number): Entry[][] {
  const groups: Entry[][] = []
  let size = Number.POSITIVE_INFINITY
  for (const entry of entries) {
    const bytes = 4 + entry.bytes.length
    if (size + bytes > bytesMax) {
      groups.push([])
      size = 0
    }
    groups.at(-1)?.push(entry)
    size += bytes
  }
  return groups
}

function signedPartOf(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(0, Math.max(0, bytes.length - SIGNATURE_BYTES))
}

function readStatement(reader: Reader): Statement {
  const list = <Item>(read: (from: Reader) => Item): Item[] =>
    Array.from({ length: reader.u16() }, () => read(reader))

  const type = TYPES[reader.u8() - 1]
  switch (type) {
    case 'base': {
      const generation = reader.u32()
      const isEnforced = reader.u8() !== 0
      return { type, generation, isEnforced, owners: list(readKey), kept: list(readId) }
    }

    case 'grant': {
      const device = readKey(reader)
      const name = readName(reader)
      const invitation = reader.text1()
      const roles = list(readName)
      const nodes = list(readName)
      return { type, device, name, invitation, roles, nodes, replaces: list(readId) }
    }

    case 'role': {
      const name = readName(reader)
      const rules = list(() => ({ right: reader.text1(), pattern: reader.text1() }))
      return { type, name, rules, replaces: list(readId) }
    }

    case 'revoke':
      return { type, device: readId(reader), name: readName(reader) }
    case 'enforce':
      return { type }
    default:
      reader.rest()
      return { type: 'unknown' }
  }
}

function readId(reader: Reader): string {
  return toHex(reader.bytes(ID_BYTES))
}

function readKey(reader: Reader): string {
  const key = readId(reader)
  if (isWeakKey(key)) throw new WireError('device.md 2.2', 'an entry names a weak key')
  return key
}

/**
 * Reads a name. Rejects slashes, which would let the name impersonate a node of another device
 * (`DEVICE/NODE`).
 */
function readName(reader: Reader): string {
  const name = reader.text1()
  if (/^[^/\p{Cc}]+$/u.test(name)) return name
  throw new WireError(RULE, 'a name in an entry is empty, or has a slash or a control character')
}
