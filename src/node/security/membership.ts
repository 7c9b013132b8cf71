// The sealed network of a node, if it is in one: its connections prove that both sides have the
// key, and encrypt everything. In an open network, connections stay as they are.
// Spec: curve.md 7.

import { isEqual } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { Via } from '../../../protocol/devices/device.ts'
import { decodeZ85, encodeZ85 } from '../../../protocol/security/certificate.ts'
import type { Ciphers, KeyPair } from '../../../protocol/security/ciphers.ts'
import { CurveClient, CurveServer } from '../../../protocol/security/curve.ts'
import { SESSION_PROPERTY } from '../../../protocol/zmtp/session-mechanism.ts'
import type { Mechanism } from '../../../protocol/zmtp/zmtp.ts'
import { type Headers, PUBLIC_KEY_HEADER } from '../../../protocol/zre/zre.ts'
import type { Host } from '../../host/host.ts'
import type { NodePart } from '../node-part.ts'
import type { Gate, Terms } from './gate.ts'
import { findKey, saveEnd } from './key-file.ts'
import {
  copyOfKey,
  type DatedKey,
  FORMER_MAX_MS,
  type NetworkKey,
  secretsOf,
} from './network-key.ts'

/** The security of a node. */
export interface SecurityDiagnostics {
  /** The public half of the network key. */
  readonly publicKey: string
  /**
   * How long this node still accepts the former key, in milliseconds. Null without a former key.
   */
  readonly formerMsLeft: number | null
  /** The public half of the key before the last rotation, while the key file has it. */
  readonly formerPublicKey: string | null
  /**
   * Identifies the network, even across key rotations. Null for a key of CZMQ or of an earlier
   * Lyre.
   */
  readonly networkId: string | null
}

/**
 * Why a node is outside of our network. `open`: it does not encrypt, and this node does. `sealed`:
 * it encrypts, and this node does not. `other-key`: both encrypt, with different keys.
 */
export type OutsiderKind = 'open' | 'sealed' | 'other-key'

/**
 * Remembers across restarts that a former key has expired. The state folder of a node implements
 * it.
 */
export interface EndedKeyStore {
  /** The path of the state folder on the host's disk. The device list is saved there too. */
  readonly diskPath?: string
  /** The public half of the most recently expired former key. */
  readonly endedKey: string | undefined
  endKey(publicKey: string): void
}

/**
 * The last dial to an endpoint, and the index of the key pair that it tried. Used while some
 * members still have the former key.
 */
interface Attempt {
  readonly client: CurveClient
  readonly index: number
}

type DatedPair = KeyPair & Pick<DatedKey, 'until'>

const ATTEMPTS_MAX = 4_096
const DOUBTED_SIZES_MAX = 1_024

/** Maps each key copy from lendKey() to the membership that lent it. */
const lenders = new WeakMap<NetworkKey, Membership>()

/** What the connections of a node need to know about its network. */
export class Membership<OwnGate extends Gate = Gate>
  implements NodePart<{ readonly security: SecurityDiagnostics | null }>
{
  /** Undefined unless the machine has a device key. */
  readonly gate: OwnGate | undefined
  readonly #host: Host
  readonly #lender: Membership | undefined
  readonly #key: NetworkKey | undefined
  /** Set by prepare() in a sealed network. */
  #ciphers: Ciphers | undefined
  /** The key pairs of the network, the current one first. */
  #pairs: readonly DatedPair[] = []
  readonly #state: EndedKeyStore | undefined
  /** The latest time at which the former key expires, on the monotonic clock. */
  #formerEndsAt = Number.POSITIVE_INFINITY
  readonly #attempts = new Map<string, Attempt>()
  readonly #doubtedSizes = new RecentMap<number, true>(DOUBTED_SIZES_MAX)

  /**
   * @param networkKey the key, the text of a key file, or its path. Undefined: the network is open.
   * @param state the state folder of the node, if it has one.
   * @param findGate is called in a sealed network.
   * @throws UsageError if there is no key.
   */
  constructor(
    host: Host,
    networkKey: string | NetworkKey | undefined,
    state?: EndedKeyStore,
    findGate?: (key: NetworkKey) => OwnGate | undefined,
  ) {
    const key = typeof networkKey === 'string' ? findKey(host, networkKey) : networkKey
    this.#host = host
    this.#state = state
    this.#key = key
    this.#lender = key && lenders.get(key)
    this.gate = key && findGate?.(key)
  }

  /**
   * Copies the key for another node in this process. That node shares this node's device, device
   * list and former-key expiry.
   * @returns undefined in an open network.
   */
  lendKey(via?: Via): NetworkKey | undefined {
    const key = this.#key && copyOfKey(this.#key)
    if (key === undefined) return undefined
    lenders.set(key, this)
    this.gate?.lend(key, via)
    return key
  }

  get isSealed(): boolean {
    return this.#key !== undefined
  }

  /** The public half of the current key, as 40 characters. Undefined in an open network. */
  get publicKey(): string | undefined {
    const [current] = this.#pairs
    return current === undefined ? this.#key?.publicKey : encodeZ85(current.publicKey)
  }

  /** `publicKey` as bytes. Available after prepare(). */
  get publicKeyBytes(): Uint8Array | undefined {
    return this.#pairs[0]?.publicKey
  }

  /** C Zyre connects only to nodes that announce their public key. */
  get headers(): Headers {
    const { publicKey } = this
    return publicKey === undefined ? {} : { [PUBLIC_KEY_HEADER]: publicKey }
  }

  /** Loads the cryptography. Nodes in an open network need none. */
  async prepare(): Promise<void> {
    if (this.#key === undefined || this.#ciphers !== undefined) return
    const ciphers = await this.#host.ciphers()
    this.gate?.prepare(ciphers)
    this.#ciphers = ciphers
    this.#pairs = secretsOf(this.#key).map(({ secretKey, until }) => {
      return { ...ciphers.keyPairOf(secretKey), until }
    })
    const [, former] = this.#pairs
    if (former === undefined) return
    const { clock } = this.#host
    const hasEnded = this.#state?.endedKey === encodeZ85(former.publicKey)
    const leftMs = hasEnded ? 0 : Math.min(former.until - clock.wall(), FORMER_MAX_MS)
    this.#formerEndsAt = clock.now() + leftMs
    this.#valid()
  }

  /** Drops the former key when it expires, even if no connection triggers that check. */
  handleTimeout(): void {
    this.#valid()
  }

  stop(): void {
    this.#valid()
  }

  /**
   * Whether a node with this public key is in our network. Undefined stands for a node that does
   * not encrypt.
   */
  accepts(publicKey: Uint8Array | string | undefined): boolean {
    if (publicKey === undefined || this.#key === undefined) return publicKey === this.#key
    const bytes = typeof publicKey === 'string' ? decodeZ85(publicKey) : publicKey
    return bytes !== undefined && this.#valid().some((pair) => isEqual(pair.publicKey, bytes))
  }

  /**
   * Whether a handshake with the node of another membership would succeed. Simulations need that
   * without a handshake.
   */
  sharesKeyWith(other: Membership): boolean {
    if (!this.isSealed || !other.isSealed) return this.isSealed === other.isSealed
    return other.#valid().some(({ publicKey }) => this.accepts(publicKey))
  }

  /**
   * The mechanism of a connection that we dial.
   * @param inner the mechanism that an open network uses.
   */
  dial(inner: Mechanism, endpoint: string, terms?: Terms): Mechanism {
    if (this.#key === undefined) return inner
    const ciphers = this.#prepared()
    const pairs = this.#valid()
    const last = this.#attempts.get(endpoint)
    // Members that have not got the new key yet only know the former one.
    const index = last === undefined ? 0 : isDone(last) ? last.index : last.index + 1
    const keyPair = pairs[index % pairs.length] as DatedPair
    const isValid = pairs.length > 1 ? () => this.#isValid(keyPair) : undefined
    const client = new CurveClient({
      ciphers,
      allocate: this.#host.allocate,
      doubtSize: (bytes) => this.#doubtSize(inner, bytes),
      ...(this.gate?.guard({ inner, isValid }, 'client', terms) ?? { inner, isValid }),
      keyPair,
      serverKey: keyPair.publicKey,
    })
    if (pairs.length > 1) {
      if (this.#attempts.size >= ATTEMPTS_MAX) this.#attempts.clear()
      this.#attempts.set(endpoint, { client, index: index % pairs.length })
    }
    return client
  }

  /** The mechanism of a connection that we accept. */
  accept(inner: Mechanism, terms?: Terms): Mechanism {
    if (this.#key === undefined) return inner
    const ciphers = this.#prepared()
    const keyPairs = this.#valid()
    let theirs: DatedPair | undefined
    const clients = (publicKey: Uint8Array) => {
      theirs = this.#valid().find((pair) => isEqual(pair.publicKey, publicKey))
      return theirs !== undefined
    }
    const isValid =
      keyPairs.length > 1 ? () => theirs === undefined || this.#isValid(theirs) : undefined
    return new CurveServer({
      ciphers,
      allocate: this.#host.allocate,
      doubtSize: (bytes) => this.#doubtSize(inner, bytes),
      keyPairs,
      clients,
      ...(this.gate?.guard({ inner, isValid }, 'server', terms) ?? { inner, isValid }),
    })
  }

  diagnostics(): { readonly security: SecurityDiagnostics | null } {
    const { publicKey } = this
    if (publicKey === undefined) return { security: null }
    const [, former] = this.#valid()
    const formerMsLeft = former === undefined ? null : Math.round(this.#msLeftOf(former))
    const [current, stored] = secretsOf(this.#key as NetworkKey)
    const formerPublicKey = stored === undefined ? null : encodeZ85(stored.publicKey)
    const networkId = current?.networkId ?? null
    return { security: { publicKey, formerMsLeft, formerPublicKey, networkId } }
  }

  /**
   * A Lyre node sends the frame again over its next connection. If the size is the same then, it
   * was not changed on its way (curve.md 5.6).
   */
  #doubtSize({ peer }: Mechanism, bytes: number): boolean {
    if (!peer?.has(SESSION_PROPERTY.toLowerCase()) || this.#doubtedSizes.has(bytes)) return false
    this.#doubtedSizes.set(bytes, true)
    return true
  }

  /** A sealed node must never continue in the clear, whatever mistake we make. */
  #prepared(): Ciphers {
    if (this.#ciphers === undefined) throw new Error('a sealed node connects before prepare()')
    return this.#ciphers
  }

  /**
   * The key pairs that are valid now. An expired former pair is dropped for good, so that setting
   * the clock back cannot revive it.
   */
  #valid(): readonly DatedPair[] {
    const [, former] = this.#pairs
    if (former === undefined || this.#msLeftOf(former) > 0) return this.#pairs
    this.#pairs = this.#pairs.slice(0, 1)
    this.#attempts.clear()
    saveEnd(this.#host, this.#key as NetworkKey)
    const publicKey = encodeZ85(former.publicKey)
    if (this.#state?.endedKey !== publicKey) this.#state?.endKey(publicKey)
    return this.#pairs
  }

  #isValid(pair: DatedPair): boolean {
    return this.#valid().includes(pair)
  }

  #msLeftOf({ until }: DatedPair): number {
    const { clock } = this.#host
    if (this.#lender !== undefined && this.#lender.#valid().length === 1) return 0
    return Math.min(until - clock.wall(), this.#formerEndsAt - clock.now())
  }
}

/** Whether the handshake has succeeded. */
function isDone({ client }: Attempt): boolean {
  return client.peer !== undefined
}
