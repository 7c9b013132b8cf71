// The messages of pairing, and the secrets that both sides compute from the code. pairing-member.ts
// and pairing-newcomer.ts decide what to send.
// Spec: pairing.md.

import { assert } from '../base/assert.ts'
import { concatenate, NO_BYTES, type Uuid, utf8, uuidToBytes, Writer } from '../base/bytes.ts'
import type { Ciphers, KeyPair } from './ciphers.ts'
import { generatorOf, sharedKeyOf, withLengths } from './cpace.ts'

/** The UDP port on which the nodes of a pairing find each other. */
export const PAIRING_PORT = 5669
/** The size of the random bytes in an invite and an offer. */
export const RANDOM_BYTES = 16

const METHOD = 1
const POINT_BYTES = 32
const TAG_BYTES = 32
const SEAL_BYTES = 16
const KEY_TEXT_BYTES_MAX = 4_096
const NAME_BYTES_MAX = 255
/**
 * The size limit of an admission message. Large, because one message carries the whole list of
 * devices.
 */
const ADMISSION_BYTES_MAX = 33_554_432

/**
 * The number of each message, the sizes of its parts, and the most bytes of a last part whose size
 * varies.
 */
const LAYOUTS = {
  invite: { number: 1, sizes: [RANDOM_BYTES], restBytesMax: 0 },
  offer: { number: 2, sizes: [RANDOM_BYTES, POINT_BYTES], restBytesMax: 0 },
  answer: { number: 3, sizes: [POINT_BYTES], restBytesMax: 0 },
  proof: { number: 4, sizes: [TAG_BYTES], restBytesMax: 0 },
  key: { number: 5, sizes: [TAG_BYTES], restBytesMax: KEY_TEXT_BYTES_MAX + SEAL_BYTES },
  joined: { number: 6, sizes: [], restBytesMax: NAME_BYTES_MAX + SEAL_BYTES },
  refusal: { number: 7, sizes: [1], restBytesMax: 0 },
  admit: { number: 8, sizes: [TAG_BYTES], restBytesMax: 0 },
  admission: { number: 9, sizes: [], restBytesMax: ADMISSION_BYTES_MAX },
  invitation: { number: 10, sizes: [RANDOM_BYTES], restBytesMax: 0 },
} as const

type PairingType = keyof typeof LAYOUTS

/** A message, with its parts in the order of the grammar. */
export interface PairingMessage {
  readonly type: PairingType
  readonly parts: readonly Uint8Array[]
}

/** Writes the content of a whisper. */
export function encodePairing(type: PairingType, ...parts: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer().u8(METHOD).u8(LAYOUTS[type].number)
  for (const part of parts) writer.bytes(part)
  return writer.finish()
}

/**
 * Reads the content of a whisper.
 * @returns undefined if it is none of these messages (pairing.md 2.1).
 */
export function decodePairing(content: readonly Uint8Array[]): PairingMessage | undefined {
  const [frame, ...others] = content
  if (frame === undefined || others.length > 0 || frame[0] !== METHOD) return undefined
  for (const [type, { number, sizes, restBytesMax }] of Object.entries(LAYOUTS)) {
    if (frame[1] !== number) continue
    const parts: Uint8Array[] = []
    let at = 2
    for (const size of sizes) {
      parts.push(frame.subarray(at, at + size))
      at += size
    }
    const left = frame.length - at
    if (left < 0 || left > restBytesMax) return undefined
    if (restBytesMax > 0) parts.push(frame.subarray(at))
    return { type: type as PairingType, parts }
  }
  return undefined
}

/** The data of one exchange, apart from the shares. */
export interface ExchangeInputs {
  readonly code: string
  readonly newcomer: Uuid
  readonly member: Uuid
  /** The random bytes of the invite and of the offer. */
  readonly invited: Uint8Array
  readonly offered: Uint8Array
}

/** The values that only the two sides of an exchange can compute. */
export interface PairingSecrets {
  /** The tag that proves that the newcomer knows the code. */
  readonly newcomerTag: Uint8Array
  readonly memberTag: Uint8Array
  /** Seals the key of the network. */
  readonly keyBox: PairingBox
  /** Seals the name of the newcomer. */
  readonly nameBox: PairingBox
  /** Seals the messages of an admission (device.md 9). */
  readonly admissionKey: Uint8Array
}

/** Seals or opens one message. */
export interface PairingBox {
  seal(message: Uint8Array): Uint8Array
  open(sealed: Uint8Array): Uint8Array | undefined
}

/** Each key seals one box, so the nonce need not differ. */
const NONCE = new Uint8Array(24)

/** One side of an exchange until it knows the share of the other one. */
export class PairingExchange {
  readonly share: Uint8Array
  readonly #ciphers: Ciphers
  readonly #keys: KeyPair
  readonly #session: Uint8Array

  constructor(ciphers: Ciphers, { code, newcomer, member, invited, offered }: ExchangeInputs) {
    const session = concatenate([invited, offered])
    const channel = withLengths(uuidToBytes(newcomer), uuidToBytes(member))
    const generator = generatorOf(ciphers, { secret: utf8(code), channel, session })
    this.#ciphers = ciphers
    this.#keys = ciphers.createKeyPair()
    this.#session = session
    const share = ciphers.multiply(this.#keys, generator)
    assert(share !== undefined, 'the generator is a weak point')
    this.share = share
  }

  /** @returns undefined if the other side sent a weak point, or our own (pairing.md 3.4, 3.6). */
  finish(theirs: Uint8Array, side: 'newcomer' | 'member'): PairingSecrets | undefined {
    if (isSamePoint(theirs, this.share)) return undefined

    const { prove, digest } = this.#ciphers
    const session = this.#session
    const [first, second] = side === 'newcomer' ? [this.share, theirs] : [theirs, this.share]
    const shares = [{ point: first }, { point: second }] as const
    const shared = sharedKeyOf(this.#ciphers, { ours: this.#keys, theirs, session, shares })
    if (shared === undefined) return undefined
    const tagKey = digest(concatenate([utf8('CPaceMac'), session, shared]))
    return {
      newcomerTag: prove(tagKey, withLengths(first, NO_BYTES)),
      memberTag: prove(tagKey, withLengths(second, NO_BYTES)),
      keyBox: this.#boxOf(prove(shared, utf8('LYRE-PAIRING KEY'))),
      nameBox: this.#boxOf(prove(shared, utf8('LYRE-PAIRING NAME'))),
      admissionKey: prove(shared, utf8('LYRE-PAIRING ADMISSION')),
    }
  }

  #boxOf(key: Uint8Array): PairingBox {
    const { box } = this.#ciphers
    return {
      seal: (message) => box.seal(message, NONCE, key),
      open: (sealed) => box.open(sealed, NONCE, key),
    }
  }
}

/** X25519 ignores the highest bit of a point. */
function isSamePoint(one: Uint8Array, other: Uint8Array): boolean {
  return one.every((byte, index) => {
    const difference = byte ^ (other[index] as number)
    return (index === POINT_BYTES - 1 ? difference & 0x7f : difference) === 0
  })
}
