// Finds the members of a room to which this chat cannot connect. Only other peers know of them, so
// no event reports them.

import { sorted } from '../../../src/base/sort-order.ts'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import type { Lyre, Peer } from '../../../src/index.ts'
import { FIREWALL_ADVICE } from '../../../src/visitors/incomplete-results.ts'

/** A search pings each member, so the lines within this time share one. */
const SEARCH_INTERVAL_MS = 10_000

interface Room {
  searchedAt: number
  searching: Promise<void> | undefined
  missing: readonly Peer[]
}

/** The members that do not get the lines of one chat. */
export class UnreachedMembers {
  readonly #notice: (line: string) => void
  readonly #rooms = new Map<string, Room>()
  readonly #skipped = new Set<string>()
  #pendingCount = 0

  constructor(notice: (line: string) => void) {
    this.#notice = notice
  }

  /** The names of the members that have missed a line. */
  get skipped(): string[] {
    return sorted([...this.#skipped])
  }

  /** Whether it is still unknown who has missed a line. */
  get isBusy(): boolean {
    return this.#pendingCount > 0
  }

  /** The name of the unreached member with which a line begins. */
  nameIn(line: string): string | undefined {
    const members = [...this.#rooms.values()].flatMap(({ missing }) => missing)
    return members.find(({ name }) => `${line} `.startsWith(`${name} `))?.name
  }

  /** Records who misses a line that was just sent. */
  async handleLine(lyre: Lyre, group: string): Promise<void> {
    this.#pendingCount++
    for (const { name } of await this.find(lyre, group)) this.#skipped.add(name)
    this.#pendingCount--
  }

  /** Finds the unreached members of a room, and announces the new ones. */
  async find(lyre: Lyre, group: string): Promise<Peer[]> {
    const room = this.#rooms.get(group) ?? {
      searchedAt: Number.NEGATIVE_INFINITY,
      searching: undefined,
      missing: [],
    }
    this.#rooms.set(group, room)
    if (lyre.clock.now() - room.searchedAt >= SEARCH_INTERVAL_MS)
      room.searching ??= this.#search(lyre, group, room)
    await room.searching
    return room.missing.filter(({ uuid }) => lyre.peer(uuid) === undefined)
  }

  async #search(lyre: Lyre, group: string, room: Room): Promise<void> {
    // The wait fails if the node stops.
    const synced = await lyre.synced({ group }).catch(() => undefined)
    room.searching = undefined
    if (synced === undefined) return

    const before = new Set(room.missing.map(({ uuid }) => uuid))
    room.searchedAt = lyre.clock.now()
    room.missing = synced.missing.filter(
      ({ uuid, groups }) => groups.includes(group) && lyre.peer(uuid) === undefined,
    )

    const names = room.missing.filter(({ uuid }) => !before.has(uuid)).map(({ name }) => name)
    if (names.length === 0) return
    const what = `you and ${listNames(sorted(names))} do not get each other's lines in ${group}`
    this.#notice(`${sanitize(what)}: ${FIREWALL_ADVICE}`)
  }
}
