// Tracks whether all nodes have announced their services. Calls share its waits, so that frequent
// calls cause no frequent syncs. Spec: calls.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import type { OutgoingCall } from '../../../protocol/services/caller.ts'
import { CALLS_CHANNEL } from '../../../protocol/services/calls.ts'
import { type Channel, createWarning, type Lyre, listsOf, type Scope } from '../kit.ts'

const GROUP = groupOfChannel(CALLS_CHANNEL)
/**
 * How long a sync result is reused while the peers stay the same. It must expire: a new node that
 * we cannot reach causes no event.
 */
const REUSE_MS = 2_000
/** The most services, and the most former peers, that are remembered. */
const REMEMBERED_MAX = 256

/** What a ServiceDiscoveryWait needs of its hub. */
interface Handlers {
  /** The services that a peer has announced. Undefined if it is no server. */
  servicesOf(uuid: Uuid): readonly string[] | undefined
  /** The peers that serve a service. */
  serversOf(service: string): readonly Uuid[]
  /** Sends the calls that have waited for more servers. */
  spread(): void
}

/** Tracks whether this node has heard from all servers. */
export class ServiceDiscoveryWait {
  readonly #lyre: Lyre
  readonly #channel: Channel
  readonly #handlers: Handlers
  /** The running waits, by the service and the timeout of their calls. */
  readonly #waits = new Map<string, Promise<Synced>>()
  /**
   * The peers that have answered a sync, so that any announcement from them has already arrived.
   */
  readonly #heard = new Set<Uuid>()
  /** The services of former peers, which the witnesses may still list. */
  readonly #formerServices = new RecentMap<Uuid, readonly string[]>(REMEMBERED_MAX)
  /** Until when the last complete result holds, by service. */
  readonly #currentUntil = new RecentMap<string, number>(REMEMBERED_MAX)
  /** The services that have had a warning since the last complete result. */
  readonly #warned = new RecentMap<string, true>(REMEMBERED_MAX)
  /** Counts peer changes, to detect one that happens during a wait. */
  #changeCount = 0
  /** Whether a wait has found servers since the start. Until then, they may still be booting. */
  #hasFoundServers = false
  /**
   * Until this time, the first burst of calls waits for more servers, to balance the load across
   * them. Undefined before that burst.
   */
  #spreadsUntil: number | undefined

  constructor(scope: Scope, channel: Channel, handlers: Handlers) {
    const { lyre } = scope
    this.#lyre = lyre
    this.#channel = channel
    this.#handlers = handlers

    const change = (): void => {
      this.#currentUntil.clear()
      this.#changeCount++
    }
    scope.on(lyre, 'enter', ({ peer }) => {
      change()
      this.#formerServices.delete(peer.uuid)
    })
    scope.on(channel, 'enter', change)

    scope.on(channel, 'exit', ({ peer }) => {
      change()
      this.#heard.delete(peer.uuid)
      const services = handlers.servicesOf(peer.uuid)
      if (services !== undefined) this.#formerServices.set(peer.uuid, services)
    })

    scope.on(lyre, 'stop', () => {
      change()
      this.#formerServices.clear()
      this.#warned.clear()
      this.#hasFoundServers = false
      this.#spreadsUntil = undefined
    })
  }

  /**
   * Whether all nodes had announced themselves a moment ago, and no peer has come or gone since.
   */
  isCurrent(service: string): boolean {
    return this.#lyre.clock.now() < (this.#currentUntil.get(service) ?? Number.NEGATIVE_INFINITY)
  }

  /** Whether a peer has said what it serves, or a former peer that it does not serve `service`. */
  hasHeard(uuid: Uuid, service: string): boolean {
    if (this.#heard.has(uuid) || this.#handlers.servicesOf(uuid) !== undefined) return true
    return this.#formerServices.get(uuid)?.includes(service) === false
  }

  /**
   * Waits for the announcements of all nodes. After the first search, it waits only for nodes that
   * it has not heard. Call it before the known servers get their calls (members.md 6.4).
   * @param call calls with the same service and timeout share a wait.
   * @throws TimeoutError if the node stops.
   */
  take(
    call: { readonly service: string; readonly timeoutMs: number },
    leftMs: number,
  ): Promise<Synced> {
    const key = `${call.timeoutMs} ${call.service}`
    const wait =
      this.#waits.get(key) ??
      this.#wait(call.service, leftMs).finally(() => this.#waits.delete(key))
    this.#waits.set(key, wait)
    return wait
  }

  /** Warns that a call has ended before the search, once for each service and search. */
  warnOfUnfinishedSearch(service: string): void {
    if (this.#warned.has(service)) return
    this.#warned.set(service, true)
    const text = `all() may have missed servers of ${service}, because the search for nodes has not ended: raise timeoutMs, or check the gossip hubs`
    this.#lyre.emit('warning', createWarning('list-incomplete', text))
  }

  /**
   * Whether a call should wait instead of going to a busy server, because more servers may be about
   * to announce themselves. That holds only during the first burst after a start.
   */
  awaitsServers({ request, timeoutAt }: OutgoingCall, now: number): boolean {
    if (this.#spreadsUntil === undefined) {
      const timeoutMs = Math.min(request.findMs, request.timeoutMs / 4)
      this.#spreadsUntil = now + timeoutMs
      const wait = listsOf(this.#lyre).sync({ group: GROUP, listens: 'never', timeoutMs })
      // Ignore the rejection: it means that the node has stopped, which fails the calls anyway.
      wait.then(() => this.#endSpread()).catch(() => {})
    }
    // Wait only if at least half of the call's remaining time is then left for the server.
    return now < this.#spreadsUntil && 2 * this.#spreadsUntil - now <= timeoutAt
  }

  #endSpread(): void {
    this.#spreadsUntil = Number.NEGATIVE_INFINITY
    this.#handlers.spread()
  }

  async #wait(service: string, timeoutMs: number): Promise<Synced> {
    const changeCount = this.#changeCount
    const witnesses = this.#handlers.serversOf(service)
    const has = (uuid: Uuid): boolean => this.hasHeard(uuid, service)
    // Without a server to ask, any peer has to do as a witness.
    const known = this.#hasFoundServers && witnesses.length > 0 ? { has, witnesses } : undefined
    const synced = await listsOf(this.#lyre).sync({
      group: GROUP,
      listens: 'once',
      known,
      timeoutMs,
    })

    const missing = new Set(synced.missing.map(({ uuid }) => uuid))
    for (const { uuid } of this.#channel.peers()) if (!missing.has(uuid)) this.#heard.add(uuid)
    this.#hasFoundServers ||= this.#handlers.serversOf(service).length > 0
    if (synced.isComplete) this.#warned.clear()
    const isCurrent = changeCount === this.#changeCount && synced.isComplete
    if (isCurrent) this.#currentUntil.set(service, this.#lyre.clock.now() + REUSE_MS)
    return synced
  }
}
