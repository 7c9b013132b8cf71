// Saves what a node knows of others: the receipts of readers, its keepers, and what writers have declared gone.
// Spec: feeds.md.

import { WireError } from '../../../protocol/base/errors.ts'
import type { Done, Have, Receipt } from '../../../protocol/feeds/feeds.ts'
import { Losses } from '../../../protocol/feeds/losses.ts'
import { Receipts } from '../../../protocol/feeds/receipts.ts'
import { decodePeers, encodePeers, type SavedPeers } from '../../../protocol/feeds/saved.ts'
import { type Alarm, type Scope, UsageError } from '../kit.ts'
import type { Member } from './links.ts'
import type { FeedSettings } from './options.ts'
import type { Reports } from './reports.ts'
import type { Journal, Store } from './store/types.ts'

/** Peers repeat all of this when they enter, so it is saved rarely, and more rarely on a card that `syncMs` spares. */
const [SOON_MS, SAVE_MS, SPARING_MS] = [2_000, 30_000, 300_000]
const BYTES_MAX = 262_144

/** The state in a journal. @throws UsageError if a later version of Lyre has saved it; the errors of the disk. */
export async function loadState<State>(
  journal: Journal,
  decode: (bytes: Uint8Array) => State,
  feed: string,
): Promise<State | undefined> {
  const bytes = await journal.load()
  try {
    return bytes && decode(bytes)
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause
    throw new UsageError(`a later version of Lyre has saved the feed ${feed}: update Lyre`, {
      cause,
    })
  }
}

/** What one feed remembers of other nodes. */
export class Ledger {
  readonly receipts = new Receipts()
  readonly losses = new Losses()
  /** The receipts of this node's reader, by origin. Its position saves them. */
  readonly #own = new Map<string, Receipt>()
  readonly #store: Store
  readonly #settings: FeedSettings
  readonly #reports: Reports
  readonly #alarm: Alarm
  #isChanged = false

  /** @throws as loadState(). */
  static load(store: Store, feed: string): Promise<SavedPeers | undefined> {
    return loadState(store.journal('peers'), decodePeers, feed)
  }

  constructor(
    context: { scope: Scope; store: Store; settings: FeedSettings; reports: Reports },
    saved: SavedPeers | undefined,
  ) {
    this.#store = context.store
    this.#settings = context.settings
    this.#reports = context.reports
    this.#alarm = context.scope.alarm(() => void this.save())
    for (const keeper of saved?.keepers ?? []) this.losses.handleKeeper(keeper)
    for (const log of saved?.words ?? []) this.losses.handleLog(log)
    for (const receipt of saved?.receipts ?? []) this.receipts.put(receipt, false)
  }

  get own(): Iterable<Receipt> {
    return this.#own.values()
  }

  get others(): Receipt[] {
    return [...this.receipts.all].filter((receipt) => this.#own.get(receipt.origin) !== receipt)
  }

  /** A receipt without trails ends the one before it. */
  handleOwn(receipt: Receipt): void {
    if (receipt.trails.length === 0) this.#own.delete(receipt.origin)
    else this.#own.set(receipt.origin, receipt)
    this.receipts.put(receipt, false)
  }

  handleHello({ uuid, key, isKeeper }: Member): void {
    if (isKeeper && this.losses.handleKeeper(key, uuid)) this.#saveLater(true)
  }

  /** A keeper remembers what is gone. @returns whether there was something. */
  handleHave({ logs }: Have): boolean {
    const isNews = logs.filter((log) => this.losses.handleLog(log)).length > 0
    if (isNews) this.#saveLater(false)
    return isNews
  }

  /** @returns whether the receipt counts. */
  handleDone({ receipt, isCarried }: Done): boolean {
    const { origin, reader, name } = receipt
    const isHeld = this.#store.logs().some((log) => log.origin === origin)
    if (!isHeld || this.#own.get(origin)?.reader === reader) return false
    const isNew = this.receipts.of(origin, name).length === 0
    if (!this.receipts.put(receipt, isCarried)) return false
    this.#saveLater(isNew)
    return true
  }

  /** Saves what has changed, with the next sync if there is `syncMs`. It never rejects. */
  async save(): Promise<void> {
    this.#alarm.clear()
    if (!this.#isChanged) return
    this.#isChanged = false
    const { keepers, words } = this.losses
    const bytesMax = Math.min(BYTES_MAX, this.#settings.bytesMax / 16)
    const state = encodePeers({ keepers, words, receipts: this.others }, bytesMax)
    try {
      const journal = this.#store.journal('peers')
      if (this.#settings.syncMs === 0) await journal.save(state)
      else journal.saveLater(state)
      this.#reports.handleSuccess('save how far its readers are')
    } catch (error) {
      this.#isChanged = true
      this.#reports.handleFailure('save how far its readers are', error)
    }
  }

  #saveLater(isSoon: boolean): void {
    const { syncMs } = this.#settings
    this.#isChanged = true
    this.#alarm.within(isSoon ? SOON_MS : syncMs > 0 ? SPARING_MS : SAVE_MS)
  }
}
