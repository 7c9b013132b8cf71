// Lets the version of a publisher replace what the machines have, until a later version replaces it.
// Spec: releases.md.

import { isSameContent } from '../../../protocol/files/editions.ts'
import { isNewer, type OfferValue } from '../../../protocol/files/files.ts'
import { type Edition, namedAt, outdo, replaces } from '../../../protocol/files/lineage.ts'
import type { FilesHub } from './hub.ts'

/** The place of one own version among those of its series. */
export class Succession {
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
   * @returns the version that names them all, or undefined if it need not change.
   */
  renew<Own extends OfferValue>(own: Own, keys: readonly string[]): Own | undefined {
    this.#ats.add(own.at)
    const isOwn = (one: OfferValue): boolean =>
      isSameContent(one, own) && one.release?.mark === own.release?.mark
    const offered = keys.flatMap((key) => this.#hub.versions(key))
    const others = offered.filter((one) => !isOwn(one) && !this.#isPassedOn(one, own))
    this.#wasTaken ||= offered.some((one) => isOwn(one) && !one.source && this.#ats.has(one.at))
    this.#successor ??= others.find((one) => this.#isSuccessor(one, own))
    // The other publisher names this version in a moment.
    const hasRival = others.some((one) => one.source && isNewer(one, own))
    if (this.#successor !== undefined || hasRival) return undefined
    const kept = keys.flatMap((key) => this.#hub.machines.currentOf(key))
    // A peer that does not say the lineage of its version may still have one.
    const unnamed = [...others, ...kept.filter((one) => !this.#isPassedOn(one, own))].filter(
      (one: Edition) => !replaces(own, { ...one, replaces: {} }),
    )
    const renewed = outdo(own, unnamed)
    return JSON.stringify(renewed) === JSON.stringify(own) ? undefined : renewed
  }

  /** Whether a peer has this very version, and does not say where it came from. */
  #isPassedOn(one: Edition, own: OfferValue): boolean {
    const isOwn = own.release === undefined || this.#ats.has(one.at)
    return one.replaces === undefined && isSameContent(one, own) && isOwn
  }

  /** A version that only names earlier publications of the same files is none: the user goes back to those. */
  #isSuccessor(other: OfferValue, own: OfferValue): boolean {
    if (other.replaces === undefined || !replaces(other, own)) return false
    return other.source || this.#wasTaken || this.#ats.has(namedAt(other, own) ?? -1)
  }
}
