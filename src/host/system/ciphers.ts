// The cryptography of encrypted connections. Node.js has all except the boxes (docs/adr/0013).

import type { JsonWebKey, KeyObject } from 'node:crypto'
import type { Cipher, Ciphers, KeyPair } from '../host.ts'
import { nodeCrypto } from './lazy-crypto.ts'
import { signatures } from './signatures.ts'
import { noteReceiveBuffer } from './young-collection.ts'

const RECORD = 'chacha20-poly1305'
const TAG_BYTES = 16
const OPTIONS = { authTagLength: TAG_BYTES }
/** Everything before the secret key in the DER form of an X25519 key (RFC 8410). */
const PKCS8 = Buffer.from('302e020100300506032b656e04220420', 'hex')

/** Loads the package for boxes. Only nodes that encrypt need it. */
export async function loadCiphers(): Promise<Ciphers> {
  const { box, boxKeyOf } = await import('./nacl-boxes.ts')
  return {
    random: (count) => nodeCrypto().randomFillSync(new Uint8Array(count)),
    prove: (key, data) =>
      new Uint8Array(nodeCrypto().createHmac('sha256', key).update(data).digest()),
    createKeyPair,
    keyPairOf,
    agree(ours, theirs) {
      const product = multiply(ours, theirs)
      return product && boxKeyOf(product)
    },
    multiply,
    digest: (data) => new Uint8Array(nodeCrypto().createHash('sha512').update(data).digest()),
    box,
    ...signatures,
    // Some builds of Node.js, such as that of Electron, do not have this cipher.
    ...(nodeCrypto().getCiphers().includes(RECORD) && { record }),
  }
}

const record: Cipher = {
  returnsNewMemory: true,
  sealParts(message, nonce, key) {
    const cipher = nodeCrypto().createCipheriv(RECORD, key, nonce, OPTIONS)
    const sealed = cipher.update(message)
    cipher.final()
    return [sealed, cipher.getAuthTag()]
  },
  seal(message, nonce, key) {
    const cipher = nodeCrypto().createCipheriv(RECORD, key, nonce, OPTIONS)
    // Clearing the memory first would take time, and every byte is written.
    const sealed = new Uint8Array(Buffer.allocUnsafeSlow(message.length + TAG_BYTES).buffer)
    sealed.set(cipher.update(message))
    cipher.final()
    sealed.set(cipher.getAuthTag(), message.length)
    return sealed
  },
  open(sealed, nonce, key) {
    const size = sealed.length - TAG_BYTES
    if (size < 0) return undefined
    noteReceiveBuffer(size)
    const decipher = nodeCrypto().createDecipheriv(RECORD, key, nonce, OPTIONS)
    decipher.setAuthTag(sealed.subarray(size))
    const { buffer, byteOffset } = decipher.update(sealed.subarray(0, size))
    try {
      decipher.final()
      return new Uint8Array(buffer, byteOffset, size)
    } catch {
      return undefined
    }
  },
}

/** Caches the KeyObject of each secret key, because importing a key takes longer than using it. */
const privateKeys = new WeakMap<Uint8Array, KeyObject>()

/**
 * Avoids generateKeyPairSync(), because on Node.js 20 a garbage collection while its key is
 * exported freezes the process.
 */
export function createKeyPair(): KeyPair {
  return keyPairOf(nodeCrypto().randomFillSync(new Uint8Array(32)))
}

/** Avoids JWK, which also has the public key: Node.js 26 throws if the two do not match. */
function importSecretKey(secretKey: Uint8Array): KeyObject {
  const key = Buffer.concat([PKCS8, secretKey])
  return nodeCrypto().createPrivateKey({ key, format: 'der', type: 'pkcs8' })
}

function keyPairOf(given: Uint8Array): KeyPair {
  const privateKey = importSecretKey(given)
  const { x = '' } = nodeCrypto().createPublicKey(privateKey).export({ format: 'jwk' })
  const secretKey = given.slice()
  privateKeys.set(secretKey, privateKey)
  return { publicKey: fromBase64Url(x), secretKey }
}

/** X25519. Undefined if the result is zero, as for weak public keys. */
function multiply({ secretKey }: KeyPair, theirs: Uint8Array): Uint8Array | undefined {
  const privateKey = privateKeys.get(secretKey) ?? importSecretKey(secretKey)
  const other = nodeCrypto().createPublicKey({ key: jwkOf(theirs), format: 'jwk' })
  try {
    const product = new Uint8Array(nodeCrypto().diffieHellman({ privateKey, publicKey: other }))
    // Some runtimes return zeros where others throw. All bytes are read, so that the time tells
    // nothing about the secret (RFC 7748, 6.1).
    return product.reduce((bits, byte) => bits | byte, 0) === 0 ? undefined : product
  } catch {
    return undefined
  }
}

function jwkOf(publicKey: Uint8Array): JsonWebKey {
  return { kty: 'OKP', crv: 'X25519', x: toBase64Url(publicKey) }
}

function toBase64Url(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64url')
}

function fromBase64Url(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, 'base64url'))
}
