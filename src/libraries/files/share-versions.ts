// Makes a version of shared files, and another one whenever they have changed and then stayed
// unchanged for a while (debounce).
// Spec: files.md.

import { andMore } from '../../../protocol/base/short-lists.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { ChangeDebouncer } from '../../../protocol/files/debounce.ts'
import {
  forEachAtOnce,
  type NodeClock,
  pause,
  type ResettableTimer,
  type Scope,
  type WarningOptions,
} from '../kit.ts'
import { titleOf } from './display-names.ts'
import type { FileStore } from './file-store.ts'
import { refuseSecrets, SecretsError } from './secret-entries.ts'
import { type Reading, type ReadOptions, type Snapshot, SourceReader } from './source-reader.ts'
import { type Listing, leaveOut, type SourceEntry, type SourceTree } from './source-tree.ts'
import { SourceEvents } from './source-watcher.ts'

/** How long file watcher events are collected before they are handled. */
const STEP_MS = 250
/**
 * How many times to read the files for the first version if they keep changing, and the pause
 * between attempts.
 */
const ATTEMPTS_MAX = 3
const ATTEMPT_MS = 1_000
/**
 * The shortest interval of periodic full scans. They are needed because file watchers miss changes,
 * as on network drives.
 */
const SCAN_MS = 2_000
/**
 * The largest fraction of time spent on periodic scans. `UNWATCHED_SHARE` applies instead if a
 * folder cannot be watched.
 */
const SCAN_SHARE = 0.002
const UNWATCHED_SHARE = 0.05
/**
 * The largest fraction of time spent on the scans that new folders trigger, as when a program
 * creates many.
 */
const SOON_SHARE = 0.5
/** The version of an entry that does not exist. */
const GONE = 'gone'
const SECRETS_TOPIC = 'secrets'

/** The callbacks for the versions after the first. */
export interface VersionHandlers {
  onVersion(snapshot: Snapshot): void
  /**
   * Called when a new version cannot be made, or watching fails. The previous version stays on
   * offer.
   */
  onProblem(error: unknown, warning?: WarningOptions): void
}

/** The versions of one share. */
export class ShareVersions {
  readonly #scope: Scope
  readonly #store: FileStore
  readonly #clock: NodeClock
  readonly #timer: ResettableTimer
  readonly #tree: SourceTree
  readonly #sourceReader: SourceReader
  readonly #events: SourceEvents
  readonly #handlers: VersionHandlers
  readonly #allowsSecrets: boolean
  readonly #changes = new ChangeDebouncer()
  /** The result of the last scan. */
  #seen: Listing = new Map()
  /**
   * The listing from which the last version was made. Undefined if the version has to be rebuilt.
   */
  #offered: Listing | undefined
  /** The earliest time for a scan that an event triggers. */
  #soonAt = 0
  /** When the next full scan is due. */
  #scanAt = 0
  /** Its signal is aborted whenever the files are not being watched. */
  #running = new AbortController()
  #isBusy = false
  #isTouched = false
  /** Whether the last scan found a change that the watchers had not reported. */
  #hasMissedChange = false

  constructor(
    scope: Scope,
    store: FileStore,
    tree: SourceTree,
    handlers: VersionHandlers,
    allowsSecrets: boolean,
  ) {
    this.#scope = scope
    this.#store = store
    this.#clock = scope.lyre.clock
    this.#timer = scope.timer(() => void this.#step())
    this.#tree = tree
    this.#handlers = handlers
    this.#allowsSecrets = allowsSecrets
    this.#sourceReader = new SourceReader(store)
    this.#events = new SourceEvents(store, tree, () => {
      this.#isTouched = true
      this.#plan()
    })
    this.#running.abort()
    scope.own(() => this.stop())
  }

  /** The default title of the offer, from the entries of the last scan. */
  get title(): string {
    const entries = [...this.#seen.values()]
    const files = entries.filter(({ kind }) => kind === 'file')
    return titleOf((files.length > 0 ? files : entries).map(({ name }) => name))
  }

  /**
   * Reads all files for the first time.
   * @throws UsageError if there is nothing to offer, or a secret; the signal's reason.
   */
  async first(options: ReadOptions): Promise<Snapshot> {
    for (let attempt = 1; ; attempt++) {
      this.#seen = await this.#scan(options.signal)
      const reading = await this.#sourceReader.read(this.#seen, options)
      for (const { name, bytes } of reading.changed) {
        this.#changes.handleChange(name, '', this.#clock.now())
        this.#changes.handleSizes(name, bytes, bytes)
      }
      if (reading.changed.length > 0 && attempt < ATTEMPTS_MAX) {
        await pause(this.#clock, ATTEMPT_MS, options.signal ?? this.#scope.signal)
        continue
      }
      return this.#makeSnapshot(reading)
    }
  }

  /** Watches the files and makes new versions, for as long as the node is running. */
  follow(): void {
    const scope = this.#scope
    scope.on(scope.lyre, 'start', () => this.#start())
    scope.on(scope.lyre, 'stop', () => this.stop())
    if (scope.lyre.state === 'started') this.#start()
  }

  /**
   * A file differs from what was offered. Schedules a scan, because the watchers may have missed
   * the change.
   */
  handleStale(): void {
    this.#scanSoon()
    this.#plan()
  }

  #start(): void {
    if (this.#running.signal.aborted) this.#running = new AbortController()
    this.#plan()
  }

  /**
   * Stops watching the files and clears the timer, so that a program can exit when its node has
   * stopped.
   */
  stop(): void {
    this.#running.abort()
    this.#timer.clear()
    this.#events.close()
    this.#scanAt = 0
  }

  #scanSoon(): void {
    this.#scanAt = Math.min(this.#scanAt, this.#soonAt)
  }

  #plan(): void {
    if (this.#isBusy || this.#running.signal.aborted) return
    const isIdle = this.#changes.isEmpty && !this.#isTouched
    this.#timer.by(Math.max(isIdle ? this.#scanAt : 0, this.#clock.now() + STEP_MS))
  }

  async #step(): Promise<void> {
    const { signal } = this.#running
    this.#isBusy = true
    try {
      await this.#checkReports()
      const now = this.#clock.now()
      if (signal.aborted) return
      if (now >= this.#scanAt || this.#changes.isDue(now)) await this.#renew(signal)
    } catch (error) {
      if (signal.aborted) return
      this.#changes.handleOffered()
      this.#handlers.onProblem(error)
      if (error instanceof SecretsError) this.#reportSecrets(error)
    } finally {
      this.#isBusy = false
      this.#plan()
    }
  }

  /**
   * Stats each reported entry, because watchers also report unchanged ones, for example when they
   * are read.
   */
  async #checkReports(): Promise<void> {
    this.#isTouched = false
    await forEachAtOnce(this.#events.take(), async ({ name, path }) => {
      const entry = await this.#store.stat(path).catch(() => undefined)
      const seen = this.#seen.get(name)
      const version = entry?.version ?? GONE
      const isFolder = entry?.kind === 'folder'
      if (version === (this.#changes.versionOf(name) ?? seen?.version ?? GONE)) return
      // Scan soon, because the debounce time of a new folder's entries starts only when a scan
      // finds them.
      if (isFolder && seen === undefined && !this.#tree.isExcluded(name, true)) this.#scanSoon()
      this.#changes.handleChange(name, version, this.#clock.now())
      this.#changes.handleSizes(name, seen?.bytes ?? 0, entry?.bytes ?? 0)
    })
  }

  /**
   * Scans all entries, and makes a version if they have changed and their debounce time has passed.
   */
  async #renew(signal: AbortSignal): Promise<void> {
    const begunAt = this.#clock.now()
    let failure: unknown
    // A failed scan counts as an empty listing and is debounced like any change, because programs
    // briefly remove a file to save it.
    const isQuick = begunAt < this.#scanAt && this.#events.isComplete && !this.#hasMissedChange
    const listing = await this.#scan(signal, isQuick).catch((error: unknown): Listing => {
      signal.throwIfAborted()
      failure = error
      return new Map()
    })

    this.#hasMissedChange = false
    for (const name of differences(this.#seen, listing)) {
      const version = listing.get(name)?.version ?? GONE
      this.#hasMissedChange ||= this.#seen.has(name) && version !== this.#changes.versionOf(name)
      this.#changes.handleChange(name, version, begunAt)
      const former = this.#seen.get(name)
      const later = listing.get(name)
      this.#changes.handleSizes(name, former?.bytes ?? 0, later?.bytes ?? 0)
    }
    this.#seen = listing

    this.#warnOfWatching()
    if (!this.#changes.handleScan(begunAt)) return
    const stable = this.#stableListing()
    this.#reportUnstable(stable)
    if (this.#isOffered(stable)) return this.#changes.handleOffered()
    if (failure !== undefined) {
      this.#offered = stable
      throw failure
    }

    const reading = await this.#sourceReader.read(stable, { signal })
    const now = this.#clock.now()
    if (reading.changed.length > 0 && !this.#changes.isOverdue(now)) {
      for (const { name } of reading.changed) this.#changes.handleChange(name, '', now)
      return
    }

    this.#changes.handleOffered()
    this.#handlers.onVersion(this.#makeSnapshot(reading))
  }

  /**
   * Makes a version from the files that were read, except those that changed while they were read.
   */
  #makeSnapshot(reading: Reading): Snapshot {
    const changed = new Set(reading.changed.map(({ name }) => name))
    for (const name of changed) this.#changes.handleUnstable(name, this.#clock.now())
    const stable = this.#stableListing()
    this.#offered = reading.isProvisional ? undefined : stable
    const entries = reading.entries.map((entry) =>
      changed.has(entry.name) ? (stable.get(entry.name) ?? entry) : entry,
    )
    if (!this.#allowsSecrets) refuseSecrets({ ...reading, entries })
    this.#scope.clear('offer-outdated', SECRETS_TOPIC)
    return this.#sourceReader.describe({ ...reading, entries })
  }

  /** @param isQuick whether to skip the stat of files that had no watch event. */
  async #scan(signal: AbortSignal | undefined, isQuick = false): Promise<Listing> {
    const known = isQuick ? this.#known.bind(this) : undefined
    const begunAt = this.#clock.now()
    try {
      return await this.#events.during((hooks) => this.#tree.scan({ ...hooks, signal, known }))
    } finally {
      const share = this.#events.failure === undefined ? SCAN_SHARE : UNWATCHED_SHARE
      const now = this.#clock.now()
      this.#soonAt = now + (now - begunAt) / SOON_SHARE
      const scanAt = now + Math.max(SCAN_MS, (now - begunAt) / share)
      this.#scanAt = isQuick && this.#events.isComplete ? this.#scanAt : scanAt
    }
  }

  /**
   * The cached entry of an unchanged file. None for a hard-linked file or in a replaced folder,
   * where watchers miss changes.
   */
  #known(name: string, folder: SourceEntry): SourceEntry | undefined {
    const entry = this.#seen.get(name)
    const former = this.#seen.get(folder.name)
    if (former?.version !== folder.version || former.path !== folder.path) return undefined
    const isKnown = entry?.kind === 'file' && !entry.isLinked
    return isKnown && this.#changes.versionOf(name) === undefined ? entry : undefined
  }

  /** The last scan, without the files and links that change all the time. */
  #stableListing(): Listing {
    const unstable = this.#changes.unstableReasons(this.#clock.now())
    if (unstable.size === 0) return this.#seen
    const stable = new Map(this.#seen)
    for (const [name, reason] of unstable) {
      const entry = stable.get(name)
      if (entry !== undefined && entry.kind !== 'folder') stable.set(name, leaveOut(entry, reason))
    }
    return stable
  }

  /**
   * Whether a listing matches the current offer. Ignores a folder date that entries outside the
   * offer may have changed.
   */
  #isOffered(listing: Listing): boolean {
    const offered = this.#offered
    if (offered === undefined || differences(offered, listing).length > 0) return false
    if (!this.#changes.isEmpty) return true
    return [...listing.values()].every(
      ({ name, modifiedAt }) =>
        offered.get(name)?.modifiedAt === modifiedAt || this.#events.isNoisy(name),
    )
  }

  #reportUnstable(stable: Listing): void {
    const names = stable === this.#seen ? [] : differences(this.#seen, stable)
    const [subject] = names
    const text = `the offer is out of date for ${subject}${andMore(names.length - 1)}, because a file is shared only when it has stopped changing: share finished files, exclude it, or send readings as a feed`
    if (subject === undefined) this.#scope.settle('offer-outdated', '')
    else this.#scope.note('offer-outdated', text, { subject, topic: '' })
  }

  /** The problem lasts until a version is made again. */
  #reportSecrets({ message }: SecretsError): void {
    const text = `the offer stays at its last version, because ${message}`
    this.#scope.note('offer-outdated', text, { subject: this.title, topic: SECRETS_TOPIC })
  }

  #warnOfWatching(): void {
    const { failure } = this.#events
    if (failure === undefined) return
    const remedy = 'on Linux, raise fs.inotify.max_user_watches, or exclude folders'
    const text = `changes are noticed late (${failure.message}): ${remedy}`
    this.#handlers.onProblem(text, { topic: 'watching', quietMs: NEVER })
  }
}

/** The names of the entries that differ between two listings, ignoring the dates of folders. */
function differences(former: Listing, later: Listing): string[] {
  const names: string[] = []
  for (const name of former.keys()) if (!later.has(name)) names.push(name)
  for (const [name, entry] of later) if (!isSame(entry, former.get(name))) names.push(name)
  return names
}

function isSame(one: SourceEntry, other: SourceEntry | undefined): boolean {
  if (one.kind !== other?.kind || one.path !== other.path || one.mode !== other.mode) return false
  if (one.kind === 'other') return one.reason === other.reason
  return one.kind === 'folder' || one.version === other.version
}
