// What this node knows of the values of others. It keeps them as bytes, because objects made of the same JSON can take many times as
// much memory, and the application may change them.
// Spec: values.md.

import { type Uuid, utf8 } from '../base/bytes.ts'
import type { Peer } from '../peers/peer-record.ts'
import { type Frames, ID_HEADER } from '../zre/zre.ts'
import { decodeScope, decodeValue, decodeValues, VALUES_BYTES_MAX, VALUES_MAX } from './values.ts'

/** A value that changed. `value` is undefined if it is gone, `previous` if it is new. */
export interface ValueChange {
  readonly peer: Peer
  readonly key: string
  readonly value: unknown
  readonly previous: unknown
  /** 0 if the value is gone. */
  readonly ageMs: number
  /** As in PeerValue. Of a value that is gone, it is the last one. */
  readonly group?: string
  readonly keepMs: number
}

/** A value of a peer. */
export interface PeerValue {
  /** The owner, as it was when it sent the value. */
  readonly peer: Peer
  readonly key: string
  readonly value: unknown
  /** How long ago the owner set it. */
  readonly ageMs: number
  /** Whether the owner is gone, and the value is only there because of its `keepMs`. */
  readonly isOld: boolean
  /** The group for which the owner set it. Missing if it is for all peers, or if an earlier Lyre has sent it. */
  readonly group?: string
  /** How long it stays after the owner is gone. */
  readonly keepMs: number
}

interface StoredValue {
  readonly data: Uint8Array
  /** When the owner set it, by our clock. */
  readonly at: number
  readonly group: string | undefined
  readonly keepMs: number
}

interface Owner {
  peer: Peer
  readonly values: Map<string, StoredValue>
  /** Of keys and data. */
  bytes: number
}

interface FormerOwner extends Owner {
  readonly leftAt: number
  /** When its next value is gone. */
  expiresAt: number
}

/** Memory for the values of owners that are gone (values.md 3.6). */
const OLD_BYTES_MAX = 4_194_304
/** What each old value counts beside its key and data. */
const OLD_VALUE_BYTES = 256

/** The live values of all peers. Set one timer to pollTimeout() after each call. A message can only make it later. */
export class PeerValues {
  readonly #owners = new Map<Uuid, Owner>()
  /** In the order in which they left. */
  readonly #former = new Map<Uuid, FormerOwner>()
  /** The groups of the entries in the next message of each peer, by their places (values.md 5.2). */
  readonly #scopes = new Map<Uuid, Map<number, string>>()
  #oldBytes = 0
  /** How many values were ignored because their owner exceeds the limits. */
  refusedCount = 0

  /** A message arrived in the channel. @throws WireError if it is wrong; then no value has changed (values.md 3.1). */
  handleMessage(peer: Peer, content: Frames, now: number): ValueChange[] {
    const scope = decodeScope(content)
    const groups = this.#scopes.get(peer.uuid)
    if (scope !== undefined) {
      const known = groups ?? new Map<number, string>()
      for (const index of scope.indexes) known.set(index, scope.group)
      this.#scopes.set(peer.uuid, known)
      return []
    }
    this.#scopes.delete(peer.uuid)
    const { isAll, entries } = decodeValues(content)
    const arrived = entries.map(({ key, data: view, ageMs, keepMs }, index) => {
      // The view would keep the whole receive buffer in memory.
      const data = view && new Uint8Array(view)
      const stored = data && { data, at: now - ageMs, group: groups?.get(index), keepMs }
      return { key, stored, value: data && decodeValue(data), ageMs }
    })
    const changes = isAll ? this.#replaceFormer(peer) : []
    const owner = this.#ownerOf(peer)
    // Remove all of them before adding any: on the way to a valid state, a single value could exceed the limit.
    const removals = arrived.map(({ key }) => remove(owner, key))
    if (isAll) changes.push(...removeAll(owner))
    for (const [index, { key, stored, value, ageMs }] of arrived.entries()) {
      const removal = removals[index]
      if (stored !== undefined && this.#add(owner, key, stored)) {
        changes.push({ peer, key, value, previous: removal?.previous, ageMs, ...termsOf(stored) })
      } else if (removal !== undefined) changes.push(removal)
    }
    return changes
  }

  /** A peer is out of the channel. Its values are gone, except those with `keepMs`. */
  handleExit({ uuid }: Peer, now: number): ValueChange[] {
    this.#scopes.delete(uuid)
    const owner = this.#owners.get(uuid)
    if (owner === undefined) return []
    const hasSuccessor = this.#hasSuccessor(owner)
    this.#owners.delete(uuid)
    if (hasSuccessor) return removeAll(owner)
    const former = { ...owner, leftAt: now, expiresAt: now }
    this.#former.set(uuid, former)
    this.#oldBytes += memoryOf(former)
    const changes = this.#expire(former, now)
    for (const oldest of this.#former.values()) {
      if (this.#oldBytes <= OLD_BYTES_MAX) break
      changes.push(...this.#forget(oldest))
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
    for (const [owners, isOld] of [
      [this.#owners, false],
      [this.#former, true],
    ] as const) {
      for (const { peer, values } of owners.values()) {
        for (const name of key === undefined ? values.keys() : [key]) {
          const stored = values.get(name)
          if (stored === undefined) continue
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

  /** A device that restarts has a new uuid, unless `keepUuid` is set. Its stable id shows that the old values are its own. */
  #replaceFormer({ uuid, headers }: Peer): ValueChange[] {
    const id = headers[ID_HEADER]
    if (id === undefined) return []
    return [...this.#former.values()].flatMap((former) =>
      former.peer.uuid !== uuid && former.peer.headers[ID_HEADER] === id
        ? this.#forget(former)
        : [],
    )
  }

  /** A device that restarts quickly is back before its earlier run has exited. */
  #hasSuccessor(owner: Owner): boolean {
    const id = owner.peer.headers[ID_HEADER]
    if (id === undefined) return false
    const runs = [...this.#owners.values()].filter(({ peer }) => peer.headers[ID_HEADER] === id)
    return runs.at(-1) !== owner
  }

  #add(owner: Owner, key: string, value: StoredValue): boolean {
    const bytes = owner.bytes + sizeOf(key, value)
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
    const changes: ValueChange[] = []
    former.expiresAt = Number.POSITIVE_INFINITY
    for (const [key, { keepMs }] of values) {
      const expiresAt = leftAt + keepMs
      if (expiresAt > now) former.expiresAt = Math.min(former.expiresAt, expiresAt)
      else changes.push(remove(former, key) as ValueChange)
    }
    if (values.size === 0) this.#former.delete(peer.uuid)
    else this.#oldBytes += memoryOf(former)
    return changes
  }

  #forget(former: FormerOwner): ValueChange[] {
    this.#former.delete(former.peer.uuid)
    this.#oldBytes -= memoryOf(former)
    return removeAll(former)
  }
}

function removeAll(owner: Owner): ValueChange[] {
  return [...owner.values.keys()].map((key) => remove(owner, key) as ValueChange)
}

/** Removes a value. @returns undefined if there was none. */
function remove(owner: Owner, key: string): ValueChange | undefined {
  const stored = owner.values.get(key)
  if (stored === undefined) return undefined
  owner.values.delete(key)
  owner.bytes -= sizeOf(key, stored)
  const previous = decodeValue(stored.data)
  return { peer: owner.peer, key, value: undefined, previous, ageMs: 0, ...termsOf(stored) }
}

/** A value for all peers has no field `group`, because programs tell events apart by `'group' in event`. */
function termsOf({ group, keepMs }: StoredValue): Pick<PeerValue, 'group' | 'keepMs'> {
  return group === undefined ? { keepMs } : { group, keepMs }
}

function memoryOf({ bytes, values }: Owner): number {
  return bytes + OLD_VALUE_BYTES * values.size
}

function sizeOf(key: string, { data }: StoredValue): number {
  return utf8(key).length + data.length
}
