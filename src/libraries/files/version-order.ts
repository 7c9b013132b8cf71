// Lets the version of a publisher replace what the machines have, until a later version replaces it.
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

/** The versions of peers that a publisher has to replace (signatures.md 3.2). @param isRelease whether it deploys. */
export function rivalsOf(hub: FilesHub, key: string, isRelease: boolean): OfferValue[] {
  const { signatures, machines, lyre } = hub
  const versions = hub.versions(key)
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
  /** Each `at` that this publisher has given the version. The same files may have been published before, with another one. */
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
   * Compares the version with what peers have.
   * @param keys of the series whose versions it replaces.
   * @returns the version with an ancestry that covers them all, or undefined if it need not change.
   */
  renew<Own extends OfferValue>(own: Own, keys: readonly string[]): Own | undefined {
    this.#ats.add(own.at)
    const isOwn = (one: OfferValue): boolean =>
      isSameContent(one, own) && one.release?.mark === own.release?.mark
    const offered = keys.flatMap((key) => rivalsOf(this.#hub, key, own.release !== undefined))
    const others = offered.filter((one) => !isOwn(one) && !this.#isPassedOn(one, own))
    this.#wasTaken ||= offered.some((one) => isOwn(one) && !one.source && this.#ats.has(one.at))
    this.#successor ??= others.find((one) => this.#isSuccessor(one, own))
    // Wait for a rival with a newer version, which is about to add this one to its ancestry.
    const hasRival = others.some((one) => one.source && isNewer(one, own))
    if (this.#successor !== undefined || hasRival) return undefined
    const { isEnforced } = this.#hub.signatures
    const raised = isEnforced ? this.#raise(own, keys, offered.filter(isOwn)) : own
    // A machine has no proof for some of its versions, so with an enforced device list its claim alone must not raise `at`.
    const kept = keys
      .flatMap((key) => this.#hub.machines.currentOf(key))
      .filter(({ at }) => !isEnforced || at < raised.at)
    // A version may have an ancestry even if its peer announces none.
    const unnamed = [...others, ...kept.filter((one) => !this.#isPassedOn(one, own))].filter(
      (one: VersionMetadata) => !replaces(raised, { ...one, replaces: {} }),
    )
    const renewed = supersede(raised, unnamed)
    return JSON.stringify(renewed) === JSON.stringify(own) ? undefined : renewed
  }

  /**
   * Raises `at` above the proofs that machines have announced (signatures.md 3.2).
   * @param copies what peers offer of the same version, which may have been signed before.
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

  /** A version that only replaces earlier publications of the same files is no successor: the user is rolling back to those files. */
  #isSuccessor(other: OfferValue, own: OfferValue): boolean {
    if (other.replaces === undefined || !replaces(other, own)) return false
    return other.source || this.#wasTaken || this.#ats.has(coveredAt(other, own) ?? -1)
  }
}
