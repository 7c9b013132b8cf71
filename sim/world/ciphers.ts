// Fast, insecure stand-ins for the cryptography of nodes, since no simulated program tries to break
// it. They still detect a wrong key or a changed byte.

import { concatenate, isEqual, NO_BYTES } from '../../protocol/base/bytes.ts'
import type { Cipher, Ciphers, KeyPair } from '../../src/host/host.ts'
import { drawNetworkKey, type NetworkKey } from '../../src/node/security/network-key.ts'
import type { Random } from './random.ts'
import type { Slab } from './slab-allocator.ts'

const KEY_BYTES = 32
const TAG_BYTES = 16
const HASH_WORDS = 8
const HASH_BYTES = 4 * HASH_WORDS

// All calls share this memory, because allocating it takes longer than hashing a message.
const hashWords = new Int32Array(HASH_WORDS)
const hash = new Uint8Array(hashWords.buffer)
const padWords = new Int32Array(HASH_WORDS)
const pad = new Uint8Array(padWords.buffer)

/** Draws a network key from the seed. Only simulated nodes can use it. */
export function drawSimulatedKey(random: Random): NetworkKey {
  return drawNetworkKey(createCiphers((count) => random.bytes(count)))
}

/**
 * Creates the operations of a process.
 * @param random returns its random bytes.
 * @param slab provides the memory of messages. Without it, each gets a buffer of its own.
 */
export function createCiphers(random: (count: number) => Uint8Array, slab?: Slab): Ciphers {
  const cipher = createCipher((length) => slab?.allocate(length) ?? new Uint8Array(length))
  return {
    random,
    prove: mix,
    createKeyPair: () => keyPairOf(random(KEY_BYTES)),
    keyPairOf,
    agree,
    multiply,
    digest,
    publicKeyOf: inverted,
    sign: ({ publicKey }, message) => signatureOf(publicKey, message),
    verify: (publicKey, message, signature) => isEqual(signatureOf(publicKey, message), signature),
    box: cipher,
    record: cipher,
  }
}

/** A stand-in for a keyed hash: the same key and data give the same bytes. */
export function mix(key: Uint8Array, data: Uint8Array): Uint8Array {
  mixInto(hashWords, key, data)
  return hash.slice()
}

function mixInto(words: Int32Array, key: Uint8Array, data: Uint8Array): void {
  for (let lane = 0; lane < HASH_WORDS; lane++) {
    words[lane] = mixLane(mixLane(0x811c9dc5 | 0, key, lane), data, lane)
  }
}

/** Continues an FNV-1a hash with each eighth byte, from the index `lane` on. */
function mixLane(initial: number, bytes: Uint8Array, lane: number): number {
  let word = initial
  for (let index = lane; index < bytes.length; index += HASH_WORDS) {
    word = Math.imul(word ^ (bytes[index] as number), 0x01000193)
  }
  return word
}

function keyPairOf(secretKey: Uint8Array): KeyPair {
  return { publicKey: inverted(secretKey), secretKey }
}

/** A stand-in for key agreement. Both sides derive the same key, because XOR is commutative. */
function agree({ secretKey }: KeyPair, theirs: Uint8Array): Uint8Array | undefined {
  if (theirs.every((octet) => octet === 0)) return undefined
  const other = inverted(theirs)
  return secretKey.map((octet, index) => octet ^ (other[index] as number))
}

/** Commutative, like X25519: two secret keys can be applied in either order. */
function multiply({ secretKey }: KeyPair, point: Uint8Array): Uint8Array | undefined {
  if (point.every((octet) => octet === 0)) return undefined
  return secretKey.map((octet, index) => octet ^ (point[index] as number))
}

/** A stand-in for SHA-512, with the same output size. */
function digest(data: Uint8Array): Uint8Array {
  mixInto(hashWords, NO_BYTES, data)
  // Combine all words of mix() into each output word, because each of them depends on only an
  // eighth of the input.
  const words = new Uint32Array(16).map((_, index) =>
    hashWords.reduce((word, lane) => {
      const product = Math.imul(word ^ lane, 0x9e3779b1)
      return product ^ (product >>> 15)
    }, index),
  )
  return new Uint8Array(words.buffer)
}

/** A stand-in for an Ed25519 signature, with the same size. */
function signatureOf(publicKey: Uint8Array, message: Uint8Array): Uint8Array {
  return digest(concatenate([publicKey, message]))
}

function inverted(key: Uint8Array): Uint8Array {
  return key.map((octet) => octet ^ 0xff)
}

/**
 * XORs the message with a repeating 32-byte pad, so that any plaintext on the wire stands out, and
 * appends an authentication tag.
 */
function createCipher(allocate: (length: number) => Uint8Array): Cipher {
  return {
    seal(message, nonce, key) {
      const { length } = message
      const sealed = allocate(length + TAG_BYTES)
      mixInto(padWords, key, nonce)
      applyPad(message, sealed, length)

      mixInto(hashWords, pad, message)
      for (let index = 0; index < TAG_BYTES; index++) sealed[length + index] = tagByte(index)
      return sealed
    },
    open(sealed, nonce, key) {
      const length = sealed.length - TAG_BYTES
      if (length < 0) return undefined
      const message = allocate(length)
      mixInto(padWords, key, nonce)
      applyPad(sealed, message, length)

      mixInto(hashWords, pad, message)
      for (let index = 0; index < TAG_BYTES; index++) {
        if (sealed[length + index] !== tagByte(index)) return undefined
      }
      return message
    },
  }
}

function applyPad(source: Uint8Array, target: Uint8Array, length: number): void {
  for (let index = 0; index < length; index++) {
    target[index] = (source[index] as number) ^ (pad[index & (HASH_BYTES - 1)] as number)
  }
}

/** XORs the two halves of the hash, because each half depends on only half of the input. */
function tagByte(index: number): number {
  return (hash[index] as number) ^ (hash[TAG_BYTES + index] as number)
}
