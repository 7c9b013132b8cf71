// What the rest of a feed sees of its store.

import type { Batch, Entry } from '../../../../protocol/feeds/batch.ts'
import type { EpochRange } from '../../../../protocol/feeds/epoch-ranges.ts'
import type { Range } from '../../../../protocol/feeds/ranges.ts'

/** A problem that the store survived, but that the user should know about. */
export type StoreProblem =
  /** Bytes of a file are wrong. */
  | { readonly kind: 'damage'; readonly text: string }
  /** A call has failed for which no caller waits, such as a later sync. */
  | { readonly kind: 'disk'; readonly text: string; readonly action: string }
  /** An action that failed before has succeeded. */
  | { readonly kind: 'mended'; readonly action: string }
  /** The disk is full, and the store has deleted entries to free space. */
  | { readonly kind: 'shrunk'; readonly bytes: number }
  /** A log with unread entries was deleted entirely, so no reader will get a gap for them. */
  | { readonly kind: 'dropped'; readonly writer: string; readonly count: number }

/** See `FeedOptions`. A limit that is not given stays as it is saved. */
export interface GivenLimits {
  /** The most bytes in the segments of all logs. */
  readonly bytesMax?: number | undefined
  /** The age beyond which entries are deleted. */
  readonly keepMs?: number | undefined
  readonly whenFull?: 'delete' | 'refuse' | undefined
}

/** The origins under which a device writes (feeds.md 9.1). */
export interface OwnOrigins {
  /** Makes one from a random name. */
  make(name: string): string
  has(origin: string): boolean
}

/** The options of a store. The caller has checked them. */
export interface StoreOptions extends GivenLimits {
  /** Whether the files are in memory, and end with the store. */
  readonly memory: boolean
  /** How long entries may wait in memory. They are visible meanwhile. */
  readonly syncMs: number
  /** Called after logs() has changed: new entries are visible, or retention or damage took some. */
  readonly onChange: () => void
  readonly onProblem: (problem: StoreProblem) => void
  /** The numbers of a log that all its readers have finished. */
  readonly readOf: (log: LogSummary) => readonly Range[]
  /** Default: any origin. */
  readonly origins?: OwnOrigins | undefined
}

/** One history of one origin, as this node holds it. */
export interface LogSummary {
  /** 16 hexadecimal digits that stay the same after a restart. */
  readonly id: string
  readonly origin: string
  /** The name of the node that wrote the latest entries. */
  readonly writer: string
  /** Whether this folder wrote the entries. Damage can leave more than one own log. */
  readonly isOwn: boolean
  /** Thinned, ascending, and never empty. The last one ends at the tip. */
  readonly epochRanges: readonly EpochRange[]
  /** The numbers that can be read, as far as is known. At most 33 ranges. */
  readonly ranges: readonly Range[]
  /** The numbers that were found damaged. At most 32 ranges. */
  readonly damaged: readonly Range[]
  /** The first number that the log ever had. Retention deleted the numbers up to the tip that are neither in `ranges` nor `damaged`. */
  readonly since: number
  readonly bytes: number
}

/** The result of reading a log from an entry number on. */
export interface Excerpt {
  /** The epoch range at that number, if it is known. It may end before its epoch does. */
  readonly epochRange: EpochRange | undefined
  /** Without holes, and the first begins at that number. Empty if the log does not have the number, or no longer. */
  readonly batches: readonly Batch[]
}

/** A small state that survives power cuts and damage. */
export interface Journal {
  /** The latest state that is whole. Undefined if there is none. */
  load(): Promise<Uint8Array | undefined>
  /** Resolves when this state, or a later one, is synced. Each call writes to the disk. Rejects with the error of the disk. */
  save(state: Uint8Array): Promise<void>
  /** Saves the state within `syncMs`, together with the entries, to reduce SD card wear. A failure goes to `onProblem`. */
  saveLater(state: Uint8Array): void
}

/** The logs of one feed on one node. */
export interface Store {
  /** The byte limit in effect. */
  readonly bytesMax: number
  /** The folder's monotonic clock, which continues across restarts. See `Stamp`. */
  readonly time: number
  /** Whether the oldest own entries have to stay, because they are unread. */
  readonly isPinned: boolean
  /** The same objects as long as their logs do not change. */
  logs(): readonly LogSummary[]
  /**
   * Appends an own entry, whose bytes must not change until the promise settles. Concurrent calls share one write and one sync.
   * Rejects with the error of the disk, or with a UsageError if the entry does not fit into `bytesMax`, or with a FeedFullError.
   */
  append(entry: Entry): Promise<{ readonly epoch: string; readonly number: number }>
  /**
   * Stores a copy. Call it for all batches at hand before you wait, so that they share one sync. A batch that is too large for
   * `bytesMax` counts as deleted by retention. Rejects with the error of the disk.
   */
  keep(origin: string, writer: string, batch: Batch): Promise<void>
  /** Reads at least one entry, and more while they fit into `bytesMax` as they lie on the disk. Rejects with the error of the disk. */
  read(logId: string, from: number, bytesMax: number): Promise<Excerpt>
  /** The epoch range at a number, also if it was thinned. It ends where the epoch ends in this log. Undefined if it is no longer known. */
  epochRangeAt(logId: string, number: number): Promise<EpochRange | undefined>
  /** @param name lower-case letters, and not `clock`, `settings` or `tips`. The same name gives the same object. */
  journal(name: string): Journal
  /** Resolves when all earlier entries and states are synced. */
  sync(): Promise<void>
  /** Finishes what was begun, syncs, and closes all files. Later calls of the store reject. */
  close(): Promise<void>
}
