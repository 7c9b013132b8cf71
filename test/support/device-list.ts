/** Keys and entries of a list of devices, for tests of the protocol. */

import { createPrivateKey, createPublicKey, sign, verify } from 'node:crypto'
import { toHex } from '../../protocol/base/bytes.ts'
import { DeviceList } from '../../protocol/devices/device-list.ts'
import { type Entry, type Statement, signEntry } from '../../protocol/devices/list-entries.ts'
import { NetworkSignatures, type Signatures } from '../../protocol/devices/signatures.ts'
import { testCiphers } from './ciphers.ts'

const privateKeyOf = (secretKey: Uint8Array) =>
  createPrivateKey({
    key: Buffer.concat([Buffer.from('302e020100300506032b657004220420', 'hex'), secretKey]),
    ...({ format: 'der', type: 'pkcs8' } as const),
  })

export const testSignatures: Signatures = {
  publicKeyOf: (secretKey) =>
    createPublicKey(privateKeyOf(secretKey)).export({ format: 'der', type: 'spki' }).subarray(-32),
  sign: ({ secretKey }, message) => sign(null, message, privateKeyOf(secretKey)),
  verify(publicKey, message, signature) {
    const key = { kty: 'OKP', crv: 'Ed25519', x: Buffer.from(publicKey).toString('base64url') }
    return verify(null, message, { key, format: 'jwk' }, signature)
  },
}

export type Key = ReturnType<typeof keyOf>

export function keyOf(number: number) {
  const secretKey = new Uint8Array(32).fill(number)
  const publicKey = Uint8Array.from(testSignatures.publicKeyOf(secretKey))
  return { publicKey, secretKey, id: toHex(publicKey), via: undefined }
}

export const [PAPER, LAPTOP, DESKTOP, DOOR, READER] = [1, 2, 3, 4, 5].map(keyOf) as [
  Key,
  Key,
  Key,
  Key,
  Key,
]
export const NETWORK_SIGNATURES = new NetworkSignatures(testSignatures, PAPER.id)

export function listOf(...entries: readonly Entry[]): DeviceList {
  const list = new DeviceList(testCiphers.prove, PAPER.id)
  list.add(entries)
  return list
}

export function entryOf(
  signer: Key,
  statement: Statement,
  networkSignatures = NETWORK_SIGNATURES,
): Entry {
  return listOf().decode(signEntry(networkSignatures, signer, statement))
}

export function baseOf({
  generation = 1,
  isEnforced = true,
  owners = [LAPTOP, DESKTOP],
  kept = [] as readonly { id: string }[],
} = {}): Entry {
  return entryOf(PAPER, {
    type: 'base',
    generation,
    isEnforced,
    owners: idsOf(owners),
    kept: idsOf(kept),
  })
}

export function grantOf(
  { id: device }: Key,
  name: string,
  {
    roles = [] as string[],
    nodes = [] as string[],
    replaces = [] as Entry[],
    invitation = '',
    by = LAPTOP,
  } = {},
): Entry {
  return entryOf(by, {
    type: 'grant',
    device,
    name,
    roles,
    nodes,
    invitation,
    replaces: idsOf(replaces),
  })
}

/** @param rules such as `call door.*`. */
export function roleOf(
  name: string,
  rules: readonly string[],
  { replaces = [] as Entry[], by = LAPTOP } = {},
): Entry {
  const parsed = rules
    .map((rule) => rule.split(' '))
    .map(([right = '', pattern = '*']) => ({ right, pattern }))
  return entryOf(by, { type: 'role', name, rules: parsed, replaces: idsOf(replaces) })
}

export function revocationOf({ id: device }: Key, by = LAPTOP): Entry {
  return entryOf(by, { type: 'revoke', device, name: 'lost' })
}

function idsOf(items: readonly { id: string }[]): string[] {
  return items.map(({ id }) => id)
}
