// Decides whether a machine takes an offered version.
// Spec: releases.md, updater.md.

import type { Uuid } from '../base/bytes.ts'
import { coveredAt, replaces, type VersionMetadata } from '../files/ancestry.ts'
import type { OfferId, OfferValue } from '../files/files.ts'
import type { Proof } from '../files/signatures.ts'
import {
  isSameContent,
  type ReleaseMetadata,
  type VersionCatalog,
} from '../files/version-catalog.ts'
import { FOUND, idOf, isSame, type UpdateState, type Version } from './update-state.ts'

/**
 * What a node currently knows about the offers of its peers. Each `key` is that of an offer's live
 * value.
 */
export interface KnownOffers {
  readonly lyre: { readonly uuid: Uuid }
  readonly catalog: Pick<VersionCatalog, 'complete'>
  readonly signatures: {
    readonly isEnforced: boolean
    allows(
      key: string,
      value: Pick<OfferValue, 'name' | 'from' | 'signed'>,
      right: 'update',
    ): boolean
    floorOf(name: string, right: 'update', proofs: readonly Proof[] | undefined): Proof | undefined
  }
  keys(): readonly string[]
  versions(key: string): readonly OfferValue[]
  /** The versions that this node may take. */
  admitted(key: string): readonly OfferValue[]
  hasPublisher(key: string, id: OfferId): boolean
}

/**
 * `same`: the machine has these files. `failed`: they have failed here. `outdated`: its own version
 * replaces them. `conflict`: neither of two versions replaces the other. `foreign`: another
 * publisher has shared them. `held`: it is not the turn of this machine. `refused`: their signer
 * lacks the right.
 */
export type Verdict =
  | 'take'
  | 'same'
  | 'failed'
  | 'outdated'
  | 'conflict'
  | 'foreign'
  | 'held'
  | 'refused'

/** A verdict, with the other version of a conflict. */
export interface Choice {
  readonly verdict: Verdict
  readonly rival?: VersionMetadata
}

/** An offered version. */
export interface Candidate {
  readonly key: string
  readonly value: OfferValue
}

/** A stored version, merged with the metadata that the node has learnt since it was stored. */
export function metadataOf(
  known: KnownOffers,
  key: string,
  version: Version,
): Version & ReleaseMetadata {
  const { plainId: id } = version
  return known.catalog.complete(key, { ...version, plain: id === undefined ? undefined : { id } })
}

/**
 * Whether a stored version is unsigned under an enforced device list, or its signer has lost the
 * right. Ordering then ignores it.
 */
export function isUnauthorized(
  known: KnownOffers,
  { key, name, from }: UpdateState,
  version: Version | undefined,
): boolean {
  return (
    version !== undefined &&
    !known.signatures.allows(key, { name, from, signed: version.signed }, 'update')
  )
}

/**
 * The `at` that a new version has to exceed if the device list is enforced. Undefined in other
 * networks.
 */
export function floorAt(
  { signatures }: KnownOffers,
  { name, proofs }: UpdateState,
): number | undefined {
  if (!signatures.isEnforced) return undefined
  return signatures.floorOf(name, 'update', proofs)?.at ?? -1
}

/**
 * Why this version failed on this machine, if it did. A new deploy of the same files is not
 * affected, so they are tried again.
 */
export function failureIn(
  { failed }: UpdateState,
  { id, release }: OfferValue,
): string | undefined {
  const isIt = (one: Version): boolean =>
    (one.id === id || one.plainId === id) && (!release || release.mark === one.release?.mark)
  return failed.find(isIt)?.reason
}

/** What the steps of choose() know about an offer and the machine. */
interface Comparison {
  readonly known: KnownOffers
  readonly state: UpdateState
  readonly key: string
  /** The offered version, with all metadata that peers have announced. */
  readonly value: OfferValue
  /** The machine's own version, also with that metadata. */
  readonly current: (Version & ReleaseMetadata) | undefined
  /** The `at` that a new version has to exceed. */
  readonly floor: number
  /** Whether the publisher of the offered version is connected. */
  readonly hasPublisher: boolean
}

/**
 * Gives the verdict on an offer. The first step that has one decides.
 * @param overwrite whether the user lets other publishers replace the folder.
 */
export function choose(
  known: KnownOffers,
  state: UpdateState,
  { key, value: announced }: Candidate,
  overwrite: boolean,
): Choice {
  const value = known.catalog.complete(key, announced)
  if (!known.signatures.allows(key, value, 'update')) return { verdict: 'refused' }

  const comparison: Comparison = {
    known,
    state,
    key,
    value,
    floor: floorAt(known, state) ?? -1,
    current: state.current && metadataOf(known, state.key, state.current),
    hasPublisher: known.hasPublisher(key, value.id),
  }
  return (
    checkEligibility(comparison) ??
    compareContent(comparison) ??
    decideWithoutAncestry(comparison, overwrite) ??
    compareAncestry(comparison)
  )
}

/** Stops a version that has failed here, is not due on this machine, or is a replay. */
function checkEligibility(comparison: Comparison): Choice | undefined {
  const { known, state, key, value, current, floor } = comparison
  const isInstalled = isSame(state.current, value)
  if (!isInstalled && failureIn(state, value) !== undefined) return { verdict: 'failed' }

  const isCurrentRelease = isInstalled && value.release?.mark === current?.release?.mark
  if (isCurrentRelease) return undefined
  if (!hasTurn(known, key, value)) return { verdict: 'held' }
  return value.at <= floor ? { verdict: 'outdated' } : undefined
}

/** Recognizes the machine's own files, also as the plain version that they contain. */
function compareContent({ state, value, current }: Comparison): Choice | undefined {
  if (isSame(state.current, value)) return { verdict: 'same' }
  return value.id === current?.plainId ? { verdict: 'outdated' } : undefined
}

/** If ancestry cannot order two versions, only a connected publisher may replace the folder. */
function decideWithoutAncestry(comparison: Comparison, overwrite: boolean): Choice | undefined {
  const { state, key, value, current, hasPublisher } = comparison
  const isOfOtherShare = key !== state.key && value.release === undefined
  if (isOfOtherShare && !hasPublisher) return { verdict: 'outdated' }
  if (isOfOtherShare) return { verdict: overwrite ? 'take' : 'foreign' }
  if (hasPublisher) return isTrusted(value, current) ? { verdict: 'take' } : undefined

  // If the stored state was lost, the active version may be newer than the offered one.
  const isUnknown = current?.at === 0 && current.id !== FOUND.id && idOf(current) === undefined
  return isUnknown ? { verdict: 'conflict', rival: current } : undefined
}

/** Takes the offered version only if it replaces the machine's own and all other offered ones. */
function compareAncestry(comparison: Comparison): Choice {
  const { known, state, key, value, current, floor, hasPublisher } = comparison
  const valid = isUnauthorized(known, state, state.current) ? undefined : current
  if (valid !== undefined && replaces(valid, value)) return { verdict: 'outdated' }

  // The ancestry of an unauthorized version still counts against offers of peers, because this
  // machine may never have run those ancestors, and then has no proof for them.
  const isAncestor = current !== undefined && value.at <= (coveredAt(current, value) ?? -1)
  if (valid !== current && isAncestor && !hasPublisher) return { verdict: 'outdated' }

  const others: VersionMetadata[] = [
    // A locally installed version need not be in the ancestry, because only this machine has it.
    ...(valid && !valid.isLocal ? [valid] : []),
    ...known.admitted(key).filter(({ at }) => at > floor),
  ]
  const rival = others.find((one) => !isSameContent(one, value) && !replaces(value, one))
  return rival === undefined ? { verdict: 'take' } : { verdict: 'conflict', rival }
}

/**
 * While its publisher is connected, a machine waits for its turn, even if the release is `open`.
 */
function hasTurn(known: KnownOffers, key: string, announced: OfferValue): boolean {
  const { release } = known.catalog.complete(key, announced)
  if (release === undefined) return true
  if (release.stage === 'stopped') return false
  const publisher = known
    .versions(key)
    .find((one) => one.source && one.release?.mark === release.mark)
  return publisher?.turn?.includes(known.lyre.uuid) ?? release.stage === 'open'
}

/**
 * Whether to take a version without an ancestry from a connected publisher. Not if it merely outbid
 * our version with the next `at`: then it was left running by mistake, and its user does not want a
 * rollback.
 */
function isTrusted(value: OfferValue, current: VersionMetadata | undefined): boolean {
  if (value.replaces !== undefined) return false
  return (
    current === undefined || coveredAt(current, value) === undefined || value.at > current.at + 1
  )
}
