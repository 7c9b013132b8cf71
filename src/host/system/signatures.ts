// Ed25519 by Node.js, for the keys of devices.

import type { JsonWebKey, KeyObject } from 'node:crypto'
import type { Ciphers } from '../host.ts'
import { nodeCrypto } from './lazy-crypto.ts'

/** Everything before the secret key in the DER form of an Ed25519 key (RFC 8410). */
const PKCS8 = Buffer.from('302e020100300506032b657004220420', 'hex')

/** Caches the KeyObject of each secret key, because importing a key takes longer than signing. */
const privateKeys = new WeakMap<Uint8Array, KeyObject>()

export const signatures: Required<Pick<Ciphers, 'publicKeyOf' | 'sign' | 'verify'>> = {
  publicKeyOf(secretKey) {
    const { x = '' } = nodeCrypto()
      .createPublicKey(privateKeyOf(secretKey))
      .export({ format: 'jwk' })
    return new Uint8Array(Buffer.from(x, 'base64url'))
  },
  sign: ({ secretKey }, message) =>
    new Uint8Array(nodeCrypto().sign(null, message, privateKeyOf(secretKey))),
  verify(publicKey, message, signature) {
    const x = Buffer.from(publicKey).toString('base64url')
    const key: JsonWebKey = { kty: 'OKP', crv: 'Ed25519', x }
    try {
      return nodeCrypto().verify(null, message, { key, format: 'jwk' }, signature)
    } catch {
      // Some runtimes throw for bytes that are no point of the curve.
      return false
    }
  },
}

function privateKeyOf(secretKey: Uint8Array): KeyObject {
  let privateKey = privateKeys.get(secretKey)
  if (privateKey === undefined) {
    const key = Buffer.concat([PKCS8, secretKey])
    privateKey = nodeCrypto().createPrivateKey({ key, format: 'der', type: 'pkcs8' })
    privateKeys.set(secretKey, privateKey)
  }
  return privateKey
}
