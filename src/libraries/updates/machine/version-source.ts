// The interface through which an installer gets the files of a version, and its implementation for
// offers of peers.

import type { Manifest } from '../../../../protocol/files/files.ts'
import { type Version, versionOf } from '../../../../protocol/updates/update-state.ts'
import { internalsOfOffer, type Offer } from '../../files/offer.ts'
import { onAbort, type Scope } from '../../kit.ts'
import type { UpdateOptions } from './options.ts'

/** How often a fetch asks whether its version is still wanted. */
const CONFIRM_MS = 5_000

/** Throws if a fetch or a wait for disk space has to end. */
export type Confirm = () => void

/** The folder for the originals of a version. */
export interface Place {
  readonly to: string
  /** The originals of another version, which may have some of the files. */
  readonly like: string | undefined
  /** The series id that is used in the names of Lyre's own files, in `to` and in `like`. */
  readonly series: string
  /** Originals need no dates, so versions share a file even if `npm ci` has renewed its date. */
  readonly omitsDates: true
}

/** A version, and the methods that get its files. */
export interface VersionSource {
  /** The key of the version's offer. `name` and `from` are the offer's name and publisher. */
  readonly key: string
  readonly name: string
  readonly from: string
  readonly version: Version
  /** Set if the files come from this machine. */
  readonly isLocal?: boolean
  /** The data paths of a local version, which has no release to name them. */
  readonly data?: readonly string[] | undefined
  /**
   * Tests a local version after the switch to it.
   * @returns why it has failed.
   */
  readonly trial?: (() => Promise<string | undefined>) | undefined
  /**
   * Gets the version's manifest.
   * @param stored the encoded manifest, if the machine already has it.
   */
  manifest(stored: Uint8Array | undefined): Promise<Manifest>
  /**
   * Fetches the missing files into `place`, and resolves when they would survive a power cut.
   * @returns the encoded manifest.
   */
  fill(place: Place, confirm: Confirm): Promise<Uint8Array>
}

/** Creates the VersionSource for an offer. Closing the scope aborts its fetch. */
export function versionSourceOf(offer: Offer, scope: Scope, options: UpdateOptions): VersionSource {
  const internals = internalsOfOffer(offer)
  const { signal } = scope
  const { bytesMax, onProgress } = options

  return {
    key: internals.key,
    name: offer.name,
    from: offer.from,
    version: versionOf(internals.version),
    manifest(stored) {
      if (stored !== undefined) internals.setManifest(stored)
      return internals.manifest(signal)
    },
    async fill(place, confirm) {
      // The fetch would wait for ever for disk space or for peers, so a timer checks whether the
      // version is still wanted.
      const ending = new AbortController()
      const forget = onAbort(signal, () => ending.abort(signal.reason))
      const timer = scope.timer(() => {
        try {
          confirm()
          timer.within(CONFIRM_MS)
        } catch (error) {
          ending.abort(error)
        }
      })
      timer.within(CONFIRM_MS)

      try {
        signal.throwIfAborted()
        await internals.fetch({
          ...place,
          bytesMax,
          overwrite: true,
          signal: ending.signal,
          onProgress: (progress) => {
            if (!signal.aborted) onProgress?.(progress, offer)
          },
        })
      } finally {
        timer.clear()
        forget()
      }
      return await internals.encodedManifest(signal)
    },
  }
}
