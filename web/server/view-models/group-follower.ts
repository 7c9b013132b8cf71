// Joins the groups of peers, because only members get a group's shouts, values and offers. Each
// member costs the sender a copy, so it stays out of a stream that no tab shows.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { type EventOf, type Lyre, UsageError } from '../../../src/index.ts'
import { knownValues } from '../../../src/libraries/kit.ts'
import { listen } from '../../../src/node/events/library-listeners.ts'
import { isPassiveVisitor } from '../../../src/visitors/visitor-headers.ts'
import { concerns, type ViewQuery } from '../../shared/view-model.ts'
import { ShoutMeter } from './shout-meter.ts'
import { isInternal } from './value-readings.ts'

/** Only a member can see that a stream has ended, so the node joins again after this time. */
const AWAY_MS = 60_000
/** A visible tab repeats its query several times a second. */
const SHOWN_MS = 5_000
const GROUPS_MAX = 1_024
const QUERIES_MAX = 1_024
const NO_MEMBERS: ReadonlySet<string> = new Set()

interface Traffic {
  readonly meter: ShoutMeter
  /** The uuids of the present peers that have shouted. */
  readonly senders: Set<string>
}

interface LeftGroup extends Pick<Traffic, 'senders'> {
  /** Whether peers had set values or offered files for it. */
  readonly hadValues: boolean
  readonly cancelReturn: () => void
}

/** Follows the peers of a node into their groups, until close(). */
export class GroupFollower {
  readonly #lyre: Lyre
  readonly #unlistens: readonly (() => void)[]
  readonly #traffic = new RecentMap<string, Traffic>(GROUPS_MAX)
  readonly #left = new Map<string, LeftGroup>()
  /** The different queries of the tabs that show shouts, with their last times. */
  readonly #queries = new RecentMap<string, ViewQuery & { readonly askedAt: number }>(QUERIES_MAX)

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    this.#unlistens = [
      // Two observers that followed each other would join and leave groups forever.
      listen(lyre, 'join', ({ peer, group }) => isPassiveVisitor(peer) || this.#join(group)),
      listen(lyre, 'shout', (event) => this.#measure(event)),
      listen(lyre, 'exit', ({ peer }) => {
        for (const { senders } of this.#traffic.values()) senders.delete(peer.uuid)
      }),
    ]
  }

  close(): void {
    for (const unlisten of this.#unlistens) unlisten()
    for (const { cancelReturn } of this.#left.values()) cancelReturn()
  }

  /** Whether the node stays out of a group because of its stream. */
  hasLeft(group: string | undefined): boolean {
    return group !== undefined && this.#left.has(group)
  }

  /** See `ViewModel.unheardGroups`. */
  unheard(): string[] {
    return [...this.#left].flatMap(([group, { hadValues }]) => (hadValues ? group : []))
  }

  /** Call this for each query of a tab. */
  handleQuery({ showsShouts, node, group }: ViewQuery): void {
    if (!showsShouts) return
    const askedAt = this.#lyre.clock.uptime()
    this.#queries.set(JSON.stringify([node, group]), { node, group, askedAt })
    for (const [name, { senders }] of this.#left)
      if (this.#isShown(name, senders)) this.#return(name)
  }

  #measure({ peer, group, content }: EventOf<'shout'>): void {
    if (isInternal(group) || this.#left.has(group)) return
    const traffic = this.#traffic.get(group) ?? { meter: new ShoutMeter(), senders: new Set() }
    const { meter, senders } = traffic
    this.#traffic.set(group, traffic)
    senders.add(peer.uuid)
    const bytes = content.reduce((sum, { length }) => sum + length, 0)
    meter.add(bytes, this.#lyre.clock.uptime())
    if (!meter.isStream) return

    if (!this.#isShown(group, senders)) this.#leave(group, traffic)
    meter.reset()
  }

  #isShown(group: string, senders: ReadonlySet<string>): boolean {
    const sinceAt = this.#lyre.clock.uptime() - SHOWN_MS
    return [...this.#queries.values()].some(
      (query) =>
        query.askedAt >= sinceAt &&
        [undefined, ...senders].some((node) => concerns({ node, group }, query, NO_MEMBERS)),
    )
  }

  #leave(group: string, { meter, senders }: Traffic): void {
    const lyre = this.#lyre
    const awayMs = Math.max(AWAY_MS, meter.excessMs)
    this.#left.set(group, {
      senders,
      hadValues: knownValues(lyre).some((value) => value.group === group),
      cancelReturn: lyre.clock.schedule(awayMs, () => this.#return(group)),
    })
    lyre.leave(group)
  }

  #return(group: string): void {
    this.#left.get(group)?.cancelReturn()
    this.#left.delete(group)
    if (!this.#isDeserted(group)) this.#join(group)
  }

  /** At its limit of groups, the node makes room by leaving those that are deserted. */
  #join(group: string): void {
    if (this.#left.has(group) || this.#tryJoin(group)) return
    // Never leave the groups of Lyre's libraries, because the dashboard joins them only once.
    const followed = this.#lyre.ownGroups().filter((each) => !isInternal(each))
    for (const each of followed) if (this.#isDeserted(each)) this.#lyre.leave(each)
    this.#tryJoin(group)
  }

  #tryJoin(group: string): boolean {
    try {
      this.#lyre.join(group)
      return true
    } catch (error) {
      if (error instanceof UsageError) return false
      throw error
    }
  }

  #isDeserted(group: string): boolean {
    return this.#lyre.peersInGroup(group).every(isPassiveVisitor)
  }
}
