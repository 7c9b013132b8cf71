// A fetch into a folder. It is also a holding from its beginning, so that others get the pieces that are here.

import type { OfferId, OfferValue } from '../../../protocol/files/files.ts'
import type { PieceSet } from '../../../protocol/files/piece-set.ts'
import type { Destination } from './destination.ts'
import type { Holding } from './holding.ts'
import type { FilesHub } from './hub.ts'
import type { FileStore } from './store.ts'

/** How long to wait before a full disk is tried again. */
const FULL_MS = 5_000

/** How far a fetch is. */
export interface FetchProgress {
  /** How many bytes are here. */
  readonly bytes: number
  /** The size of all files. */
  readonly total: number
  /** How many peers have pieces of the offer. */
  readonly holders: number
  /** Whether the disk is full. The fetch goes on when there is room. */
  readonly isDiskFull: boolean
  /** Whether files of an earlier fetch are being read, to find out what is here already. */
  readonly isChecking: boolean
}

/** What to fetch, and where to write it. */
export interface FetchSubject {
  readonly key: string
  readonly version: Pick<OfferValue, 'id' | 'at' | 'name' | 'from' | 'files' | 'bytes'>
  readonly manifest: Uint8Array
  /** It has been checked. */
  readonly destination: Destination
}

/** One fetch of an offer. */
export class Fetch implements Holding {
  readonly key: string
  readonly manifest: Uint8Array
  readonly held: PieceSet
  readonly #disk: FileStore
  readonly #hub: FilesHub
  readonly #version: FetchSubject['version']
  readonly #destination: Destination
  #heldBytes = 0
  /** The writes that wait for room on the disk. Each function lets one try again. */
  readonly #stuck = new Set<() => void>()
  #isOver = false
  #report = () => {}

  constructor(
    disk: FileStore,
    hub: FilesHub,
    { key, version, manifest, destination }: FetchSubject,
  ) {
    this.#disk = disk
    this.#hub = hub
    this.#version = version
    this.#destination = destination
    this.key = key
    this.manifest = manifest
    this.held = destination.held
  }

  get id(): OfferId {
    return this.#version.id
  }

  get value(): OfferValue {
    const { size: held, total: pieces } = this.held
    return { ...this.#version, source: false, pieces, held, full: this.#stuck.size > 0 }
  }

  async read(piece: number): Promise<Uint8Array | undefined> {
    const content = await this.#destination.read(piece)
    // The user has changed or removed a file.
    if (content === undefined && this.held.isComplete) this.#hub.remove(this)
    return content
  }

  release(content: Uint8Array): void {
    this.#disk.release(content)
  }

  async run(
    signal: AbortSignal,
    onProgress: ((progress: FetchProgress) => void) | undefined,
  ): Promise<void> {
    const { pieces } = this.#destination
    this.#report = () => {
      this.#hub.update(this)
      onProgress?.({
        bytes: this.#heldBytes,
        total: this.#version.bytes,
        holders: this.#hub.holders(this.key, this.id).length,
        isDiskFull: this.#stuck.size > 0,
        isChecking: false,
      })
    }
    const cancel = () => this.#giveUp()
    signal.addEventListener('abort', cancel)
    this.#hub.add(this)
    try {
      await this.#insist(() => this.#destination.begin())
      for (let piece = 0; piece < pieces.count; piece++) {
        if (this.held.has(piece)) this.#heldBytes += pieces.bytesOf(piece)
      }
      this.#report()
      const write = async (piece: number, bytes: Uint8Array) => {
        await this.#insist(() => this.#destination.write(piece, bytes))
        this.#heldBytes += bytes.length
        this.#report()
      }
      const what = { id: this.id, isManifest: false, pieces, held: this.held }
      const version = { version: this.value, signal }
      await this.#hub.fetch(this.key, version, { ...what, hash: this.#disk.hash, write, cancel })
      await this.#destination.end()
      // The program may stop its node now, and the publisher wants to know.
      this.#hub.say(this)
      this.#hub.trim()
    } catch (error) {
      this.#hub.remove(this)
      throw error
    } finally {
      signal.removeEventListener('abort', cancel)
    }
  }

  /** Repeats an act until the disk has room for it. */
  async #insist(act: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        await act()
        return
      } catch (error) {
        const { code } = error as { readonly code?: string }
        if ((code !== 'ENOSPC' && code !== 'EDQUOT') || this.#isOver) throw error
        await this.#pause()
      }
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        cancel()
        this.#stuck.delete(wake)
        resolve()
      }
      const cancel = this.#hub.lyre.clock.schedule(FULL_MS, wake)
      this.#stuck.add(wake)
      if (this.#stuck.size === 1) this.#report()
    })
  }

  /** Ends all waiting for the disk. */
  #giveUp(): void {
    this.#isOver = true
    for (const wake of this.#stuck) wake()
  }
}
