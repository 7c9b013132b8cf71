// Runs one fetch into a folder. The fetch is a `Holding` from the start, so that peers can download
// the pieces that have arrived.

import { isNewer, type OfferId, type OfferValue } from '../../../protocol/files/files.ts'
import type { PieceSet } from '../../../protocol/files/piece-set.ts'
import { pause, Scope } from '../kit.ts'
import { OfferEndedError } from './errors.ts'
import { Destination, type DestinationOptions } from './fetch-destination.ts'
import type { FileStore } from './file-store.ts'
import type { FilesHub } from './hub.ts'
import { isFull } from './receiving/entry-failures.ts'
import type { Holding } from './served-version.ts'

/** How long to wait before a full disk is tried again. */
const FULL_MS = 5_000
/** The shortest interval at which a node announces how many pieces it has. */
const ANNOUNCE_MS = 1_000

/** The progress of a fetch. */
export interface FetchProgress {
  /** How many bytes are already on the disk. */
  readonly bytes: number
  /** The size of all files. */
  readonly total: number
  /** How many peers have pieces of the offer. */
  readonly holders: number
  /** Whether the disk is full. The fetch continues when space is freed. */
  readonly isDiskFull: boolean
  /** Whether files of an earlier fetch are being read, to find out what is here already. */
  readonly isChecking: boolean
}

/** What to fetch, and where to write it. */
export interface FetchSubject {
  readonly key: string
  readonly version: Omit<OfferValue, 'source' | 'pieces' | 'held' | 'full' | 'turn'>
  readonly manifest: Uint8Array
  readonly where: Omit<DestinationOptions, 'retryWhileFull' | 'schedule'>
}

/** One fetch of an offer. */
export class Fetch implements Holding {
  readonly key: string
  readonly manifest: Uint8Array
  readonly held: PieceSet
  /** Writes the files. Call `destination.check()` before run(). */
  readonly destination: Destination
  /** Ending this scope also aborts all waits for disk space. */
  readonly #scope: Scope
  readonly #disk: FileStore
  readonly #hub: FilesHub
  readonly #version: FetchSubject['version']
  #heldBytes = 0
  /** How many writes wait for free disk space. */
  #stuckCount = 0
  #isOnDisk = false
  #report = () => {}

  constructor(disk: FileStore, hub: FilesHub, { key, version, manifest, where }: FetchSubject) {
    this.#scope = Scope.overRestarts(hub.lyre, where.signal)
    this.#disk = disk
    this.#hub = hub
    this.#version = version
    this.destination = new Destination(disk, {
      ...where,
      retryWhileFull: (act) => this.#retryWhileFull(act),
      schedule: (ms, callback) => hub.lyre.clock.schedule(ms, callback),
    })
    this.key = key
    this.manifest = manifest
    this.held = this.destination.held
  }

  get id(): OfferId {
    return this.#version.id
  }

  get value(): OfferValue {
    const { size, total: pieces } = this.held
    // Report one piece less until everything is on the disk, because a publisher may leave when a
    // node has all pieces.
    const held = this.#isOnDisk ? size : Math.min(size, Math.max(0, pieces - 1))
    return { ...this.#version, source: false, pieces, held, full: this.#stuckCount > 0 }
  }

  async read(piece: number): Promise<Uint8Array | undefined> {
    const content = await this.destination.read(piece)
    // Stop serving the version, because the user has changed or removed one of its files.
    if (content === undefined && this.#isOnDisk) this.#hub.remove(this)
    return content
  }

  release(content: Uint8Array): void {
    this.#disk.release(content)
  }

  async run(
    signal: AbortSignal,
    onProgress: ((progress: FetchProgress) => void) | undefined,
  ): Promise<void> {
    try {
      await this.#scope.run(() => this.#fill(signal, onProgress))
    } catch (error) {
      this.#hub.remove(this)
      // An aborted wait for disk space throws the disk's error, so report the cause of the abort
      // instead.
      if (!isFull(error)) throw error
      throw signal.aborted ? signal.reason : (this.#supersededError() ?? error)
    } finally {
      await this.destination.close()
    }
  }

  async #fill(
    signal: AbortSignal,
    onProgress: ((progress: FetchProgress) => void) | undefined,
  ): Promise<void> {
    const scope = this.#scope
    const { pieces } = this.destination
    const announceTimer = scope.timer(() => this.#hub.announce(this))

    // Cache the number of holders and recount it only on a change, because progress is reported for
    // every piece.
    let holders = 0
    const countHolders = () => {
      holders = this.#hub.senders(this.key, this.id).length
    }
    this.#report = () => {
      announceTimer.within(ANNOUNCE_MS)
      onProgress?.({
        bytes: this.#heldBytes,
        total: this.#version.bytes,
        holders,
        isDiskFull: this.#stuckCount > 0,
        isChecking: false,
      })
    }

    const cancel = () => scope.end()
    const handleHolders = (key: string) => {
      if (key !== this.key) return
      countHolders()
      if (this.#supersededError()) cancel()
    }
    scope.own(this.#hub.watch(handleHolders))
    this.#hub.add(this)
    countHolders()

    const needless = await this.destination.begin()
    for (let piece = 0; piece < pieces.count; piece++) {
      if (this.held.has(piece)) this.#heldBytes += pieces.bytesOf(piece)
    }
    this.#report()

    const write = async (piece: number, bytes: Uint8Array) => {
      await this.destination.write(piece, bytes)
      this.#heldBytes += bytes.length
      this.#report()
    }
    const what = { id: this.id, isManifest: false, pieces, held: needless }
    const version = { version: this.value, signal }
    await this.#hub.fetch(this.key, version, { ...what, hash: this.#disk.hash, write, cancel })

    await this.destination.end()
    this.#isOnDisk = true
    // Announce completion at once, because the program may stop its node now.
    this.#hub.announce(this)
    this.#hub.trim()
  }

  /** Retries `act` while the disk is full. */
  async #retryWhileFull(act: () => Promise<unknown>): Promise<void> {
    for (;;) {
      try {
        await act()
        return
      } catch (error) {
        if (!isFull(error) || this.#scope.signal.aborted) throw error
        await this.#pause()
      }
    }
  }

  /**
   * Returns an error if there is a newer version. The transfer checks that too, but a full disk can
   * block the steps outside it.
   */
  #supersededError(): OfferEndedError | undefined {
    const newest = this.#hub.newest(this.key)
    if (newest === undefined || newest.id === this.id || !isNewer(newest, this.value)) return
    return new OfferEndedError(`there is a newer version of ${newest.name}`)
  }

  async #pause(): Promise<void> {
    try {
      if (++this.#stuckCount === 1) this.#report()
      await pause(this.#hub.lyre.clock, FULL_MS, this.#scope.signal)
    } finally {
      this.#stuckCount--
    }
  }
}
