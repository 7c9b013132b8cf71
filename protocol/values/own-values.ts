// The live values of this node, and which of them still have to be sent to each peer. Spec:
// values.md.

import { type Uuid, utf8 } from '../base/bytes.ts'
import { isWanted, NO_KEY } from './subscriptions.ts'
import {
  encodeScope,
  encodeValues,
  VALUE_KEY_BYTES_MAX,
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

/** A deletion of this node, which replaces the kept value of an earlier run (values.md 2.5). */
export interface OwnDeletion extends Omit<OwnValueRecord, 'data'> {
  readonly data: undefined
  /** False if this node has had a value without `keepMs` for the key, and knows of no other. */
  readonly mayBeKept: boolean
}

/** The last thing that this node has said about a key. */
export type OwnEntry = OwnValueRecord | OwnDeletion

/** A peer that gets our values. */
interface Reader {
  /** Whether it has been sent nothing yet. */
  isNew: boolean
  /** The keys of our values and deletions that the peer currently has. */
  readonly held: Set<string>
  /** The keys whose changes still have to be sent to it. */
  readonly changed: Set<string>
}

interface TakeOptions {
  readonly withScopes?: boolean
  readonly isTimed?: boolean
}

/** Ages are sent with 32 bits. */
const AGE_MAX_MS = 2 ** 32 - 1

/** The live values of one node. After each change, call take() for the peers in `pending`. */
export class OwnValues {
  readonly #isIn: (uuid: Uuid, group: string) => boolean
  readonly #subscriptionsOf: (uuid: Uuid) => ReadonlySet<string> | undefined
  readonly #bytesMax: number
  readonly #values = new Map<string, OwnValueRecord>()
  /** The oldest one comes first. */
  readonly #deletions = new Map<string, OwnDeletion>()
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
    const bytes = this.#bytes + growthOf(key, former?.data, value?.data)
    if (value !== undefined) {
      if (former === undefined && this.#values.size >= VALUES_MAX) {
        return { limit: 'count', max: VALUES_MAX }
      }
      if (bytes > this.#bytesMax) return { limit: 'bytes', max: this.#bytesMax }
    }
    this.#bytes = bytes
    this.#deletions.delete(key)
    if (value === undefined) this.#values.delete(key)
    else this.#values.set(key, { key, ...value })
    for (const [uuid, reader] of this.#readers) this.#markChanged(uuid, reader, key)
    return undefined
  }

  /**
   * Like set() without a value, but peers also learn of the deletion if they have not had the value
   * from this node.
   */
  delete(key: string, terms: Pick<OwnDeletion, 'group' | 'keepMs' | 'at'>): void {
    const former = this.#values.get(key) ?? this.#deletions.get(key)
    // A program may repeat a deletion in each round of a loop.
    const isRepeated = former !== undefined && former.data === undefined
    if (isRepeated && (former.group === undefined || former.group === terms.group)) return

    const keepMs = Math.max(terms.keepMs, former?.keepMs ?? 0)
    const mayBeKept = keepMs > 0 || former?.data === undefined
    const group = isRepeated ? terms.group : (terms.group ?? former?.group)
    this.set(key, undefined)
    this.#deletions.set(key, { key, data: undefined, group, keepMs, at: terms.at, mayBeKept })
    for (const [uuid, reader] of this.#readers) this.#markChanged(uuid, reader, key)
    if (this.#deletions.size > VALUES_MAX) this.#forgetOldestDeletion()
  }

  #forgetOldestDeletion(): void {
    const key = this.#deletions.keys().next().value as string
    this.#deletions.delete(key)
    for (const { held, changed } of this.#readers.values()) {
      // Such a peer still has the value.
      if (held.has(key) && changed.has(key)) continue
      held.delete(key)
      changed.delete(key)
    }
  }

  list(): OwnValueRecord[] {
    return [...this.#values.values()]
  }

  /** The values and the deletions. */
  entries(): OwnEntry[] {
    return [...this.#values.values(), ...this.#deletions.values()]
  }

  /** The peers with unsent changes. */
  get pending(): Uuid[] {
    const pending: Uuid[] = []
    for (const uuid of this.#readers.keys()) if (this.isPending(uuid)) pending.push(uuid)
    return pending
  }

  /** The values and deletions that the next take() for a peer has. */
  pendingFor(uuid: Uuid): OwnEntry[] {
    const reader = this.#readers.get(uuid)
    const pending: OwnEntry[] = []
    for (const key of reader?.isNew ? this.#keys() : (reader?.changed ?? [])) {
      const entry = this.#visible(uuid, key)
      if (entry !== undefined) pending.push(entry)
    }
    return pending
  }

  /** The keys of the values and deletions that a peer has been sent. */
  keysAt(uuid: Uuid): string[] {
    return [...(this.#readers.get(uuid)?.held ?? [])]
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
    for (const entry of this.entries()) {
      if (entry.group === group) this.#markChanged(uuid, reader, entry.key)
    }
  }

  /** A peer made or withdrew a subscription. */
  handleSubscriptions(uuid: Uuid): void {
    const reader = this.#readers.get(uuid)
    if (reader === undefined) return
    for (const key of this.#keys()) if (!reader.held.has(key)) this.#markChanged(uuid, reader, key)
  }

  /**
   * The messages that bring a peer up to date. Send them at once and in this order: among changes,
   * deletions go first, so that the peer never holds more values than we have.
   * @param options `withScopes`: whether to include the messages that name the groups of values
   *   (values.md 5). PeerValues reads those, and decodeValues() does not. `isTimed`: whether the
   *   peer reads messages with a time (values.md 7).
   */
  take(
    uuid: Uuid,
    now: number,
    { withScopes = false, isTimed = false }: TakeOptions = {},
  ): Uint8Array[] {
    const reader = this.#readers.get(uuid)
    if (reader === undefined || !this.isPending(uuid)) return []

    const { isNew, held, changed } = reader
    const keys = isNew ? this.#keys() : [...changed]
    reader.isNew = false
    changed.clear()

    const gone: ValueEntry[] = []
    const present: ValueEntry[] = []
    const scopes = new Map<string, number[]>()
    for (const key of keys) {
      const entry = this.#visible(uuid, key)
      if (entry === undefined) {
        // The peer only loses sight of this value, so the greatest age spares those of namesakes.
        if (held.delete(key)) gone.push({ key, data: undefined, ageMs: AGE_MAX_MS, keepMs: 0 })
        continue
      }

      held.add(key)
      const { data, group, keepMs } = entry
      if (withScopes && group !== undefined && data !== undefined)
        scopes.set(group, [...(scopes.get(group) ?? []), present.length])
      const ageMs = Math.min(AGE_MAX_MS, Math.max(0, Math.round(now - entry.at)))
      const list = data === undefined ? gone : present
      list.push({ key, data, ageMs, keepMs })
    }

    const sentAt = isTimed ? now : undefined
    const messages: Uint8Array[] = []
    for (const [group, indexes] of scopes) messages.push(encodeScope({ group, indexes }))
    if (isNew || present.length > 0)
      messages.push(encodeValues({ isAll: isNew, entries: present, sentAt }))
    if (gone.length === 0) return messages

    const deletions = this.#split(gone).map((entries) =>
      encodeValues({ isAll: false, entries, sentAt }),
    )
    return isNew ? [...messages, ...deletions] : [...deletions, ...messages]
  }

  /** Divides deletions into the entries of messages, because they do not count toward 2.4. */
  #split(gone: readonly ValueEntry[]): ValueEntry[][] {
    const countMax = Math.max(1, Math.floor(this.#bytesMax / (1 + VALUE_KEY_BYTES_MAX)))
    return Array.from({ length: Math.ceil(gone.length / countMax) }, (_, index) =>
      gone.slice(index * countMax, (index + 1) * countMax),
    )
  }

  #keys(): string[] {
    return [...this.#values.keys(), ...this.#deletions.keys()]
  }

  #markChanged(uuid: Uuid, { isNew, held, changed }: Reader, key: string): void {
    if (isNew) return
    if (held.has(key) || this.#visible(uuid, key) !== undefined) changed.add(key)
    else changed.delete(key)
  }

  /** The value or deletion of a key, if this peer wants it and may know it. */
  #visible(uuid: Uuid, key: string): OwnEntry | undefined {
    const subscriptions = this.#subscriptionsOf(uuid)
    if (subscriptions !== undefined && !isWanted(subscriptions, key)) return undefined
    const entry = this.#values.get(key) ?? this.#deletions.get(key)
    if (entry?.group === undefined || this.#isIn(uuid, entry.group)) return entry
    return undefined
  }
}

/** By how many bytes the keys and data grow if the data of a key changes. */
function growthOf(key: string, before?: Uint8Array, after?: Uint8Array): number {
  if (before !== undefined && after !== undefined) return after.length - before.length
  const keyBytes = utf8(key).length
  return (after ? keyBytes + after.length : 0) - (before ? keyBytes + before.length : 0)
}

/** Whether an entry has to outlive its node: a value with `keepMs`, or the deletion of one. */
export function outlivesNode(entry: OwnEntry): boolean {
  return entry.data === undefined ? entry.mayBeKept : entry.keepMs > 0
}
