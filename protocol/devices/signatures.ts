// Signatures of devices. Each covers a label and the network, so that it is valid for one purpose
// in one network.
// Spec: device.md 2.

import { fromHex, toHex, Writer } from '../base/bytes.ts'

/** The size of a key and of an id. */
export const ID_BYTES = 32
export const SIGNATURE_BYTES = 64

/** An Ed25519 key pair. Both keys have 32 bytes. */
export interface SigningPair {
  readonly publicKey: Uint8Array
  readonly secretKey: Uint8Array
}

/** Ed25519 of RFC 8032. */
export interface Signatures {
  /** The public half of an Ed25519 key, whose secret half is any 32 random bytes. */
  publicKeyOf(secretKey: Uint8Array): Uint8Array
  /** @returns the 64 bytes of an Ed25519 signature. */
  sign(pair: SigningPair, message: Uint8Array): Uint8Array
  verify(publicKey: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean
}

/**
 * The Ed25519 points of small order, without the sign bit. For these keys, some libraries accept
 * one fixed signature for any message.
 */
const WEAK_KEYS: ReadonlySet<string> = new Set([
  '00'.repeat(32),
  `01${'00'.repeat(31)}`,
  '26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05',
  'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a',
  ...['ec', 'ed', 'ee'].map((first) => `${first}${'ff'.repeat(30)}7f`),
])

/** Whether everybody can sign for this public key. */
export function isWeakKey(key: string): boolean {
  const bytes = fromHex(key)
  bytes[ID_BYTES - 1] = (bytes[ID_BYTES - 1] as number) & 0x7f
  return WEAK_KEYS.has(toHex(bytes))
}

/** Signs and verifies for one network. */
export class NetworkSignatures {
  /** The public half of the recovery key, as hexadecimal digits. */
  readonly network: string
  readonly #signatures: Signatures

  constructor(signatures: Signatures, network: string) {
    this.#signatures = signatures
    this.network = network
  }

  /** Creates a signer and verifier for another network. */
  of(network: string): NetworkSignatures {
    return new NetworkSignatures(this.#signatures, network)
  }

  sign(pair: SigningPair, label: string, data: Uint8Array): Uint8Array {
    return this.#signatures.sign(pair, this.#messageOf(label, data))
  }

  /** @param signer a public key, as hexadecimal digits. */
  verify(signer: string, label: string, data: Uint8Array, signature: Uint8Array): boolean {
    if (signature.length !== SIGNATURE_BYTES || isWeakKey(signer)) return false
    return this.#signatures.verify(fromHex(signer), this.#messageOf(label, data), signature)
  }

  #messageOf(label: string, data: Uint8Array): Uint8Array {
    return new Writer().text1(`LYRE-${label} 1`).bytes(fromHex(this.network)).bytes(data).finish()
  }
}
