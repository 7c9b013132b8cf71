// Remembers which peers are quiet, have left or are ignored, and recognizes a person who comes back
// under another name.

import { dropOldest } from '../../src/base/bounded-cache.ts'
import { stableIdOf } from '../../src/base/peer-words.ts'
import type { ExitCause, Lyre, LyreEvent, OverrunEvent, Peer } from '../../src/index.ts'

/** How many peers that have left are remembered. */
const GONE_MAX = 100
/** How many groups are remembered for each peer that has left. */
const GROUPS_MAX = 100
/** How many people can be ignored. */
const IGNORED_MAX = 1_000
/**
 * How long the report of a goodbye is delayed, in case the person is only changing their name. That
 * restarts their node, and peers find the new node within about a second. There is no delay if the
 * peer left its groups first, as a chat does when it really ends.
 */
const RETURN_MS = 2_000

/** When a peer left, and why. */
export interface Gone {
  readonly at: number
  readonly cause: ExitCause
}

/**
 * The part of a peer that is kept after it has left. Its headers and groups can take hundreds of
 * kilobytes.
 */
type FormerPeer = Pick<Peer, 'uuid' | 'name' | 'groups'>

interface Departure extends Gone {
  readonly peer: FormerPeer
  /** The line to show if the person does not come back in time. */
  readonly text: string
  reported: boolean
}

/**
 * The stable id of a peer, or its uuid if it has none. A person who takes another name keeps the
 * stable id. Every node can claim any id, so this is for display and not for trust.
 */
export function personOf({ uuid, headers }: Pick<Peer, 'uuid' | 'headers'>): string {
  return stableIdOf(headers) ?? uuid
}

export class AbsentPeers {
  /** Since when each quiet peer is quiet, by uuid, in milliseconds since the epoch. */
  readonly #quiet = new Map<string, number>()
  /** By name; the newest is last. */
  readonly #gone = new Map<string, Gone>()
  /** Peers with a stable id that said goodbye, by that id. The newest is last. */
  readonly #departures = new Map<string, Departure>()
  /** The uuids of the ignored peers. */
  readonly #ignored = new Set<string>()

  /** @param at milliseconds since the epoch. */
  handleEvent(event: LyreEvent | OverrunEvent, at: number): void {
    if (event.type === 'evasive' || event.type === 'silent') {
      const { uuid } = event.peer
      this.#quiet.set(uuid, this.#quiet.get(uuid) ?? at)
    } else if (event.type === 'exit') {
      const { uuid, name } = event.peer
      this.#quiet.delete(uuid)
      this.#gone.delete(name)
      if (event.cause !== 'stop') this.#gone.set(name, { at, cause: event.cause })
      dropOldest(this.#gone, GONE_MAX)
    }
  }

  /** Since when a peer is quiet. Undefined if it is not. */
  quietSince(uuid: string): number | undefined {
    return this.#quiet.get(uuid)
  }

  /**
   * Returns the peers that were quiet and are responding again, and forgets that they were quiet.
   */
  takeReturned(lyre: Lyre): Peer[] {
    const returned: Peer[] = []
    for (const uuid of this.#quiet.keys()) {
      const peer = lyre.peer(uuid)
      if (peer?.state === 'entered') returned.push(peer)
      if (peer === undefined || peer.state === 'entered') this.#quiet.delete(uuid)
    }
    return returned
  }

  /**
   * Finds the departed peer whose name starts `line`. Names can contain spaces, so the longest
   * match wins.
   */
  gone(line: string): (Gone & { readonly name: string }) | undefined {
    const names = [...this.#gone.keys()].filter((name) => `${line} `.startsWith(`${name} `))
    const name = names.sort((one, other) => other.length - one.length)[0]
    const gone = name === undefined ? undefined : this.#gone.get(name)
    return name === undefined || gone === undefined ? undefined : { ...gone, name }
  }

  /**
   * Postpones the report that a peer has left, if it may come back under another name.
   * @param text the report, which takeDepartures() returns later.
   * @returns false if it has to be reported now.
   */
  postpone(peer: Peer, { cause, at, text }: Gone & { readonly text: string }): boolean {
    const id = stableIdOf(peer.headers)
    if (id === undefined || peer.groups.length === 0) return false
    if (cause !== 'goodbye' && cause !== 'restart') return false
    // A node with the same stable id already has a pending report. Report this one now, so that the
    // pending report is not overwritten.
    if (this.#departures.get(id)?.reported === false) return false
    this.#departures.delete(id)
    const [oldest] = this.#departures.values()
    if (this.#departures.size >= GONE_MAX && oldest?.reported === false) return false
    const former = { uuid: peer.uuid, name: peer.name, groups: peer.groups.slice(0, GROUPS_MAX) }
    this.#departures.set(id, { peer: former, cause, at, text, reported: false })
    dropOldest(this.#departures, GONE_MAX)
    return true
  }

  /** The postponed reports about peers that have not come back in time. Each is returned once. */
  takeDepartures(now: number): (Gone & { readonly peer: FormerPeer; readonly text: string })[] {
    const due = [...this.#departures.values()].filter(
      ({ at, reported }) => !reported && now - at >= RETURN_MS,
    )
    for (const departure of due) departure.reported = true
    return due
  }

  /**
   * Finds the former node of a person who comes back, perhaps under another name. An ignored person
   * stays ignored.
   */
  takeFormer(peer: Peer): { readonly peer: FormerPeer; readonly reported: boolean } | undefined {
    const id = stableIdOf(peer.headers)
    const former = id === undefined ? undefined : this.#departures.get(id)
    if (id === undefined || former === undefined) return undefined
    this.#departures.delete(id)
    this.#gone.delete(former.peer.name)
    if (this.#ignored.delete(former.peer.uuid)) this.#ignored.add(peer.uuid)
    return former
  }

  /**
   * Ignores a peer, or stops ignoring it.
   * @returns whether it is ignored now.
   */
  toggleIgnored(peer: Peer): boolean {
    if (this.#ignored.delete(peer.uuid)) return false
    this.#ignored.add(peer.uuid)
    dropOldest(this.#ignored, IGNORED_MAX)
    return true
  }

  isIgnored({ uuid }: Pick<Peer, 'uuid'>): boolean {
    return this.#ignored.has(uuid)
  }
}
