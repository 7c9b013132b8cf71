// Signs the offers of a node with a device key, and decides which offers of peers are accepted.
// Spec: signatures.md.

import { toHex, utf8 } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import {
  groupOfOffer,
  type OfferValue,
  offerKey,
  TITLE_LENGTH_MAX,
} from '../../../protocol/files/files.ts'
import { readReason } from '../../../protocol/files/releases.ts'
import {
  type Content,
  contentOf,
  DIGEST_DIGITS,
  floorOf,
  INSTALLED_TERMS,
  isWithinReach,
  OFFER_LABEL,
  type Proof,
  type SignedFacts,
  statementOf,
  termsOf,
} from '../../../protocol/files/signatures.ts'
import { withSignedFacts } from '../../../protocol/files/version-catalog.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { type Actor, type Lyre, Rights, type Scope, UsageError } from '../kit.ts'
import { warnOfOffer } from './warnings.ts'

const KNOWN_MAX = 1_024
/**
 * How long the problem `would-refuse` stays listed, like others with that code, so that
 * `lyre devices enforce` can show it.
 */
const DAY_MS = 86_400_000

/** The rights of publishers. */
export type OfferRight = 'share' | 'update'

/** The fields that decide whether an offer is accepted. */
type OfferIdentity = Pick<OfferValue, 'name' | 'from' | 'signed'>

/**
 * The signatures of the offers that one node sees. Without a device key, it signs nothing and
 * allows everything.
 */
export class OfferSignatures {
  readonly rights: Rights
  readonly #scope: Scope
  readonly #lyre: Lyre
  /**
   * Caches verification results, because each holder announces the signature again every second
   * while it fetches.
   */
  readonly #verified = new RecentMap<string, boolean>(KNOWN_MAX)
  readonly #own = new WeakMap<OfferValue, SignedFacts>()

  constructor(scope: Scope) {
    this.#scope = scope
    this.#lyre = scope.lyre
    this.rights = Rights.of(scope.lyre)
  }

  /** Whether the device list is enforced, so that only signed offers are accepted. */
  get isEnforced(): boolean {
    return this.rights.isEnforced
  }

  /**
   * The only key that an offer can have once the device list is enforced. Undefined in other
   * networks.
   */
  keyOf(group: string, name: string): string | undefined {
    if (!this.isEnforced) return undefined
    return offerKey(this.#digest('series', utf8(JSON.stringify(name))), group)
  }

  /** The current key of an offer that had `key` before. Enforcing the device list changes it. */
  presentKey(key: string, name: string): string {
    return this.keyOf(groupOfOffer(key) ?? '', name) ?? key
  }

  /** @returns undefined if this node has no key to sign with, or has never been started. */
  sign(key: string, value: OfferValue): SignedFacts | undefined {
    if (!this.rights.hasDevices || this.#own.has(value)) return this.#own.get(value)
    const { id, at, name, from, replaces = {}, release } = value
    const facts = { from, replaces, stage: release?.stage, reason: readReason(release?.reason) }
    const proof = { id, at, ...this.#digestsOf(key, value, facts) }
    try {
      const signature = this.rights.sign(OFFER_LABEL, statementOf(name, proof))
      if (signature !== undefined) this.#own.set(value, { ...signature, ...proof, ...facts })
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
    }
    return this.#own.get(value)
  }

  /**
   * Signs a locally installed version. The proof matches no offer, so only a rollback can
   * distribute that version.
   */
  signInstalled(name: string, version: Content, at: number): Proof | undefined {
    const content = this.#digest('content', contentOf(version))
    const proof = { id: version.id, at, content, terms: INSTALLED_TERMS }
    const signature = this.rights.sign(OFFER_LABEL, statementOf(name, proof))
    return signature && { ...signature, ...proof }
  }

  /**
   * Returns a peer's offer with only its trustworthy fields. The result has `signed` only if the
   * signature is valid.
   */
  verify(peer: Peer, key: string, { signed, ...value }: OfferValue): OfferValue {
    if (signed === undefined || !this.rights.hasDevices) return value
    const { content, terms } = this.#digestsOf(key, value, signed)
    const isAboutIt = signed.id === value.id && signed.content === content && signed.terms === terms
    if (!isAboutIt || !this.#isGenuine(value.name, signed)) return value
    if (!this.isEnforced) return { ...value, signed }
    const source = value.source && peer.device?.id === signed.signer && !peer.device.via
    return {
      ...withSignedFacts(value, signed),
      from: this.rights.nameOf(signerOf(signed), signed.from).slice(0, TITLE_LENGTH_MAX),
      source,
      turn: source ? value.turn : undefined,
    }
  }

  /** Whether an offer is accepted. Call verify() on the offer first. It never warns. */
  allows(key: string, { name, signed }: OfferIdentity, right: OfferRight): boolean {
    if (signed === undefined) return !this.isEnforced
    return this.presentKey(key, name) === key && this.rights.allows(signerOf(signed), right, name)
  }

  /**
   * Like allows(), for an offer that this node would take. It warns as Rights.refusal() does.
   * @returns why it is refused.
   */
  refusal(
    key: string,
    { name, from, signed }: OfferIdentity,
    right: OfferRight,
  ): string | undefined {
    if (!this.rights.hasDevices) return undefined
    if (signed !== undefined) {
      const refusal = this.rights.refusal(signerOf(signed), right, name)
      if (refusal !== undefined) return `${name} is refused: ${refusal}`
      if (this.presentKey(key, name) === key) return undefined
    }
    const why = signed ? 'it was offered before lyre devices enforce' : 'no device has signed it'
    const text = `${name} of ${from} is refused, because ${why}: publish it again on a machine with a device key and the right ${right}`
    const topic = `unsigned ${name}`
    if (this.isEnforced) {
      this.#scope.emitWarning('forbidden', text, { topic })
      return text
    }
    const future = `after lyre devices enforce, ${text}`
    const options = { subject: name, topic, severity: 'warning' } as const
    this.#scope.note('would-refuse', future, { ...options, lastsMs: DAY_MS })
    this.#scope.emitWarning('would-refuse', future, { topic, quietMs: DAY_MS })
    return undefined
  }

  /**
   * Clears the problem that an offer has no signature. Without a name, it does so for all offers.
   */
  forgetUnsigned(name?: string): void {
    if (this.rights.hasDevices) this.#scope.clear('would-refuse', name && `unsigned ${name}`)
  }

  /** Why this node may not publish an offer. It warns as Rights.refusal() does. */
  ownRefusal(right: OfferRight, name: string): string | undefined {
    const via = this.isEnforced ? this.#lyre.device?.via : undefined
    if (via !== undefined) return `a ${via} cannot sign ${name}: publish it with lyre share`
    return this.rights.refusal(this.#lyre, right, name)
  }

  /**
   * Whether a peer's proof is valid, and its signer has the right `update`.
   * @param content the files that it has to cover.
   */
  isProof(name: string, proof: Proof | undefined, content?: Content): proof is Proof {
    if (proof === undefined || !this.rights.allows(signerOf(proof), 'update', name)) return false
    if (content && this.#digest('content', contentOf(content)) !== proof.content) return false
    return this.#isGenuine(name, proof)
  }

  /** The floor among a machine's saved proofs: the proof whose `at` a new version has to exceed. */
  floorOf(name: string, right: OfferRight, proofs: readonly Proof[] = []): Proof | undefined {
    return floorOf(proofs, (proof) => this.rights.allows(signerOf(proof), right, name))
  }

  /**
   * Whether this node may publish a version with a higher `at` than a proof has. It warns if not.
   */
  mayExceed(name: string, proof: Proof): boolean {
    const lyre = this.#lyre
    if (proof.signer === lyre.device?.id || isWithinReach(proof.at, lyre.clock.wall())) return true
    const device = this.rights.deviceOf(signerOf(proof))?.name ?? proof.signer
    const text = `${device} has given a version of ${name} a number that is too high to exceed: set the clock of this machine if it is wrong, or else revoke ${device}`
    warnOfOffer(this.#scope, text, { subject: name })
    return false
  }

  #digestsOf(
    key: string,
    value: OfferValue,
    facts: Omit<SignedFacts, keyof Proof>,
  ): Pick<Proof, 'content' | 'terms'> {
    return {
      content: this.#digest('content', contentOf(value)),
      terms: this.#digest('terms', termsOf(groupOfOffer(key) ?? '', facts, value.release)),
    }
  }

  #isGenuine(name: string, proof: Proof): boolean {
    const { signer, signature, id, at, content, terms } = proof
    const known = `${signer}${signature}${id}${content}${terms}${at} ${name}`
    const isGenuine =
      this.#verified.get(known) ??
      this.rights.signerOf(OFFER_LABEL, statementOf(name, proof), proof) !== undefined
    this.#verified.set(known, isGenuine)
    return isGenuine
  }

  /**
   * XORs the two halves of the hash, because in the simulator each half depends on only half of the
   * data.
   */
  #digest(purpose: string, data: Uint8Array): string {
    const hash = this.#lyre.host.prove(utf8(`lyre/files ${purpose}`), data)
    const half = DIGEST_DIGITS / 2
    return toHex(hash.subarray(0, half).map((byte, index) => byte ^ (hash[half + index] as number)))
  }
}

function signerOf({ signer }: Proof): Actor {
  return { device: { id: signer, via: undefined } }
}
