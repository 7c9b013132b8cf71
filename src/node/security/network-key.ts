// The key of a sealed network. All members have the same one, and it is all that they need
// (docs/guide/security.md).

import { toHex } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import {
  decodeCertificate,
  decodeZ85,
  encodeCertificate,
  keyFields,
} from '../../../protocol/security/certificate.ts'
import type { Ciphers, KeyPair } from '../../../protocol/security/ciphers.ts'
import { KEY_BYTES } from '../../../protocol/security/curve.ts'
import { decodeLeniently, isGarbled, notUtf8 } from '../../base/text-encoding.ts'
import { UsageError } from '../../errors.ts'
import { DEVICE_FIELD, fieldsOf, ID_FIELD, isBareKey } from './key-text.ts'

/** A key pair that members use until a moment in milliseconds since 1970. */
export interface DatedKey {
  readonly secretKey: Uint8Array
  readonly publicKey: Uint8Array
  readonly until: number
  /**
   * Identifies the network, and stays when its key is rotated. Keys of CZMQ and of earlier versions
   * of Lyre have none.
   */
  readonly networkId?: string | undefined
}

/** The longest time for which members accept a former key: 7 days. */
export const FORMER_MAX_MS = 604_800_000

const ID_BYTES = 8

const COMMENTS = [
  'The key of a sealed network of Lyre and Zyre nodes.',
  'Whoever has this file can read and say everything there.',
]

/**
 * The secrets of a key, the current one first. They are private fields of the key, so that logging
 * it does not reveal them.
 */
export let secretsOf: (key: NetworkKey) => readonly DatedKey[]
/**
 * Whether the key belongs to a device in an enforced list. The key file stores this flag, so a copy
 * cannot bypass the rules by mistake.
 */
export let needsDeviceKey: (key: NetworkKey) => boolean
let keyOf: (keys: readonly DatedKey[], isOfDevice?: boolean) => NetworkKey

/** The key of a sealed network: `createLyre({ networkKey: NetworkKey.parse(text) })`. */
export class NetworkKey {
  /** The public half as 40 characters. Every beacon of the network contains it. */
  readonly publicKey: string
  readonly #keys: readonly DatedKey[]
  readonly #isOfDevice: boolean

  static {
    secretsOf = (key) => key.#keys
    needsDeviceKey = (key) => key.#isOfDevice
    keyOf = (keys, isOfDevice = false) => new NetworkKey(keys, isOfDevice)
  }

  /** Use createNetworkKey(), NetworkKey.parse() or pairWith(). */
  private constructor(keys: readonly DatedKey[], isOfDevice: boolean) {
    this.publicKey = keyFields(keys[0] as DatedKey)['public-key'] as string
    this.#keys = keys
    this.#isOfDevice = isOfDevice
  }

  /**
   * Reads the content of a key file, as `lyre secure` and the `zcert` of CZMQ write it. It may have
   * lost its line feeds and quotes, have escapes such as `\n`, or be in base64. Bytes may be
   * UTF-16 with a byte order mark.
   * @throws UsageError if it has no valid key pair. The message never contains the key.
   */
  static parse(content: string | Uint8Array): NetworkKey {
    const text = content instanceof Uint8Array ? decodeLeniently(content) : content
    if (typeof text !== 'string') {
      throw new UsageError(`a network key has to be the text of a key file, not ${typeof text}`)
    }
    const fields = fieldsOf(text)
    const current = pairIn(fields, 'curve')
    if (current === undefined) throw new UsageError(explainMissing(text, fields))
    const former = pairIn(fields, 'former')
    const until = Number(fields.get('former/until'))
    const [networkId] = /^[\da-f]+$/.exec(fields.get(ID_FIELD) ?? '') ?? []
    const keys: DatedKey[] = [{ ...current, until: NEVER, networkId }]
    if (former !== undefined && until > 0) keys.push({ ...former, until })
    return new NetworkKey(keys, fields.has(DEVICE_FIELD))
  }

  /** The content of a key file for NetworkKey.parse(). It contains the secret. */
  format(): string {
    const [current, former] = this.#keys
    return encodeCertificate(COMMENTS, {
      ...sectionOf(current as DatedKey, this.#isOfDevice),
      curve: keyFields(current as DatedKey),
      ...(former && {
        former: { ...keyFields(former), until: String(former.until) },
      }),
    })
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'NetworkKey'
  }
}

/**
 * The same key as another object.
 * @param isOfDevice whether its nodes need a device key.
 */
export function copyOfKey(key: NetworkKey, isOfDevice = needsDeviceKey(key)): NetworkKey {
  return keyOf(secretsOf(key), isOfDevice)
}

/** The key without a former one. */
export function withoutFormer(key: NetworkKey): NetworkKey {
  return keyOf(secretsOf(key).slice(0, 1), needsDeviceKey(key))
}

/** The public certificate of CZMQ's pair of files. */
export function formatPublic({ publicKey }: NetworkKey): string {
  const comments = [
    'The public half of a network key. Members need the file that ends with _secret.',
  ]
  return encodeCertificate(comments, { curve: { 'public-key': publicKey } })
}

/**
 * The key file text for a newcomer. It omits the secret half of a former key, which the newcomer
 * may never have had.
 */
export function formatForNewcomer(key: NetworkKey): string {
  const [current, former] = secretsOf(key)
  const own = { ...sectionOf(current as DatedKey), curve: keyFields(current as DatedKey) }
  if (former === undefined) return encodeCertificate(COMMENTS, own)
  const { 'secret-key': _, ...open } = keyFields(former)
  return encodeCertificate(COMMENTS, { ...own, former: { ...open, until: String(former.until) } })
}

/**
 * Reads the result of formatForNewcomer().
 * @param own the newcomer's previous key. If the network still accepts that key, the result does
 *   too, until the same time.
 */
export function parseAsNewcomer(text: string, own: NetworkKey | undefined): NetworkKey {
  const key = NetworkKey.parse(text)
  const fields = decodeCertificate(text)
  const publicKey = fields.get('former/public-key')
  const former = own && secretsOf(own).find((one) => keyFields(one)['public-key'] === publicKey)
  const until = Number(fields.get('former/until'))
  return former && until > 0 ? keyOf([...secretsOf(key), { ...former, until }]) : key
}

/** Generates a new key. */
export function drawNetworkKey(ciphers: Ciphers): NetworkKey {
  const pair = drawPair(ciphers)
  return keyOf([{ ...pair, until: NEVER, networkId: toHex(pair.publicKey.subarray(0, ID_BYTES)) }])
}

/**
 * Rotates a key: nodes with the result also accept the current pair of `key`, until a time in
 * milliseconds since 1970.
 */
export function succeed(ciphers: Ciphers, key: NetworkKey, until: number): NetworkKey {
  const [current] = secretsOf(key)
  const next = { ...drawPair(ciphers), until: NEVER, networkId: current?.networkId }
  return keyOf([next, { ...(current as DatedKey), until }], needsDeviceKey(key))
}

/** The section of a key file that only Lyre reads, if it has any field. */
function sectionOf(
  { networkId }: DatedKey,
  isOfDevice = false,
): Record<string, Record<string, string>> {
  const lyre = {
    ...(isOfDevice && { 'device-key': 'needed' }),
    ...(networkId !== undefined && { network: networkId }),
  }
  return Object.keys(lyre).length > 0 ? { lyre } : {}
}

/** C Zyre ignores public keys that begin with a zero. */
function drawPair(ciphers: Ciphers): KeyPair {
  for (;;) {
    const drawn = ciphers.createKeyPair()
    if (drawn.publicKey[0] !== 0 && drawn.secretKey[0] !== 0) return drawn
  }
}

function explainMissing(text: string, fields: ReadonlyMap<string, string>): string {
  if (fields.has('curve/secret-key')) {
    return 'this key is damaged: public-key and secret-key have 40 characters each. Shells and env files change $ and # in them, so store the file as base64'
  }
  if (fields.has('curve/public-key')) {
    return 'this is a public certificate, without a secret-key: members need the secret one'
  }
  // Refuse a bare key: it could be the public half, which looks the same, and anybody could join a
  // network sealed with that.
  if (isBareKey(text)) return 'this is only half of a key: give the whole text of the key file'
  if (isGarbled(text)) return notUtf8('this key')
  return 'this is no network key: a key file has the lines public-key and secret-key'
}

function pairIn(fields: ReadonlyMap<string, string>, section: string): KeyPair | undefined {
  const publicKey = decodeZ85(fields.get(`${section}/public-key`) ?? '')
  const secretKey = decodeZ85(fields.get(`${section}/secret-key`) ?? '')
  if (publicKey?.length !== KEY_BYTES || secretKey?.length !== KEY_BYTES) return undefined
  return { publicKey, secretKey }
}
