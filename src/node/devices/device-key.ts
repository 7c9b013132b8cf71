// The file with the secret key of this machine. It is apart from the network key, because people
// copy that file to other machines.
// Spec: device.md 8.

import { fromHex, toHex } from '../../../protocol/base/bytes.ts'
import {
  ID_BYTES,
  type Signatures,
  type SigningPair,
} from '../../../protocol/devices/signatures.ts'
import { UsageError } from '../../errors.ts'
import type { Ciphers, Storage } from '../../host/host.ts'
import { refuseBorrowed } from '../security/borrowed-keys.ts'
import { locationOf } from '../security/key-file.ts'

/** The content of the file. */
export interface DeviceKey extends SigningPair {
  /** The public half of the recovery key. Undefined while the machine waits for its admission. */
  readonly network: string | undefined
}

const HEX = /^[\da-f]{64}$/
const WARNING = 'The secret key of this machine. Do not copy it to another one.'

/** Where the device key lies by default. */
export function devicePathOf(networkKeyPath: string): string {
  return `${networkKeyPath}.device`
}

/**
 * Like devicePathOf(), but follows a symlinked network key if only its target has a device key
 * beside it.
 */
export function findDevicePath(storage: Storage, networkKeyPath: string): string {
  const beside = devicePathOf(networkKeyPath)
  const { folder, name } = locationOf(storage, networkKeyPath)
  const target = devicePathOf(folder.realPathOf?.(name) ?? networkKeyPath)
  return [beside, target].find((path) => readDeviceKey(storage, path) !== undefined) ?? beside
}

/**
 * @returns undefined if the file is absent.
 * @throws UsageError if it cannot be read, or has no key.
 */
export function readDeviceKey(storage: Storage, path: string): DeviceKey | undefined {
  const { folder, name } = locationOf(storage, path)
  const text = folder.read(name)
  if (text === undefined) return undefined
  const { lyre, network, publicKey, secretKey } = fieldsOfJson(text)
  const keys = [publicKey, secretKey, network ?? publicKey]
  if (lyre !== 'device' || !keys.every((key) => typeof key === 'string' && HEX.test(key))) {
    throw new UsageError(
      `${path} is no device key, or it is damaged: restore it, or delete it and pair this machine again`,
    )
  }
  const pair = { publicKey: fromHex(String(publicKey)), secretKey: fromHex(String(secretKey)) }
  return { ...pair, network: network as string | undefined }
}

/**
 * Saves a device key, and returns once it is on the disk.
 * @param networkKeyPath a new file copies the owner, group and mode of the network key, because the
 *   same services read both.
 * @throws UsageError if it cannot be written.
 */
export function writeDeviceKey(
  storage: Storage,
  path: string,
  key: DeviceKey,
  networkKeyPath?: string,
): void {
  const { folder, name } = locationOf(storage, path)
  refuseBorrowed(path)
  const model = networkKeyPath === undefined ? undefined : locationOf(storage, networkKeyPath)
  const like = model?.folder.realPathOf?.(model.name)
  const pair = { publicKey: toHex(key.publicKey), secretKey: toHex(key.secretKey) }
  const content = { lyre: 'device', warning: WARNING, network: key.network, ...pair }
  folder.write(name, `${JSON.stringify(content, undefined, 2)}\n`, { isSecret: true, like })
}

/** Generates a key pair, or derives the one with this secret half. */
export function signingPairOf(ciphers: Ciphers, secretKey = ciphers.random(ID_BYTES)): SigningPair {
  return { publicKey: signaturesOf(ciphers).publicKeyOf(secretKey), secretKey }
}

/** @throws UsageError if the host cannot sign. */
export function signaturesOf({ publicKeyOf, sign, verify }: Ciphers): Signatures {
  if (publicKeyOf && sign && verify) return { publicKeyOf, sign, verify }
  throw new UsageError('a device key needs a host whose ciphers have publicKeyOf, sign and verify')
}

/** Parses a JSON object; empty if the text is not JSON. */
export function fieldsOfJson(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text))
  } catch {
    return {}
  }
}
