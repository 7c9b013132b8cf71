// The list of devices: the set of valid signed entries.
// Spec: device.md 3.2, 3.3 and 3.7.

import { concatenate, fromHex, toHex } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import type { Prove } from '../zmtp/session-mechanism.ts'
import { EffectiveRights } from './effective-rights.ts'
import { type Base, decodeEntry, type Entry, isGenuine } from './list-entries.ts'
import type { NetworkSignatures } from './signatures.ts'

/**
 * The most entries that one owner may sign, not counting those that the base keeps. CHANGES_MAX is
 * the limit without revocations.
 */
const SIGNED_MAX = 4_096
const CHANGES_MAX = 3_072
/**
 * The byte limit per owner for entries other than revocations. A whole list has to fit into the
 * send queue of a peer.
 */
const CHANGE_BYTES_MAX = 4_194_304

/** Decides which entries are valid under a base. */
class EntryFilter {
  readonly base: Entry<Base> | undefined
  readonly owners: ReadonlySet<string>
  readonly #kept: ReadonlySet<string>
  /** By signer. */
  readonly #counts = new Map<string, { all: number; changes: number; bytes: number }>()

  /**
   * @param entries are searched for revocations signed by the recovery key. An owner revoked in
   *   that way no longer counts as an owner.
   */
  constructor(base: Entry<Base> | undefined, entries: Iterable<Entry> = []) {
    this.base = base
    const owners = new Set(base?.content.owners)
    for (const { signer, content } of entries) {
      if (content.type === 'revoke' && signer === base?.signer) owners.delete(content.device)
    }
    this.owners = owners
    this.#kept = new Set(base?.content.kept)
  }

  /** Whether an entry is valid. If so, it counts toward its signer's limits. */
  take({ id, signer, content, bytes }: Entry): boolean {
    if (content.type === 'base') return id === this.base?.id
    if (this.#kept.has(id) || (content.type === 'revoke' && signer === this.base?.signer))
      return true
    if (!this.owners.has(signer)) return false
    const count = { all: 0, changes: 0, bytes: 0, ...this.#counts.get(signer) }
    count.all++
    if (content.type !== 'revoke') {
      count.changes++
      count.bytes += bytes.length
    }
    if (count.all > SIGNED_MAX || count.changes > CHANGES_MAX || count.bytes > CHANGE_BYTES_MAX)
      return false
    this.#counts.set(signer, count)
    return true
  }
}

/** The valid entries of one network. */
export class DeviceList {
  /** The public half of the recovery key. */
  readonly network: string
  /** Called after each change, also during a handshake. */
  onChange: () => void = () => {}
  readonly #prove: Prove
  #entries: ReadonlyMap<string, Entry> = new Map()
  #base: Entry<Base> | undefined
  #effectiveRights = new EffectiveRights(undefined, [])
  #hash: string

  constructor(prove: Prove, network: string) {
    this.#prove = prove
    this.network = network
    this.#hash = this.#hashOf([])
  }

  /** The valid entries by id. The base comes first. */
  get entries(): ReadonlyMap<string, Entry> {
    return this.#entries
  }

  get base(): Entry<Base> | undefined {
    return this.#base
  }

  get effectiveRights(): EffectiveRights {
    return this.#effectiveRights
  }

  /** The hash of the list. Two lists with the same entries have the same hash. */
  get hash(): string {
    return this.#hash
  }

  /** @throws WireError if the bytes are no entry. */
  decode(bytes: Uint8Array): Entry {
    return decodeEntry(this.#prove, this.network, bytes)
  }

  /**
   * Adds entries whose signatures were checked, all at once.
   * @returns whether the list has changed.
   */
  add(given: Iterable<Entry>): boolean {
    const fresh = [...given].filter(({ id }) => !this.#entries.has(id))
    if (fresh.length === 0) return false
    const base = fresh.reduce(
      (best, entry) => (this.outranks(entry, best) ? entry : best),
      this.#base,
    )
    // Put the existing entries first, so that new entries cannot use up a signer's limits and evict
    // them.
    const all = [...this.#entries.values(), ...fresh]
    const filter = new EntryFilter(base, all)
    const entries = new Map<string, Entry>(base && [[base.id, base]])
    for (const entry of all) {
      if (!entries.has(entry.id) && filter.take(entry)) entries.set(entry.id, entry)
    }
    if (!fresh.some(({ id }) => entries.has(id))) return false
    const sorted = [...entries.values()].sort((one, other) => (one.id < other.id ? -1 : 1))
    this.#entries = entries
    this.#base = base
    this.#effectiveRights = new EffectiveRights(
      base && { ...base.content, owners: [...filter.owners] },
      sorted,
    )
    this.#hash = this.#hashOf(sorted)
    this.onChange()
    return true
  }

  /** Whether an entry other than a base is valid, or would be if it were added. */
  hasRoomFor(entry: Entry): boolean {
    const filter = new EntryFilter(this.#base, this.#entries.values())
    return (
      this.#entries.has(entry.id) ||
      [...this.#entries.values(), entry].every((one) => filter.take(one))
    )
  }

  /** Whether an entry is a base of this network that supersedes `base`. */
  outranks(entry: Entry, base: Entry<Base> | undefined): entry is Entry<Base> {
    if (entry.content.type !== 'base' || entry.signer !== this.network) return false
    const lead = entry.content.generation - (base?.content.generation ?? -1)
    return lead > 0 || (lead === 0 && entry.id > (base?.id ?? ''))
  }

  #hashOf(sorted: readonly Entry[]): string {
    const ids = concatenate(sorted.map(({ id }) => fromHex(id)))
    return toHex(this.#prove(fromHex(this.network), ids))
  }
}

/**
 * Collects the entries that another node sends, the base first. Keeps only new, valid entries, so
 * that an untrusted node cannot fill our memory.
 */
export class IncomingEntries {
  readonly #list: DeviceList
  readonly #networkSignatures: NetworkSignatures
  readonly #taken = new Map<string, Entry>()
  #filter: EntryFilter

  constructor(list: DeviceList, networkSignatures: NetworkSignatures) {
    this.#list = list
    this.#networkSignatures = networkSignatures
    this.#filter = new EntryFilter(list.base)
  }

  /** @throws WireError if the bytes are no entry, or the signature is wrong. */
  take(bytes: Uint8Array): void {
    const entry = this.#list.decode(bytes)
    if (this.#list.entries.has(entry.id) || this.#taken.has(entry.id)) return
    const filter = this.#list.outranks(entry, this.#filter.base)
      ? new EntryFilter(entry)
      : this.#filter
    if (!filter.take(entry)) return
    if (!isGenuine(this.#networkSignatures, entry)) {
      throw new WireError('device.md 5.4', 'an entry of the list of devices has a wrong signature')
    }
    this.#filter = filter
    this.#taken.set(entry.id, entry)
  }

  /** Adds everything to the list at once, so that a grant never counts without its revocation. */
  finish(): void {
    this.#list.add(this.#taken.values())
  }
}
