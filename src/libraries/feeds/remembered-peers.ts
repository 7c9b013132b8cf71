// Persists what a feed knows about other nodes: readers' acknowledgements, known keepers, and
// entries that writers declared gone.
// Spec: feeds.md.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { SetMap } from '../../../protocol/base/set-map.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { Acks } from '../../../protocol/feeds/acks.ts'
import type { Batch } from '../../../protocol/feeds/batch.ts'
import { admit, ExpectedReaders, NO_ORIGIN } from '../../../protocol/feeds/expected-readers.ts'
import type { Ack, Done, Have } from '../../../protocol/feeds/feeds.ts'
import { LostEntries } from '../../../protocol/feeds/lost-entries.ts'
import { rangeAt } from '../../../protocol/feeds/ranges.ts'
import { matchesReader, readerKeyOf, splitReaderKey } from '../../../protocol/feeds/reader-ids.ts'
import {
  decodePeers,
  decodeReplaced,
  encodePeers,
  encodeReplaced,
  type SavedPeers,
  type SavedReplaced,
} from '../../../protocol/feeds/saved-state.ts'
import { ID_HEADER } from '../../../protocol/zre/zre.ts'
import type { Lyre, ResettableTimer } from '../kit.ts'
import type { FeedAccessControl } from './access-control.ts'
import type { FeedBase } from './feed-base.ts'
import type { FeedSettings } from './options.ts'
import { keyOf, type Member } from './peer-links.ts'
import type { FeedReports } from './problem-reports.ts'
import { loadState } from './store/journal.ts'
import type { Store } from './store/types.ts'

/**
 * Save delays. Peers resend this state when they connect, so it is saved rarely, and more rarely
 * with `syncMs`, to spare an SD card.
 */
const SOON_MS = 2_000
const SAVE_MS = 30_000
const SPARING_MS = 300_000
/** The save delay for acknowledgements of addressed entries, which a broken card cannot resend. */
const ADDRESSED_MS = 250
const RECIPIENTS_MAX = 1_024
/**
 * The byte budget for state that may be dropped. The acknowledgements of persistent readers are
 * always saved.
 */
const SPARE_BYTES_MAX = 262_144
const NONE_REPLACED: SavedReplaced = { ids: [], folders: [] }

/** The part of `PeerStates` that is loaded from the disk. */
export interface SavedPeerStates {
  readonly peers: SavedPeers | undefined
  readonly replaced: SavedReplaced
}

/** What one feed remembers of other nodes. */
export class PeerStates {
  readonly acks: Acks
  readonly lostEntries: LostEntries
  /**
   * Called on a request to forget a reader, because the request may be about this node's own
   * reader.
   */
  onForget: (nameOrId: string) => void = () => {}
  /** Called when the acknowledgements for an origin may have changed. */
  onAck: (origin: string) => void = () => {}
  /**
   * The acknowledgements of this node's reader, by ownKeyOf(). They are saved with the read
   * position, not by this class.
   */
  readonly #own = new Map<string, Ack>()
  readonly #ownByOrigin = new SetMap<string, Ack>()
  readonly #store: Store
  readonly #settings: FeedSettings
  readonly #reports: FeedReports
  readonly #accessControl: FeedAccessControl
  readonly #timer: ResettableTimer
  readonly #lyre: Lyre
  /** The folder's clock (`Store.time`) minus clock.now(). */
  readonly #timeOffset: number
  /**
   * The ids of replaced devices whose readers were already retired. A later reader with such a name
   * belongs to the successor.
   */
  readonly #replaced: Set<string>
  #savedReplaced: SavedReplaced
  #expectedReaders: ExpectedReaders | undefined
  /** By origin and recipient, the last addressed entry that awaits its acknowledgement. */
  readonly #addressed = new RecentMap<string, number>(RECIPIENTS_MAX)
  #isChanged = false
  #saving: Promise<void> = Promise.resolve()

  /** @throws as loadState(). */
  static async load(
    store: Store,
    feed: string,
    accessControl: FeedAccessControl,
  ): Promise<SavedPeerStates> {
    const peers = await loadState(store.journal('peers'), decodePeers, feed)
    if (!accessControl.rights.hasDevices) return { peers, replaced: NONE_REPLACED }
    const replaced = await loadState(store.journal('replaced'), decodeReplaced, feed)
    return { peers, replaced: replaced ?? NONE_REPLACED }
  }

  constructor(
    context: Pick<FeedBase, 'scope' | 'store' | 'settings' | 'reports' | 'accessControl'>,
    { peers: saved, replaced }: SavedPeerStates,
  ) {
    const { hasDevices } = context.accessControl.rights
    this.acks = new Acks((it) => this.#handleDrop(it), hasDevices ? deviceOf : undefined)
    this.#lyre = context.scope.lyre
    this.#store = context.store
    this.#settings = context.settings
    this.#reports = context.reports
    this.#accessControl = context.accessControl
    this.#timer = context.scope.timer(() => void this.save())
    this.#timeOffset = this.#store.time - this.#lyre.clock.now()
    const waitEndsAt = (saved?.waitEndsAt ?? NEVER) - this.#timeOffset
    this.lostEntries = new LostEntries(waitEndsAt, () => this.#saveLater(true))
    for (const keeper of saved?.keepers ?? []) this.lostEntries.handleKeeper(keeper)
    for (const log of saved?.declarations ?? []) this.lostEntries.handleLog(log)
    for (const ack of saved?.acks ?? []) this.acks.put(ack, false)
    this.#replaced = new Set(replaced.ids)
    this.#savedReplaced = replaced
    const folders = new Set(replaced.folders)
    this.retireRevoked((ack) => folders.has(folderOf(ack)))
    if (this.#unsavedReplaced() !== undefined) this.#saveLater(true)
  }

  /** The acknowledgements of this node's reader, for these origins or for all. */
  ownOf(origins?: Iterable<string>): Iterable<Ack> {
    if (origins === undefined) return this.#own.values()
    return [...origins].flatMap((origin) => this.#ownByOrigin.get(origin))
  }

  /** Like ownOf(), for the other readers. */
  othersOf(origins?: Iterable<string>): Ack[] {
    if (origins === undefined) return this.others
    return [...origins].flatMap((origin) => this.acks.of(origin)).filter((it) => !this.isOwn(it))
  }

  get others(): Ack[] {
    return [...this.acks.all].filter((ack) => !this.isOwn(ack))
  }

  get expectedReaders(): ExpectedReaders {
    this.#expectedReaders ??= new ExpectedReaders(this.acks.all)
    return this.#expectedReaders
  }

  /** Whether an acknowledgement is from the reader of this node. */
  isOwn(ack: Ack): boolean {
    return this.#own.get(ownKeyOf(ack)) === ack
  }

  /**
   * Stores an acknowledgement of our reader. Without branch positions, it withdraws the last one,
   * unless it announces the reader.
   */
  handleOwn(ack: Ack): void {
    const key = ownKeyOf(ack)
    const before = this.#own.get(key)
    if (before !== undefined) this.#ownByOrigin.delete(ack.origin, before)
    if (ack.branchPositions.length === 0 && ack.origin !== NO_ORIGIN) this.#own.delete(key)
    else {
      this.#own.set(key, ack)
      this.#ownByOrigin.add(ack.origin, ack)
    }
    this.#put(ack, false)
  }

  /** A keeper with `memory` is not remembered, because it has nothing when it returns. */
  handleHello({ uuid, key, isKeeper, isTransient }: Member): void {
    if (!isKeeper || isTransient) return
    if (!this.#accessControl.isKeeper(uuid)) this.lostEntries.handleExit(uuid)
    else if (this.lostEntries.handleKeeper(key, uuid)) this.#saveLater(true)
  }

  /**
   * Records, on a keeper, the entries that are declared gone.
   * @returns whether there were any.
   */
  handleHave({ logs }: Have): boolean {
    const hasChanged = logs.filter((log) => this.lostEntries.handleLog(log)).length > 0
    if (hasChanged) this.#saveLater(false)
    return hasChanged
  }

  /** Notes addressed entries, to save their acknowledgements promptly (feeds.md, section 10). */
  expectAcks(origin: string, batches: readonly Batch[]): void {
    for (const { first, entries } of batches) {
      for (const [index, { to }] of entries.entries()) {
        if (to === undefined) continue
        const key = `${origin} ${to}`
        this.#addressed.set(key, Math.max(first + index, this.#addressed.get(key) ?? 0))
      }
    }
  }

  /**
   * Handles a DONE message from a peer.
   * @returns whether its acknowledgement was accepted.
   */
  handleDone({ ack, isRelayed }: Done): boolean {
    const { origin, reader, name, isForgotten } = ack
    if (isForgotten && reader === '') return this.forget(name)
    const isBare = origin !== NO_ORIGIN && ack.branchPositions.length === 0
    // From an acknowledgement for a former name, accept only that the reader is forgotten
    // (feeds.md 9.5).
    if (isForgotten && isBare && this.#accessControl.rights.isEnforced) {
      return this.#retire(this.acks.of(origin).filter((it) => it.reader === reader))
    }
    const isHeld = origin === NO_ORIGIN || this.#store.logsOf(origin).length > 0
    const own = this.#own.get(ownKeyOf(ack))
    if (!isHeld || (own !== undefined && !own.isForgotten)) return false
    const known = this.acks.of(origin, name).find((it) => it.reader === reader)
    // Ignore a repeated announcement: a reader sends one on every connection, and saving each would
    // wear out an SD card.
    if (origin === NO_ORIGIN && known && !known.isForgotten === !isForgotten) return false
    if (!this.#put(ack, isRelayed)) return false
    this.#saveLater(known === undefined || isForgotten === true)
    this.#hurryIfExpected(ack)
    // Check for revoked devices, because a keeper that lacks the newest list still relays
    // acknowledgements of their readers.
    if (isRelayed && known === undefined) this.retireRevoked()
    return true
  }

  /**
   * Forgets the absent readers with this name or id, and the absent keeper with this name.
   * @returns whether there was one.
   */
  forget(nameOrId: string): boolean {
    const keys = this.#lyre.peers().map((peer) => readerKeyOf(keyOf(peer), peer.headers[ID_HEADER]))
    const hasForgotten = this.#retire(
      this.others.filter((it) => matchesReader(it, nameOrId) && !keys.includes(it.reader)),
    )
    const wasKeeper = this.lostEntries.forgetKeeper(nameOrId)
    if (wasKeeper) this.#saveLater(true)
    this.onForget(nameOrId)
    return hasForgotten || wasKeeper
  }

  /**
   * Marks the readers of revoked devices as forgotten.
   * @param isEarlier whether a reader was surely known before the replacements that are new to
   * this feed. Any other may belong to the successor, and stays.
   * @returns whether there were any.
   */
  retireRevoked(isEarlier: (ack: Ack) => boolean = () => true): boolean {
    const { rights } = this.#accessControl
    const formers = [...rights.formers.values()].filter(({ id }) => !this.#replaced.has(id))
    if (formers.length === 0) return false
    for (const { id } of formers.filter(({ isReplaced }) => isReplaced)) {
      this.#replaced.add(id)
      this.#saveLater(true)
    }

    const gone: Ack[] = []
    const uncertain = new Set<string>()
    for (const ack of this.others) {
      const devices = formers.filter((one) => rights.wasOf(one, ack.name))
      if (devices.length === 0) continue
      if (isEarlier(ack) || devices.some(({ isReplaced }) => !isReplaced)) gone.push(ack)
      else if (this.expectedReaders.has(ack.reader))
        uncertain.add(`${ack.name} (${folderOf(ack).slice(0, 8)})`)
    }
    if (uncertain.size > 0) this.#reports.handleUncertainReaders([...uncertain])
    return this.#retire(gone)
  }

  /** Saves any changes. With `syncMs`, the write may wait for the next sync. It never rejects. */
  save(): Promise<void> {
    this.#timer.clear()
    if (this.#isChanged) this.#saving = this.#write()
    return this.#saving
  }

  #hurryIfExpected({ origin, name, branchPositions }: Ack): void {
    const key = `${origin} ${name}`
    const last = this.#addressed.get(key)
    if (last === undefined) return
    this.#timer.within(ADDRESSED_MS)
    if (branchPositions.some(({ ranges }) => rangeAt(ranges, last))) this.#addressed.delete(key)
  }

  async #write(): Promise<void> {
    this.#isChanged = false
    const { keepers, declarations, waitEndsAt: at } = this.lostEntries
    const waitEndsAt = at === NEVER ? undefined : Math.max(0, Math.round(at + this.#timeOffset))
    const bytesMax = Math.min(SPARE_BYTES_MAX, this.#store.bytesMax / 16)
    const state = encodePeers({ keepers, declarations, acks: this.others, waitEndsAt }, bytesMax)
    try {
      const journal = this.#store.journal('peers')
      const replaced = this.#unsavedReplaced()
      if (this.#settings.syncMs === 0 || replaced !== undefined) await journal.save(state)
      else journal.saveLater(state)
      if (replaced !== undefined) {
        await this.#store.journal('replaced').save(encodeReplaced(replaced))
        this.#savedReplaced = replaced
      }
      this.#reports.handleSuccess('save how far its readers are')
    } catch (error) {
      this.#saveLater(true)
      this.#reports.handleFailure('save how far its readers are', error)
    }
  }

  /** The state `replaced`, if it has a device or a folder that is not saved yet. */
  #unsavedReplaced(): SavedReplaced | undefined {
    if (!this.#accessControl.rights.hasDevices) return undefined
    const ids = [...this.#replaced]
    const folders = [...new Set(this.others.map(folderOf))].filter((folder) => folder !== '')
    const saved = new Set([...this.#savedReplaced.ids, ...this.#savedReplaced.folders])
    return [...ids, ...folders].every((it) => saved.has(it)) ? undefined : { ids, folders }
  }

  /**
   * Marks the readers of these acknowledgements as forgotten.
   * @returns whether any of them was still expected.
   */
  #retire(acks: readonly Ack[]): boolean {
    const expected = acks.filter((it) => !it.isForgotten && !this.isOwn(it))
    for (const ack of expected) this.#put({ ...ack, isForgotten: true }, false)
    if (expected.length > 0) this.#saveLater(true)
    return expected.length > 0
  }

  #put(ack: Ack, isRelayed: boolean): boolean {
    const known = this.acks
      .of(ack.origin, ack.name)
      .find((it) => it.reader === ack.reader && !it.isTransient === !ack.isTransient)
    const results = admit(ack, isRelayed, known).map((each) => this.acks.put(...each))
    this.#expectedReaders = undefined
    this.onAck(ack.origin)
    return results.includes(true)
  }

  /**
   * Reports an evicted acknowledgement only for own logs, because acknowledgements do not protect
   * copies from deletion.
   */
  #handleDrop({ name, origin }: Ack): void {
    const isForOwn = this.#store.logs().some((log) => log.isOwn && log.origin === origin)
    if (isForOwn) this.#reports.handleDroppedReader(name)
  }

  #saveLater(isSoon: boolean): void {
    const { syncMs } = this.#settings
    this.#isChanged = true
    this.#timer.within(isSoon ? SOON_MS : syncMs > 0 ? SPARING_MS : SAVE_MS)
  }
}

/**
 * The device prefix of a reader's name. Used to group readers, because one device can invent any
 * number of names.
 */
function deviceOf({ name }: Ack): string {
  return name.split('/', 1)[0] as string
}

/** Empty for a reader without a state folder. */
function folderOf({ reader }: Ack): string {
  return splitReaderKey(reader).folder ?? ''
}

function ownKeyOf({ origin, reader }: Ack): string {
  return `${origin} ${reader}`
}
