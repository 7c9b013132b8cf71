// Keeps a folder like the offers of a group: restores what the folder has, chooses the version to
// follow, and fetches it. Spec: files.md 7.

import { replaces } from '../../../../protocol/files/ancestry.ts'
import {
  isNewer,
  newestOf,
  type OfferId,
  type OfferValue,
} from '../../../../protocol/files/files.ts'
import {
  isOn,
  type Lyre,
  noteHandlerFailure,
  pause,
  Scope,
  TimeoutError,
  withoutOwnSecrets,
} from '../../kit.ts'
import { OfferEndedError } from '../errors.ts'
import type { FileStore } from '../file-store.ts'
import { type FilesHub, filesOf } from '../hub.ts'
import { internalsOfOffer, Offer } from '../offer.ts'
import { watchOffers } from '../offer-watcher.ts'
import { warnOfOffer } from '../warnings.ts'
import type { SavedVersion } from './kept-file.ts'
import { LagWatch } from './lag-watch.ts'
import type { KeepFolderOptions } from './options.ts'
import { PublisherCheck } from './publisher-check.ts'
import { loadRecord, type Place, recordedIdOf, restore } from './restoring.ts'
import { restoredOf, SavedVersions } from './saved-versions.ts'

/**
 * The pause after a failed fetch doubles up to the second time, because each try reads all files.
 */
const RETRY_MS = 60_000
const RETRY_MS_MAX = 3_600_000
/**
 * How many fetches may wait for a holder to return, because peers can create any number of offers.
 */
const ORPHANS_MAX = 64

/** The way to one version. */
interface Pursuit {
  readonly offer: Offer
  readonly scope: Scope
}

export class FolderKeeper {
  readonly #hub: FilesHub
  readonly #scope: Scope
  readonly #place: Place
  readonly #options: KeepFolderOptions
  readonly #saved: SavedVersions
  readonly #publisherCheck: PublisherCheck
  /** By the key of their offer. */
  readonly #pursuits = new Map<string, Pursuit>()
  /** For each name, the id of the version that the program knows to be in place. */
  readonly #reported = new Map<string, string>()

  /** @throws UsageError if the name of the group is wrong. */
  constructor(store: FileStore, lyre: Lyre, group: string, options: KeepFolderOptions) {
    this.#hub = filesOf(lyre)
    this.#hub.join(group)
    const scope = Scope.overRestarts(lyre)
    this.#scope = scope
    this.#options = options
    this.#place = {
      store,
      scope,
      folder: options.to,
      overwrite: isOn(options.overwrite),
      delete: options.delete !== false,
    }
    this.#saved = new SavedVersions(this.#place)
    this.#publisherCheck = new PublisherCheck(scope, {
      isUnchanged: (key, id) => this.#isUnchanged(key, id),
      fetchAgain: (key, id) => this.#fetchAgain(key, id),
    })
    void this.#open(group)
  }

  /** Ends all fetches, and follows no further version. The node goes on serving what it has. */
  close(): void {
    this.#scope.close()
  }

  async #open(group: string): Promise<void> {
    const scope = this.#scope
    const restoreAll = async (): Promise<void> => {
      for await (const saved of this.#saved.load(group)) {
        if (this.#accepts(saved.value))
          await this.#restore(saved).catch((error) => this.#warn(saved.value.name, error))
      }
    }
    await restoreAll().catch((error) => this.#warn(this.#options.to, error))
    if (scope.isClosed) return

    const pursue = (offer: Offer): Promise<void> => this.#pursue(offer)
    const watch = watchOffers(this.#place.store, scope.lyre, group, pursue, (key) =>
      this.#pick(key),
    )
    scope.own(() => watch.close())
    scope.own(this.#hub.watch((key) => this.#followFacts(key)))
  }

  #accepts({ name, from }: OfferValue): boolean {
    const wanted = this.#options.name
    return typeof wanted === 'function' ? wanted({ name, from }) : wanted === name
  }

  /** Offers a version again, and tells the program, if the folder has all of it. */
  async #restore(saved: SavedVersion): Promise<void> {
    const { key, value, manifest } = saved
    const holding = await this.#hub.runExclusively(key, () => restore(this.#place, saved))
    if (this.#scope.isClosed) return
    if (holding === undefined) return this.#noteChange(saved)

    this.#report(value)
    // A new fingerprint saves time at the next start, so a full or read-only disk is no failure.
    await this.#saved.saveComplete(key, value, manifest).catch(() => undefined)
    // The node may publish or fetch the offer in another way too.
    if (this.#hub.ownKeys().includes(key)) return
    this.#hub.add(holding)
    this.#hub.trim()
  }

  /** Without `delete`, the folder may be an inbox, from which people move files away. */
  #noteChange({ value: { name }, fingerprint }: SavedVersion): void {
    const { folder } = this.#place
    if (!this.#place.delete || fingerprint === undefined) return
    const text = `${folder} no longer has all of ${name}, because a file was changed or removed there: share ${name} again`
    this.#scope.note('folder-behind', text, { subject: name, topic: `${folder} ${name} changed` })
  }

  /** The version that the folder should have, unless it has no use for any. */
  #pick(key: string): OfferValue | undefined {
    const hub = this.#hub
    const offered = hub.newest(key)
    const restored = newestOf(hub.restoredVersions(key))
    const any = offered ?? restored
    if (any === undefined || !this.#accepts(any)) return undefined

    const saved = this.#saved.get(any.name)
    const own = saved?.key === key ? saved.value : undefined
    const rivals = [own, restored].flatMap((one) => (one && one.id !== offered?.id ? one : []))
    // The clock of a publisher may be behind, so only an ancestry counts against one that is here.
    const beats = offered && hub.hasPublisher(key, offered.id) ? replaces : isNewer
    if (offered !== undefined && !rivals.some((rival) => beats(rival, offered))) return offered

    return restored && this.#isNews(restored) ? restored : undefined
  }

  /**
   * Whether a restored version is later than the saved one and those that are being fetched. They
   * may be of other publishers, as after the renaming of a laptop.
   */
  #isNews(restored: OfferValue): boolean {
    const { value: saved, fingerprint } = this.#saved.get(restored.name) ?? {}
    if (saved?.id === restored.id ? fingerprint !== undefined : saved && !isNewer(restored, saved))
      return false
    // A fetch goes on while its version is away, because each machine may be off for a while.
    return !this.#pursuitsOf(restored.name).some(
      ({ offer }) => offer.peers.length > 0 && isNewer(internalsOfOffer(offer).version, restored),
    )
  }

  #pursuitsOf(name: string): Pursuit[] {
    return [...this.#pursuits.values()].filter(({ offer }) => offer.name === name)
  }

  /** Fetches a version until it is in place, another one replaces it, or no peer has it. */
  async #pursue(offer: Offer): Promise<void> {
    const { key, version } = internalsOfOffer(offer)
    const scope = Scope.overRestarts(this.#scope.lyre, this.#scope.signal)
    const pursuit = { offer, scope }
    for (const earlier of this.#pursuitsOf(offer.name)) {
      const other = internalsOfOffer(earlier.offer)
      if (other.key === key || other.version.isRestored)
        earlier.scope.close(new OfferEndedError(`there is a newer version of ${offer.name}`))
    }
    this.#pursuits.set(key, pursuit)
    this.#endOrphans()
    scope.on(scope.lyre, 'stop', () =>
      scope.close(new TimeoutError('this node stopped before all files were here')),
    )

    try {
      if (version.isRestored && !(await this.#needs(offer, scope.signal))) return
      await this.#fetchUntilDone(pursuit)
    } catch (error) {
      // After a stop, the watch passes the offer again at the next start.
      if (scope.signal.reason instanceof TimeoutError) throw scope.signal.reason
      if (!scope.isClosed && !(error instanceof OfferEndedError)) this.#warn(offer.name, error)
    } finally {
      scope.close()
      if (this.#pursuits.get(key) === pursuit) this.#pursuits.delete(key)
    }
  }

  #endOrphans(): void {
    const orphans = [...this.#pursuits.values()].filter(({ offer }) => offer.peers.length === 0)
    for (const { offer, scope } of orphans.slice(0, -ORPHANS_MAX))
      scope.close(new Error(`no peer has ${offer.name} any more`))
  }

  /**
   * Whether a restored version has to be fetched. If another kind of fetch has
   * completed it here, the folder only restores it.
   */
  async #needs(offer: Offer, signal: AbortSignal): Promise<boolean> {
    const { key, version, encodedManifest } = internalsOfOffer(offer)
    const { complete } = await loadRecord(this.#place, key)
    if (complete?.id !== recordedIdOf(version)) return version.at > (complete?.at ?? -1)

    const manifest = await encodedManifest(signal)
    await this.#restore({ key, value: restoredOf(version), manifest, fingerprint: '' })
    return false
  }

  async #fetchUntilDone({ offer, scope }: Pursuit): Promise<void> {
    const { to, onFetch } = this.#options
    const isNewVersion = this.#reported.get(offer.name) !== offer.id
    const lag = isNewVersion ? new LagWatch(scope, offer.name, to) : undefined

    for (let pauseMs = RETRY_MS; ; pauseMs = Math.min(2 * pauseMs, RETRY_MS_MAX)) {
      const fetched = this.#fetch(offer, scope.signal, lag)
      onFetch?.(offer, fetched)
      try {
        return await fetched
      } catch (error) {
        if (scope.isClosed || error instanceof OfferEndedError) throw error
        if (onFetch === undefined) this.#warn(offer.name, error)
      }
      await pause(scope.lyre.clock, pauseMs, scope.signal)
      if (scope.isClosed || offer.peers.length === 0) return
    }
  }

  async #fetch(offer: Offer, signal: AbortSignal, lag: LagWatch | undefined): Promise<void> {
    const { to, overwrite, bytesMax, onProgress } = this.#options
    const internals = internalsOfOffer(offer)
    const { key } = internals
    const manifest = (): Promise<Uint8Array> => internals.encodedManifest(undefined)
    const isSaved = (): boolean => this.#saved.get(offer.name)?.value.id === offer.id

    await internals.fetchInPlace({
      to,
      signal,
      overwrite,
      bytesMax,
      delete: this.#place.delete,
      onProgress: (progress) => {
        lag?.handleProgress(progress)
        onProgress?.(progress, offer)
      },
      beforeReplacing: async () => {
        if (!isSaved())
          await this.#saved.saveDownloaded(key, internals.renew().version, await manifest())
      },
    })
    this.#report(internals.version)
    // Without a fingerprint, the next start reads all files.
    await this.#saved
      .saveComplete(key, internals.renew().version, await manifest())
      .catch(() => undefined)
    this.#publisherCheck.confirm(key, offer.id)
  }

  async #isUnchanged(key: string, id: OfferId): Promise<boolean> {
    const holding = this.#hub.holding(key, id)
    return holding !== undefined && (await this.#saved.isUnchanged(holding))
  }

  #fetchAgain(key: string, id: OfferId): void {
    const value = this.#pick(key)
    if (value?.id !== id || this.#pursuits.has(key)) return
    const offer = new Offer(this.#place.store, this.#hub, { key, value })
    // It rejects only if the node stops.
    this.#pursue(offer).catch(() => undefined)
  }

  /**
   * A publisher may name further versions that its own replaces, after the folder has fetched it.
   */
  #followFacts(key: string): void {
    const value = this.#hub.own(key)
    const saved = value && this.#saved.get(value.name)
    const manifest = saved && this.#hub.holding(key, saved.value.id)?.manifest
    if (value === undefined || manifest === undefined || this.#pursuits.has(key)) return
    const { fingerprint } = saved as SavedVersion
    if (saved?.key === key)
      this.#saved.save({ key, value, manifest, fingerprint }).catch(() => undefined)
  }

  #report({ id, name, from, files, bytes }: OfferValue): void {
    if (this.#reported.get(name) === id || this.#scope.isClosed) return
    this.#reported.set(name, id)
    this.#scope.clear('folder-behind', `${this.#place.folder} ${name} changed`)
    const call = async (): Promise<unknown> =>
      this.#options.onComplete?.({ id, name, from, files, bytes })
    call().catch((error: unknown) => {
      noteHandlerFailure({ error })
      this.#warn(name, error)
    })
  }

  #warn(subject: string, error: unknown): void {
    if (this.#scope.isClosed) return
    const reason = error instanceof Error ? error.message : String(error)
    warnOfOffer(this.#scope, `${subject}: ${withoutOwnSecrets(reason)}`, { subject })
  }
}
