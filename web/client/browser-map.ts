// A map in a tab: the methods of `lyre/maps` on top of a local replica, with the validators of the
// option `keys`.

import { matches } from '../../protocol/base/glob-patterns.ts'
import { isBytes } from '../../protocol/base/plain-data.ts'
import { type Subscription, subscription } from '../../src/base/closable.ts'
import { SerialQueue } from '../../src/base/serial-queue.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { createWarning } from '../../src/base/warn.ts'
import { UsageError } from '../../src/errors.ts'
import { Defaults } from '../../src/libraries/maps/defaults.ts'
import { MapError, MapTimeoutError } from '../../src/libraries/maps/errors.ts'
import type {
  MapCheck,
  MapEntry,
  MapOptions,
  MapSetOptions,
  MapStatus,
  MapSyncOptions,
  MapWaitOptions,
  SharedMap,
} from '../../src/libraries/maps/types.ts'
import { type KeySchemas, KeyValidators } from '../../src/node/values/key-validators.ts'
import { READ_ONLY, type TabLine } from '../shared/tab-protocol.ts'
import { type JoinedTab, requestsOf, valueToJson } from './browser-lyre.ts'
import { HAS_LEFT } from './connection.ts'
import { MapCopy } from './map-replica.ts'
import { replyWithin } from './reply-timeouts.ts'
import { checkWrite } from './typed-writes.ts'

/** How long a change waits for a holder by default, as in `lyre/maps`. */
const WAIT_MS = 30_000

/**
 * A map in a tab. It has no disk, so its writes resolve when a holder (a node that stores the map)
 * has saved them. It closes when the tab stops.
 */
export interface BrowserMap<
  Keys extends KeySchemas = KeySchemas,
  HasDefaults extends boolean = false,
> extends Pick<
    SharedMap<Keys, HasDefaults>,
    'name' | 'get' | 'entries' | 'watch' | 'set' | 'update' | 'delete' | 'status' | 'close'
  > {
  /** Asks the present holders whether their validators accept values. It writes nothing. */
  check(
    entries: readonly Pick<MapEntry, 'key' | 'value'>[],
    options?: Pick<MapWaitOptions, 'timeoutMs'>,
  ): Promise<MapCheck>
  /**
   * Resolves when the named holders, or all present ones, have the writes on their disks.
   * @throws MapTimeoutError
   */
  synced(options?: Pick<MapSyncOptions, 'nodes' | 'timeoutMs'>): Promise<void>
}

/** Opens a map that returns the defaults of its validators for keys without a valid value. */
export function openMap<Keys extends KeySchemas>(
  lyre: JoinedTab,
  name: string,
  options: { readonly keys: Keys; readonly defaults: true },
): Promise<BrowserMap<Keys, true>>
/**
 * Opens a map in this tab. It resolves when the tab has all entries, or when the server has found
 * no holder for three seconds: `status().isCaughtUp` tells which.
 * @throws UsageError if an argument is wrong, or if the server has reached its limit of open maps.
 */
export function openMap<Keys extends KeySchemas = KeySchemas>(
  lyre: JoinedTab,
  name: string,
  options?: Pick<MapOptions<Keys>, 'keys' | 'defaults'>,
): Promise<BrowserMap<Keys>>
export async function openMap(
  lyre: JoinedTab,
  name: string,
  options: Pick<MapOptions, 'keys' | 'defaults'> = {},
): Promise<unknown> {
  if (!requestsOf.has(lyre))
    throw new UsageError('openMap() takes the result of join(), and a name')
  refuseUnknownOptions('openMap() in a tab', options, { keys: true, defaults: true })
  const { keys, defaults = false } = options
  if (defaults && !keys) throw new UsageError('defaults needs validators: add keys')
  const map = new TabMap(lyre, name, keys && new KeyValidators(keys), defaults)
  await map.open()
  return map
}

interface Watcher {
  readonly pattern: string
  readonly listener: (entry: MapEntry) => void
  /** The keys whose last report to the listener had a value. Only their deletions are reported. */
  readonly shown: Set<string>
}

class TabMap implements BrowserMap {
  readonly name: string
  readonly #lyre: JoinedTab
  readonly #validators: KeyValidators | undefined
  readonly #defaults: Defaults | undefined
  readonly #copy: MapCopy
  readonly #watchers = new Set<Watcher>()
  readonly #updates = new SerialQueue()
  /** Why the copy is not up to date. */
  #failure: string | undefined

  constructor(
    lyre: JoinedTab,
    name: string,
    validators: KeyValidators | undefined,
    hasDefaults: boolean,
  ) {
    this.name = name
    this.#lyre = lyre
    this.#validators = validators
    this.#defaults = hasDefaults ? validators && new Defaults(validators) : undefined
    this.#copy = new MapCopy(name, {
      request: requestsOf.get(lyre)!,
      change: (entry) => this.#handleChange(entry),
      answered: (error) => {
        if (error?.message === HAS_LEFT) return
        const text = error && `the map ${name} may show old entries: ${error.message}`
        if (text !== undefined && text !== this.#failure) console.warn(text)
        this.#failure = text
      },
    })
  }

  async open(): Promise<void> {
    await this.#copy.update()
    this.#lyre.on('stop', this.close, this)
    void this.#copy.follow()
  }

  get(key: string): unknown {
    // get('') finds nothing instead of throwing, so the empty key skips validation.
    this.#check(key === '' ? '*' : key)
    return (this.#visibleOf(this.#copy.get(key)) ?? this.#defaults?.entryOf(key))?.value
  }

  entries(pattern = '*'): MapEntry[] {
    this.#check(pattern)
    const keys = this.#copy.keys().filter((key) => matches(pattern, key))
    const stored = keys.flatMap((key) => this.#visibleOf(this.#copy.get(key)) ?? [])
    return this.#defaults?.addTo(stored, pattern) ?? stored
  }

  watch(pattern: string, listener: (entry: MapEntry) => void): Subscription {
    this.#check(pattern)
    if (typeof listener !== 'function') throw new UsageError('watch() needs a function')
    const watcher = { pattern, listener, shown: new Set<string>() }
    this.#watchers.add(watcher)
    for (const key of this.#copy.keys()) this.#show(watcher, this.#copy.get(key))
    for (const entry of this.#defaults ? this.entries(pattern) : []) {
      if (entry.isDefault) queueMicrotask(() => this.#watchers.has(watcher) && listener(entry))
    }
    return subscription(() => this.#watchers.delete(watcher))
  }

  async set(key: string, value: unknown, options: MapSetOptions = {}): Promise<void> {
    const entry = this.#entryToJson(key, value)
    refuseUnknownOptions('set()', options, { expiresMs: true })
    await this.#change({ mapSet: this.name, ...entry, expiresMs: numberToJson(options.expiresMs) })
  }

  async check(
    given: readonly Pick<MapEntry, 'key' | 'value'>[],
    options: Pick<MapWaitOptions, 'timeoutMs'> = {},
  ): Promise<MapCheck> {
    refuseUnknownOptions('check() in a tab', options, { timeoutMs: true })
    if (!Array.isArray(given)) throw new UsageError('check() takes a list of { key, value }')
    const { timeoutMs = WAIT_MS } = options
    const entries = given.map((entry) => this.#entryToJson(entry?.key, entry?.value))

    const command = { mapCheck: this.name, entries, timeoutMs: numberToJson(timeoutMs) }
    const late = (text: string): Error => new MapTimeoutError(text, this.status().holders)
    return await replyWithin(this.#copy.ask<MapCheck>(command, true), timeoutMs, late)
  }

  #entryToJson(key: string, value: unknown, stored?: unknown): TabLine {
    this.#checkWritable(key)
    if (value === undefined) throw new UsageError(`the value of ${key} is undefined: use delete()`)
    const sent = this.#validators ? checkWrite(this.#validators, key, value, stored) : value
    return { key, value: valueToJson(sent), isBytes: isBytes(Object(sent)) }
  }

  /**
   * Updates run one at a time, because the replica shows a write only after the server has
   * confirmed it.
   */
  async update(key: string, change: (value: never) => unknown): Promise<void> {
    this.#checkWritable(key)
    if (typeof change !== 'function') throw new UsageError('update() needs a function')
    await this.#updates.take(() => {
      const { value, expiresInMs = Number.POSITIVE_INFINITY } = this.#copy.get(key) ?? {}
      if (value === undefined) {
        throw new MapError('no-value', `${key} has no value: create it with set()`, [key])
      }
      const changed = change(structuredClone(value) as never)
      if (changed === undefined || changed instanceof Promise) {
        throw new UsageError(
          `the function of update() has to return the new value of ${key} at once`,
        )
      }
      const entry = this.#entryToJson(key, changed, value)
      return this.#change({ mapSet: this.name, ...entry, expiresMs: numberToJson(expiresInMs) })
    })
  }

  async delete(key: string): Promise<void> {
    this.#checkWritable(key)
    await this.#change({ mapDelete: this.name, key })
  }

  async synced(options: Pick<MapSyncOptions, 'nodes' | 'timeoutMs'> = {}): Promise<void> {
    this.#checkWritable('*')
    refuseUnknownOptions('synced() in a tab', options, { nodes: true, timeoutMs: true })
    const { nodes, timeoutMs } = options
    await this.#change(
      { mapSynced: this.name, nodes, timeoutMs: numberToJson(timeoutMs) },
      timeoutMs,
    )
  }

  status(): MapStatus {
    return this.#copy.status as MapStatus
  }

  async close(): Promise<void> {
    this.#lyre.off('stop', this.close, this)
    this.#copy.close()
    this.#watchers.clear()
  }

  #change(command: TabLine, timeoutMs = WAIT_MS): Promise<void> {
    const late = (text: string): Error => {
      const { nodes = this.status().holders } = command
      return new MapTimeoutError(
        `the map ${this.name} is not saved yet: ${text}`,
        nodes as string[],
      )
    }
    return replyWithin(this.#copy.change(command), timeoutMs, late)
  }

  #check(pattern: string): void {
    if (this.#copy.isClosed) {
      throw new UsageError(`the map ${this.name} is closed, or its tab has stopped: open it again`)
    }
    if (typeof pattern !== 'string' || pattern === '')
      throw new UsageError('a key of a map is a string')
    if (!pattern.includes('*')) this.#validators?.checkKey(pattern)
  }

  #checkWritable(key: string): void {
    this.#check(key)
    if (this.#lyre.isReadOnly) throw new UsageError(READ_ONLY)
  }

  #visibleOf(entry: MapEntry | undefined): MapEntry | undefined {
    if (entry?.value === undefined) return undefined
    const value = structuredClone(entry.value)
    const result = this.#validators?.validate(entry.key, value) ?? { value }
    return result.failure === undefined ? { ...entry, value: result.value } : undefined
  }

  #handleChange(entry: MapEntry): void {
    const { key, value } = entry
    if (value !== undefined && this.#validators?.schemaOf(key) !== undefined) {
      const { failure } = this.#validators.validate(key, value)
      if (failure) this.#warnInvalid(`the map ${this.name} hides a value, because ${failure}`)
    }
    for (const watcher of this.#watchers) this.#show(watcher, entry)
  }

  /** Calls the listener in its own microtask, so that one that throws does not stop the others. */
  #show(watcher: Watcher, entry: MapEntry | undefined): void {
    if (entry === undefined || !matches(watcher.pattern, entry.key)) return
    queueMicrotask(() => {
      if (!this.#watchers.has(watcher)) return
      const visible = this.#visibleOf(entry)
      if (visible !== undefined) watcher.shown.add(entry.key)
      else if (!watcher.shown.delete(entry.key)) return
      watcher.listener(
        visible ?? this.#defaults?.entryOf(entry.key) ?? { ...entry, value: undefined },
      )
    })
  }

  #warnInvalid(text: string): void {
    queueMicrotask(() => {
      const isHeard = this.#lyre.emit('warning', createWarning('map-invalid', text))
      if (!isHeard) console.warn(text)
    })
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'BrowserMap'
  }
}

/** JSON would turn Infinity and NaN into null, which means the default. */
function numberToJson(ms: number | undefined): number | string | undefined {
  return typeof ms === 'number' && !Number.isFinite(ms) ? String(ms) : ms
}
