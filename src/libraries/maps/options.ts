// Checks the arguments of `lyre/maps`.

import { utf8 } from '../../../protocol/base/bytes.ts'
import type { Path } from '../../../protocol/base/plain-data.ts'
import { isKey, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../protocol/maps/entry.ts'
import { isMapName, NAME_BYTES_MAX, PIECE_BYTES } from '../../../protocol/maps/maps.ts'
import { encodeValueOrThrow } from '../../../protocol/values/values.ts'
import {
  captureSite,
  checkNode,
  checkNumber,
  checkSignal,
  checkType,
  KeyValidators,
  type Lyre,
  nameOfNode,
  refuseUnknownOptions,
  shown,
  UsageError,
  validatorsOf,
  type WaitLimits,
} from '../kit.ts'
import { Defaults } from './defaults.ts'
import { MapError } from './errors.ts'
import type {
  MapOptions,
  MapSetOptions,
  MapSyncOptions,
  MapWaitOptions,
  ValueMapOptions,
} from './types.ts'

export const WAIT_MS = 30_000
/** A hundred years. */
const EXPIRES_MAX_MS = 3_155_760_000_000
/** Enough for a message of PIECE_BYTES plus the largest entry. */
const MESSAGE_BYTES_MIN = 4 * PIECE_BYTES

export interface MapSettings {
  readonly validators: KeyValidators | undefined
  /** Undefined without the option `defaults`. */
  readonly defaults: Defaults | undefined
  readonly isHolder: boolean
  readonly findMs: number | undefined
  readonly signal: AbortSignal | undefined
}

export function settingsOf(
  lyre: Lyre,
  name: string,
  options: MapOptions & ValueMapOptions<unknown, unknown>,
): MapSettings {
  checkNode(lyre, 'openMap()')
  if (!isMapName(name)) {
    throw new UsageError(
      `the name of a map has 1 to ${NAME_BYTES_MAX} bytes without /, * and control characters, not ${shown(name)}`,
    )
  }

  refuseUnknownOptions('openMap()', options, {
    keys: true,
    schema: true,
    defaults: true,
    memory: true,
    findMs: true,
    signal: true,
  })
  const { keys, schema, defaults = false, memory = false, findMs, signal } = options
  if (keys !== undefined && schema !== undefined) {
    throw new UsageError(
      "openMap() takes keys or schema: name the validator of all other keys '*' in keys",
    )
  }

  checkType('memory', memory, 'boolean')
  if (!memory && lyre.stableId === undefined) {
    throw new UsageError(
      `the map ${name} needs a state folder: set the option state (--state) of the node, or open the map with memory: true`,
    )
  }
  if (lyre.limits.messageBytesMax < MESSAGE_BYTES_MIN) {
    throw new UsageError(`a map needs a limits.messageBytesMax of at least ${MESSAGE_BYTES_MIN}`)
  }

  const validators = keys === undefined ? validatorsOf(schema) : new KeyValidators(keys)
  checkType('defaults', defaults, 'boolean')
  if (defaults && validators === undefined) {
    throw new UsageError(
      'defaults needs validators: add keys, such as { limit: z.number().default(20) }',
    )
  }

  return {
    validators,
    defaults: defaults && validators ? new Defaults(validators) : undefined,
    isHolder: !memory,
    findMs: findMs === undefined ? undefined : checkNumber('findMs', findMs, { min: 0 }),
    signal: checkSignal(signal),
  }
}

/** @throws MapError if the key is too long, UsageError if it is otherwise invalid. */
export function checkKey(key: string): void {
  if (isKey(key)) return
  const bytes = typeof key === 'string' ? utf8(key).length : 0
  if (bytes > KEY_BYTES_MAX) {
    const text = `a key of a map has at most ${KEY_BYTES_MAX} bytes, not ${bytes}`
    throw new MapError('too-large', text, [key])
  }
  throw new UsageError(
    `a key of a map is a string without * and control characters, not ${shown(key)}`,
  )
}

export function checkPattern(pattern: string): string {
  if (typeof pattern === 'string' && pattern !== '') return pattern
  throw new UsageError(`a pattern is a key, in which * stands for any text, not ${shown(pattern)}`)
}

export function encodeMapValue(key: string, value: unknown, dates?: Path[]): Uint8Array {
  if (value === undefined) throw new UsageError(`the value of ${key} is undefined: use delete()`)
  let data: Uint8Array
  try {
    data = encodeValueOrThrow(value, dates)
  } catch (cause) {
    const rule = `the value of ${key} has to be a Uint8Array, or data that JSON can hold`
    throw new UsageError(cause instanceof Error ? `${rule}: ${cause.message}` : rule, { cause })
  }
  if (data.length - 1 <= VALUE_BYTES_MAX) return data
  const text = `the value of ${key} has ${data.length - 1} bytes, and the limit is ${VALUE_BYTES_MAX}: share it as a file`
  throw new MapError('too-large', text, [key])
}

/** @returns 0 if the value does not expire. */
export function expiresMsOf(options: MapSetOptions): number {
  refuseUnknownOptions('set()', options, { expiresMs: true })
  const { expiresMs = Number.POSITIVE_INFINITY } = options
  if (expiresMs === Number.POSITIVE_INFINITY) return 0
  return Math.ceil(checkNumber('expiresMs', expiresMs, { min: 1, max: EXPIRES_MAX_MS }))
}

export function nodesOf(lyre: Lyre, { nodes }: MapSyncOptions): readonly string[] | undefined {
  if (nodes === undefined) return undefined
  const names = Array.isArray(nodes) ? nodes.map((node) => nameOfNode(lyre, node)) : []
  const isName = (name: unknown) => typeof name === 'string' && name !== ''
  if (names.length > 0 && names.every(isName)) return names
  throw new UsageError(`nodes has to be a list of at least one name, such as ['door-1']`)
}

export function limitsOf({ timeoutMs = WAIT_MS, signal }: MapWaitOptions): WaitLimits {
  checkNumber('timeoutMs', timeoutMs, { min: 0, max: Number.POSITIVE_INFINITY })
  return { timeoutMs, signal: checkSignal(signal), site: captureSite() }
}
