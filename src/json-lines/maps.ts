// The entries of maps and the commands that change them, as JSON, for `lyre map`, `lyre pipe` and
// browsers. The format is documented in docs/reference/pipe.md.

import { matches } from '../../protocol/base/glob-patterns.ts'
import { type Lyre, UsageError } from '../index.ts'
import { type DeviceListing, devices } from '../libraries/devices/index.ts'
import {
  type MapConflict,
  type MapEntry,
  MapError,
  type MapSetOptions,
  type MapSyncOptions,
  MapTimeoutError,
  type MapWaitOptions,
  openMap,
  type ReviewedEntry,
  type SharedMap,
} from '../libraries/maps/index.ts'
import {
  ANY,
  BOOLEAN,
  type Command,
  DURATION,
  field,
  isName,
  NAME,
  type Shape,
  TEXT,
} from './command-schemas.ts'
import { bytesFromJson, valueToJson } from './data.ts'
import type { JsonLine } from './event-lines.ts'

const NAMES = field('an array of names', (value) => Array.isArray(value) && value.every(isName))

/**
 * The commands of changeMap(). The value of the command's key is the name of the map, as in
 * `{"mapDelete":"settings",...}`.
 */
export const MAP_CHANGES: Readonly<Record<string, Shape>> = {
  mapSet: {
    needed: { mapSet: NAME, key: TEXT, value: ANY },
    optional: { expiresMs: DURATION, isBytes: BOOLEAN },
  },
  mapDelete: { needed: { mapDelete: NAME, key: TEXT } },
  mapSynced: { needed: { mapSynced: NAME }, optional: { nodes: NAMES, timeoutMs: DURATION } },
}

interface ChangeFields extends MapSetOptions, MapSyncOptions {
  readonly key: string
  readonly value?: unknown
  /** If false, a value such as `{ base64 }` stays an object and is not decoded to bytes. */
  readonly isBytes?: boolean | undefined
}

/** Executes one of MAP_CHANGES. It fails as the method of the map does. */
export async function changeMap(map: SharedMap, { type, fields }: Command): Promise<void> {
  const { key, value, isBytes, expiresMs, nodes, timeoutMs } = fields as JsonLine & ChangeFields
  if (type === 'mapSynced') return map.synced({ nodes, timeoutMs })
  if (type === 'mapDelete') return map.delete(key)
  return map.set(key, valueOfEntry({ value, isBytes }), { expiresMs })
}

/** An open map without a disk. */
export interface ViewedMap {
  readonly map: SharedMap
  /** The entries whose signers have no rule that lets them write these keys. */
  readonly unruled: readonly ReviewedEntry[]
}

/**
 * Opens a map in memory. Also fetches the entries whose signers lack the write right, because
 * holders use those but do not forward them.
 * @throws the errors of openMap() and review().
 */
export async function viewMap(
  lyre: Lyre,
  name: string,
  options: { readonly findMs?: number; readonly signal?: AbortSignal } = {},
): Promise<ViewedMap> {
  const map = await openMap(lyre, name, { ...options, memory: true })
  try {
    if (lyre.device === undefined) return { map, unruled: [] }
    return { map, unruled: await fetchUnruled(lyre, map, { signal: options.signal }) }
  } catch (error) {
    await map.close()
    throw error
  }
}

/**
 * The entries whose signers have no rule that lets them write these keys. Their `writer` names the
 * device.
 * @throws the errors of review().
 */
export async function fetchUnruled(
  lyre: Lyre,
  map: SharedMap,
  options: MapWaitOptions = {},
): Promise<ReviewedEntry[]> {
  const entries = (await map.review(options)).filter(({ isAllowed }) => !isAllowed)
  if (entries.length === 0) return []
  const list = devices(lyre).list()
  return entries.map((entry) => ({ ...entry, writer: signerOf(list, entry) }))
}

/**
 * Whether an entry was signed by a device that has since been replaced, and its successor (same
 * name) may write the entry's key.
 */
export function isInherited(
  list: DeviceListing,
  map: string,
  { key, signer }: ReviewedEntry,
): boolean {
  const former = list.revoked.find(({ id, isReplaced }) => isReplaced && id === signer?.id)
  const successor = list.devices.find(({ name }) => name === former?.name)
  if (successor === undefined || signer?.via !== undefined) return false
  const names = ['everyone', ...successor.roles]
  const rules = list.roles.flatMap((role) => (names.includes(role.name) ? role.rules : []))
  const mayWrite = rules.some(
    (rule) => rule.right === 'write' && matches(rule.pattern, `${map}/${key}`),
  )
  return !list.isEnforced || mayWrite
}

/**
 * The entries that match a pattern and are stranded: nodes refuse them, because the signer lacks
 * the right to write them.
 */
export function strandedOf(entries: readonly ReviewedEntry[], pattern: string): ReviewedEntry[] {
  return matching(entries, pattern).filter(({ isStranded }) => isStranded)
}

/** The entries or conflicts whose keys match a pattern. */
export function matching<Item extends Pick<MapEntry, 'key'>>(
  items: readonly Item[],
  pattern: string,
): Item[] {
  return items.filter(({ key }) => matches(pattern, key))
}

/** Names the signing device, because the name of a node says little once its device is revoked. */
function signerOf(list: DeviceListing, { signer, writer }: ReviewedEntry): string {
  const hasSigned = ({ id }: { readonly id: string }) => id === signer?.id
  const device = list.devices.find(hasSigned) ?? list.revoked.find(hasSigned)
  if (device === undefined) return writer
  return signer?.via === undefined ? device.name : `a ${signer.via} of ${device.name}`
}

/**
 * Like `map.watch()`, for a reader that may be slow. While the reader is busy, only the latest
 * change of each key is queued.
 * @param write returns a promise if the next entry has to wait.
 */
export function followMap(
  map: SharedMap,
  pattern: string,
  write: (entry: MapEntry) => Promise<void> | undefined,
): () => void {
  const due = new Map<string, MapEntry>()
  let isWriting = false

  const writeAll = async (): Promise<void> => {
    isWriting = true
    for (const [key, entry] of due) {
      due.delete(key)
      const ready = write(entry)
      if (ready !== undefined) await ready
    }
    isWriting = false
  }

  const unwatch = map.watch(pattern, (entry) => {
    due.set(entry.key, entry)
    if (!isWriting) void writeAll()
  })

  return () => {
    unwatch()
    due.clear()
  }
}

/**
 * A map entry as JSON. A deleted key has no `value`. An object value that could be mistaken for
 * bytes gets `isBytes: false`.
 */
export function entryToJson<Entry extends MapEntry>(entry: Entry): Entry {
  const { value } = entry
  const looksLikeBytes = !(value instanceof Uint8Array) && 'base64' in Object(value)
  return { ...entry, value: valueToJson(value), ...(looksLikeBytes && { isBytes: false }) }
}

/**
 * The value of a command, or of a result of entryToJson().
 * @throws UsageError if it has bytes that are no base64.
 */
export function valueOfEntry({ value, isBytes }: Pick<ChangeFields, 'value' | 'isBytes'>): unknown {
  if (isBytes === false) return value
  return bytesFromJson(value, 'the value of "base64" is no base64') ?? value
}

/**
 * The event `conflict` of a map.
 * @param time milliseconds since the epoch.
 */
export function conflictToJson(map: string, conflict: MapConflict, time: number): JsonLine {
  return { event: 'conflict', time, map, ...sidesToJson(conflict) }
}

/** Both sides of a conflict as JSON. */
export function sidesToJson({ key, kept, lost }: MapConflict): MapConflict {
  return { key, kept: entryToJson(kept), lost: entryToJson(lost) }
}

/** Why a command of a map has failed. */
export interface MapFailureJson {
  /** The `reason` of a MapError, `timeout`, `usage`, or the code of an error of the disk. */
  readonly code: string
  readonly message: string
  readonly keys?: readonly string[]
  readonly missing?: readonly string[]
}

/** Describes an error of a map. */
export function failureToJson(error: unknown): MapFailureJson {
  const { code = 'failed', message } = error as NodeJS.ErrnoException
  if (error instanceof MapError) return { code: error.reason, message, keys: error.keys }
  if (error instanceof MapTimeoutError) return { code: 'timeout', message, missing: error.missing }
  return { code: error instanceof UsageError ? 'usage' : code, message }
}
