// What this node knows of the values of others. It keeps them as bytes, because objects made of the
// same JSON can take many times as much memory, and the application may change them.
// Spec: values.md.

import { type Uuid, utf8 } from '../base/bytes.ts'
import { parseEndpoint } from '../base/endpoints.ts'
import { matches } from '../base/glob-patterns.ts'
import type { Peer } from '../peers/peer/peer-record.ts'
import { type Frames, ID_HEADER } from '../zre/zre.ts'
import { Delays } from './delays.ts'
import {
  decodeClock,
  decodeScope,
  decodeValue,
  decodeValues,
  VALUES_BYTES_MAX,
  VALUES_MAX,
} from './values.ts'

/** A value that changed. `value` is undefined if it is gone, `previous` if it is new. */
export interface ValueChange {
  readonly peer: Peer
  readonly key: string
  readonly value: unknown
  readonly previous: unknown
  /** 0 if the value is gone. */
  readonly ageMs: number
  /** As in PeerValue. For a value that is gone, it is the group that it last had. */
  readonly group?: string
  readonly keepMs: number
}

/** A value of a peer. */
export interface PeerValue<Value = unknown> {
  /** The owner, as it was when it sent the value. */
  readonly peer: Peer
  readonly key: string
  readonly value: Value
  /** How long ago the owner set it. */
  readonly ageMs: number
  /** Whether the owner is gone, and the value is only there because of its `keepMs`. */
  readonly isOld: boolean
  /** The group for which the owner set it. Missing if it is for all peers. */
  readonly group?: string
  /** How long it stays after the owner is gone. */
  readonly keepMs: number
}

interface StoredValue {
  readonly data: Uint8Array
  /** The size of its key and data. */
  readonly bytes: number
  /** When the owner set it, by our clock. */
  readonly at: number
  readonly group: string | undefined
  readonly keepMs: number
  /**
   * Whether the owner lacks the right to set this value. The value is stored anyway, because a
   * later rule may allow it.
   */
  isRefused: boolean
  /** Whether a namesake has deleted its key since, so that it is not kept (values.md 3.7). */
  isDeleted: boolean
}

interface Owner {
  peer: Peer
  readonly values: Map<string, StoredValue>
  /** The total size of the owner's keys and data. */
  bytes: number
}

interface FormerOwner extends Owner {
  readonly leftAt: number
  /** When the next of its values expires. */
  expiresAt: number
}

/** Memory for the values of owners that are gone (values.md 3.6). */
const OLD_BYTES_MAX = 4_194_304
/** The memory overhead of a departed owner's value, in addition to its key and data. */
const OLD_VALUE_BYTES = 256

/**
 * The live values of all peers. After each call, set a timer to pollTimeout(). handleMessage() can
 * only postpone that time.
 */
export class PeerValues {
  readonly #owners = new Map<Uuid, Owner>()
  /** The owners that are gone, in the order in which they left. */
  readonly #former = new Map<Uuid, FormerOwner>()
  /**
   * For each peer, the groups of the entries in its next message, by entry index (values.md 5.2).
   */
  readonly #scopes = new Map<Uuid, Map<number, string>>()
  readonly #delays = new Delays()
  #oldBytes = 0
  /** How many values were ignored because their owner exceeds the limits. */
  refusedCount = 0
  readonly #allows: (owner: Peer, key: string) => boolean

  /**
   * @param allows whether a peer may set a key. Refused values are left out of lists and changes
   *   (values.md 6.1).
   */
  constructor(allows: (owner: Peer, key: string) => boolean = () => true) {
    this.#allows = allows
  }

  /**
   * A message arrived in the channel.
   * @throws WireError if it is wrong; then no value has changed (values.md 3.1).
   */
  handleMessage(peer: Peer, content: Frames, now: number): ValueChange[] {
    const clock = decodeClock(content)
    if (clock !== undefined) {
      this.#delays.handleClock(peer.uuid, clock, now)
      return []
    }

    const scope = decodeScope(content)
    const groups = this.#scopes.get(peer.uuid)
    if (scope !== undefined) {
      const known = groups ?? new Map<number, string>()
      for (const index of scope.indexes) known.set(index, scope.group)
      this.#scopes.set(peer.uuid, known)
      return []
    }

    this.#scopes.delete(peer.uuid)
    const { isAll, entries, sentAt } = decodeValues(content)
    const delayMs = sentAt === undefined ? 0 : this.#delays.measure(peer.uuid, sentAt, now)
    const arrived = entries.map(({ key, data: view, ageMs: sentAgeMs, keepMs }, index) => {
      const ageMs = sentAgeMs + delayMs
      // Copy, because the view would keep the whole receive buffer in memory.
      const data = view && new Uint8Array(view)
      const stored = data && {
        data,
        bytes: utf8(key).length + data.length,
        at: now - ageMs,
        group: groups?.get(index),
        keepMs,
        isRefused: !this.#allows(peer, key),
        isDeleted: false,
      }
      return { key, stored, value: data && decodeValue(data), ageMs }
    })

    const changes = isAll ? this.#replaceFormer(peer) : []
    const owner = this.#ownerOf(peer)
    // Remove all old values before adding the new ones, or an intermediate state could exceed the
    // size limit.
    const removals = arrived.map(({ key }) => remove(owner, key))
    if (isAll) changes.push(...removeAll(owner))

    for (const [index, { key, stored, value, ageMs }] of arrived.entries()) {
      const removal = removals[index]
      if (stored !== undefined && this.#add(owner, key, stored) && !stored.isRefused) {
        changes.push(...this.#replaceKept(peer, key, now))
        changes.push({ peer, key, value, previous: removal?.previous, ageMs, ...termsOf(stored) })
      } else if (removal !== undefined) changes.push(removal)
      if (stored === undefined) changes.push(...this.#deleteKept(peer, key, now - ageMs, now))
    }
    return changes
  }

  /** A peer is out of the channel. Its values are gone, except those with `keepMs`. */
  handleExit({ uuid }: Peer, now: number): ValueChange[] {
    this.#scopes.delete(uuid)
    this.#delays.handleExit(uuid)
    const owner = this.#owners.get(uuid)
    if (owner === undefined) return []
    const hasSuccessor = this.#hasSuccessor(owner)
    this.#owners.delete(uuid)
    if (hasSuccessor) return removeAll(owner)
    const changes = this.#removeOutdated(owner)
    const former = { ...owner, leftAt: now, expiresAt: now }
    this.#former.set(uuid, former)
    this.#oldBytes += memoryOf(former)
    changes.push(...this.#expire(former, now))
    if (this.#oldBytes <= OLD_BYTES_MAX) return changes
    for (const oldest of this.#orderOfEviction()) {
      if (this.#oldBytes <= OLD_BYTES_MAX) break
      changes.push(...this.#forget(oldest))
    }
    return changes
  }

  /**
   * The rights have changed.
   * @returns the values that appear or go because of that.
   */
  reconsider(now: number): ValueChange[] {
    const changes: ValueChange[] = []
    for (const { peer, values } of [...this.#owners.values(), ...this.#former.values()]) {
      for (const [key, stored] of values) {
        const isRefused = !this.#allows(peer, key)
        if (isRefused === stored.isRefused) continue
        stored.isRefused = isRefused
        const gone = goneOf(peer, key, stored)
        const ageMs = Math.max(0, Math.round(now - stored.at))
        changes.push(
          isRefused ? gone : { ...gone, value: gone.previous, previous: undefined, ageMs },
        )
      }
    }
    return changes
  }

  /** When to call handleTimeout(). Infinity: never. */
  pollTimeout(): number {
    let at = Number.POSITIVE_INFINITY
    for (const { expiresAt } of this.#former.values()) at = Math.min(at, expiresAt)
    return at
  }

  handleTimeout(now: number): ValueChange[] {
    return [...this.#former.values()].flatMap((former) =>
      former.expiresAt <= now ? this.#expire(former, now) : [],
    )
  }

  /** Forgets everything, because this node has left the network. */
  clear(): ValueChange[] {
    const changes = [...this.#owners.values()].flatMap(removeAll)
    this.#owners.clear()
    this.#scopes.clear()
    this.#delays.clear()
    return [...changes, ...[...this.#former.values()].flatMap((owner) => this.#forget(owner))]
  }

  /** How many values there are of peers that are here, and of peers that are gone. */
  counts(): { readonly peer: number; readonly gone: number } {
    const count = (owners: ReadonlyMap<Uuid, Owner>): number =>
      [...owners.values()].reduce((sum, { values }) => sum + values.size, 0)
    return { peer: count(this.#owners), gone: count(this.#former) }
  }

  /** All values of a key, or of all keys. */
  list(key: string | undefined, now: number): PeerValue[] {
    const found: PeerValue[] = []
    const isPattern = typeof key === 'string' && key.includes('*')
    for (const [owners, isOld] of [
      [this.#owners, false],
      [this.#former, true],
    ] as const) {
      for (const { peer, values } of owners.values()) {
        for (const name of isPattern || key === undefined ? values.keys() : [key]) {
          if (isPattern && !matches(key, name)) continue
          const stored = values.get(name)
          if (stored === undefined || stored.isRefused) continue
          const ageMs = Math.max(0, Math.round(now - stored.at))
          const value = decodeValue(stored.data)
          found.push({ peer, key: name, value, ageMs, isOld, ...termsOf(stored) })
        }
      }
    }
    return found
  }

  #ownerOf(peer: Peer): Owner {
    const { uuid } = peer
    let owner = this.#owners.get(uuid)
    if (owner === undefined) {
      const former = this.#former.get(uuid)
      if (former !== undefined) {
        this.#former.delete(uuid)
        this.#oldBytes -= memoryOf(former)
      }
      const { values = new Map<string, StoredValue>(), bytes = 0 } = former ?? {}
      owner = { peer, values, bytes }
      this.#owners.set(uuid, owner)
    }
    owner.peer = peer
    return owner
  }

  /**
   * Drops the values of a node's earlier runs. A restart changes its uuid unless `keepUuid` is set,
   * so they are matched by stable id.
   */
  #replaceFormer(peer: Peer): ValueChange[] {
    if (peer.headers[ID_HEADER] === undefined) return []
    return [...this.#former.values()].flatMap((former) =>
      former.peer.uuid !== peer.uuid && isRunOf(peer, former.peer) ? this.#forget(former) : [],
    )
  }

  /** Drops the values that namesakes of a peer have left under a key (values.md 3.7). */
  #replaceKept(peer: Peer, key: string, now: number): ValueChange[] {
    const changes: ValueChange[] = []
    for (const former of this.#former.values()) {
      if (!isNamesakeOf(peer, former.peer) || !former.values.has(key)) continue
      this.#oldBytes -= memoryOf(former)
      const removal = remove(former, key)
      this.#oldBytes += memoryOf(former)
      if (removal !== undefined) changes.push(removal)
      changes.push(...this.#expire(former, now))
    }
    return changes
  }

  /**
   * A peer has deleted a key at the time `at`. That replaces what a new value would replace
   * (values.md 3.7).
   */
  #deleteKept(peer: Peer, key: string, at: number, now: number): ValueChange[] {
    const replaced = [...this.#owners.values(), ...this.#former.values()].flatMap((owner) => {
      const stored = owner.values.get(key)
      return stored !== undefined && stored.at <= at && isNamesakeOf(peer, owner.peer) ? stored : []
    })
    if (replaced.length === 0 || !this.#allows(peer, key)) return []

    for (const stored of replaced) stored.isDeleted = true
    return this.#replaceKept(peer, key, now)
  }

  /**
   * Drops the values of an exiting owner for which a namesake has a newer one, because the exit of
   * a crashed node is noticed late (values.md 3.7).
   */
  #removeOutdated(owner: Owner): ValueChange[] {
    const namesakes = [...this.#owners.values(), ...this.#former.values()].filter(({ peer }) =>
      isNamesakeOf(peer, owner.peer),
    )
    return [...owner.values].flatMap(([key, { at, isDeleted }]) => {
      const others = namesakes.flatMap(({ values }) => values.get(key) ?? [])
      const isOutdated = isDeleted || others.some((other) => !other.isRefused && other.at > at)
      return (isOutdated && remove(owner, key)) || []
    })
  }

  /**
   * Whether a later run of the owner is here already: a node that restarts quickly enters before
   * its earlier run has exited.
   */
  #hasSuccessor(owner: Owner): boolean {
    if (owner.peer.headers[ID_HEADER] === undefined) return false
    const runs = [...this.#owners.values()].filter(({ peer }) => isRunOf(peer, owner.peer))
    return runs.at(-1) !== owner
  }

  /**
   * The owners that are gone, oldest first. Those of the device that takes the most memory come
   * before all others (values.md 6.4).
   */
  #orderOfEviction(): FormerOwner[] {
    const all = [...this.#former.values()]
    const sums = new Map<string | undefined, number>()
    for (const former of all) {
      const id = former.peer.device?.id
      sums.set(id, (sums.get(id) ?? 0) + memoryOf(former))
    }
    const [largest] = [...sums].reduce((one, other) => (other[1] > one[1] ? other : one))
    return [...new Set([...all.filter(({ peer }) => peer.device?.id === largest), ...all])]
  }

  #add(owner: Owner, key: string, value: StoredValue): boolean {
    const bytes = owner.bytes + value.bytes
    if (owner.values.size >= VALUES_MAX || bytes > VALUES_BYTES_MAX) {
      this.refusedCount++
      return false
    }
    owner.bytes = bytes
    owner.values.set(key, value)
    return true
  }

  /** Removes the values of a former owner whose time is over. */
  #expire(former: FormerOwner, now: number): ValueChange[] {
    const { peer, leftAt, values } = former
    this.#oldBytes -= memoryOf(former)
    const changes: (ValueChange | undefined)[] = []
    former.expiresAt = Number.POSITIVE_INFINITY
    for (const [key, { keepMs }] of values) {
      const expiresAt = leftAt + keepMs
      if (expiresAt > now) former.expiresAt = Math.min(former.expiresAt, expiresAt)
      else changes.push(remove(former, key))
    }
    if (values.size === 0) this.#former.delete(peer.uuid)
    else this.#oldBytes += memoryOf(former)
    return changes.filter((change) => change !== undefined)
  }

  #forget(former: FormerOwner): ValueChange[] {
    this.#former.delete(former.peer.uuid)
    this.#oldBytes -= memoryOf(former)
    return removeAll(former)
  }
}

/**
 * Whether a peer is a run of the same node as an earlier one. Anybody can copy a stable id, but not
 * a device key (values.md 6.3).
 */
function isRunOf(peer: Peer, earlier: Peer): boolean {
  return peer.headers[ID_HEADER] === earlier.headers[ID_HEADER] && hasDeviceOf(peer, earlier)
}

/** Whether a peer has the name and the address of an earlier one. */
function isNamesakeOf(peer: Peer, earlier: Peer): boolean {
  if (peer.name !== earlier.name || !hasDeviceOf(peer, earlier)) return false
  const host = parseEndpoint(peer.endpoint)?.host
  return host !== undefined && host === parseEndpoint(earlier.endpoint)?.host
}

function hasDeviceOf({ device }: Peer, { device: former }: Peer): boolean {
  return former === undefined || (former.id === device?.id && former.via === device.via)
}

function removeAll(owner: Owner): ValueChange[] {
  return [...owner.values.keys()].flatMap((key) => remove(owner, key) ?? [])
}

/**
 * Removes a value.
 * @returns undefined if there was none, or if it was refused.
 */
function remove(owner: Owner, key: string): ValueChange | undefined {
  const stored = owner.values.get(key)
  if (stored === undefined) return undefined
  owner.values.delete(key)
  owner.bytes -= stored.bytes
  return stored.isRefused ? undefined : goneOf(owner.peer, key, stored)
}

function goneOf(peer: Peer, key: string, stored: StoredValue): ValueChange {
  const previous = decodeValue(stored.data)
  return { peer, key, value: undefined, previous, ageMs: 0, ...termsOf(stored) }
}

/**
 * A value's `group` and `keepMs`. Omits an undefined `group`, because programs tell events apart by
 * `'group' in event`.
 */
function termsOf({ group, keepMs }: StoredValue): Pick<PeerValue, 'group' | 'keepMs'> {
  return group === undefined ? { keepMs } : { group, keepMs }
}

function memoryOf({ bytes, values }: Owner): number {
  return bytes + OLD_VALUE_BYTES * values.size
}
