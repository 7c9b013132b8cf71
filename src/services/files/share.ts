// Files that the user offers to a group. When they change, the new version is offered.

import {
  bytesToId,
  isNewer,
  type OfferId,
  type OfferValue,
  offerKey,
  TITLE_LENGTH_MAX,
} from '../../../protocol/files/files.ts'
import type { Peer } from '../../../protocol/peers/peer-record.ts'
import { UsageError } from '../../errors.ts'
import type { Lyre } from '../../node/lyre.ts'
import type { Holding } from './holding.ts'
import { type FilesHub, filesOf } from './hub.ts'
import { type ReadProgress, type SourceState, Sources } from './sources.ts'
import type { FileStore } from './store.ts'
import { titleOf } from './title.ts'

/** How long to wait when a file changes while it is read. */
const CHANGE_MS = 1_000
/** After so many changes the user learns that a file never rests. */
const ATTEMPTS_MAX = 10
/** How often to look for changes, at most. */
const LOOK_MS = 2_000
/** Looking takes at most this part of the time. */
const LOOK_SHARE = 0.05

/** How to offer files. */
export interface PublishOptions {
  /**
   * What it is, for people. A node that publishes again under this name replaces what it has offered before. Default: the names of the
   * files and folders.
   */
  readonly name?: string | undefined
  readonly signal?: AbortSignal | undefined
  /** Called while the files are read for the first time, which takes some seconds for each GiB. */
  readonly onProgress?: ((progress: ReadProgress) => void) | undefined
}

/** A peer that has fetched the files, or is doing so. */
export interface Holder {
  readonly peer: Peer
  /** How much it has, from 0 to 1. */
  readonly progress: number
  /** Whether its disk is full. It goes on when there is room. */
  readonly isDiskFull: boolean
}

/** Files that this node offers. */
export class Share {
  readonly group: string
  readonly #disk: FileStore
  readonly #hub: FilesHub
  readonly #sources: Sources
  readonly #options: PublishOptions
  #holding: Holding | undefined
  #leftOut: readonly string[] = []
  /** Of the files that are offered now. */
  #offered: string | undefined
  /** Of the files at the last look. */
  #seen: string | undefined
  /** When they began to look like that. */
  #seenAt = 0
  #endWatching = () => {}
  #cancelLook = () => {}
  /** Whether it looks for changes. */
  #isAwake = false
  #isClosed = false

  /** Use publish(). */
  constructor(
    disk: FileStore,
    lyre: Lyre,
    {
      group,
      paths,
      ...options
    }: PublishOptions & { readonly group: string; readonly paths: readonly string[] },
  ) {
    if ((options.name?.length ?? 0) > TITLE_LENGTH_MAX) {
      throw new UsageError(`the name of an offer has at most ${TITLE_LENGTH_MAX} characters`)
    }
    this.#disk = disk
    this.#hub = filesOf(lyre)
    this.group = group
    this.#sources = new Sources(disk, paths)
    this.#options = options
  }

  /** The SHA-256 of the manifest. It changes when a file does. Undefined after close(). */
  get id(): OfferId | undefined {
    return this.#value?.id
  }

  /** What it is, for people. */
  get name(): string {
    return this.#value?.name ?? ''
  }

  /** How many files there are. */
  get files(): number {
    return this.#value?.files ?? 0
  }

  /** The size of all files. */
  get bytes(): number {
    return this.#value?.bytes ?? 0
  }

  /** The paths of links, devices and so on in the folders. They are not shared. */
  get leftOut(): readonly string[] {
    return this.#leftOut
  }

  /** The peers that have fetched the files, or are doing so. */
  get holders(): Holder[] {
    if (this.#holding === undefined) return []
    const { key, value } = this.#holding
    return this.#hub.holders(key, value.id).map(({ peer, value: { held, pieces, full } }) => {
      return { peer, progress: pieces === 0 ? 1 : held / pieces, isDiskFull: full }
    })
  }

  /** A peer of the same name that has offered other files under the same name since. Members only see those. */
  get rival(): Peer | undefined {
    const newer = this.#newer
    if (newer === undefined || this.#holding === undefined) return undefined
    const holders = this.#hub.holders(this.#holding.key, newer.id)
    return holders.find(({ value }) => value.source)?.peer
  }

  /** Ends the offer. Peers that have all files still serve them. */
  close(): void {
    this.#isClosed = true
    this.#endWatching()
    this.#cancelLook()
    this.#withdraw()
  }

  /** Reads all files and offers them. */
  async open(): Promise<void> {
    const { lyre } = this.#hub
    this.#hub.join(this.group)
    await this.#openOnce()
    // Changes only matter while there are peers. A stopped program can end.
    const wake = () => {
      if (!this.#isAwake) this.#lookLater(0)
    }
    const sleep = () => {
      this.#cancelLook()
      this.#isAwake = false
    }
    const endWatching = this.#hub.watch(() => this.#outdo())
    lyre.on('enter', wake).on('stop', sleep)
    this.#endWatching = () => {
      endWatching()
      lyre.off('enter', wake).off('stop', sleep)
    }
    if (lyre.peers().length > 0) this.#lookLater(LOOK_MS)
  }

  async #openOnce(): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      if (await this.#offer(await this.#sources.look(this.#options.signal))) return
      await new Promise<void>((resolve) => void this.#clock.schedule(CHANGE_MS, resolve))
    }
    throw new UsageError('a file changes all the time: share a copy of it')
  }

  get #clock() {
    return this.#hub.lyre.clock
  }

  /** What this node says. Undefined also if it has published again under the same name. */
  get #value(): OfferValue | undefined {
    return this.#holding && this.#hub.has(this.#holding) ? this.#holding.value : undefined
  }

  /** Whether this node has published again under the same name. */
  get #isReplaced(): boolean {
    const own = this.#holding
    return own !== undefined && !this.#hub.has(own) && this.#hub.own(own.key)?.source === true
  }

  /** A newer version that a peer has. */
  get #newer(): OfferValue | undefined {
    const own = this.#value
    const newest = this.#holding && this.#hub.newest(this.#holding.key)
    if (own === undefined || newest === undefined || newest.id === own.id) return undefined
    return isNewer(newest, own) ? newest : undefined
  }

  /** @returns whether the files could be read before they changed again. */
  async #offer(state: SourceState): Promise<boolean> {
    const { name = titleOf(state.files) } = this.#options
    const isFirst = this.#holding === undefined
    const snapshot = await this.#sources.read(state, isFirst ? this.#options : {})
    if (snapshot === undefined) return false
    if (this.#isReplaced) this.close()
    if (this.#isClosed) return true
    const { manifest, held } = snapshot
    const read = (piece: number) =>
      snapshot.read(piece).catch((error) => void this.#warn(error, `reading ${name}`))
    const { name: from, stableId } = this.#hub.lyre
    const series = this.#disk.hash(new TextEncoder().encode(`${stableId ?? from}\0${name}`))
    const key = offerKey(bytesToId(series).slice(0, 32), this.group)
    const id = bytesToId(this.#disk.hash(manifest))
    const size = { files: state.files.length, bytes: state.bytes, pieces: held.total }
    const now = { at: this.#clock.wall(), source: true, held: held.size, full: false }
    if (this.#holding?.key !== key) this.#withdraw()
    const holding: Holding = {
      key,
      manifest,
      held,
      read,
      release: (content) => this.#disk.release(content),
      value: { id, name, from: from.slice(0, TITLE_LENGTH_MAX), ...size, ...now },
    }
    this.#hub.add(holding)
    this.#holding = holding
    this.#offered = state.fingerprint
    this.#leftOut = state.leftOut
    this.#outdo()
    return true
  }

  /** Makes this version the latest. After a restart, the clock of a machine may be behind. */
  #outdo(): void {
    const [own, newer] = [this.#holding, this.#newer]
    if (own === undefined || newer === undefined || this.rival !== undefined) return
    this.#holding = { ...own, value: { ...own.value, at: newer.at + 1 } }
    this.#hub.add(this.#holding)
  }

  #withdraw(): void {
    if (this.#holding !== undefined) this.#hub.remove(this.#holding)
  }

  #lookLater(ms: number): void {
    this.#isAwake = true
    this.#cancelLook = this.#clock.schedule(ms, () => void this.#look())
  }

  /** Offers the files again if they have changed and then rested. */
  async #look(): Promise<void> {
    const begunAt = this.#clock.now()
    let fingerprint = ''
    let lookedAt: number | undefined
    try {
      const state = await this.#sources.look()
      lookedAt = this.#clock.now()
      fingerprint = state.fingerprint
      if (this.#hasRested(fingerprint, begunAt)) await this.#offer(state)
    } catch (error) {
      // Programs remove a file for a moment when they save it. The former version stays on offer.
      if (this.#hasRested(fingerprint, begunAt)) {
        // One warning is enough.
        this.#offered = fingerprint
        this.#warn(error)
      }
    }
    this.#isAwake = false
    const ms = Math.max(LOOK_MS, ((lookedAt ?? this.#clock.now()) - begunAt) / LOOK_SHARE)
    if (!this.#isClosed && this.#hub.lyre.peers().length > 0) this.#lookLater(ms)
  }

  /** Whether files that are not offered are as they were at an earlier look. An empty fingerprint: they could not be read. */
  #hasRested(fingerprint: string, now: number): boolean {
    if (fingerprint !== this.#seen) {
      this.#seen = fingerprint
      this.#seenAt = now
      return false
    }
    return fingerprint !== this.#offered && now - this.#seenAt >= CHANGE_MS
  }

  #warn(error: unknown, topic?: string): void {
    const text = `${this.name}: ${error instanceof Error ? error.message : String(error)}`
    this.#hub.warnings.warn(text, topic)
  }
}
