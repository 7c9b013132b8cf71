// The stores of a tab: its values, its maps and its connection.

import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type { PeerValue } from '../../protocol/values/peer-values.ts'
import { isWanted } from '../../protocol/values/subscriptions.ts'
import { UsageError } from '../../src/errors.ts'
import type { MapEntry, TypedMapEntry } from '../../src/libraries/maps/types.ts'
import type { TypedValue } from '../../src/node/typed/typed-values.ts'
import type { KeySchemas, PatternOf } from '../../src/node/values/key-validators.ts'
import type { ConnectionState, JoinedTab } from './browser-lyre.ts'
import type { BrowserMap } from './browser-map.ts'
import type { BrowserValues } from './browser-values.ts'
import { type Store, storeOf } from './store.ts'

const TIMER_MS_MAX = 2 ** 31 - 1
const TICK_MS = 1_000

/** The valid values of peers: those of a key, of a pattern such as `room/*`, or all. */
export function valueStore<Keys, Pattern extends PatternOf<Keys> = '*'>(
  values: BrowserValues<Keys>,
  key?: Pattern,
): Store<readonly TypedValue<Keys, Pattern>[]>
/** The values of peers: those of a key, of a pattern such as `room/*`, or all. */
export function valueStore(lyre: JoinedTab, key?: string): Store<readonly PeerValue[]>
// TypeScript 7 reports only the error of the last overload, so this one knows typed values too.
/** The values of peers, from a tab or from its typed values. */
export function valueStore<Keys = unknown>(
  source: unknown extends Keys ? JoinedTab : BrowserValues<Keys>,
  key?: unknown extends Keys ? string : PatternOf<Keys>,
): Store<readonly PeerValue[]>
export function valueStore(
  source: { values(key?: string): PeerValue[]; readonly lyre?: JoinedTab },
  pattern = '*',
): Store<readonly unknown[]> {
  const lyre = source?.lyre ?? (source as JoinedTab)
  if (typeof lyre?.peers !== 'function' || typeof pattern !== 'string') {
    throw new UsageError(
      'valueStore() takes the result of await join() or of typedValues(), and a key',
    )
  }

  return storeOf(source, `values ${pattern}`, (changed) => {
    const isMatch = ({ key }: { readonly key: string }): boolean => isWanted([pattern], key)
    const read = (): PeerValue[] =>
      pattern.includes('*') ? source.values().filter(isMatch) : source.values(pattern)
    let latest = read()
    const withAge = runningTime('ageMs', changed)

    // A kept value changes its `isOld` without an event of its own.
    const handlePresence = ({ peer }: { readonly peer: Peer }): void => {
      if (latest.some((value) => value.peer.uuid === peer.uuid)) changed()
    }
    lyre.on('enter', handlePresence).on('exit', handlePresence)
    lyre.on('value', (event) => isMatch(event) && changed())

    return () => {
      latest = read().map(withAge)
      return latest
    }
  })
}

/** The entries of a map: that of a key, those of a pattern such as `card/*`, or all. */
export function mapStore<Keys extends KeySchemas, Pattern extends PatternOf<Keys> = '*'>(
  map: BrowserMap<Keys> | BrowserMap<Keys, true>,
  pattern?: Pattern,
): Store<readonly TypedMapEntry<Keys, Pattern>[]>
export function mapStore(given: object, pattern = '*'): Store<readonly unknown[]> {
  const map = given as BrowserMap
  if (typeof map?.watch !== 'function') {
    throw new UsageError('mapStore() takes the result of await openMap(), and a key')
  }

  return storeOf(map, pattern, (changed) => {
    let latest: MapEntry[] = map.entries(pattern)
    const withExpiry = runningTime('expiresInMs', changed)
    let expiry: ReturnType<typeof setTimeout> | undefined

    // watch() first reports the existing entries, which are no change.
    let isReplaying = true
    map.watch(pattern, () => isReplaying || changed())
    queueMicrotask(() => {
      isReplaying = false
    })

    return () => {
      clearTimeout(expiry)
      try {
        latest = map.entries(pattern)
      } catch (error) {
        // The map has closed, and a component may still render.
        if (error instanceof UsageError) return latest
        throw error
      }

      // Entries also expire while the server is away and cannot report it.
      const ms = latest.reduce((min, each) => Math.min(min, each.expiresInMs ?? min), TIMER_MS_MAX)
      if (ms < TIMER_MS_MAX) expiry = setTimeout(changed, ms)
      latest = latest.map(withExpiry)
      return latest
    }
  })
}

/** Whether the tab is connected to its server. */
export function connectionStore(lyre: JoinedTab): Store<ConnectionState> {
  if (lyre?.connection === undefined) {
    throw new UsageError('connectionStore() takes the result of await join()')
  }

  return storeOf(lyre, 'connection', (changed) => {
    lyre.on('connection', changed).on('stop', changed)
    return () => lyre.connection
  })
}

/**
 * Returns a function that makes a field of an item follow the clock. Reading the field brings a
 * change within a second, so only a page that uses the time renders again for it.
 */
function runningTime(
  field: 'ageMs' | 'expiresInMs',
  changed: () => void,
): <Item extends { ageMs?: number; expiresInMs?: number }>(item: Item) => Item {
  const direction = field === 'ageMs' ? 1 : -1
  let timer: ReturnType<typeof setTimeout> | undefined
  const tick = (): void => {
    timer = undefined
    changed()
  }

  return (item) => {
    const ms = item[field]
    if (ms === undefined) return item

    const readAt = performance.now()
    const get = (): number => {
      if (timer === undefined) timer = setTimeout(tick, TICK_MS)
      return Math.max(0, ms + direction * Math.round(performance.now() - readAt))
    }
    return Object.defineProperty({ ...item }, field, { get })
  }
}
