// The cryptography that encrypted connections need. It is passed in, because fast implementations
// depend on the platform, and simulations need neither speed nor secrecy.

import type { Signatures } from '../devices/signatures.ts'
import type { Prove } from '../zmtp/session-mechanism.ts'

/** An X25519 key pair. Both keys have 32 bytes. */
export interface KeyPair {
  readonly publicKey: Uint8Array
  readonly secretKey: Uint8Array
}

/**
 * Encrypts and authenticates with a key of 32 bytes. A nonce must not be used twice with the same
 * key.
 */
export interface Cipher {
  /** @returns bytes that are 16 longer than `message`. */
  seal(message: Uint8Array, nonce: Uint8Array, key: Uint8Array): Uint8Array
  /** Optional, saves a copy: the same bytes in several parts. */
  sealParts?(message: Uint8Array, nonce: Uint8Array, key: Uint8Array): readonly Uint8Array[]
  /**
   * @returns undefined if the bytes were sealed with another key or nonce, were changed, or are too
   *   few.
   */
  open(sealed: Uint8Array, nonce: Uint8Array, key: Uint8Array): Uint8Array | undefined
  /** Whether all results have buffers of their own, which Lyre may free. Default: false. */
  readonly returnsNewMemory?: boolean
}

/**
 * The operations. None of them keeps or changes its arguments. Only machines with a device key need
 * the signatures.
 */
export interface Ciphers extends Partial<Signatures> {
  /** Random bytes that cannot be guessed. */
  random(count: number): Uint8Array
  readonly prove: Prove
  createKeyPair(): KeyPair
  /** The key pair to which a secret key belongs. */
  keyPairOf(secretKey: Uint8Array): KeyPair
  /**
   * The key that the owners of two key pairs share: HSalsa20 of X25519, like `crypto_box_beforenm`
   * of NaCl.
   * @returns undefined if everybody could compute this key, because `theirs` is one of the few weak
   *   public keys.
   */
  agree(ours: KeyPair, theirs: Uint8Array): Uint8Array | undefined
  /**
   * X25519 alone.
   * @returns undefined if the result is zero, as for weak public keys.
   */
  multiply(ours: KeyPair, point: Uint8Array): Uint8Array | undefined
  /** SHA-512. */
  digest(data: Uint8Array): Uint8Array
  /** XSalsa20-Poly1305 as in `crypto_secretbox` of NaCl. Nonces have 24 bytes. */
  readonly box: Cipher
  /**
   * ChaCha20-Poly1305 of RFC 8439 without additional data. Nonces have 12 bytes. Undefined if the
   * platform does not have it: then connections use boxes.
   */
  readonly record?: Cipher
}
