// Makes a publisher's version supersede the versions that the machines have, until a later version
// supersedes it in turn.
// Spec: releases.md.

import {
  coveredAt,
  joinAncestries,
  replaces,
  supersede,
  type VersionMetadata,
} from '../../../protocol/files/ancestry.ts'
import { isNewer, type OfferValue } from '../../../protocol/files/files.ts'
import { isSameContent } from '../../../protocol/files/version-catalog.ts'
import type { FilesHub } from './hub.ts'

/**
 * The peers' versions that a publisher has to supersede (signatures.md 3.2).
 * @param isRelease true for a deploy, false for a share.
 */
export function rivalsOf(hub: FilesHub, key: string, isRelease: boolean): OfferValue[] {
  const { signatures, machines, lyre } = hub
  const versions = [...hub.versions(key), ...hub.restoredVersions(key)]
  if (!signatures.isEnforced) return versions
  const isFollowed = machines.following(key).length > 0
  return versions.filter((one) => {
    const isUpdate = isRelease || (isFollowed && signatures.rights.allows(lyre, 'update', one.name))
    if (isUpdate && !signatures.allows(key, one, 'update')) return false
    return one.signed !== undefined && signatures.mayExceed(one.name, one.signed)
  })
}

/** Orders one version of this publisher among the other versions of its series. */
export class VersionOrder {
  readonly #hub: FilesHub
  /**
   * Every `at` that this publisher has given the version. Distinguishes it from earlier
   * publications of the same files.
   */
  readonly #ats = new Set<number>()
  #wasTaken = false
  #successor: OfferValue | undefined

  constructor(hub: FilesHub) {
    this.#hub = hub
  }

  /** The version of another publisher that has replaced this one. */
  get successor(): OfferValue | undefined {
    return this.#successor
  }

  /**
   * Updates the ancestry of the publisher's version, so that it supersedes the versions that peers
   * have.
   * @param keys the offer keys whose versions it has to supersede.
   * @returns the updated version, or undefined if it need not change.
   */
  renew<Own extends OfferValue>(own: Own, keys: readonly string[]): Own | undefined {
    this.#ats.add(own.at)
    const isOwn = (one: OfferValue): boolean =>
      isSameContent(one, own) && one.release?.mark === own.release?.mark
    const offered = keys.flatMap((key) => rivalsOf(this.#hub, key, own.release !== undefined))
    const others = offered.filter((one) => !isOwn(one) && !this.#isPassedOn(one, own))
    this.#wasTaken ||= offered.some((one) => isOwn(one) && !one.source && this.#ats.has(one.at))
    this.#successor ??= others.find((one) => this.#isSuccessor(one, own))
    // Do nothing if a rival publisher has a newer version, because that rival is about to add ours
    // to its ancestry.
    const hasRival = others.some((one) => one.source && isNewer(one, own))
    if (this.#successor !== undefined || hasRival) return undefined
    const { isEnforced } = this.#hub.signatures
    const raised = isEnforced ? this.#raise(own, keys, offered.filter(isOwn)) : own
    // With an enforced device list, ignore later versions that machines only claim, because an
    // unproven claim must not raise `at`.
    const kept = keys
      .flatMap((key) => this.#hub.machines.currentOf(key))
      .filter(({ at }) => !isEnforced || at < raised.at)
    // Compare with an empty ancestry where a peer announces none, because its version may still
    // have one.
    const unnamed = [...others, ...kept.filter((one) => !this.#isPassedOn(one, own))].filter(
      (one: VersionMetadata) => !replaces(raised, { ...one, replaces: {} }),
    )
    const renewed = supersede(raised, unnamed)
    return JSON.stringify(renewed) === JSON.stringify(own) ? undefined : renewed
  }

  /**
   * Raises `at` above the proofs that machines have announced (signatures.md 3.2).
   * @param copies the peers' offers of the same version, which may have been signed earlier.
   */
  #raise<Own extends OfferValue>(
    own: Own,
    keys: readonly string[],
    copies: readonly OfferValue[],
  ): Own {
    const { machines, signatures } = this.#hub
    const needed = keys
      .flatMap((key) => machines.following(key))
      .map(({ floor, current }) => {
        if (!signatures.isProof(own.name, floor) || !signatures.mayExceed(own.name, floor)) return 0
        const runsIt =
          floor.id === own.id && current?.id === own.id && current.proof?.at === floor.at
        const isThis = runsIt && (own.release === undefined || this.#ats.has(floor.at))
        return isThis ? floor.at : floor.at + 1
      })
    return {
      ...own,
      at: [...needed, ...copies.map(({ at }) => at)].reduce(
        (one, other) => Math.max(one, other),
        own.at,
      ),
      replaces: joinAncestries([own, ...copies].map(({ replaces = {} }) => replaces)),
    }
  }

  /** Whether a peer has this same version, but announces it without an ancestry. */
  #isPassedOn(one: VersionMetadata, own: OfferValue): boolean {
    const isOwn = own.release === undefined || this.#ats.has(one.at)
    return one.replaces === undefined && isSameContent(one, own) && isOwn
  }

  /**
   * Whether `other` supersedes ours. Not if it only replaces earlier publications of the same
   * files: the user is rolling back.
   */
  #isSuccessor(other: OfferValue, own: OfferValue): boolean {
    if (other.replaces === undefined || !replaces(other, own)) return false
    return other.source || this.#wasTaken || this.#ats.has(coveredAt(other, own) ?? -1)
  }
}
