// Fast, insecure stand-ins for the cryptography of nodes, since no simulated program tries to break it. They still detect a wrong key or a
// changed byte.

import { concatenate, isEqual } from '../../protocol/base/bytes.ts'
import type { Cipher, Ciphers, KeyPair } from '../../src/host/host.ts'
import { drawNetworkKey, type NetworkKey } from '../../src/node/security/network-key.ts'
import type { Random } from './random.ts'

const KEY_BYTES = 32
const TAG_BYTES = 16

/** Draws a network key from the seed. Only simulated nodes can use it. */
export function drawSimulatedKey(random: Random): NetworkKey {
  return drawNetworkKey(createCiphers((count) => random.bytes(count)))
}

/** Creates the operations of a process. @param random returns its random bytes. */
export function createCiphers(random: (count: number) => Uint8Array): Ciphers {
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
  const words = new Uint32Array(8).fill(0x811c9dc5)
  for (const octets of [key, data]) {
    for (let index = 0; index < octets.length; index++) {
      const word = index % words.length
      words[word] = Math.imul((words[word] as number) ^ (octets[index] as number), 0x01000193)
    }
  }
  return new Uint8Array(words.buffer)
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
  const lanes = new Uint32Array(mix(new Uint8Array(0), data).buffer)
  // Combine all words of mix() into each output word, because each of them depends on only an eighth of the input.
  const words = new Uint32Array(16).map((_, index) =>
    lanes.reduce((word, lane) => {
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

/** XORs the message with a repeating 32-byte pad, so that any plaintext on the wire stands out, and appends an authentication tag. */
const cipher: Cipher = {
  seal(message, nonce, key) {
    const pad = mix(key, nonce)
    const sealed = new Uint8Array(message.length + TAG_BYTES)
    sealed.set(message)
    sealed.set(tagOf(message, pad), message.length)
    hide(sealed, message.length, pad)
    return sealed
  },
  open(sealed, nonce, key) {
    if (sealed.length < TAG_BYTES) return undefined
    const pad = mix(key, nonce)
    const message = sealed.slice(0, -TAG_BYTES)
    hide(message, message.length, pad)
    const tag = tagOf(message, pad)
    return tag.every((octet, index) => octet === sealed[message.length + index])
      ? message
      : undefined
  },
}

/** XORs the first `count` bytes with the repeating `pad`. A second call restores them. */
function hide(bytes: Uint8Array, count: number, pad: Uint8Array): void {
  for (let index = 0; index < count; index++) {
    bytes[index] = (bytes[index] as number) ^ (pad[index % pad.length] as number)
  }
}

function tagOf(message: Uint8Array, pad: Uint8Array): Uint8Array {
  const hash = mix(pad, message)
  // XOR the two halves of the hash, because each half depends on only half of the input.
  return hash.subarray(TAG_BYTES).map((octet, index) => octet ^ (hash[index] as number))
}
