// Chooses the series (the id that all versions of an offer share) for an offer of this node. If a
// clone (a peer with the same stable id) uses the same series, this node picks a new one.
// Spec: fleet.md.

import { utf8 } from '../../../protocol/base/bytes.ts'
import {
  bytesToId,
  groupOfOffer,
  isNewer,
  type OfferValue,
  offerKey,
  readOffer,
  type SeriesId,
} from '../../../protocol/files/files.ts'
import { ID_HEADER } from '../../../protocol/zre/zre.ts'
import { knownValues, type Lyre, type ResettableTimer, type Scope } from '../kit.ts'
import { type FilesHub, filesOf } from './hub.ts'
import type { Holding } from './served-version.ts'

/** How long to wait for a clone with a later version to change its series. */
const CLONE_WAIT_MS = 3_000
/** The subfolder of the state folder in which a changed series is saved. */
const FOLDER = 'lyre-files'
const SERIES = /^[0-9a-f]{32}$/

type Hash = (bytes: Uint8Array) => Uint8Array

/**
 * The default series of this node's offer with this name. It is used unless a clone conflicts with
 * it.
 */
export function usualSeries(lyre: Lyre, hash: Hash, name: string): SeriesId {
  return seriesFor(hash, `${lyre.stableId ?? lyre.name}\0${name}`)
}

/** The offer whose series is chosen. */
export interface OwnOffer {
  /** What is offered now. */
  holding(): Holding | undefined
  /** Replaces the offered holding. The new one may have another key. */
  replace(holding: Holding): void
}

/** The series of one offer of this node. */
export class OwnSeries {
  readonly #scope: Scope
  readonly #hub: FilesHub
  readonly #hash: Hash
  readonly #offer: OwnOffer
  readonly #cloneTimer: ResettableTimer
  /** The usual series for the name of the offer, and the one that is used in its place. */
  #chosen: { readonly usual: SeriesId; series: SeriesId } | undefined
  /** The clone's version, while this node waits for that clone to change its series. */
  #awaited: OfferValue | undefined

  constructor(scope: Scope, hash: Hash, offer: OwnOffer) {
    this.#scope = scope
    this.#hub = filesOf(scope.lyre)
    this.#hash = hash
    this.#offer = offer
    this.#cloneTimer = scope.timer(() => this.#checkForClone(true))
  }

  /** Finds out the series for an offer with this name. Call it before key(). */
  async load(name: string): Promise<void> {
    const { lyre } = this.#hub
    const usual = usualSeries(lyre, this.#hash, name)
    if (this.#chosen?.usual === usual) return
    const saved = await this.#withSeriesFile(usual, (path) => lyre.disk.readFile(path, 'utf8'))
    this.#chosen = { usual, series: saved !== undefined && SERIES.test(saved) ? saved : usual }
  }

  /** The key for a new version. Offer the version in the same turn of the event loop. */
  key(group: string, name: string, id: string): string {
    const enforced = this.#hub.signatures.keyOf(group, name)
    if (enforced !== undefined) return enforced
    const key = offerKey(this.#chosen?.series ?? '', group)
    return this.#cloneAt(key, id) === undefined ? key : this.#changeSeries(group)
  }

  /** Begins to watch for clones. */
  open(): void {
    this.#scope.own(this.#hub.watch(() => this.#checkForClone()))
  }

  /** @param isLate whether the wait for the clone to change its series has timed out. */
  #checkForClone(isLate = false): void {
    const own = this.#offer.holding()
    if (own === undefined || !this.#hub.has(own) || this.#hub.signatures.isEnforced) return
    const theirs = this.#cloneAt(own.key, own.value.id)
    const awaited = this.#awaited
    if (theirs !== undefined && !isLate && isNewer(theirs, own.value)) {
      this.#cloneTimer.within(CLONE_WAIT_MS)
      this.#awaited = theirs
    } else {
      this.#cloneTimer.clear()
      this.#awaited = undefined
      if (theirs !== undefined) {
        this.#offer.replace({ ...own, key: this.#changeSeries(groupOfOffer(own.key) ?? '') })
      } else if (awaited !== undefined) {
        // The clone has given way. Make our version newer than the clone's, because peers may have
        // begun to fetch that one.
        const at = Math.max(own.value.at, awaited.at + 1)
        this.#offer.replace({ ...own, value: { ...own.value, at } })
      }
    }
  }

  /**
   * The conflicting offer that a clone (a peer with our stable id) publishes under a key. The same
   * version is no conflict.
   */
  #cloneAt(key: string, id: string): OfferValue | undefined {
    const { lyre } = this.#hub
    if (lyre.stableId === undefined) return undefined
    const clones = knownValues(lyre, key).filter(
      ({ peer }) => peer.headers[ID_HEADER] === lyre.stableId,
    )
    return clones.map(({ value }) => readOffer(value)).find((one) => one?.source && one.id !== id)
  }

  /**
   * Switches to a new, unique series, and saves it for later starts.
   * @returns the new key.
   */
  #changeSeries(group: string): string {
    const { lyre } = this.#hub
    const { usual = '', series: former } = this.#chosen ?? {}
    const series = seriesFor(this.#hash, `${lyre.uuid}\0${former}`)
    this.#chosen = { usual, series }
    void this.#withSeriesFile(usual, async (path) => {
      await lyre.disk.writeFile(path, series, { flush: true })
      await lyre.disk.sync(lyre.disk.path.dirname(path))
    })
    return offerKey(series, group)
  }

  /**
   * Reads or writes the saved series. Errors are ignored, because the clones then resolve their
   * conflict again after the next start.
   */
  async #withSeriesFile<Result>(
    usual: SeriesId,
    act: (path: string) => Promise<Result>,
  ): Promise<Result | undefined> {
    const { lyre } = this.#hub
    if (lyre.stableId === undefined) return undefined
    try {
      return await act(lyre.disk.path.join(await lyre.stateFolder(FOLDER), `${usual}.series`))
    } catch {
      return undefined
    }
  }
}

/** Derives a series id from the hash of a string. */
export function seriesFor(hash: Hash, text: string): SeriesId {
  return bytesToId(hash(utf8(text))).slice(0, 32)
}
