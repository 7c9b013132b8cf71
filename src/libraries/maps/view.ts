// What a program sees of a map: decoded and validated values, and their changes.

import { matches } from '../../../protocol/base/glob-patterns.ts'
import { decodedOf, type Entry, hasValue, headOf } from '../../../protocol/maps/entry.ts'
import type { Conflict } from '../../../protocol/maps/losers.ts'
import type { Proposal } from '../../../protocol/maps/maps.ts'
import { decodeValue } from '../../../protocol/values/values.ts'
import type { KeyValidators } from '../kit.ts'
import { noteDone } from '../kit.ts'
import type { MapContext } from './context.ts'
import type { Defaults } from './defaults.ts'
import type { MapSettings } from './options.ts'
import type { MapConflict, MapEntry, ReviewedEntry } from './types.ts'

/**
 * The largest timestamp that a Date can hold. `writtenAt` is clamped to it, because a writer's
 * clock may be arbitrarily wrong.
 */
const TIME_MAX = 8.64e15

interface Watcher {
  readonly pattern: string
  readonly listener: (entry: MapEntry) => void
  /** The keys that have a value, as far as the listener has been told. */
  readonly shown: Set<string>
}

export class View {
  readonly #context: MapContext
  readonly #validators: KeyValidators | undefined
  readonly #defaults: Defaults | undefined
  readonly #watchers = new Set<Watcher>()
  /**
   * The last authorized entry of each key, on a node without a disk. Kept apart from the table,
   * which also has the unauthorized entries that review() has fetched, and that any device can
   * offer.
   */
  readonly #admitted: Map<string, Entry> | undefined

  constructor(context: MapContext, { validators, defaults, isHolder }: MapSettings) {
    this.#context = context
    this.#validators = validators
    this.#defaults = defaults
    context.scope.own(() => this.#watchers.clear())
    const { rights } = context.accessControl
    this.#admitted = isHolder || !rights.hasDevices ? undefined : new Map()
    if (this.#admitted !== undefined) context.scope.own(rights.watch(() => this.#handleRights()))
    if (validators !== undefined) for (const entry of context.table.entries()) this.#check(entry)
  }

  get(key: string): unknown {
    const entry = (this.#admitted ?? this.#context.table).get(key)
    const value = entry && this.#visibleOf(entry)
    return value === undefined ? this.#defaults?.entryOf(key)?.value : value
  }

  /**
   * The entry with the value that the next write replaces. It may be a write of this node that is
   * not saved yet.
   */
  storedOf(key: string): Entry | undefined {
    const { pendingWrites, table } = this.#context
    const entry = pendingWrites.pendingOf(key) ?? (this.#admitted ?? table).get(key)
    return entry && this.#isLive(entry) ? entry : undefined
  }

  /**
   * Why the validator would reject a proposed value. A key without a validator passes, as it may be
   * meant for another program.
   */
  objectTo({ key, data }: Proposal): string | undefined {
    if (this.#validators?.schemaOf(key) === undefined) return undefined
    return this.#validators.validate(key, decodeValue(data)).failure
  }

  entries(pattern: string): MapEntry[] {
    const stored = this.#storedEntries(pattern)
    return this.#defaults?.addTo(stored, pattern) ?? stored
  }

  #storedEntries(pattern: string): MapEntry[] {
    const found: MapEntry[] = []
    for (const entry of this.#matching(pattern)) {
      const value = this.#visibleOf(entry)
      if (value !== undefined) found.push(this.#describe(entry, value))
    }
    return found
  }

  /**
   * The entries for `map.review()`, including tombstones and the unauthorized entries that were
   * fetched from holders.
   */
  review(): ReviewedEntry[] {
    const { accessControl, table } = this.#context
    return this.#matching('*', table.entries()).flatMap((entry) => {
      const value = this.#visibleOf(entry)
      if (value === undefined && (this.#isLive(entry) || this.#isForeign(entry))) return []
      return {
        ...this.#describe(entry, value),
        signer: headOf(entry).signer,
        isAllowed: accessControl.hasRuleFor(entry),
        isStranded: !accessControl.allows(entry),
      }
    })
  }

  conflictOf(kept: Entry, lost: Entry): MapConflict {
    const describe = (entry: Entry) => this.#describe(entry, this.#validOf(entry))
    return { key: lost.key, kept: describe(kept), lost: describe(lost) }
  }

  /** The conflicts that the program may see, sorted by key and then by the time of the loser. */
  conflicts(conflicts: readonly Conflict[]): MapConflict[] {
    return conflicts
      .filter(({ kept }) => this.isShown(kept))
      .map(({ kept, lost }) => this.conflictOf(kept, lost))
      .sort((one, other) => one.lost.writtenAt - other.lost.writtenAt)
      .sort((one, other) => Number(one.key > other.key) - Number(one.key < other.key))
  }

  /** Whether the program gets a `conflict` event when this entry wins a conflict. */
  isShown(entry: Entry): boolean {
    return !this.#isForeign(entry) && !this.#isFetched(entry)
  }

  watch(pattern: string, listener: Watcher['listener']): () => void {
    const watcher = { pattern, listener, shown: new Set<string>() }
    this.#watchers.add(watcher)
    for (const entry of this.#matching(pattern)) if (hasValue(entry)) this.#show(watcher, entry)
    for (const entry of this.#defaults?.missingFrom(this.#storedEntries(pattern), pattern) ?? []) {
      this.#context.scope.defer(() => this.#watchers.has(watcher) && listener(entry))
    }
    return () => void this.#watchers.delete(watcher)
  }

  handleChange(changed: Entry): void {
    if (!this.#isFetched(changed)) this.#admitted?.set(changed.key, changed)
    const entry = this.#admitted === undefined ? changed : this.#admitted.get(changed.key)
    // Ignore an unauthorized change, unless the admitted value has expired: expiry also applies
    // after its signer lost the right.
    if (entry === undefined || (entry !== changed && this.#isLive(entry))) return
    this.#check(entry)
    for (const watcher of this.#watchers) {
      if (!matches(watcher.pattern, entry.key)) continue
      noteDone('entries')
      this.#show(watcher, entry)
    }
  }

  #describe(entry: Entry, value: unknown): MapEntry {
    const { accessControl, clock } = this.#context
    const { writer, writtenAt, signer } = headOf(entry)
    const name = accessControl.rights.nameOf({ device: signer }, writer)
    const described = {
      key: entry.key,
      value,
      writer: name,
      writtenAt: Math.min(writtenAt, TIME_MAX),
    }
    if (value === undefined || !Number.isFinite(entry.expiresAt)) return described
    return { ...described, expiresInMs: Math.max(1, Math.ceil(clock.leftMsOf(entry))) }
  }

  /**
   * Passes an entry to a listener. Each call is deferred separately, so that a listener that throws
   * does not affect other calls.
   */
  #show(watcher: Watcher, entry: Entry): void {
    this.#context.scope.defer(() => {
      if (!this.#watchers.has(watcher)) return
      const value = this.#visibleOf(entry)
      if (value !== undefined) watcher.shown.add(entry.key)
      else if (!watcher.shown.delete(entry.key)) return
      const fallback = value === undefined ? this.#defaults?.entryOf(entry.key) : undefined
      watcher.listener(fallback ?? this.#describe(entry, value))
    })
  }

  /** Shows the entries from review() whose signers have since been given the right to write. */
  #handleRights(): void {
    for (const entry of this.#context.table.entries()) {
      const isNew = this.#admitted?.get(entry.key) !== entry
      if (isNew && !this.#isFetched(entry)) this.handleChange(entry)
    }
  }

  #isFetched(entry: Entry): boolean {
    if (this.#admitted === undefined || this.#admitted.get(entry.key) === entry) return false
    return !this.#context.accessControl.allows(entry)
  }

  #isForeign({ key }: Entry): boolean {
    return this.#validators !== undefined && this.#validators.schemaOf(key) === undefined
  }

  #matching(
    pattern: string,
    entries: Iterable<Entry> = this.#admitted?.values() ?? this.#context.table.entries(),
  ): Entry[] {
    const found = [...entries].filter(({ key }) => matches(pattern, key))
    return found.sort((one, other) => (one.key < other.key ? -1 : 1))
  }

  /**
   * Whether an entry has an unexpired value. Checks the clock, because the expiry timer may be
   * late, as after a system sleep.
   */
  #isLive(entry: Entry): boolean {
    if (!hasValue(entry)) return false
    return !Number.isFinite(entry.expiresAt) || this.#context.clock.leftMsOf(entry) > 0
  }

  #visibleOf(entry: Entry): unknown {
    return this.#isLive(entry) ? this.#validOf(entry) : undefined
  }

  #validOf(entry: Entry): unknown {
    if (!hasValue(entry)) return undefined
    if (this.#validators === undefined) return decodedOf(entry)
    const result = this.#validators.validate(entry.key, decodedOf(entry))
    return result.failure === undefined ? result.value : undefined
  }

  /**
   * Reports whether a value is valid. Skips a key without a validator, which may be meant for
   * another program.
   */
  #check(entry: Entry): void {
    if (this.#validators?.schemaOf(entry.key) === undefined) return
    const result = hasValue(entry)
      ? this.#validators.validate(entry.key, decodedOf(entry))
      : undefined
    this.#context.reports.handleValidity(entry.key, result?.failure)
  }
}
