// Lists the services, offers, roles, feeds and maps of a network for the Operate view.

import { FEED_PREFIX } from '../../../protocol/feeds/feeds.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { listFeeds } from '../../../src/libraries/feeds/status.ts'
import type { FeedStatus } from '../../../src/libraries/feeds/types.ts'
import { listOffers, type Offer } from '../../../src/libraries/files/index.ts'
import { listsOf } from '../../../src/libraries/kit.ts'
import { listRoles } from '../../../src/libraries/leaders/watch.ts'
import { listMaps } from '../../../src/libraries/maps/index.ts'
import { hubOf } from '../../../src/libraries/services/call-hub.ts'
import { methodsOf } from '../../../src/libraries/services/handlers.ts'
import { servers } from '../../../src/libraries/services/index.ts'
import type {
  FeedRow,
  MemberRow,
  MemberState,
  OfferRow,
  Overview,
  ServiceNode,
  ServiceRow,
} from '../../shared/operations.ts'
import type { NodeDescriptions } from '../node-descriptions.ts'
import { forbiddenOf, settingsOf, withRights } from '../tab-rights.ts'
import { TAIL_READER } from './feed-tails.ts'
import { fitsArchive } from './zip-archive.ts'

/** All tabs get the same overview for this long. */
const FRESH_MS = 500
const WORST_FIRST: readonly MemberState[] = [
  'failed',
  'full',
  'behind',
  'fetching',
  'trying',
  'done',
]

/**
 * Builds and caches the overview. The server's node queries no peers until a tab first requests it.
 */
export class Overviews {
  readonly #lyre: Lyre
  readonly #descriptions: NodeDescriptions
  #search: 'due' | 'running' | 'ended' = 'due'
  #last: { readonly at: number; readonly overview: Overview } | undefined

  constructor(lyre: Lyre, descriptions: NodeDescriptions) {
    this.#lyre = lyre
    this.#descriptions = descriptions
  }

  get(): Overview {
    const lyre = this.#lyre
    const at = lyre.clock.now()
    if (this.#last !== undefined && at - this.#last.at < FRESH_MS) return this.#last.overview

    const descriptions = this.#descriptions.rows()
    const services = listsOf(lyre).peek(() => orWhyNot(() => servicesOf(lyre)))
    // Uses peek(), because the node may belong to a user's program, which must not get warnings
    // about the page's queries.
    const overview = listsOf(lyre).peek(() => ({
      services,
      offers: orWhyNot(() => listOffers(lyre).map(rowOf)),
      roles: orWhyNot(() => listRoles(lyre)),
      feeds: orWhyNot(() => feedsOf(lyre)),
      maps: listMaps(lyre),
      descriptions,
      settings: settingsOf(lyre, descriptions),
      secrets: withRights(lyre, this.#descriptions.secrets()),
      forbidden: typeof services === 'string' ? [] : forbiddenOf(lyre, services),
      formless: this.#descriptions.formless(),
      isEarly: this.#search !== 'ended',
    }))
    if (this.#search === 'due' && lyre.state === 'started') this.#awaitAnswers()
    this.#last = { at, overview }
    return overview
  }

  /**
   * Waits for the lists that the first get() has requested from the peers. The view model names the
   * peers that do not answer.
   */
  #awaitAnswers(): void {
    this.#search = 'running'
    this.#lyre.synced().then(
      () => {
        this.#search = 'ended'
      },
      () => {
        this.#search = 'due'
      },
    )
  }
}

/** The nodes that have begun to fetch an offer, with the worst states first. */
export function membersOf({ fleet }: Offer): MemberRow[] {
  const members = fleet.map(({ peer, state, isDiskFull, progress, failure }): MemberRow => {
    const percent = Math.floor(100 * progress)
    return { name: peer.name, state: isDiskFull ? 'full' : state, percent, reason: failure?.reason }
  })
  return WORST_FIRST.flatMap((wanted) => members.filter(({ state }) => state === wanted))
}

/**
 * The limits of a node may forbid one list, for example if it can join no more groups. The other
 * lists still work.
 */
function orWhyNot<Row>(list: () => Row[]): Row[] | string {
  try {
    return list()
  } catch (error) {
    if (error instanceof UsageError) return error.message
    throw error
  }
}

export function servicesOf(lyre: Lyre): ServiceRow[] {
  const rows = new Map<string, ServiceNode[]>()
  const add = (service: string, node: ServiceNode): void => {
    if (!rows.get(service)?.push(node)) rows.set(service, [node])
  }
  for (const [service, served] of hubOf(lyre).runner.services) {
    add(service, { uuid: lyre.uuid, name: lyre.name, methods: methodsOf(served) })
  }
  for (const { peer, services, methods } of servers(lyre)) {
    const { uuid, name } = peer
    for (const service of services) add(service, { uuid, name, methods: methods[service] ?? [] })
  }
  return Array.from(rows, ([name, nodes]) => ({ name, nodes }))
}

function rowOf(offer: Offer): OfferRow {
  const { id, group, name, from, files, bytes } = offer
  const counts = new Map<MemberState, number>()
  for (const { state } of membersOf(offer)) counts.set(state, (counts.get(state) ?? 0) + 1)
  return {
    id,
    group,
    name,
    from,
    files,
    bytes,
    fitsArchive: fitsArchive(offer),
    counts: [...counts],
  }
}

function feedsOf(lyre: Lyre): FeedRow[] {
  // The first listing also brings the own statuses up to date.
  const others = listFeeds(lyre)
  const own = lyre
    .ownValues()
    .filter(({ key }) => key.startsWith(FEED_PREFIX))
    .map(({ key, value }) => ({ ...(value as FeedStatus), name: key.slice(FEED_PREFIX.length) }))
  return [...own.map((status) => ({ ...status, peer: lyre })), ...others]
    .filter(({ peer }) => !peer.name.endsWith(TAIL_READER))
    .map(({ peer, ...status }) => {
      const readers = status.readers.filter(({ name }) => !name.endsWith(TAIL_READER))
      return { ...status, readers, uuid: peer.uuid, node: peer.name }
    })
}
