// CPace, which turns a short code that two sides know into a strong key. An eavesdropper learns
// nothing about the code, and an active attacker can test one guess per exchange.
// Spec: pairing.md 3, after CPACE-X25519-SHA512 of draft-irtf-cfrg-cpace.
// The arithmetic below is not constant-time: its duration depends slightly on the code. One code
// serves at most ten exchanges (pairing.md 4.5), so that an attacker can collect few timings.

import { assert } from '../base/assert.ts'
import { NO_BYTES, utf8, Writer } from '../base/bytes.ts'
import type { Ciphers, KeyPair } from './ciphers.ts'

/** The inputs that both sides must know before the exchange. */
export interface CpaceInputs {
  /** The code. */
  readonly secret: Uint8Array
  /** Identifies both sides, the initiator first. */
  readonly channel: Uint8Array
  /** A session id, which differs in each exchange. */
  readonly session: Uint8Array
}

/** The message of one side. */
export interface CpaceShare {
  readonly point: Uint8Array
  /** Public data that the key also depends on. Default: none. */
  readonly data?: Uint8Array
}

const NAME = utf8('CPace255')
const NAME_OF_KEY = utf8('CPace255_ISK')
/** SHA-512 reads blocks of this size. The secret has a block of its own. */
const BLOCK_BYTES = 128
const POINT_BYTES = 32
/** Longer strings would need a length of two bytes. */
const STRING_BYTES_MAX = 127

// The field and the curve of X25519.
const PRIME = 2n ** 255n - 19n
const COEFFICIENT = 486662n
const POINT_MASK = 2n ** 255n - 1n

/** The point that both sides multiply instead of the usual base point. It depends on the secret. */
export function generatorOf(
  { digest }: Pick<Ciphers, 'digest'>,
  { secret, channel, session }: CpaceInputs,
): Uint8Array {
  const padding = new Uint8Array(BLOCK_BYTES - secret.length - NAME.length - 3)
  const hash = digest(withLengths(NAME, secret, padding, channel, session))
  return toBytes(toCurve(fromBytes(hash.subarray(0, POINT_BYTES)) & POINT_MASK))
}

/**
 * The key that both sides share.
 * @param shares the first is that of the side that began.
 * @returns undefined if everybody could compute this key, because `theirs` is one of the few weak
 *   points.
 */
export function sharedKeyOf(
  { digest, multiply }: Pick<Ciphers, 'digest' | 'multiply'>,
  {
    ours,
    theirs,
    session,
    shares,
  }: {
    readonly ours: KeyPair
    readonly theirs: Uint8Array
    readonly session: Uint8Array
    readonly shares: readonly [CpaceShare, CpaceShare]
  },
): Uint8Array | undefined {
  const product = multiply(ours, theirs)
  if (product === undefined) return undefined
  const transcript = shares.flatMap(({ point, data = NO_BYTES }) => [point, data])
  return digest(withLengths(NAME_OF_KEY, session, product, ...transcript))
}

/**
 * Concatenates byte strings with length prefixes, so that different inputs never give the same
 * result.
 */
export function withLengths(...parts: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer()
  for (const part of parts) {
    assert(part.length <= STRING_BYTES_MAX, 'a string of CPace has at most 127 bytes')
    writer.u8(part.length).bytes(part)
  }
  return writer.finish()
}

/** Elligator 2 of RFC 9380: finds a point of the curve for any number. */
function toCurve(number: bigint): bigint {
  const first = modulo(-COEFFICIENT * power(1n + 2n * number * number, PRIME - 2n))
  const square = modulo(first * (first * first + COEFFICIENT * first + 1n))
  return power(square, (PRIME - 1n) / 2n) === 1n ? first : modulo(-first - COEFFICIENT)
}

function power(base: bigint, exponent: bigint): bigint {
  let result = 1n
  let factor = modulo(base)
  for (let left = exponent; left > 0n; left >>= 1n) {
    if (left & 1n) result = (result * factor) % PRIME
    factor = (factor * factor) % PRIME
  }
  return result
}

function modulo(value: bigint): bigint {
  return ((value % PRIME) + PRIME) % PRIME
}

/** Reads a number with its lowest byte first. */
function fromBytes(bytes: Uint8Array): bigint {
  return bytes.reduceRight((value, octet) => value * 256n + BigInt(octet), 0n)
}

function toBytes(value: bigint): Uint8Array {
  return Uint8Array.from({ length: POINT_BYTES }, (_, index) =>
    Number((value >> BigInt(8 * index)) & 0xffn),
  )
}
