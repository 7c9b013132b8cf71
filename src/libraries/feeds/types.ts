// The public types of `lyre/feeds`.

import type { EventEmitter } from 'eventemitter3'
import type { ArchiveGap } from '../../../protocol/feeds/archive-gaps.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { StandardSchema } from '../kit.ts'

/**
 * Options of openFeed(). `bytesMax`, `keepMs` and `whenFull` are saved with the feed, and apply
 * until you pass other values.
 */
export interface FeedOptions<Value = unknown, Input = Value> {
  /**
   * A synchronous validator for all entries, such as `z.object({ litres: z.number() })`. append()
   * refuses an invalid value. read() gets what the validator returns, and sets an invalid entry
   * aside, which it reports as `feed-invalid`. If the validator throws, read() rejects.
   */
  readonly schema?: StandardSchema<Input, Value> | undefined
  /**
   * How many bytes this node keeps of the feed. Beyond that, it deletes the oldest entries. At
   * least 64 KiB. Default: 64 MiB, but entries that a known reader lacks stay, and without a
   * reader up to 1 GiB stay. When they nearly fill the disk, append() rejects.
   */
  readonly bytesMax?: number | undefined
  /**
   * How long this node keeps entries, in milliseconds. Default: Infinity, which is until `bytesMax`
   * is reached.
   */
  readonly keepMs?: number | undefined
  /**
   * With `refuse`, this node's entries are never deleted until all known readers, and at least one,
   * have finished them. When the feed is full, append() rejects with a FeedFullError instead.
   * Default: `delete`.
   */
  readonly whenFull?: 'delete' | 'refuse' | undefined
  /**
   * Delays syncing by up to this many milliseconds, to spare an SD card. append() then resolves
   * before the entry is synced, so a power cut or a crash can lose the entries of that period.
   * Default: 0, which syncs first.
   */
  readonly syncMs?: number | undefined
  /** Stores copies of the entries of all writers, for readers that are absent. Default: false. */
  readonly keeper?: boolean | undefined
  /**
   * Keeps entries and positions only in memory, until the feed closes. The node then needs no
   * `state`. Default: false.
   */
  readonly memory?: boolean | undefined
}

/** Options of append(): the recipient and the expiry of an entry. */
export interface AppendOptions {
  /**
   * The node that reads the entry: its name, or a present peer or its uuid. Other readers skip it,
   * but it is not hidden from them. Default: all readers.
   */
  readonly to?: string | Peer | undefined
  /**
   * Readers skip the entry if it is older than this many milliseconds, or if its age is unknown.
   * Default: never.
   */
  readonly expiresMs?: number | undefined
}

/** Where read() begins, and when it ends. */
export interface ReadOptions {
  /** Ends the call. */
  readonly signal?: AbortSignal | undefined
  /**
   * Moves the read position first. `start` reads all entries again. `now` skips those that were
   * appended before the call. An entry id moves back or forward to that entry, and leaves the
   * position for other writers unchanged. Default: the saved position.
   */
  readonly from?: string | undefined
  /** Leaves the saved position as it is, and confirms no entry. Default: false. */
  readonly peek?: boolean | undefined
  /**
   * With `show`, the handler also gets the entries of revoked devices, marked with `isRevoked`.
   * With `peek`, these include their entries for other readers.
   * A thief may have written them. Default: `skip`, which reports them as `withheld`.
   */
  readonly revoked?: 'show' | 'skip' | undefined
  /**
   * How long to wait for missing entries that no present node has, in milliseconds. After that,
   * their writer's later entries are delivered first, and the missing ones follow when they turn
   * up. Default: forever, which keeps the order, and 10 s in saveFeed().
   */
  readonly orderWaitMs?: number | undefined
  /**
   * Ends the call when no entry has come for this many milliseconds, and none is on its way.
   * Default: never.
   */
  readonly idleMs?: number | undefined
}

/** The abort signal and timeout of delivered() and fetched(). */
export interface FeedWaitOptions {
  readonly signal?: AbortSignal | undefined
  /**
   * In milliseconds. By default, delivered() waits forever, and fetched() until no node has made
   * progress for 60 s.
   */
  readonly timeoutMs?: number | undefined
}

/** An entry, as a reader gets it. */
export interface FeedEntry<Value = unknown> {
  /** What append() returned. An entry that is delivered again has the same id. */
  readonly id: string
  /** The name of the node that appended it. */
  readonly writer: string
  readonly value: Value
  /**
   * This node's name if the entry was addressed to it. Undefined if the entry is for all readers.
   */
  readonly to: string | undefined
  /** The writer's time of day, in milliseconds since 1970. Its clock may have been wrong. */
  readonly writtenAt: number
  /** How long ago it was appended. Undefined if a machine that held it has rebooted since. */
  readonly ageMs: number | undefined
  /** Set if the writer's device is revoked. Only `revoked: 'show'` delivers such entries. */
  readonly isRevoked?: true
  /** Set if an earlier read() has set the entry aside, so that later entries came before it. */
  readonly isLate?: true
}

/** An entry that the schema of this node has refused. Its value is as it was written. */
export interface SetAsideEntry extends Omit<FeedEntry, 'isRevoked' | 'isLate'> {
  /** Whether it has `to`, and so waits for release(). */
  readonly needsRelease: boolean
}

/** The options of saveFeed(). */
export interface SaveFeedOptions
  extends Pick<ReadOptions, 'from' | 'orderWaitMs' | 'idleMs' | 'revoked'> {
  /** The output folder, which is created if needed. Each feed needs its own. */
  readonly to: string
  /**
   * The oldest file is deleted beyond this total size. At least 64 KiB. Saved in the folder until
   * you pass another. Default: as much as the disk can hold, except for a reserve.
   */
  readonly bytesMax?: number | undefined
  /**
   * Answers `lyre feed export`, exportFeed() and the dashboard, as the service `archive/FEED`.
   * Default: false.
   */
  readonly serve?: boolean | undefined
  /** Ends the call. */
  readonly signal?: AbortSignal | undefined
}

/** Entries that an export lacks. */
export interface ExportGap extends ArchiveGap {
  /** The same in words. */
  readonly text: string
}

/** A reason why an export may lack entries, although it shows no gap. */
export interface ExportDoubt {
  /**
   * `absent`: a writer has vanished without a goodbye, or with entries that the logger lacks.
   * `misdated`: entries whose time is unknown after a reboot were left out.
   */
  readonly cause: 'absent' | 'misdated'
  /** Undefined if the logger's own clock was wrong. */
  readonly writer: string | undefined
  /** The text of its warning. */
  readonly text: string
}

/** What an export has of one writer. Times are milliseconds since 1970. */
export interface ExportCoverage {
  readonly writer: string
  readonly count: number
  /** How many further entries the logger has saved as invalid, if there are any. */
  readonly invalidCount?: number | undefined
  /** The time of its first entry. Undefined if it has none in the range. */
  readonly firstAt?: number | undefined
  /** The time of its last entry. */
  readonly lastAt?: number | undefined
  /** Its longest time without an entry, also at the ends of the range, but not beyond now. */
  readonly silence: { readonly since: number; readonly until: number }
  /** In a summary: the fields in which only `count` of its entries have a number or a boolean. */
  readonly partialFields?: readonly { readonly name: string; readonly count: number }[] | undefined
  /** The same in words. */
  readonly text: string
}

/** The values of one field in one row of a summary. A boolean counts as 0 or 1. */
export interface FieldSummary {
  /** How many entries have a number or a boolean in this field. */
  readonly count: number
  readonly min: number
  readonly mean: number
  readonly max: number
  readonly sum: number
  /** The share that was true, from 0 to 1. Only a field of booleans has it. */
  readonly share?: number
}

/** The entries of one writer in one hour, day or month. */
export interface SummaryRow {
  /** The start of the interval, in milliseconds since 1970. */
  readonly time: number
  /** The start of the next one. */
  readonly until: number
  readonly writer: string
  /** 0 if the writer was silent. */
  readonly count: number
  /** By names such as `probe.celsius`. A value that is itself a number has the name `value`. */
  readonly fields: Readonly<Record<string, FieldSummary>>
}

/** Entries that this reader will never get. */
export interface FeedGap {
  readonly writer: string
  readonly count: number
  /**
   * `retention`: the writer deleted them, because of `bytesMax`, `keepMs` or a full disk. `damage`:
   * its disk lost them.
   */
  readonly cause: 'retention' | 'damage'
}

/** Entries that this reader has skipped, because the device that wrote them is revoked. */
export interface FeedWithheld {
  /** The name of the device. */
  readonly device: string
  /** How many entries the reader has skipped since the last event for this device. */
  readonly count: number
}

/** The handler of each event, for `feed.on(type, handler)`. */
export interface FeedEvents {
  gap: (gap: FeedGap) => void
  withheld: (withheld: FeedWithheld) => void
}

/** The status of a feed on one node. */
export interface FeedStatus {
  readonly name: string
  /**
   * The node's roles. A `writer` has appended entries, a `reader` is running read(), and a `keeper`
   * stores copies.
   */
  readonly roles: readonly ('writer' | 'reader' | 'keeper')[]
  /** How many entries the node holds, including copies from other writers. */
  readonly entries: number
  readonly bytes: number
  readonly bytesMax: number
  /**
   * The known readers, except absent ones that had `memory` or are forgotten. `backlog`: entries
   * here that a reader has not finished.
   */
  readonly readers: readonly {
    readonly name: string
    /**
     * The first 8 digits of the stable id of the reader's state folder. Distinguishes readers that
     * share a name.
     */
    readonly id?: string | undefined
    readonly backlog: number
    readonly isPresent: boolean
  }[]
  /** The names of up to 32 known keepers that are absent, if there are any. */
  readonly absentKeepers?: readonly string[] | undefined
}

/** The status of a feed on a peer. */
export interface PeerFeedStatus extends FeedStatus {
  readonly peer: Peer
}

/** A feed that a node has opened with openFeed(). It closes when the node stops. */
export interface Feed<Value = unknown, Input = Value> extends EventEmitter<FeedEvents> {
  readonly name: string
  /**
   * The node name under which the feed was last read with this state folder. Undefined if it was
   * never read.
   */
  readonly readerName: string | undefined
  /**
   * Adds an entry. It resolves when the entry is on the disk, whether or not a reader is here. If
   * the machine lacks the right `append`, the node warns with `forbidden`, and the entry waits for
   * that right.
   * @param value a Uint8Array, or data that JSON can hold, of at most 256 KiB.
   * @returns the id of the entry.
   * @throws UsageError if an argument is wrong or the feed is closed; FeedFullError; the error of
   *   the disk.
   */
  append(value: Input, options?: AppendOptions): Promise<string>
  /**
   * Calls the handler for each entry that this node has not finished, one at a time, and waits for
   * more. An entry is finished when the handler has returned and its promise has resolved. Resolves
   * when the signal is aborted, the feed is closed or the node stops.
   * @throws what the handler throws: the next read() begins with that entry. UsageError if another
   *   read() is running, an option is wrong, or no present node has the entry `from`.
   */
  read(handler: (entry: FeedEntry<Value>) => unknown, options?: ReadOptions): Promise<void>
  /**
   * Waits until the handler of the node `to` has finished an entry of this node. Without `to`, any
   * reader counts.
   * @param id what append() returned, also before a restart.
   * @throws DeliveryError if the entry has expired, was missed, or is unknown here; TimeoutError
   *   after `timeoutMs`, or if the feed closes or the node stops; the signal's reason.
   */
  delivered(id: string, options?: FeedWaitOptions): Promise<void>
  /**
   * Waits until this node may leave: a keeper has its entries on its disk, or at least one reader,
   * and each known reader, has handled them or set them aside. An entry with `to` needs only its
   * recipient. A reader or keeper with `memory` counts only if this node knows no other.
   * @throws DeliveryError if this node has deleted some since the last call, before another node
   *   got them; TimeoutError after `timeoutMs` or 60 s without progress, or if the feed closes or
   *   the node stops; the signal's reason.
   */
  fetched(options?: FeedWaitOptions): Promise<void>
  /**
   * Makes this node and all present ones forget an absent reader or keeper, so that it has no
   * backlog and fetched() does not wait for it. Keepers relay this to absent writers. A reader that
   * returns is tracked again. Other nodes obey only if this machine has the right `keep`.
   * @param reader its name or its id, as listed by status(). A name selects all absent readers with
   *   that name.
   */
  forgetReader(reader: string): Promise<void>
  /** The entries that read() has set aside in this node's state folder, oldest first. */
  listSetAside(): Promise<SetAsideEntry[]>
  /**
   * Lets the next read() deliver these entries with `to`, if they are valid and have not expired.
   * @throws UsageError if one of them is not set aside. Nothing has changed then.
   */
  release(ids: readonly string[]): Promise<void>
  /**
   * Deletes entries that are set aside.
   * @throws UsageError if one of them is not set aside. Nothing has changed then.
   */
  discard(ids: readonly string[]): Promise<void>
  /** The sizes of the feed on this node, and the backlog of each reader. */
  status(): FeedStatus
  /**
   * Ends read(), saves the position, syncs, and lets the peers that are fetching finish. It is
   * idempotent.
   */
  close(): Promise<void>
  /** Calls close() at the end of the block: `await using feed = await openFeed(lyre, 'farm')`. */
  [Symbol.asyncDispose](): Promise<void>
}
