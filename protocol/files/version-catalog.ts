// Merges the version metadata that holders announce. Ancestry and stage only grow, so the order of
// arrival is irrelevant.
// Spec: releases.md.

import { RecentMap } from '../base/recent-map.ts'
import { joinAncestries, type VersionMetadata } from './ancestry.ts'
import type { OfferValue } from './files.ts'
import type { Stop } from './machine-status.ts'
import { laterOf, type Release } from './releases.ts'
import { laterSigned, type SignedFacts } from './signatures.ts'

const KNOWN_MAX = 1_024

/** The metadata of a version, with its release and its signature if it has them. */
export interface ReleaseMetadata extends VersionMetadata {
  readonly release?: Release | undefined
  readonly signed?: SignedFacts | undefined
}

type Facts = Omit<ReleaseMetadata, 'id' | 'plain'>

/** The metadata of all versions that this node has seen, by the key of their offer. */
export class VersionCatalog {
  readonly #facts = new RecentMap<string, Facts>(KNOWN_MAX)
  /** The stopped releases, by their deploy id (`mark`). */
  readonly #stops = new RecentMap<string, Stop>(KNOWN_MAX)
  readonly #isEnforced: () => boolean

  /**
   * @param isEnforced whether only the signer of a signed version is trusted for its metadata
   *   (signatures.md 2.3).
   */
  constructor(isEnforced = (): boolean => false) {
    this.#isEnforced = isEnforced
  }

  /** Records the metadata that a holder has announced for a version. */
  learn(key: string, metadata: ReleaseMetadata): void {
    const { at, replaces, release, signed } = this.complete(key, metadata)
    this.#facts.set(this.#nameOf(key, metadata), { at, replaces, release, signed })
  }

  /** A machine has reported that a release has failed there (releases.md 3.4). */
  stop(stop: Stop): void {
    this.#stops.set(stop.mark, stop)
  }

  /** Returns the version, merged with all metadata that is known about it. */
  complete<Given extends ReleaseMetadata>(key: string, given: Given): Given {
    const known = this.#facts.get(this.#nameOf(key, given))
    const signed = given.signed ? laterSigned(given.signed, known?.signed) : known?.signed
    if (signed && this.#isEnforced()) return this.#withStop(withSignedFacts(given, signed))
    const { replaces, release } = given
    return this.#withStop({
      ...given,
      at: Math.max(given.at, known?.at ?? 0),
      ...(replaces && known?.replaces && { replaces: joinAncestries([replaces, known.replaces]) }),
      ...(release && { release: laterOf(release, known?.release) }),
      ...(signed && { signed }),
    })
  }

  /**
   * Adds known metadata to peers' offers. Drops offers without ancestry whose version is known with
   * more metadata (releases.md 3.5).
   */
  versionsIn(key: string, announced: readonly OfferValue[]): OfferValue[] {
    const all = announced.map((value) => this.complete(key, value))
    if (all.every(({ replaces }) => replaces !== undefined)) return all
    const better: VersionMetadata[] = [
      ...all.filter(({ replaces }) => replaces),
      ...this.#stops.values(),
    ]
    const isKnown = (value: OfferValue): boolean =>
      better.some((one) => isSameContent(one, value) && one.at >= value.at)
    return all.filter((value) => value.replaces !== undefined || !isKnown(value))
  }

  #withStop<Given extends ReleaseMetadata>(given: Given): Given {
    const { release } = given
    const stop = release && this.#stops.get(release.mark)
    if (release === undefined || stop === undefined) return given
    return {
      ...given,
      release: laterOf(release, { ...release, stage: 'stopped', reason: stop.reason }),
    }
  }

  #nameOf(key: string, metadata: ReleaseMetadata): string {
    return this.#isEnforced()
      ? `${metadata.signed?.signer} ${nameOf(key, metadata)}`
      : nameOf(key, metadata)
  }
}

/** A version with the metadata that its publisher has signed, whatever its holder claims. */
export function withSignedFacts<Given extends ReleaseMetadata>(
  given: Given,
  signed: SignedFacts,
): Given {
  const { at, replaces, stage = 'stopped', reason = '' } = signed
  const release = given.release && {
    ...given.release,
    stage,
    reason: stage === 'stopped' ? reason : undefined,
  }
  return { ...given, at, replaces, signed, ...(release && { release }) }
}

/** Whether two versions have the same id, or one is the plain version of the other. */
export function isSameContent(one: VersionMetadata, other: VersionMetadata): boolean {
  return one.id === other.id || one.plain?.id === other.id || one.id === other.plain?.id
}

function nameOf(key: string, { id, replaces, release }: ReleaseMetadata): string {
  return `${id} ${release?.mark ?? (replaces === undefined ? 'earlier' : 'shared')} ${key}`
}
