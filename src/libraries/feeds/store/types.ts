// The interface between a feed and its store.

import type { Batch, Entry } from '../../../../protocol/feeds/batch.ts'
import type { Stamp } from '../../../../protocol/feeds/entry-ages.ts'
import type { EpochRange } from '../../../../protocol/feeds/epoch-ranges.ts'
import type { Range } from '../../../../protocol/feeds/ranges.ts'
import type { ReaderProgress } from '../../../../protocol/feeds/reader-progress.ts'

/** A problem that the store survived, but that the user should know about. */
export type StoreProblem =
  /** A file is damaged. */
  | { readonly kind: 'damage'; readonly text: string }
  /** A background operation, such as a deferred sync, has failed. */
  | { readonly kind: 'disk'; readonly text: string; readonly action: string }
  /** An action that failed before has succeeded. */
  | { readonly kind: 'mended'; readonly action: string }
  /** The disk is full, and the store has deleted entries to free space. */
  | { readonly kind: 'shrunk'; readonly bytes: number }
  /** The disk is nearly full, so a new segment has replaced one that a reader still lacks. */
  | { readonly kind: 'crowded'; readonly writer: string; readonly count: number }
  /** The feed knows no reader, and has reached the most that it keeps for one. */
  | { readonly kind: 'readerless'; readonly count: number }
  /** A log with unread entries was deleted entirely, so no reader will get a gap for them. */
  | { readonly kind: 'dropped'; readonly writer: string; readonly count: number }

/** See `FeedOptions`. A limit that is not given keeps its saved value. */
export interface GivenLimits {
  /** The most bytes in the segments of all logs. */
  readonly bytesMax?: number | undefined
  /** The age beyond which entries are deleted. */
  readonly keepMs?: number | undefined
  readonly whenFull?: 'delete' | 'refuse' | undefined
}

/** The origins under which a device writes (feeds.md 9.1). */
export interface OwnOrigins {
  /** Derives an origin of this device from a random name. */
  make(name: string): string
  has(origin: string): boolean
}

/** The options of a store. The caller has checked them. */
export interface StoreOptions extends GivenLimits {
  /** Whether the files are kept only in memory, and are lost when the store closes. */
  readonly memory: boolean
  /**
   * How long entries may stay buffered in memory before they are synced. They can be read
   * meanwhile.
   */
  readonly syncMs: number
  /**
   * Called after a log has changed: entries were added, synced, deleted by retention, or found
   * damaged, or the log is gone.
   */
  readonly onChange: (logId: string) => void
  readonly onProblem: (problem: StoreProblem) => void
  /** Returns the entry numbers of a log that all its readers have finished. */
  readonly readOf: (log: LogSummary) => readonly Range[]
  /** Whether any reader is expected. Default: none is. */
  readonly knowsReader?: (() => boolean) | undefined
  /** How far each reader is whose entries count as delivered. Default: there is none. */
  readonly progressOf?: ((log: LogSummary) => readonly ReaderProgress[]) | undefined
  /**
   * Names the readers that hold up deletion, and says what to do. Undefined if none is behind.
   * @param remedy what makes room without those readers. Default: a higher limit.
   */
  readonly describeLag?: ((remedy?: string) => string | undefined) | undefined
  /** Creates and recognizes the origins that this node may append to. Default: any origin. */
  readonly origins?: OwnOrigins | undefined
}

/** One history of one origin, as this node holds it. */
export interface LogSummary {
  /** 16 hexadecimal digits that stay the same after a restart. */
  readonly id: string
  readonly origin: string
  /** The name of the node that wrote the latest entries. */
  readonly writer: string
  /**
   * Whether the entries were appended here, and are not copies. Damage can leave more than one own
   * log.
   */
  readonly isOwn: boolean
  /**
   * The epoch ranges in ascending order, possibly thinned out. Never empty, and the last one ends
   * at the log's newest entry.
   */
  readonly epochRanges: readonly EpochRange[]
  /** The numbers that can be read, as far as is known. At most 33 ranges. */
  readonly ranges: readonly Range[]
  /** The numbers that were found damaged. At most 32 ranges. */
  readonly damaged: readonly Range[]
  /**
   * The first number that the log ever had. Retention deleted the numbers up to the tip that are
   * neither in `ranges` nor `damaged`.
   */
  readonly since: number
  readonly bytes: number
}

/** The result of reading a log from an entry number on. */
export interface Excerpt {
  /**
   * The epoch range that contains the requested entry, if known. The range may end before its epoch
   * does.
   */
  readonly epochRange: EpochRange | undefined
  /**
   * Consecutive batches that start at the requested entry. Empty if the log does not have that
   * entry.
   */
  readonly batches: readonly Batch[]
}

/** A small state that survives power cuts and damage. */
export interface Journal {
  /** The latest undamaged state. Undefined if there is none. */
  load(): Promise<Uint8Array | undefined>
  /**
   * Resolves when this state, or a later one, is synced. Each call writes to the disk. Rejects with
   * the error of the disk.
   */
  save(state: Uint8Array): Promise<void>
  /**
   * Saves the state within `syncMs`, together with the entries, to reduce SD card wear. A failure
   * goes to `onProblem`.
   */
  saveLater(state: Uint8Array): void
  /** Deletes the files. Call it after load() or save(). */
  remove(): Promise<void>
}

/** The logs of one feed on one node. */
export interface Store {
  /** The byte limit in effect. */
  readonly bytesMax: number
  /** The folder's monotonic clock, which continues across restarts. See `Stamp`. */
  readonly time: number
  /** How many own entries wait for their write. */
  readonly waitingCount: number
  /** The present moment. */
  readonly stamp: Stamp
  /** Whether the oldest own entries have to stay, because they are unread. */
  readonly isPinned: boolean
  /** Measures the disk. Whether it is nearly full, and the store has nothing that may give way. */
  isBlocked(): Promise<boolean>
  /** Whether the disk is known to have room for a segment. */
  hasFreeSpace(): Promise<boolean>
  readonly limits: { readonly keepsUnread: boolean; readonly keepMs: number }
  /** Whether unread entries stay beyond the default limit (storage.md, section 7). */
  readonly sparesUnread: boolean
  /** Whether they stay because the feed waits for a reader. */
  readonly awaitsReader: boolean
  /** The logs that are near a limit, with only the entries that it would delete next. */
  endangered(): LogSummary[]
  /** The summaries of all logs. A summary keeps its object identity until its log changes. */
  logs(): readonly LogSummary[]
  /** This and the next two take no longer with more logs, so the work for an entry uses them. */
  log(id: string): LogSummary | undefined
  logsOf(origin: string): LogSummary[]
  ownLogs(): LogSummary[]
  /** The entries of an origin that wait in memory for the next sync. */
  unsyncedOf(origin: string): Range[]
  /**
   * Appends an own entry, whose bytes must not change until the promise settles. Concurrent calls
   * share one write and one sync. Rejects with the error of the disk, or with a UsageError if the
   * entry does not fit into `bytesMax`, or with a FeedFullError.
   */
  append(entry: Entry): Promise<{ readonly epoch: string; readonly number: number }>
  /**
   * Stores a copy of another writer's batch. Call it for all available batches before awaiting, so
   * that they share one sync. A batch that is too large for `bytesMax` counts as deleted by
   * retention. Rejects with the error of the disk, or with a FeedFullError.
   */
  keep(origin: string, writer: string, batch: Batch): Promise<void>
  /**
   * Reads at least one entry, and more while their size on disk fits into `bytesMax`. Rejects with
   * the error of the disk.
   */
  read(logId: string, from: number, bytesMax: number): Promise<Excerpt>
  /**
   * The epoch range that contains an entry, even if thinned out, up to the epoch's end in this log.
   * Undefined if no longer known.
   */
  epochRangeAt(logId: string, number: number): Promise<EpochRange | undefined>
  /**
   * @param name as in storage.md, and not `clock`, `settings` or `tips`. The same name gives the
   *   same object.
   */
  journal(name: string): Journal
  /** The sorted names of the journals that have a file. */
  journalNames(): Promise<string[]>
  /** Resolves when all earlier entries and states are synced. */
  sync(): Promise<void>
  /** Syncs what waits for `syncMs`, and each later entry at once. A failure goes to `onProblem`. */
  endBuffering(): void
  /** Finishes what was begun, syncs, and closes all files. Later calls of the store reject. */
  close(): Promise<void>
}
