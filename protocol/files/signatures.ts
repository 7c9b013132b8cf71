// The publisher's signature on an offer. A fetcher saves it as a "proof", so that an old version
// cannot be replayed.
// Spec: signatures.md.

import { utf8 } from '../base/bytes.ts'
import { type Ancestry, joinAncestries, readAncestry } from './ancestry.ts'
import { isLaterStage, type Release, readReason, readStage, type Stage } from './releases.ts'

/** The label of the signatures of offers. */
export const OFFER_LABEL = 'OFFER'
/** How many digits a digest has. */
export const DIGEST_DIGITS = 32
/** The `terms` of a version that was installed without an offer. No digest has this value. */
export const INSTALLED_TERMS: string = '0'.repeat(DIGEST_DIGITS)
const SIGNERS_MAX = 64
const FROM_LENGTH_MAX = 100
/** Leaves half of the safe integers as headroom for `at`: see isWithinReach(). */
const AT_FREE = 2 ** 52

/** Shows that a device has signed a version of an offer with a certain name. */
export interface Proof {
  /** The id of the device. */
  readonly signer: string
  readonly signature: string
  /** The id of the version. */
  readonly id: string
  readonly at: number
  /** The digest of contentOf(). */
  readonly content: string
  /** The digest of termsOf(). */
  readonly terms: string
}

/** A proof, plus the signed metadata that can change while the version is offered. */
export interface SignedFacts extends Proof {
  readonly from: string
  readonly replaces: Ancestry
  readonly stage?: Stage | undefined
  readonly reason?: string | undefined
}

interface Size {
  readonly id: string
  readonly files: number
  readonly bytes: number
  readonly pieces: number
}

/** The ids and sizes of a version, which the digest `content` covers. */
export interface Content extends Size {
  readonly plain?: Size | undefined
}

/** @returns undefined if the value is not a well-formed proof (signatures.md 2.1). */
export function readProof(value: unknown): Proof | undefined {
  const { signer, signature, id, at, content, terms }: Record<string, unknown> = Object(value)
  const isRight =
    isHex(signer, 64) &&
    isHex(signature, 128) &&
    isHex(id, 64) &&
    isHex(content, DIGEST_DIGITS) &&
    isHex(terms, DIGEST_DIGITS) &&
    typeof at === 'number' &&
    Number.isSafeInteger(at) &&
    at >= 0
  return isRight ? { signer, signature, id, at, content, terms } : undefined
}

/** @returns undefined if the value is not a well-formed `signed` field (signatures.md 2.1). */
export function readSigned(value: unknown): SignedFacts | undefined {
  const given: Partial<Record<keyof SignedFacts, unknown>> = Object(value)
  const proof = readProof(value)
  const replaces = readAncestry(given.replaces)
  const { from } = given
  if (proof === undefined || replaces === undefined) return undefined
  if (typeof from !== 'string' || from.length > FROM_LENGTH_MAX) return undefined
  const stage = readStage(given.stage)
  const reason = readReason(given.reason)
  return { ...proof, from, replaces, ...(stage && { stage }), ...(reason && { reason }) }
}

/** The proofs in a stored list. */
export function readProofs(value: unknown): Proof[] {
  return Array.isArray(value) ? value.flatMap((one) => readProof(one) ?? []) : []
}

/** The bytes that are signed (signatures.md 2.2). */
export function statementOf(
  name: string,
  { id, at, content, terms }: Omit<Proof, 'signer' | 'signature'>,
): Uint8Array {
  return utf8(JSON.stringify([name, id, at, content, terms]))
}

/** The bytes that describe the files of a version. */
export function contentOf(version: Content): Uint8Array {
  const listOf = ({ id, files, bytes, pieces }: Size): unknown[] => [id, files, bytes, pieces]
  return utf8(JSON.stringify([listOf(version), version.plain ? listOf(version.plain) : null]))
}

/** The bytes that describe the terms of an offer: its group, publisher, ancestry and release. */
export function termsOf(
  group: string,
  { from, replaces, stage, reason }: Omit<SignedFacts, keyof Proof>,
  release: Release | undefined,
): Uint8Array {
  const ancestry = Object.entries(joinAncestries([replaces])).sort(([one], [other]) =>
    one < other ? -1 : 1,
  )
  const deploy = release && [release.mark, release.data, release.notData ?? [], release.probationMs]
  return utf8(JSON.stringify([group, from, ancestry, deploy ?? null, stage ?? '', reason ?? '']))
}

/** Of two signatures of one device for one version, the later one (signatures.md 2.3). */
export function laterSigned(one: SignedFacts, other: SignedFacts | undefined): SignedFacts {
  if (other?.signer !== one.signer) return one
  if (one.stage && other.stage && one.stage !== other.stage) {
    return isLaterStage(other.stage, one.stage) ? other : one
  }
  if (one.at !== other.at) return other.at > one.at ? other : one
  const namesAll = Object.entries(other.replaces).every(
    ([start, at]) => at <= Math.max(one.replaces[start] ?? -1, one.replaces[''] ?? -1),
  )
  return namesAll ? one : other
}

/**
 * Adds the proof of a newly fetched version. Keeps only the proof with the highest `at` per signer
 * (signatures.md 3.1).
 */
export function withProof(proofs: readonly Proof[], taken: Proof | undefined): readonly Proof[] {
  const proof = readProof(taken)
  if (proof === undefined) return proofs
  if (proofs.some(({ signer, at }) => signer === proof.signer && at >= proof.at)) return proofs
  return [...proofs.filter(({ signer }) => signer !== proof.signer), proof].slice(-SIGNERS_MAX)
}

/** The proof whose `at` a new version has to exceed (signatures.md 3.1). */
export function floorOf(
  proofs: readonly Proof[],
  isAllowed: (proof: Proof) => boolean,
): Proof | undefined {
  return proofs.filter(isAllowed).sort((one, other) => other.at - one.at)[0]
}

/**
 * Whether another device's `at` is low enough that a publisher may exceed it. Without a limit, a
 * stolen device could drive `at` to the largest safe integer, which no version could exceed after
 * the revocation. The limit grows with the clock, so that two publishers can still replace each
 * other's versions above AT_FREE (signatures.md 3.2).
 */
export function isWithinReach(at: number, wallMs: number): boolean {
  return at <= AT_FREE + Math.max(0, wallMs)
}

function isHex(value: unknown, digits: number): value is string {
  return typeof value === 'string' && value.length === digits && /^[\da-f]*$/.test(value)
}
