// The class `Offer`, through which a program lists, reads and fetches one version of the files that
// peers offer.

import type { VersionMetadata } from '../../../protocol/files/ancestry.ts'
import {
  checkSizes,
  decodeManifest,
  groupOfOffer,
  idToBytes,
  isNewer,
  type LeftOutEntry,
  type Manifest,
  NO_CONTENT,
  type OfferId,
  type OfferValue,
  PIECE_BYTES,
  seriesOf,
} from '../../../protocol/files/files.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import { manifestPiece } from '../../../protocol/files/piece-table.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import {
  checkInteger,
  checkSignal,
  copyOptions,
  isOn,
  type OptionNames,
  refuseUnknownOptions,
  Scope,
  shown,
  TimeoutError,
  UsageError,
} from '../kit.ts'
import { IncompleteFetchError, OfferEndedError, TooLargeError } from './errors.ts'
import { Fetch, type FetchProgress } from './fetch.ts'
import type { Replacing } from './fetch-destination.ts'
import { explain, problemOf } from './fetch-error-messages.ts'
import { FileReader } from './file-reader.ts'
import type { FileStore } from './file-store.ts'
import { fleetOf, type OwnStatuses } from './fleet-status-publisher.ts'
import { type FleetMember, FleetView } from './fleet-view.ts'
import type { FilesHub } from './hub.ts'
import type { WriteRecord } from './receiving/write-record.ts'
import { seriesFor } from './series-id.ts'

/** 16 GiB. */
const BYTES_MAX = 17_179_869_184

/** Where and how to fetch. */
export interface FetchOptions {
  /** The folder for the files. It is created if needed. */
  readonly to: string
  /**
   * Aborts the fetch. Fetched data stays, and the next fetch into the same folder resumes from it.
   */
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: ((progress: FetchProgress) => void) | undefined
  /** Whether files with the same name and other content are replaced. Default: false. */
  readonly overwrite?: boolean | undefined
  /** The largest allowed size of the offer, checked before anything is written. Default: 16 GiB. */
  readonly bytesMax?: number | undefined
  /**
   * Whether entries of earlier versions are removed if this one lacks them and the user has not
   * changed them. Default: false.
   */
  readonly delete?: boolean | undefined
  /**
   * Keeps the record of written files in memory, so that the folder gets no hidden files. After a
   * restart, or 256 other such fetches, the record is lost and the files count as the user's, so a
   * later version needs `overwrite`. Default: false.
   */
  readonly memory?: boolean | undefined
}

const FETCH_OPTIONS: OptionNames<FetchOptions> = {
  to: true,
  signal: true,
  onProgress: true,
  overwrite: true,
  bytesMax: true,
  delete: true,
  memory: true,
}

/**
 * Accepts anything that compares as >= 0, such as Infinity or a numeric string.
 * @throws UsageError
 */
export function checkBytesMax(bytesMax = BYTES_MAX): void {
  if (bytesMax >= 0) return
  throw new UsageError(`bytesMax has to be a number from 0, not ${shown(bytesMax, 'number')}`)
}

/** How to read a file. */
export interface ReadFileOptions {
  readonly signal?: AbortSignal | undefined
  /** How many bytes to skip. Default: 0. */
  readonly start?: number | undefined
}

/** Where and how to fetch a version that gets a folder of its own. */
export interface VersionOptions extends FetchOptions {
  /**
   * A folder with an earlier version, which is not changed. Its content is reused, and so are the
   * file modes that the user has set.
   */
  readonly like?: string | undefined
  /**
   * The series id that is used in the names of Lyre's own files, in `to` and in `like`. Default:
   * the offer's series.
   */
  readonly series?: string | undefined
  /** Whether the files keep whatever dates they get, in place of the published ones. */
  readonly omitsDates?: boolean | undefined
}

/** Where and how a kept folder fetches a version. */
export interface KeptOptions extends FetchOptions {
  /** Called when all pieces are on the disk, before any file is replaced or deleted. */
  readonly beforeReplacing?: (() => Promise<void>) | undefined
}

/** The internal interface of an offer, for the other modules of `lyre/files`. */
export interface OfferInternals {
  readonly key: string
  readonly version: OfferValue
  /** Adds to `version` the metadata that peers have announced since it was offered. */
  renew(): OfferInternals
  manifest(signal: AbortSignal | undefined): Promise<Manifest>
  /** The manifest in its wire encoding. */
  encodedManifest(signal: AbortSignal | undefined): Promise<Uint8Array>
  /** Supplies the manifest from the disk, so that no peer has to send it. */
  setManifest(encoded: Uint8Array): void
  /** Like fetch() of the offer, but does not report the status `done` to the publisher. */
  fetch(options: VersionOptions): Promise<FetchedFile[]>
  /** Like fetch() of the offer, with a hook. */
  fetchInPlace(options: KeptOptions): Promise<FetchedFile[]>
}

const internals = new WeakMap<Offer, OfferInternals>()

/** The parts of an offer that are not in the API. */
export function internalsOfOffer(offer: Offer): OfferInternals {
  return internals.get(offer) as OfferInternals
}

/** A file that was fetched. */
export interface FetchedFile {
  readonly path: string
  readonly bytes: number
}

/** Files that peers offer to a group. A newer version is another offer. */
export class Offer {
  readonly id: OfferId
  readonly group: string
  /** A human-readable title, such as `photos, notes.txt`. The text comes from a peer. */
  readonly name: string
  /** The name of the peer that has published it. */
  readonly from: string
  /** How many files there are. */
  readonly files: number
  /** The size of all files. */
  readonly bytes: number
  readonly #disk: FileStore
  readonly #hub: FilesHub
  readonly #key: string
  #version: OfferValue
  #manifest: { readonly encoded: Uint8Array; readonly decoded: Manifest } | undefined
  #fetched: Fetch | undefined
  #reader: FileReader | undefined

  /** Use offers() or listOffers(). */
  constructor(disk: FileStore, hub: FilesHub, { key, value }: { key: string; value: OfferValue }) {
    this.id = value.id
    this.group = groupOfOffer(key) ?? ''
    this.name = value.name
    this.from = value.from
    this.files = value.files
    this.bytes = value.bytes

    this.#disk = disk
    this.#hub = hub
    this.#key = key
    this.#version = value

    const own: OfferInternals & { version: OfferValue } = {
      key,
      version: value,
      renew: () => {
        this.#version = hub.catalog.complete(key, value)
        own.version = this.#version
        return own
      },
      manifest: (signal) => this.#list(signal),
      encodedManifest: async (signal) =>
        (await this.#untilAborted(signal, (ending) => this.#load(ending))).encoded,
      setManifest: (encoded) => void this.#setManifest(encoded),
      fetch: (options) => this.#fetchExclusively(options),
      fetchInPlace: (options) => this.#fetchInPlace(options),
    }
    internals.set(this, own)
  }

  /** Its place among the other versions, as JSON for the option `replaces` of installVersion(). */
  get metadata(): VersionMetadata {
    const { id, plain, at, replaces } = this.#version
    return { id, plain: plain && { id: plain.id }, at, replaces }
  }

  /** The peers that currently have all or part of this version. */
  get peers(): Peer[] {
    const holders = this.#hub.senders(this.#key, this.id)
    return holders.flatMap(({ peer, value: { held, pieces } }) =>
      held > 0 || pieces === 0 ? [peer] : [],
    )
  }

  /**
   * The connected peers that have started to fetch any version, with their progress on this one.
   * Their failures and trials are known only after the first listOffers() call. `lacks` is empty,
   * because only the publisher knows it.
   */
  get fleet(): FleetMember[] {
    const { id, name, group } = this
    const key = this.#key
    const holders = this.#hub.progressOf(key, id)
    return new FleetView(this.#hub, () => ({ key, id, name, group, holders })).list()
  }

  /**
   * What the publisher could not offer, and why. It is empty until list() or fetch() has got the
   * list of files.
   */
  get leftOut(): readonly LeftOutEntry[] {
    return this.#manifest?.decoded.leftOut ?? []
  }

  /** Whether `leftOut` names a file or a link. Like that, it is known after a fetch. */
  get isPartial(): boolean {
    const folders = new Set(this.#manifest?.decoded.folders.map(({ name }) => name))
    return this.leftOut.some(({ name, reason }) => reason !== NO_CONTENT && !folders.has(name))
  }

  /**
   * The names and sizes of all files.
   * @throws as fetch() does.
   */
  async list(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<Manifest['files']> {
    refuseUnknownOptions('list()', options, { signal: true })
    return (await this.#list(options.signal)).files
  }

  /**
   * Yields one file in verified pieces of up to 1 MiB, as fast as the caller consumes them. Nothing
   * is written to the disk, and the publisher does not count this node in its fleet. A newer
   * version does not end the read if the file is unchanged or has only grown.
   * @param name a file name from list().
   * @throws UsageError if there is no such file; OfferEndedError if it has changed, or no peer has
   *   it any more; the signal's reason; TimeoutError if the node stops.
   */
  async *read(
    name: string,
    options: ReadFileOptions = {},
  ): AsyncGenerator<Uint8Array, void, undefined> {
    refuseUnknownOptions('read()', options, { signal: true, start: true })
    const { signal, start = 0 } = options
    checkSignal(signal)?.throwIfAborted()
    checkInteger('start', start, { min: 0 })

    const reader = this.#readerOf()
    const scope = Scope.overRestarts(this.#hub.lyre, signal)
    const begin = (piece: number): Promise<Uint8Array[]> => {
      const batch = this.#untilAborted(scope.signal, (signal) =>
        reader.readBatch(name, piece, signal),
      )
      // Avoid an unhandled rejection, because the batch may fail while the previous one is being
      // consumed, or after the loop has ended.
      batch.catch(() => {})
      return batch
    }

    let piece = Math.floor(start / PIECE_BYTES)
    let skipped = start % PIECE_BYTES
    try {
      for (let batch = await begin(piece); batch.length > 0; ) {
        piece += batch.length
        const next = begin(piece)
        for (const bytes of batch) {
          signal?.throwIfAborted()
          if (bytes.length > skipped) yield bytes.subarray(skipped)
          skipped = 0
        }
        batch = await next
      }
    } finally {
      scope.close()
    }
  }

  /**
   * Fetches all files, from all peers that have them. Then this node serves them to others, until
   * it stops or has fetched 64 later offers.
   * @throws IncompleteFetchError if entries are in the way or cannot be written; UsageError if the
   *   folder is forbidden, or the offer is too large or unsafe; OfferEndedError if there is a newer
   *   version; the signal's reason; TimeoutError if the node stops.
   */
  async fetch(options: FetchOptions): Promise<FetchedFile[]> {
    refuseUnknownOptions('fetch()', options, FETCH_OPTIONS)
    checkBytesMax(options.bytesMax)
    return await this.#fetchInPlace(copyOptions(options, FETCH_OPTIONS))
  }

  async #fetchInPlace(options: KeptOptions): Promise<FetchedFile[]> {
    const { interruptions } = this.#hub
    if (this.#hub.holding(this.#key, this.id)?.value.source) {
      throw new UsageError(`this node publishes ${this.name} itself, so it cannot fetch it`)
    }

    const fetched = await this.#fetchExclusively(options, options.to)
    interruptions.delete(this.#key)
    this.#statuses?.announce(this.#key, { state: 'done', id: this.id })
    return fetched
  }

  /** Undefined for a restored version, because no publisher follows that. */
  get #statuses(): OwnStatuses | undefined {
    return this.#version.isRestored ? undefined : fleetOf(this.#hub.lyre)
  }

  #readerOf(): FileReader {
    const disk = this.#disk
    const hub = this.#hub
    const key = this.#key
    const load = async (value: OfferValue, signal: AbortSignal): Promise<Manifest> => {
      const offer = value.id === this.id ? this : new Offer(disk, hub, { key, value })
      return (await offer.#load(signal)).decoded
    }
    this.#reader ??= new FileReader({ hub, hash: disk.hash, key, load }, this.#version)
    return this.#reader
  }

  async #list(signal: AbortSignal | undefined): Promise<Manifest> {
    return (await this.#untilAborted(signal, (ending) => this.#load(ending))).decoded
  }

  /** @param statusFolder the folder that identifies this node in its fleet status. */
  async #fetchExclusively(
    options: VersionOptions & KeptOptions,
    statusFolder?: string,
  ): Promise<FetchedFile[]> {
    return await this.#untilAborted(options.signal, async (signal) => {
      try {
        return await this.#hub.runExclusively(this.#key, () => {
          const to = statusFolder && this.#disk.disk.path.resolve(statusFolder)
          this.#statuses?.announce(this.#key, { state: 'fetching', id: this.id, to })
          return this.#fetch({ ...options, signal }, statusFolder !== undefined)
        })
      } catch (error) {
        if (signal.aborted || error instanceof OfferEndedError) throw error
        const explained = explain(error, { name: this.name, to: options.to })
        const reason = explained instanceof Error ? explained.message : String(explained)
        const entries = error instanceof IncompleteFetchError ? error.entries : []
        this.#statuses?.announce(this.#key, {
          state: 'failed',
          id: this.id,
          reason,
          entries,
        })
        this.#hub.report(this.#key, this.id, problemOf(error))
        throw explained
      }
    })
  }

  /** Stops serving the files that fetch() has written. */
  close(): void {
    if (this.#fetched !== undefined) this.#hub.remove(this.#fetched)
  }

  /** Calls close() at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  /**
   * @param isInPlace whether the fetch overwrites the node's current version, instead of filling a
   *   new folder.
   */
  async #fetch(
    options: VersionOptions & KeptOptions & { readonly signal: AbortSignal },
    isInPlace: boolean,
  ): Promise<FetchedFile[]> {
    const { to: folder, signal, onProgress, bytesMax = BYTES_MAX } = options
    const total = this.bytes
    this.#hub.checkRight(this.#key, this.#version)
    if (total > bytesMax) {
      throw new TooLargeError(
        `${this.name} has ${total} bytes, and the limit is ${bytesMax}: set bytesMax (--max)`,
      )
    }

    const { encoded, decoded } = await this.#load(signal)
    const holders = this.peers.length
    const { rights } = this.#hub.signatures
    const where = {
      folder,
      like: options.like,
      omitsDates: options.omitsDates,
      series: options.series ?? seriesOf(this.#key),
      // Prefer the plain id, because interrupted fetches on the disk have that id, and the plain
      // and full versions number their pieces alike.
      id: this.#version.plain?.id ?? this.id,
      at: this.#version.at,
      ...(isInPlace && rights.hasDevices && { name: this.name, proof: this.#version.signed }),
      inherits: isInPlace && rights.isEnforced,
      checkOrder: (record: WriteRecord) => this.#checkOrder(options, record),
      manifest: decoded,
      overwrite: isOn(options.overwrite),
      delete: options.delete === true,
      replacing: isInPlace ? this.#replacingOf(options) : undefined,
      ...(isOn(options.memory) && {
        memory: this.#hub.records,
        // Name temporary files by publisher and title, because a publisher without a stable id (a
        // chat) changes series at each start.
        tempSeries: seriesFor(this.#disk.hash, `${this.from}\0${this.name}`),
      }),
      signal,
      onCheck: (bytes: number) =>
        onProgress?.({
          bytes: Math.min(bytes, total),
          total,
          holders,
          isDiskFull: false,
          isChecking: true,
        }),
    }

    const { turn: _, ...version } = this.#version
    const what = { key: this.#key, version, manifest: encoded, where }
    const fetch = new Fetch(this.#disk, this.#hub, what)
    const { destination } = fetch

    const release = this.#hub.claim(destination, this.#key)
    try {
      await destination.check()
      if (isInPlace) fleetOf(this.#hub.lyre).handleWriting(this.#key)
      this.#fetched = fetch
      await fetch.run(signal, onProgress)
    } catch (error) {
      const { interruptions } = this.#hub
      if (error instanceof OfferEndedError)
        interruptions.set(this.#key, 1 + (interruptions.get(this.#key) ?? 0))
      throw error
    } finally {
      release()
    }

    const { paths } = destination
    return decoded.files.map(({ bytes }, index) => ({ path: paths[index] ?? '', bytes }))
  }

  #replacingOf({ beforeReplacing }: KeptOptions): Replacing {
    return {
      interruptionCount: this.#hub.interruptions.get(this.#key) ?? 0,
      before: beforeReplacing,
      warn: (reason) => this.#hub.warnOfMixedFolder(this.name, reason),
    }
  }

  /**
   * Prevents an accidental downgrade: a peer that was switched off may come back with an old
   * version.
   */
  #checkOrder({ to, overwrite, beforeReplacing }: KeptOptions, record: WriteRecord): void {
    const { signatures } = this.#hub
    const { isEnforced } = signatures
    const { at, plain, isRestored } = this.#hub.catalog.complete(this.#key, this.#version)
    const id = plain?.id ?? this.id
    const isKept = beforeReplacing !== undefined
    // A kept folder that has this version waits for the rest of the later one.
    const isWaiting = isKept && record.complete?.id === id
    // A version that was only begun may never be offered again, so it holds back no other one.
    const latest = isKept && !isWaiting && !isEnforced ? record.complete : record.latest
    if (latest === undefined || latest.id === id) return
    const right = this.#hub.rightFor(this.#key, this.#version)
    const mayGoBack = isOn(overwrite) && !isRestored
    const floor = signatures.floorOf(this.name, right, record.proofs)
    if (isEnforced ? at > (floor?.at ?? -1) : at >= latest.at || mayGoBack) return
    if (this.#hub.hasPublisher(this.#key, this.id)) return
    if (isWaiting || isNewer(this.#hub.newest(this.#key) ?? this.#version, this.#version)) {
      throw new OfferEndedError(`there is a newer version of ${this.name}`)
    }
    const otherwise = isEnforced ? '' : ', or set overwrite (--overwrite) to go back'
    throw new UsageError(
      `${to} has a later version than the peers: start the publisher${otherwise}`,
    )
  }

  async #load(signal: AbortSignal) {
    if (this.#manifest !== undefined) return this.#manifest
    let encoded = this.#hub.holding(this.#key, this.id)?.manifest ?? new Uint8Array()
    const options = {
      id: this.id,
      isManifest: true,
      pieces: manifestPiece(idToBytes(this.id)),
      held: new PieceSet(1),
      hash: this.#disk.hash,
      write: async (_: number, bytes: Uint8Array) => {
        encoded = new Uint8Array(bytes)
      },
    }
    if (encoded.length === 0) {
      await this.#hub.fetch(this.#key, { version: this.#version, signal }, options)
    }
    return this.#setManifest(encoded)
  }

  #setManifest(encoded: Uint8Array): { readonly encoded: Uint8Array; readonly decoded: Manifest } {
    const decoded = decodeManifest(encoded)
    checkSizes(decoded, this)
    this.#manifest = { encoded, decoded }
    return this.#manifest
  }

  /** Runs `act` with a signal that aborts when `signal` does, or when the node stops. */
  async #untilAborted<Result>(
    signal: AbortSignal | undefined,
    act: (ending: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const { lyre } = this.#hub
    if (lyre.state === 'stopped') throw new TimeoutError('this node is not started')
    checkSignal(signal)?.throwIfAborted()
    // The operation continues during the beforeStop() hooks, and stop() does not wait for it.
    const scope = Scope.overRestarts(lyre, signal)
    scope.on(lyre, 'stop', () => {
      scope.end(new TimeoutError('this node stopped before all files were here'))
    })
    return await scope.run(() => act(scope.signal))
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Offer'
  }
}
