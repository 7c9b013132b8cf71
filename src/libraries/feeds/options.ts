// Checks the arguments of a feed, and turns values into entries and back.

import { fromUtf8 } from '../../../protocol/base/bytes.ts'
import { JSON_BYTES_MAX } from '../../../protocol/base/json-size.ts'
import { isObject, isPlainBytes, type Path } from '../../../protocol/base/plain-data.ts'
import { parseForeignJson } from '../../../protocol/base/untrusted-json.ts'
import { isChannelName } from '../../../protocol/channels/channels.ts'
import { ENTRY_BYTES_MAX, type Entry } from '../../../protocol/feeds/batch.ts'
import { encodeValueOrThrow } from '../../../protocol/values/values.ts'
import { fits, TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import {
  checkNode,
  checkNumber,
  checkSignal,
  checkType,
  type KeyValidators,
  type Lyre,
  nameOfNode,
  refuseUnknownOptions,
  shown,
  UsageError,
  validatorsOf,
} from '../kit.ts'
import type { GivenLimits } from './store/types.ts'
import type { AppendOptions, FeedOptions, ReadOptions } from './types.ts'

const NAME_BYTES_MAX = 128
const BYTES_MIN = 65_536
/**
 * The lowest message limits of a node that still fit the smallest message part, plus the whisper
 * and channel headers.
 */
const MESSAGE_BYTES_MIN = 1_024
const MESSAGE_FRAMES_MIN = 3
const ID = /^([\da-f]{16})-([1-9]\d{0,14})(?:@(.+))?$/s

/** The options of a feed, with their defaults. The store supplies the defaults of the limits. */
export interface FeedSettings extends GivenLimits {
  readonly syncMs: number
  readonly keeper: boolean
  readonly memory: boolean
  readonly validators: KeyValidators | undefined
}

/** The parsed id of an entry. */
export interface EntryId {
  readonly epoch: string
  readonly number: number
  readonly to: string | undefined
}

/** @throws UsageError if an argument of openFeed() is wrong, or the node cannot have the feed. */
export function settingsOf(lyre: Lyre, name: string, options: FeedOptions): FeedSettings {
  checkNode(lyre, 'openFeed()')
  if (!isChannelName(name) || !fits(name, NAME_BYTES_MAX)) {
    throw new UsageError(
      `the name of a feed is a string of 1 to ${NAME_BYTES_MAX} bytes without control characters`,
    )
  }

  refuseUnknownOptions('openFeed()', options, {
    schema: true,
    bytesMax: true,
    keepMs: true,
    whenFull: true,
    syncMs: true,
    keeper: true,
    memory: true,
  })

  const { bytesMax, keepMs, whenFull, syncMs = 0, keeper = false, memory = false } = options
  if (whenFull !== undefined && whenFull !== 'delete' && whenFull !== 'refuse') {
    throw new UsageError(`whenFull is 'delete' or 'refuse', not ${shown(whenFull)}`)
  }
  if (bytesMax !== undefined) checkNumber('bytesMax', bytesMax, { min: BYTES_MIN })
  checkNumber('syncMs', syncMs, { min: 0 })
  if (keepMs !== undefined && keepMs !== Number.POSITIVE_INFINITY)
    checkNumber('keepMs', keepMs, { min: 1 })
  checkType('keeper', keeper, 'boolean')
  checkType('memory', memory, 'boolean')

  if (!memory && lyre.stableId === undefined) {
    throw new UsageError(
      `the feed ${name} needs a state folder: set the option state (--state), or open it with memory: true`,
    )
  }
  const { messageBytesMax, messageFramesMax } = lyre.limits
  if (messageBytesMax < MESSAGE_BYTES_MIN || messageFramesMax < MESSAGE_FRAMES_MIN) {
    throw new UsageError(
      `a feed needs limits.messageBytesMax of at least ${MESSAGE_BYTES_MIN}, and limits.messageFramesMax of at least ${MESSAGE_FRAMES_MIN}`,
    )
  }

  return {
    bytesMax,
    keepMs,
    whenFull,
    syncMs,
    keeper,
    memory,
    validators: validatorsOf(options.schema),
  }
}

/** The options of read(), after their checks. */
export interface ReadSettings extends Omit<ReadOptions, 'from'> {
  readonly from: 'start' | 'now' | EntryId | undefined
  /** See `archiveOptions()`. */
  readonly isArchive: boolean
  readonly onWriter: WriterListener | undefined
  /** See `tailOptions()`. */
  readonly tailCount: number | undefined
}

/**
 * Called when a peer announces entries that it has written.
 * @param isLacking tells, after the peer has left, whether the reader still lacks some of them.
 */
export type WriterListener = (uuid: string, isLacking: () => boolean) => void

const ON_WRITER = Symbol('onWriter')

/** Marks the read() of saveFeed(), which also takes entries that earlier readers have handled. */
export function archiveOptions(onWriter: WriterListener): object {
  return { [ON_WRITER]: onWriter }
}

const TAIL_COUNT = Symbol('tailCount')

/** Makes read() peek at the last entries of each log, also at those for other readers. */
export function tailOptions(count: number): object {
  return { peek: true, [TAIL_COUNT]: count }
}

/** @throws UsageError if an option of read() is wrong. */
export function readSettingsOf(options: ReadOptions): ReadSettings {
  const names = {
    signal: true,
    from: true,
    peek: true,
    revoked: true,
    orderWaitMs: true,
    idleMs: true,
  } as const
  refuseUnknownOptions('read()', options, names)

  const { from, peek = false, revoked = 'skip', orderWaitMs, idleMs } = options
  checkType('peek', peek, 'boolean')
  if (revoked !== 'show' && revoked !== 'skip') {
    throw new UsageError(`revoked is 'show' or 'skip', not ${shown(revoked)}`)
  }
  for (const [name, ms] of Object.entries({ orderWaitMs, idleMs })) {
    if (ms !== undefined && ms !== Number.POSITIVE_INFINITY) checkNumber(name, ms, { min: 0 })
  }

  const onWriter = ON_WRITER in options ? (options[ON_WRITER] as WriterListener) : undefined
  const rest = {
    signal: checkSignal(options.signal),
    peek,
    isArchive: onWriter !== undefined,
    onWriter,
    tailCount: TAIL_COUNT in options ? Number(options[TAIL_COUNT]) : undefined,
    revoked,
    orderWaitMs,
    idleMs,
  }

  if (from === undefined || from === 'start' || from === 'now') return { ...rest, from }
  if (typeof from === 'string' && ID.test(from)) return { ...rest, from: parseId(from) }
  throw new UsageError(`from (--from) is start, now, or the id of an entry, not ${shown(from)}`)
}

/** @throws UsageError if an argument of append() is wrong. */
export function entryOf(lyre: Lyre, given: unknown, options: AppendOptions, dates: Path[]): Entry {
  refuseUnknownOptions('append()', options, { to: true, expiresMs: true })
  const { expiresMs } = options
  const to = options.to === undefined ? undefined : (nameOfNode(lyre, options.to) ?? '')
  if (to !== undefined && (typeof to !== 'string' || to === '' || !fits(to, TEXT_BYTES_MAX))) {
    throw new UsageError(`to is the name of a node: a string of 1 to ${TEXT_BYTES_MAX} bytes`)
  }

  const expires = expiresMs !== undefined && expiresMs !== Number.POSITIVE_INFINITY
  if (expires) checkNumber('expiresMs', expiresMs, { min: 1 })

  let value: Uint8Array
  try {
    // Drop the first byte, which is the type tag of a live value.
    value = encodeValueOrThrow(given, dates).subarray(1)
  } catch (cause) {
    const rule = 'an entry has to be a Uint8Array, or data that JSON can hold'
    throw new UsageError(`${rule}: ${(cause as Error | undefined)?.message}`, { cause })
  }
  if (value.length > ENTRY_BYTES_MAX) {
    throw new UsageError(
      `an entry of ${value.length} bytes is too large: the limit is ${ENTRY_BYTES_MAX}. Send larger data with lyre/files`,
    )
  }

  const isJson = !(isObject(given) && isPlainBytes(given))
  return { value, isJson, to, expiresMs: expires ? Math.round(expiresMs) : undefined }
}

/**
 * Decodes an entry's value into a copy that the handler may keep and change. Undefined if its JSON
 * is invalid.
 */
export function valueOfEntry({ value, isJson }: Entry): unknown {
  if (!isJson) return new Uint8Array(value)
  try {
    return parseForeignJson(fromUtf8(value), JSON_BYTES_MAX)
  } catch {
    return undefined
  }
}

/**
 * Formats an entry id. It includes the recipient, so that delivered() still knows the recipient
 * after the entry is deleted.
 */
export function formatId({ epoch, number, to }: EntryId): string {
  return to === undefined ? `${epoch}-${number}` : `${epoch}-${number}@${to}`
}

/**
 * Parses an entry id.
 * @throws UsageError if it is malformed.
 */
export function parseId(id: string): EntryId {
  const [, epoch, number, to] = (typeof id === 'string' && ID.exec(id)) || []
  if (epoch === undefined) {
    throw new UsageError(`${String(id)} is no id of an entry: pass what await append() returned`)
  }
  return { epoch, number: Number(number), to }
}
