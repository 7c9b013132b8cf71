// The live values of this node, and which of them still have to be sent to each peer. Spec:
// values.md.

import { type Uuid, utf8 } from '../base/bytes.ts'
import { isWanted, NO_KEY } from './subscriptions.ts'
import {
  encodeScope,
  encodeValues,
  VALUES_BYTES_MAX,
  VALUES_MAX,
  VALUES_OVERHEAD_BYTES,
  type ValueEntry,
} from './values.ts'

/** A value of this node. */
export interface OwnValueRecord {
  readonly key: string
  /** From encodeValue(). */
  readonly data: Uint8Array
  /** The group whose members get it. Undefined: everybody. */
  readonly group: string | undefined
  readonly keepMs: number
  /** When it was set. */
  readonly at: number
}

/** A peer that gets our values. */
interface Reader {
  /** Whether it has been sent nothing yet. */
  isNew: boolean
  /** The keys of our values that the peer currently has. */
  readonly held: Set<string>
  /** The keys whose changes still have to be sent to it. */
  readonly changed: Set<string>
}

/** Ages are sent with 32 bits. */
const AGE_MAX_MS = 2 ** 32 - 1

/** The live values of one node. After each change, call take() for the peers in `pending`. */
export class OwnValues {
  readonly #isIn: (uuid: Uuid, group: string) => boolean
  readonly #subscriptionsOf: (uuid: Uuid) => ReadonlySet<string> | undefined
  readonly #bytesMax: number
  readonly #values = new Map<string, OwnValueRecord>()
  readonly #readers = new Map<Uuid, Reader>()
  #bytes = 0

  /**
   * @param isIn whether a peer is in a group now.
   * @param messageBytesMax the longest message that may be sent. It can lower the limit of all
   *   values.
   * @param subscriptionsOf the subscriptions of a peer now (values.md 4), or undefined if it wants
   *   all values.
   */
  constructor(
    isIn: (uuid: Uuid, group: string) => boolean,
    messageBytesMax: number,
    subscriptionsOf: (uuid: Uuid) => ReadonlySet<string> | undefined = () => undefined,
  ) {
    this.#isIn = isIn
    this.#subscriptionsOf = subscriptionsOf
    this.#bytesMax = Math.max(
      0,
      Math.min(VALUES_BYTES_MAX, messageBytesMax - VALUES_OVERHEAD_BYTES),
    )
  }

  /**
   * Sets a value, or deletes it if `value` is undefined.
   * @returns the limit that it would exceed, if any (values.md 2.4). Then nothing has changed.
   */
  set(
    key: string,
    value: Omit<OwnValueRecord, 'key'> | undefined,
  ): { readonly limit: 'count' | 'bytes'; readonly max: number } | undefined {
    const former = this.#values.get(key)
    const bytes = this.#bytes - sizeOf(key, former) + sizeOf(key, value)
    if (value !== undefined) {
      if (former === undefined && this.#values.size >= VALUES_MAX) {
        return { limit: 'count', max: VALUES_MAX }
      }
      if (bytes > this.#bytesMax) return { limit: 'bytes', max: this.#bytesMax }
    }
    this.#bytes = bytes
    if (value === undefined) this.#values.delete(key)
    else this.#values.set(key, { key, ...value })
    for (const [uuid, reader] of this.#readers) this.#markChanged(uuid, reader, key)
    return undefined
  }

  list(): OwnValueRecord[] {
    return [...this.#values.values()]
  }

  /** The peers with unsent changes. */
  get pending(): Uuid[] {
    return [...this.#readers.keys()].filter((uuid) => this.isPending(uuid))
  }

  /** Whether the next take() for a peer has a key that `counts`. */
  hasPending(uuid: Uuid, counts: (key: string, keepMs: number) => boolean): boolean {
    const reader = this.#readers.get(uuid)
    for (const key of reader?.isNew ? this.#values.keys() : (reader?.changed ?? [])) {
      const value = this.#visible(uuid, key)
      if (value !== undefined && counts(key, value.keepMs)) return true
    }
    return false
  }

  /** Whether a present peer has been sent a value of this key. */
  isShared(key: string): boolean {
    return this.holdersOf(key).length > 0
  }

  /** The peers that have been sent the value of this key. */
  holdersOf(key: string): Uuid[] {
    return [...this.#readers].flatMap(([uuid, { held }]) => (held.has(key) ? uuid : []))
  }

  /** Whether a peer wants the value of this key, and has been sent none. */
  isOwed(uuid: Uuid, key: string): boolean {
    return this.#visible(uuid, key) !== undefined && !this.#readers.get(uuid)?.held.has(key)
  }

  /** Whether a peer has unsent changes. */
  isPending(uuid: Uuid): boolean {
    const reader = this.#readers.get(uuid)
    if (reader === undefined) return false
    if (!reader.isNew) return reader.changed.size > 0
    const subscriptions = this.#subscriptionsOf(uuid)
    return !(subscriptions?.size === 1 && subscriptions.has(NO_KEY))
  }

  /** A peer entered the channel. */
  handleEnter(uuid: Uuid): void {
    this.#readers.set(uuid, { isNew: true, held: new Set(), changed: new Set() })
  }

  /** A peer is out of the channel. */
  handleExit(uuid: Uuid): void {
    this.#readers.delete(uuid)
  }

  /** A peer joined or left a group. */
  handleGroup(uuid: Uuid, group: string): void {
    const reader = this.#readers.get(uuid)
    if (reader === undefined) return
    for (const value of this.#values.values()) {
      if (value.group === group) this.#markChanged(uuid, reader, value.key)
    }
  }

  /** A peer made or withdrew a subscription. */
  handleSubscriptions(uuid: Uuid): void {
    const reader = this.#readers.get(uuid)
    if (reader === undefined) return
    for (const key of this.#values.keys())
      if (!reader.held.has(key)) this.#markChanged(uuid, reader, key)
  }

  /**
   * The messages that bring a peer up to date. Send them at once and in this order: deletions go
   * first, so that the peer never holds more values than we have.
   * @param options `withScopes`: whether to include the messages that name the groups of values
   *   (values.md 5). PeerValues reads those, and decodeValues() does not.
   */
  take(
    uuid: Uuid,
    now: number,
    { withScopes = false }: { readonly withScopes?: boolean } = {},
  ): Uint8Array[] {
    const reader = this.#readers.get(uuid)
    if (reader === undefined || !this.isPending(uuid)) return []

    const { isNew, held, changed } = reader
    const keys = isNew ? [...this.#values.keys()] : [...changed]
    reader.isNew = false
    changed.clear()

    const gone: ValueEntry[] = []
    const present: ValueEntry[] = []
    const scopes = new Map<string, number[]>()
    for (const key of keys) {
      const value = this.#visible(uuid, key)
      if (value !== undefined) {
        held.add(key)
        const { group } = value
        if (withScopes && group !== undefined)
          scopes.set(group, [...(scopes.get(group) ?? []), present.length])
        const ageMs = Math.min(AGE_MAX_MS, Math.max(0, Math.round(now - value.at)))
        present.push({ key, data: value.data, ageMs, keepMs: value.keepMs })
      } else if (held.delete(key)) gone.push({ key, data: undefined, ageMs: 0, keepMs: 0 })
    }

    const messages = gone.length > 0 ? [encodeValues({ isAll: false, entries: gone })] : []
    for (const [group, indexes] of scopes) messages.push(encodeScope({ group, indexes }))
    if (isNew || present.length > 0) messages.push(encodeValues({ isAll: isNew, entries: present }))
    return messages
  }

  #markChanged(uuid: Uuid, { isNew, held, changed }: Reader, key: string): void {
    if (isNew) return
    if (held.has(key) || this.#visible(uuid, key) !== undefined) changed.add(key)
    else changed.delete(key)
  }

  /** The value of a key, if this peer wants it and may know it. */
  #visible(uuid: Uuid, key: string): OwnValueRecord | undefined {
    const subscriptions = this.#subscriptionsOf(uuid)
    if (subscriptions !== undefined && !isWanted(subscriptions, key)) return undefined
    const value = this.#values.get(key)
    if (value?.group === undefined || this.#isIn(uuid, value.group)) return value
    return undefined
  }
}

function sizeOf(key: string, value: { readonly data: Uint8Array } | undefined): number {
  return value === undefined ? 0 : utf8(key).length + value.data.length
}
