// What programs pass to `lyre/maps`, and what they get from it.

import type { EventEmitter } from 'eventemitter3'
import type { Via } from '../../../protocol/devices/device.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type {
  AsJson,
  InputAt,
  KeyedValue,
  KeyOf,
  KeySchemas,
  OutputAt,
  PartlyJson,
  PatternOf,
  PatternsAt,
  StandardSchema,
  Subscription,
} from '../kit.ts'

/** Options of openMap(). */
export interface MapOptions<Keys extends KeySchemas = KeySchemas> {
  /**
   * A synchronous validator for each key or pattern: `{ limit: z.number(), 'card/*': z.string() }`.
   * The program then sees only these keys, and only valid values. Default: all keys, with any
   * value.
   */
  readonly keys?: Keys | undefined
  /**
   * If a key has no valid value, get(), entries() and watch() give the default of its validator,
   * such as `z.number().default(20)`. Nothing is written. Default: false.
   */
  readonly defaults?: boolean | undefined
  /**
   * Keeps the map only in memory. A write then resolves when another node has stored it. Default:
   * false.
   */
  readonly memory?: boolean | undefined
  /**
   * How long openMap() looks for a node that has the map open. Default: until all nodes have
   * answered.
   */
  readonly findMs?: number | undefined
  /** Aborting it cancels openMap(), or closes the map if it is already open. */
  readonly signal?: AbortSignal | undefined
}

/** Options of openMap() for a map whose values all have one type. */
export interface ValueMapOptions<Input, Output> extends Omit<MapOptions, 'keys'> {
  /**
   * A synchronous validator for all values, such as `z.string()`. The program then sees only valid
   * ones.
   */
  readonly schema?: StandardSchema<Input, Output> | undefined
}

/** Options of `map.set()`. */
export interface MapSetOptions {
  /**
   * The key is deleted after this time. Time does not count while all holders are off. Default:
   * never. If the key expires already, set() rejects without this option, which may be Infinity.
   */
  readonly expiresMs?: number | undefined
}

/** The timeout and abort signal of a call that waits for other nodes. */
export interface MapWaitOptions {
  /** Default: 30,000. It may be Infinity. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** Options of `map.synced()`. */
export interface MapSyncOptions extends MapWaitOptions {
  /**
   * The nodes that have to confirm: names, or present peers or their uuids. Default: all present
   * holders, and at least one.
   */
  readonly nodes?: readonly (string | Peer)[] | undefined
}

/** The last write to a key. */
export interface MapEntry<Value = unknown> {
  readonly key: string
  readonly value: Value
  /**
   * The name of the node that wrote it. It is verified only in a network that enforces its list of
   * devices.
   */
  readonly writer: string
  /**
   * When it was written, in milliseconds since 1970 by the writer's clock, which may be wrong.
   * Always valid for a Date.
   */
  readonly writtenAt: number
  /** How much time the value has left. Missing if it does not expire. */
  readonly expiresInMs?: number
  /** Set if the value is the validator's default. `writer` is then empty, and `writtenAt` 0. */
  readonly isDefault?: true
}

/** An entry whose key matches `Pattern`. Checking `key` narrows the type of `value`. */
export type TypedMapEntry<Keys, Pattern = '*', Missing = never> = Omit<MapEntry, 'key' | 'value'> &
  KeyedValue<Keys, PatternsAt<Keys, Pattern>, Missing>

/** `undefined`, unless the map returns defaults and each key of the pattern has one. */
export type MissingAt<Keys, Pattern, HasDefaults> = HasDefaults extends true
  ? undefined extends InputAt<Keys, PatternsAt<Keys, Pattern>>
    ? unknown extends InputAt<Keys, PatternsAt<Keys, Pattern>>
      ? undefined
      : never
    : undefined
  : undefined

/** An entry with its signer. `value` is undefined for a deleted or expired key. */
export interface ReviewedEntry extends MapEntry {
  /**
   * The key of the device that signed it, which may be revoked. Undefined if the writer had no
   * device key.
   */
  readonly signer: { readonly id: string; readonly via: Via | undefined } | undefined
  /**
   * Whether the rules let the signer write this key, also if the list of devices is not enforced
   * yet.
   */
  readonly isAllowed: boolean
  /**
   * Whether nodes refuse the entry because its signer lacks the right `write`. The signer may never
   * have had that right.
   */
  readonly isStranded: boolean
}

/**
 * Two nodes wrote a key without knowing of each other. A value is undefined for a deletion, and if
 * it is invalid.
 */
export interface MapConflict {
  readonly key: string
  readonly kept: MapEntry
  readonly lost: MapEntry
}

/** A value that a holder's validator rejects, so that the holder would hide it. */
export interface MapRefusal {
  /** The name of the holder. */
  readonly node: string
  readonly key: string
  /** The error message of the holder's validator. */
  readonly reason: string
}

/** The result of `map.check()`: whether the validators of the present holders accept the values. */
export interface MapCheck {
  /** The first refusal of each holder that has one. */
  readonly refusals: readonly MapRefusal[]
  /**
   * The holders that have not answered in time, or whose version of Lyre does not support check().
   */
  readonly unknown: readonly string[]
}

/** The handler of each event, for `map.on(type, handler)`. */
export interface MapEvents {
  conflict: (conflict: MapConflict) => void
}

/** The state of a map at this node. */
export interface MapStatus {
  readonly name: string
  /** The number of keys that have a value. */
  readonly keys: number
  /** The number of deleted and expired keys. They also count towards the limit on keys. */
  readonly tombstones: number
  /** The bytes of all values. */
  readonly bytes: number
  /**
   * The number of entries that this node does not pass on, because their signers lack the right
   * `write`.
   */
  readonly stranded: number
  /** The names of the present peers that keep the map on their disks, sorted. */
  readonly holders: readonly string[]
  /**
   * Whether this node has caught up with a holder since it opened the map. If not, it may show an
   * old state.
   */
  readonly isCaughtUp: boolean
  /** Whether this node has all its entries on its disk. With `memory`, it is false. */
  readonly isSaved: boolean
}

/**
 * The entries of a map that are quarantined in a state folder, because they come from another
 * network.
 */
export interface HeldMap {
  /** Sorted. The value of a deleted or expired key is undefined. */
  readonly entries: readonly Pick<MapEntry, 'key' | 'value' | 'expiresInMs'>[]
  /**
   * Deletes these entries from the disk. The problem `map-foreign` of a running program then ends.
   */
  drop(): Promise<void>
}

/** A map that peers have open. */
export interface PeerMap {
  readonly name: string
  /** The names of the peers that have the map open, sorted. Some may keep it only in memory. */
  readonly nodes: readonly string[]
}

/**
 * An open map. After close(), and after its node has stopped, its methods fail with a UsageError,
 * except status() and close().
 */
export interface SharedMap<
  Keys extends KeySchemas = KeySchemas,
  HasDefaults extends boolean = false,
> extends EventEmitter<MapEvents>,
    AsyncDisposable {
  readonly name: string
  /**
   * A copy of the value of a key, or undefined.
   * @throws UsageError if the key is wrong.
   */
  get<Key extends KeyOf<Keys>>(key: Key): OutputAt<Keys, Key> | MissingAt<Keys, Key, HasDefaults>
  /**
   * The keys with a value that match a pattern, sorted. A `*` stands for any text. Default: all.
   */
  entries<Pattern extends PatternOf<Keys> = '*'>(pattern?: Pattern): TypedMapEntry<Keys, Pattern>[]
  /**
   * Calls back soon for each present entry that matches a pattern, and then for each change. The
   * value of a key that is deleted, has expired or has become invalid is undefined.
   */
  watch<Pattern extends PatternOf<Keys>>(
    pattern: Pattern,
    listener: (entry: TypedMapEntry<Keys, Pattern, MissingAt<Keys, Pattern, HasDefaults>>) => void,
  ): Subscription
  /**
   * Writes a key. It resolves when the value is on the disk of this node, and get() shows it from
   * then on. With `memory`, it resolves when a holder has stored it.
   * @param key 1 to 255 bytes of UTF-8, without `*` and control characters.
   * @param value a Uint8Array, or data that JSON can hold, of up to 64 KiB.
   * @throws UsageError if an argument is wrong; MapError; the errors of the disk. With `memory`, a
   *   MapTimeoutError after 30 seconds: the value may still arrive while the map is open.
   */
  set<Key extends KeyOf<Keys>>(
    key: Key,
    value: InputAt<Keys, Key>,
    options?: MapSetOptions,
  ): Promise<void>
  /**
   * Changes the value of a key, and keeps its expiry. It resolves and fails as set() does.
   * @param change gets a copy of the stored value, also with the fields that the validator hides,
   *   and returns the new value.
   * @throws MapError with the reason `no-value` if the key has none, so that an edit does not bring
   *   back a deleted or expired key.
   */
  update<Key extends KeyOf<Keys>>(
    key: Key,
    change: (value: AsJson<InputAt<Keys, Key>>) => PartlyJson<InputAt<Keys, Key>>,
  ): Promise<void>
  /**
   * Asks the present holders whether their validators accept values. It writes nothing.
   * @throws as set() if a key or a value is wrong, or they do not all fit; the signal's reason.
   */
  check(
    entries: readonly Pick<MapEntry, 'key' | 'value'>[],
    options?: MapWaitOptions,
  ): Promise<MapCheck>
  /**
   * Deletes a key, also one that this node does not know yet. It resolves and fails as set() does.
   */
  delete(key: KeyOf<Keys>): Promise<void>
  /**
   * Resolves when other nodes have the entries of this node on their disks, and this node has
   * theirs.
   * @throws MapTimeoutError with the `missing` nodes; MapError with the reason `conflict` if a
   *   write of this node has lost since the last call; UsageError if an option is wrong; the reason
   *   of the signal.
   */
  synced(options?: MapSyncOptions): Promise<void>
  /**
   * All entries with their signers, also tombstones, sorted. With `memory`, it first fetches from
   * the present holders the entries that they do not pass on, because their signers lack the right.
   * No other method shows those. To keep one, write it again with set() or delete(). With `keys`,
   * it leaves out other keys and invalid values.
   * @throws MapTimeoutError with the `missing` nodes; UsageError if an option is wrong; the reason
   *   of the signal.
   */
  review(options?: MapWaitOptions): Promise<ReviewedEntry[]>
  /**
   * The conflicts whose lost values this node or a present holder still keeps, sorted by key. A
   * conflict ends when its key is written or deleted again, when the lost value would have expired,
   * or after 30 days.
   * @throws MapTimeoutError with the `missing` nodes; UsageError if an option is wrong; the reason
   *   of the signal.
   */
  conflicts(options?: MapWaitOptions): Promise<MapConflict[]>
  status(): MapStatus
  /** Closes the map after the writes that have begun. It is idempotent. */
  close(): Promise<void>
}
