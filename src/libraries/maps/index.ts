/**
 * Settings that outlive their writer.
 * @module lyre/maps
 */

import { sha256 } from '../../host/system/hash.ts'
import type { AsJson, KeySchemas, Lyre, PartlyJson, StandardSchema } from '../kit.ts'
import { checkNode } from '../kit.ts'
import { openMapWith } from './open.ts'
import { readHeld } from './quarantined-entries.ts'
import type { HeldMap, MapOptions, SharedMap, ValueMapOptions } from './types.ts'

export { MapError, type MapFailure, MapTimeoutError } from './errors.ts'
export { findMaps, listMaps } from './list.ts'
export type {
  HeldMap,
  MapCheck,
  MapConflict,
  MapEntry,
  MapEvents,
  MapOptions,
  MapRefusal,
  MapSetOptions,
  MapStatus,
  MapSyncOptions,
  MapWaitOptions,
  MissingAt,
  PeerMap,
  ReviewedEntry,
  SharedMap,
  TypedMapEntry,
  ValueMapOptions,
} from './types.ts'

/** Opens a map that returns the defaults of its validators for keys without a valid value. */
export function openMap<Keys extends KeySchemas>(
  lyre: Lyre,
  name: string,
  options: MapOptions<Keys> & { readonly keys: Keys; readonly defaults: true },
): Promise<SharedMap<Keys, true>>
/**
 * Opens a map: keys and values that each node keeps on its disk and may change, also while it is
 * alone. It starts the node, and resolves when it has caught up with all nodes that have the map
 * open. The warning `map-behind` names those that have not answered. The map closes when the node
 * stops.
 * @param name 1 to 128 bytes of UTF-8 without `/`, `*` and control characters. Nodes with the same
 *   name share the map.
 * @throws UsageError if an argument is wrong, the node has no `state` or stops, or the map is open;
 *   the errors of start(), and those of the disk if the file cannot be read; the reason of the
 *   signal.
 */
export function openMap<Keys extends KeySchemas = KeySchemas>(
  lyre: Lyre,
  name: string,
  options?: MapOptions<Keys>,
): Promise<SharedMap<Keys>>
/**
 * Opens a map whose values all have one type: `openMap<string>(lyre, name)`. Readers get a Date as
 * a string.
 */
export function openMap<Value>(
  lyre: Lyre,
  name: string,
  options?: Omit<MapOptions, 'keys'> & { readonly keys?: undefined; readonly schema?: undefined },
): Promise<SharedMap<{ readonly '*': StandardSchema<PartlyJson<Value>, AsJson<Value>> }>>
/** Opens a map whose values are all checked by the option `schema`. */
export function openMap<Value, Output = Value>(
  lyre: Lyre,
  name: string,
  options?: ValueMapOptions<Value, Output>,
): Promise<SharedMap<{ readonly '*': StandardSchema<Value, Output> }>>
// TypeScript 7 reports only the error of the last overload, so this one knows the option `keys`.
// Without that option it is the one above, which `Parameters<typeof openMap>` has to give.
/** Opens a map of either kind. */
export function openMap<Value, Output = Value, Keys = unknown>(
  lyre: Lyre,
  name: string,
  options?: unknown extends Keys
    ? ValueMapOptions<Value, Output>
    : MapOptions & { readonly keys: Keys },
): Promise<SharedMap<{ readonly '*': StandardSchema<Value, Output> }>>
export function openMap(lyre: Lyre, name: string, options: MapOptions = {}): Promise<unknown> {
  return openMapWith(sha256, lyre, name, options)
}

/**
 * Reads the entries of a map that are quarantined in the state folder `state`, on the node's disk,
 * because they come from another network. Another program may use that folder meanwhile.
 * @returns undefined if nothing is quarantined.
 * @throws UsageError if an argument is wrong; the errors of the disk.
 */
export function readHeldMap(lyre: Lyre, name: string, state: string): Promise<HeldMap | undefined> {
  checkNode(lyre, 'readHeldMap()')
  return readHeld(sha256, lyre, name, state)
}
