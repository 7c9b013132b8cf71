// The messages with which an owner admits a machine, after both have proved that they know a code.
// Spec: device.md 9.

import { fromHex, fromUtf8, Reader, toHex, utf8, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { ID_BYTES, SIGNATURE_BYTES } from './signatures.ts'

/** A message of an admission. */
export type AdmissionMessage =
  /**
   * From the owner: asks for a device key. With `isRenewal`, the previous key is unusable and the
   * newcomer must generate a new one.
   */
  | { readonly type: 'ask'; readonly network: string; readonly isRenewal: boolean }
  | {
      readonly type: 'device'
      readonly id: string
      readonly signature: Uint8Array
      readonly name: string
    }
  /** `entries`: the whole list, packed. */
  | { readonly type: 'grant'; readonly keyText: string; readonly entries: Uint8Array }
  | { readonly type: 'saved' }
  /** From either side: it cannot go on. */
  | { readonly type: 'failed'; readonly reason: string }

/** In the order of their numbers, from 1. */
const TYPES = ['ask', 'device', 'grant', 'saved', 'failed'] as const
const RULE = 'device.md 9.1'
const KEY_TEXT = { bytesMax: 4_096, rule: RULE }

export function encodeAdmission(message: AdmissionMessage): Uint8Array {
  const writer = new Writer().u8(TYPES.indexOf(message.type) + 1)
  if (message.type === 'ask') writer.bytes(fromHex(message.network)).u8(Number(message.isRenewal))
  if (message.type === 'device')
    writer.bytes(fromHex(message.id)).bytes(message.signature).text1(message.name)
  if (message.type === 'grant') writer.text4(message.keyText).bytes(message.entries)
  if (message.type === 'failed') writer.bytes(utf8(message.reason))
  return writer.finish()
}

/** @throws WireError */
export function decodeAdmission(bytes: Uint8Array): AdmissionMessage {
  const reader = new Reader(bytes, RULE)
  const type = TYPES[reader.u8() - 1]
  switch (type) {
    case 'ask':
      return { type, network: toHex(reader.bytes(ID_BYTES)), isRenewal: reader.u8() !== 0 }
    case 'device': {
      const id = toHex(reader.bytes(ID_BYTES))
      return { type, id, signature: reader.bytes(SIGNATURE_BYTES), name: reader.text1() }
    }
    case 'grant':
      return { type, keyText: reader.text4(KEY_TEXT), entries: reader.rest() }
    case 'saved':
      return { type }
    case 'failed':
      return { type, reason: fromUtf8(reader.rest().subarray(0, 1_000)).replace(/\p{Cc}/gu, ' ') }
    default:
      throw new WireError(RULE, 'an unknown message of an admission')
  }
}
